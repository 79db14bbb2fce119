package io.github.oncelog;

import io.github.oncelog.internal.EmbeddedFinder;
import java.lang.annotation.Annotation;
import java.util.List;
import java.util.Optional;
import java.util.ServiceLoader;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.ReflectionSupport;

/** Decides whether {@link Oncelog} stands for the broker of Spring's {@code @EmbeddedKafka}. */
final class Embedded {
    private static final Optional<Class<? extends Annotation>> ANNOTATION = ReflectionSupport
            .tryToLoadClass("org.springframework.kafka.test.context.EmbeddedKafka")
            .toOptional()
            .map(type -> type.asSubclass(Annotation.class));

    private Embedded() {}

    /** Reports whether a test class, or the class in which it is nested, has {@code @EmbeddedKafka}. */
    static boolean isDeclared(Class<?> type) {
        return ANNOTATION.isPresent()
                && (AnnotationSupport.isAnnotated(type, ANNOTATION.get()) || Flags.isNested(type) && isDeclared(type.getEnclosingClass()));
    }

    /** Reports whether a test runs in a class with {@code @EmbeddedKafka}. That class can also have inherited a nested class. */
    static boolean isDeclared(ExtensionContext context) {
        return context.getTestClass().filter(Embedded::isDeclared).isPresent()
                || context.getParent().filter(Embedded::isDeclared).isPresent();
    }

    /** Reports whether the embedded broker can stand for an annotation with these flags. */
    static boolean canServe(List<String> flags) {
        return flags.isEmpty() && finder().isPresent();
    }

    /** Returns the embedded broker of a test. It requires {@link #canServe}. */
    static Broker broker(ExtensionContext context) {
        return Broker.of(finder().orElseThrow().find(context));
    }

    private static Optional<EmbeddedFinder> finder() {
        return ServiceLoader.load(EmbeddedFinder.class, Embedded.class.getClassLoader()).findFirst().filter(EmbeddedFinder::isEnabled);
    }
}
