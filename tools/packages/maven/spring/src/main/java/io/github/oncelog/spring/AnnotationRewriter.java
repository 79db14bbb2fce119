package io.github.oncelog.spring;

import org.springframework.asm.AnnotationVisitor;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.ClassWriter;
import org.springframework.asm.Opcodes;
import org.springframework.asm.Type;

/** Adds the extension that explains failed tests to those that {@code @EmbeddedKafka} registers with JUnit. */
final class AnnotationRewriter extends ClassVisitor {
    private static final String EXTEND_WITH = "Lorg/junit/jupiter/api/extension/ExtendWith;";
    private static final Type EXTENSION = Type.getObjectType("io/github/oncelog/FailureExtension");

    private AnnotationRewriter(ClassWriter writer) {
        super(Opcodes.ASM9, writer);
    }

    /** Returns the new class file of the annotation. */
    static byte[] rewrite(ClassReader original) {
        ClassWriter writer = new ClassWriter(0);
        original.accept(new AnnotationRewriter(writer), 0);
        return writer.toByteArray();
    }

    @Override
    public AnnotationVisitor visitAnnotation(String descriptor, boolean visible) {
        AnnotationVisitor annotation = super.visitAnnotation(descriptor, visible);
        if (!descriptor.equals(EXTEND_WITH)) {
            return annotation;
        }
        return new AnnotationVisitor(api, annotation) {
            @Override
            public AnnotationVisitor visitArray(String name) {
                AnnotationVisitor extensions = super.visitArray(name);
                extensions.visit(null, EXTENSION);
                return extensions;
            }
        };
    }
}
