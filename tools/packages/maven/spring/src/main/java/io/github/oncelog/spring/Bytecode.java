package io.github.oncelog.spring;

import java.util.HashSet;
import java.util.Set;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.FieldVisitor;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.Type;

/** Reads facts from class files. */
final class Bytecode {
    private Bytecode() {}

    /** Returns the names of the fields of a class, and for each method its name and descriptor, such as {@code destroy()V}. */
    static Set<String> members(ClassReader file) {
        Set<String> members = new HashSet<>();
        file.accept(new ClassVisitor(Opcodes.ASM9) {
            @Override
            public FieldVisitor visitField(int access, String name, String descriptor, String signature, Object value) {
                members.add(name);
                return null;
            }

            @Override
            public MethodVisitor visitMethod(int access, String name, String descriptor, String signature, String[] exceptions) {
                members.add(name + descriptor);
                return null;
            }
        }, ClassReader.SKIP_CODE);
        return members;
    }

    /** Returns the name and descriptor of each method that uses one of these fields of its own class. */
    static Set<String> methodsUsing(ClassReader file, Set<String> fields) {
        Set<String> methods = new HashSet<>();
        file.accept(new ClassVisitor(Opcodes.ASM9) {
            @Override
            public MethodVisitor visitMethod(int access, String name, String descriptor, String signature, String[] exceptions) {
                return new MethodVisitor(api) {
                    @Override
                    public void visitFieldInsn(int opcode, String owner, String field, String type) {
                        if (owner.equals(file.getClassName()) && fields.contains(field)) {
                            methods.add(name + descriptor);
                        }
                    }
                };
            }
        }, ClassReader.SKIP_DEBUG);
        return methods;
    }

    /** Returns the names of the classes that a class instantiates. */
    static Set<String> createdClasses(ClassReader file) {
        Set<String> created = new HashSet<>();
        file.accept(new ClassVisitor(Opcodes.ASM9) {
            @Override
            public MethodVisitor visitMethod(int access, String name, String descriptor, String signature, String[] exceptions) {
                return new MethodVisitor(api) {
                    @Override
                    public void visitTypeInsn(int opcode, String type) {
                        if (opcode == Opcodes.NEW) {
                            created.add(Type.getObjectType(type).getClassName());
                        }
                    }
                };
            }
        }, ClassReader.SKIP_DEBUG);
        return created;
    }
}
