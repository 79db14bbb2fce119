package io.github.oncelog.spring;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;

/** Reads what a test has configured in one of Spring's broker objects, which have no getters for most of it. */
record SpringBroker(Object target) {
    /** The private fields that all supported versions have. */
    static final List<String> FIELDS =
            List.of("count", "topics", "partitionsPerTopic", "kafkaPorts", "brokerProperties", "brokerListProperty");

    private static final String BROKERS = "spring.embedded.kafka.brokers";

    int count() {
        return (int) field("count");
    }

    int partitions() {
        return (int) field("partitionsPerTopic");
    }

    /** Returns Spring's own array with a port for each broker; 0 means any. */
    int[] ports() {
        return (int[]) field("kafkaPorts");
    }

    /** Reports whether Spring would start Kafka with ZooKeeper, and not in KRaft mode. */
    boolean usesZooKeeper() {
        return ReflectionUtils.findField(target.getClass(), "zkPort") != null;
    }

    int zooKeeperPort() {
        return usesZooKeeper() ? (int) field("zkPort") : 0;
    }

    /** Returns a copy of the broker's settings, as text. */
    Map<String, String> settings() {
        Map<String, String> settings = new TreeMap<>();
        ((Map<?, ?>) field("brokerProperties")).forEach((name, value) -> settings.put(name.toString(), text(value)));
        return settings;
    }

    /** Returns the names of the system properties that must contain the broker's address. */
    List<String> addressProperties() {
        String own = field("brokerListProperty") instanceof String name ? name : System.getProperty(BROKERS + ".property");
        return own == null ? List.of(BROKERS) : List.of(BROKERS, own);
    }

    /** Creates the configured topics with Spring's own method, so that they get the same partitions and replicas as on Kafka. */
    void createTopics() {
        String[] topics = ((Set<?>) field("topics")).toArray(new String[0]);
        if (topics.length > 0) {
            var addTopics = ReflectionUtils.findMethod(target.getClass(), "addTopics", String[].class);
            ReflectionUtils.makeAccessible(addTopics);
            ReflectionUtils.invokeMethod(addTopics, target, (Object) topics);
        }
    }

    private Object field(String name) {
        return ReflectionTestUtils.getField(target, name);
    }

    private static String text(Object value) {
        if (value instanceof Collection<?> list) {
            return StringUtils.collectionToCommaDelimitedString(list);
        }
        return value instanceof Class<?> type ? type.getName() : String.valueOf(value).strip();
    }
}
