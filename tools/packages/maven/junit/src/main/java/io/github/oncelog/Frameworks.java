package io.github.oncelog;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.ReflectionSupport;

/** Passes the address of a broker to Spring and Quarkus. */
final class Frameworks {
    private static final List<String> PROPERTIES = List.of("spring.kafka.bootstrap-servers", "kafka.bootstrap.servers");
    private static final String SPRING_EXTENSION = "org.springframework.test.context.junit.jupiter.SpringExtension";
    private static final boolean HAS_SPRING = ReflectionSupport.tryToLoadClass(SPRING_EXTENSION).toOptional().isPresent();

    /** The addresses that the system properties have had. */
    private static final Set<String> PUBLISHED = ConcurrentHashMap.newKeySet();

    private static List<String> quarkusFlags;

    private Frameworks() {}

    /** Returns the properties that contain the address of a broker. */
    static Map<String, String> properties(String address) {
        return PROPERTIES.stream().collect(Collectors.toMap(name -> name, name -> address));
    }

    /** Reports whether an application uses a broker that tests share. The function resolves the application's placeholders. */
    static boolean isConnected(UnaryOperator<String> resolve) {
        return PROPERTIES.stream().map(name -> resolve.apply("${" + name + "}")).anyMatch(PUBLISHED::contains);
    }

    /** Stops the consumers of Spring's cached contexts for a class without Spring. For other classes, {@link SpringTests} does that. */
    static void stopCachedConsumers(Class<?> testClass) {
        if (HAS_SPRING && !isSpringTest(testClass)) {
            SpringTests.stopOthers(testClass);
        }
    }

    /** Sets the system properties to the broker of a test class. */
    static synchronized void publish(Class<?> testClass, List<String> flags) {
        if (isQuarkusTest(testClass)) {
            if (quarkusFlags != null && !quarkusFlags.equals(flags)) {
                throw new IllegalStateException("Quarkus stays connected to the broker with the flags " + quarkusFlags + ", but "
                        + testClass.getName() + " has " + flags + "; give all Quarkus tests the same flags");
            }
            quarkusFlags = flags;
        }
        setProperties(Broker.running(flags));
    }

    /** Sets the system properties to a broker, unless they are set to one already. */
    static synchronized void publishFirst(Broker broker) {
        if (PUBLISHED.isEmpty()) {
            setProperties(broker);
        }
    }

    private static void setProperties(Broker broker) {
        properties(broker.bootstrap()).forEach(System::setProperty);
        PUBLISHED.add(broker.bootstrap());
    }

    private static boolean isSpringTest(Class<?> testClass) {
        boolean extended = AnnotationSupport.findRepeatableAnnotations(testClass, ExtendWith.class).stream()
                .flatMap(annotation -> Stream.of(annotation.value()))
                .anyMatch(extension -> extension.getName().equals(SPRING_EXTENSION));
        return extended || Flags.isNested(testClass) && isSpringTest(testClass.getEnclosingClass());
    }

    private static boolean isQuarkusTest(Class<?> testClass) {
        return Stream.of(testClass.getAnnotations())
                .anyMatch(annotation -> annotation.annotationType().getName().equals("io.quarkus.test.junit.QuarkusTest"));
    }
}
