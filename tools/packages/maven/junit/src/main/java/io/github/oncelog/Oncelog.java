package io.github.oncelog;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Runs a Kafka-compatible broker for your tests.
 *
 * <p>On a {@code String} parameter of a test, it injects the broker's address, and on a {@link Broker} parameter the
 * broker, which the test can clear or reset. On a test class, it sets the properties {@code spring.kafka.bootstrap-servers} and
 * {@code kafka.bootstrap.servers}, which Spring and Quarkus read when they start. In Spring's application context, it also overrides the
 * addresses of single clients, such as {@code spring.kafka.consumer.bootstrap-servers}. If the broker has a schema registry, its URL
 * is in {@code spring.kafka.properties.schema.registry.url} and {@code oncelog.schema-registry.url}. A test's own properties win.
 *
 * <p>All tests of a JVM with the same {@link #flags} share one broker, because Spring and Quarkus keep their connections from one
 * test class to the next. It ends with the JVM. If a test fails, the problems that the broker has found during that test
 * are added to the failure as a suppressed exception. While a class runs, the listeners and the Kafka Streams of Spring's other cached
 * contexts are stopped.
 *
 * <p>In a class with Spring's {@code @EmbeddedKafka}, the annotation without flags refers to the embedded broker. This requires
 * oncelog-spring. Without it, the annotation starts a second broker, and prints a note.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.PARAMETER})
@ExtendWith({FailureExtension.class, OncelogExtension.class}) // In this order, a fault that never happened is explained too.
public @interface Oncelog {
    /**
     * Returns additional flags for {@code oncelog dev}, such as {@code {"--brokers", "3"}}. Each distinct list has its own broker.
     *
     * <p>A parameter without flags gets the broker of its class. Flags on a parameter do not change the properties of Spring and
     * Quarkus. Classes with different lists get different contexts of Spring. Quarkus keeps one application, so its test classes
     * must all have the same flags.
     */
    String[] flags() default {};
}
