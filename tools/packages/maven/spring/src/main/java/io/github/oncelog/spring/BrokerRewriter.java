package io.github.oncelog.spring;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.ClassWriter;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.Type;

/**
 * Rewrites one of Spring's broker classes. The methods that start, stop and locate the broker call {@link Hooks}. Other methods that
 * need Kafka's server objects throw an exception. The rest, which only use Kafka's clients, remain Spring's.
 */
final class BrokerRewriter extends ClassVisitor {
    private static final String HOOKS = Type.getInternalName(Hooks.class);
    private static final String ADDRESS = "Lorg/springframework/kafka/test/core/BrokerAddress;";
    private static final List<String> REQUIRED = List.of("afterPropertiesSet()V", "destroy()V", "getBrokersAsString()Ljava/lang/String;");
    private static final List<String> OPTIONAL = List.of("getBrokerAddresses()[" + ADDRESS, "getBrokerAddress(I)" + ADDRESS);

    /** The fields that hold Kafka and ZooKeeper. They stay empty. */
    private static final Set<String> SERVER_FIELDS = Set.of("cluster", "kafkaServers", "zookeeper", "zkConnect", "zooKeeperClient");

    /** The methods that reach these fields only through other methods. They are listed so that the error names them. */
    private static final Set<String> INDIRECT = Set.of("bounce", "restart");

    private final Set<String> needServer;

    private BrokerRewriter(ClassWriter writer, Set<String> needServer) {
        super(Opcodes.ASM9, writer);
        this.needServer = needServer;
    }

    /** Returns the new class file, or throws an IllegalStateException if the class lacks a member that oncelog depends on. */
    static byte[] rewrite(ClassReader original) {
        List<String> missing = new ArrayList<>(REQUIRED);
        missing.addAll(SpringBroker.FIELDS);
        missing.removeAll(Bytecode.members(original));
        if (!missing.isEmpty()) {
            String name = Type.getObjectType(original.getClassName()).getClassName();
            throw EmbeddedOncelog.refusal("this version of spring-kafka-test is not supported: " + name + " lacks " + missing, null);
        }
        ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_MAXS);
        original.accept(new BrokerRewriter(writer, Bytecode.methodsUsing(original, SERVER_FIELDS)), 0);
        return writer.toByteArray();
    }

    @Override
    public MethodVisitor visitMethod(int access, String name, String descriptor, String signature, String[] exceptions) {
        MethodVisitor method = super.visitMethod(access, name, descriptor, signature, exceptions);
        if (REQUIRED.contains(name + descriptor) || OPTIONAL.contains(name + descriptor)) {
            callHook(method, name, descriptor);
            return null;
        }
        if (name.startsWith("addTopics")) {
            return new StartedCheck(method);
        }
        if (name.startsWith("doWithAdmin")) {
            return new OwnAdmin(method);
        }
        if (INDIRECT.contains(name) || needServer.contains(name + descriptor) && !name.equals("<init>")) {
            refuse(method, name);
            return null;
        }
        return method;
    }

    /** Writes a body that passes the broker and the arguments to the hook of the same name. */
    private static void callHook(MethodVisitor method, String name, String descriptor) {
        method.visitCode();
        method.visitVarInsn(Opcodes.ALOAD, 0);
        int slot = 1;
        for (Type argument : Type.getArgumentTypes(descriptor)) {
            method.visitVarInsn(argument.getOpcode(Opcodes.ILOAD), slot);
            slot += argument.getSize();
        }
        method.visitMethodInsn(Opcodes.INVOKESTATIC, HOOKS, name, "(Ljava/lang/Object;" + descriptor.substring(1), false);
        method.visitInsn(Type.getReturnType(descriptor).getOpcode(Opcodes.IRETURN));
        method.visitMaxs(0, 0);
        method.visitEnd();
    }

    private static void refuse(MethodVisitor method, String name) {
        method.visitCode();
        method.visitLdcInsn(name);
        method.visitMethodInsn(Opcodes.INVOKESTATIC, HOOKS, "unsupported", "(Ljava/lang/String;)Ljava/lang/RuntimeException;", false);
        method.visitInsn(Opcodes.ATHROW);
        method.visitMaxs(0, 0);
        method.visitEnd();
    }

    /** Passes the settings of the client with which Spring creates topics through {@link Hooks#ownSettings}. */
    private static final class OwnAdmin extends MethodVisitor {
        OwnAdmin(MethodVisitor method) {
            super(Opcodes.ASM9, method);
        }

        @Override
        public void visitMethodInsn(int opcode, String owner, String name, String descriptor, boolean isInterface) {
            if (opcode == Opcodes.INVOKESTATIC && name.equals("create") && descriptor.startsWith("(Ljava/util/Map;)")) {
                super.visitMethodInsn(Opcodes.INVOKESTATIC, HOOKS, "ownSettings", "(Ljava/util/Map;)Ljava/util/Map;", false);
            }
            super.visitMethodInsn(opcode, owner, name, descriptor, isInterface);
        }
    }

    /** Spring tests a server field for null to see whether the broker runs. This makes it test oncelog's process. */
    private static final class StartedCheck extends MethodVisitor {
        StartedCheck(MethodVisitor method) {
            super(Opcodes.ASM9, method);
        }

        @Override
        public void visitFieldInsn(int opcode, String owner, String field, String type) {
            if (opcode == Opcodes.GETFIELD && SERVER_FIELDS.contains(field)) {
                super.visitMethodInsn(Opcodes.INVOKESTATIC, HOOKS, "process", "(Ljava/lang/Object;)Ljava/lang/Object;", false);
            } else {
                super.visitFieldInsn(opcode, owner, field, type);
            }
        }
    }
}
