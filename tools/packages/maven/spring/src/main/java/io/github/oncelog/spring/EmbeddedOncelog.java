package io.github.oncelog.spring;

import java.io.IOException;
import java.io.InputStream;
import java.lang.invoke.MethodHandles;
import java.util.List;
import org.springframework.asm.ClassReader;
import org.springframework.core.SpringProperties;

/** Makes the embedded brokers of spring-kafka-test start oncelog in place of Apache Kafka. */
public final class EmbeddedOncelog {
    private static final String ENABLED = "oncelog.spring.enabled";
    private static final String PACKAGE = "org.springframework.kafka.test.";
    private static final String INTERFACE = PACKAGE + "EmbeddedKafkaBroker";
    private static final List<String> IMPLEMENTATIONS = List.of(PACKAGE + "EmbeddedKafkaKraftBroker", PACKAGE + "EmbeddedKafkaZKBroker");
    private static final ClassLoader LOADER = EmbeddedOncelog.class.getClassLoader();

    private static boolean installed;
    private static boolean extended;

    private EmbeddedOncelog() {}

    /**
     * Replaces Spring's broker classes, unless the property {@code oncelog.spring.enabled} is false. Later calls do nothing.
     *
     * <p>The JUnit Platform and Spring's test contexts call this method by themselves. Call it only if you construct a broker
     * without either, and before the JVM loads the broker's class.
     *
     * @throws IllegalStateException if the version of spring-kafka-test is not supported, or its broker is loaded already
     */
    public static synchronized void install() {
        if (installed || !isEnabled()) {
            return;
        }
        try {
            if (read(INTERFACE) != null) { // Without spring-kafka-test, no embedded broker can start.
                replaceBrokers();
            }
        } catch (IOException | ReflectiveOperationException e) {
            throw refusal("cannot replace the broker of spring-kafka-test: " + e, e);
        }
        installed = true;
    }

    /** Calls {@link #install}, and makes {@code @EmbeddedKafka} explain the failures of JUnit Jupiter's tests. */
    static synchronized void installOnPlatform() {
        install();
        if (!installed || extended) {
            return;
        }
        extended = true;
        try {
            ClassReader annotation = read(PACKAGE + "context.EmbeddedKafka");
            if (annotation != null) {
                Class<?> neighbor = Class.forName(PACKAGE + "context.EmbeddedKafkaContextCustomizerFactory", false, LOADER);
                MethodHandles.privateLookupIn(neighbor, MethodHandles.lookup()).defineClass(AnnotationRewriter.rewrite(annotation));
            }
        } catch (IOException | ReflectiveOperationException | LinkageError e) { // The tests can run without explanations.
            System.err.println("oncelog-spring: failed tests are explained only if they use @Oncelog: " + e);
        }
    }

    /** Returns the message for something that only Apache Kafka can do. */
    static String advice(String problem) {
        return "oncelog-spring: " + problem + ". To run on Apache Kafka, set -D" + ENABLED + "=false";
    }

    static IllegalStateException refusal(String problem, Throwable cause) {
        return new IllegalStateException(advice(problem), cause);
    }

    static boolean isEnabled() {
        String value = SpringProperties.getProperty(ENABLED);
        if (value == null || value.strip().equalsIgnoreCase("true")) {
            return true;
        }
        if (value.strip().equalsIgnoreCase("false")) {
            return false;
        }
        throw new IllegalStateException(ENABLED + " must be true or false, not \"" + value + "\"");
    }

    private static void replaceBrokers() throws IOException, ReflectiveOperationException {
        // Defining a class requires another one of its package. Loading this one does not load a broker.
        Class<?> neighbor = Class.forName(INTERFACE, false, LOADER);
        String version = neighbor.getPackage().getImplementationVersion();
        if (version != null && !version.matches("(3\\.[1-9]|4)\\..*")) { // 3.0 has other classes, and would start Kafka.
            throw refusal("spring-kafka-test " + version + " is not supported; use 3.3 or 4.x", null);
        }
        ClassReader factory = read(PACKAGE + "EmbeddedKafkaBrokerFactory");
        if (factory != null) {
            for (String created : Bytecode.createdClasses(factory)) {
                if (created.startsWith(PACKAGE) && created.endsWith("Broker") && !IMPLEMENTATIONS.contains(created)) {
                    throw refusal("spring-kafka-test " + version + " is not supported, because it starts " + created, null);
                }
            }
        }
        MethodHandles.Lookup lookup = MethodHandles.privateLookupIn(neighbor, MethodHandles.lookup());
        for (String name : IMPLEMENTATIONS) {
            ClassReader original = read(name);
            if (original != null) {
                define(lookup, name, BrokerRewriter.rewrite(original));
            }
        }
    }

    private static void define(MethodHandles.Lookup lookup, String name, byte[] code) throws IllegalAccessException {
        try {
            lookup.defineClass(code);
        } catch (LinkageError e) {
            if (e.getClass() != LinkageError.class) { // The JVM reports a duplicate class with exactly this type.
                throw refusal("cannot replace " + name + ": " + e, e);
            }
            throw refusal(name + " was loaded before oncelog could replace it; run the tests on the JUnit Platform "
                    + "(JUnit 4 tests with junit-vintage-engine), or call EmbeddedOncelog.install() earlier", e);
        }
    }

    /** Returns the file of a class without loading the class, or null if it does not exist. */
    private static ClassReader read(String name) throws IOException {
        try (InputStream file = LOADER.getResourceAsStream(name.replace('.', '/') + ".class")) {
            return file == null ? null : new ClassReader(file);
        }
    }
}
