package io.github.oncelog.spring;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.KafkaException;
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

    /**
     * Creates the configured topics with the partitions and replicas that Spring gives them. The client id makes them visible
     * at once, also in the strict mode.
     */
    void createTopics(String address) {
        List<NewTopic> topics = ((Set<?>) field("topics")).stream()
                .map(name -> new NewTopic((String) name, partitions(), (short) count()))
                .toList();
        if (topics.isEmpty()) {
            return;
        }
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", address, "client.id", "oncelog-spring"))) {
            admin.createTopics(topics).all().get();
        } catch (ExecutionException e) {
            throw new KafkaException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new KafkaException(e);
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
