package orders;

import java.util.List;
import java.util.stream.Stream;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.util.ClassUtils;

/** One of Spring's broker classes. They differ between versions, so the tests construct them by reflection. */
record Kind(Class<?> type) {
    /** Returns the classes of this version of Spring. */
    static List<Kind> all() {
        return Stream.of("EmbeddedKafkaZKBroker", "EmbeddedKafkaKraftBroker")
                .map(name -> "org.springframework.kafka.test." + name)
                .filter(name -> ClassUtils.isPresent(name, null))
                .map(name -> new Kind(ClassUtils.resolveClassName(name, null)))
                .toList();
    }

    boolean isKraft() {
        return type.getName().contains("Kraft");
    }

    /** Returns a broker that is not started, with the topic orders. */
    EmbeddedKafkaBroker create(int count) throws ReflectiveOperationException {
        String[] topics = {"orders"};
        return (EmbeddedKafkaBroker) (isKraft()
                ? type.getConstructor(int.class, int.class, String[].class).newInstance(count, 1, topics)
                : type.getConstructor(int.class, boolean.class, int.class, String[].class).newInstance(count, false, 1, topics));
    }

    /** Returns the name of a method that exposes Kafka's server objects. */
    String internals() {
        return isKraft() ? "getCluster" : "getKafkaServers";
    }
}
