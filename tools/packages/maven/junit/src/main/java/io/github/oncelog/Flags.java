package io.github.oncelog;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Executable;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/** Finds the flags of {@link Oncelog} annotations. */
final class Flags {
    private Flags() {}

    /** Returns the flags of an element, if it has the annotation. */
    static Optional<List<String>> of(AnnotatedElement element) {
        return AnnotationSupport.findAnnotation(element, Oncelog.class).map(found -> List.of(found.flags()));
    }

    /** Returns the flags of a test class, or of the class in which it is nested. */
    static Optional<List<String>> ofClass(Class<?> type) {
        return of(type).or(() -> isNested(type) ? ofClass(type.getEnclosingClass()) : Optional.empty());
    }

    /** Reports whether the tests of a class run within those of its enclosing class. */
    static boolean isNested(Class<?> type) {
        return type.isMemberClass() && !Modifier.isStatic(type.getModifiers());
    }

    /** Reports whether a constructor or a method of a class has a parameter with the annotation and without flags. */
    static boolean injectsDefault(Class<?> type) {
        var methods = ReflectionSupport.findMethods(type, method -> true, HierarchyTraversalMode.TOP_DOWN);
        return Stream.<Executable>concat(Stream.of(type.getDeclaredConstructors()), methods.stream())
                .flatMap(executable -> Stream.of(executable.getParameterAnnotations()))
                .flatMap(Stream::of)
                .anyMatch(annotation -> annotation instanceof Oncelog oncelog && oncelog.flags().length == 0);
    }
}
