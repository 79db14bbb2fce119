package orders;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.test.EmbeddedKafkaBroker;

/** Kafka's clients, as the tests use them. */
final class Brokers {
    private Brokers() {}

    static Admin admin(String address) {
        return Admin.create(Map.of("bootstrap.servers", address));
    }

    static TopicDescription describe(EmbeddedKafkaBroker broker, String topic) throws InterruptedException, ExecutionException {
        try (Admin admin = admin(broker.getBrokersAsString())) {
            return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic);
        }
    }

    /** Writes a record to partition 0 of the topic orders, and returns all values that this partition has afterwards. */
    static List<String> writeAndReadAll(String address, String value) throws InterruptedException, ExecutionException {
        var settings = Map.<String, Object>of("bootstrap.servers", address);
        List<TopicPartition> partition = List.of(new TopicPartition("orders", 0));
        List<String> values = new ArrayList<>();
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            long last = producer.send(new ProducerRecord<>("orders", 0, null, value)).get().offset();
            consumer.assign(partition);
            consumer.seekToBeginning(partition);
            while (consumer.position(partition.get(0)) <= last) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
            }
        }
        return values;
    }

    /** Reports whether this JVM has started oncelog. */
    static boolean oncelogRuns() {
        return ProcessHandle.current().children().anyMatch(child -> child.info().command().orElse("").contains("oncelog"));
    }
}
