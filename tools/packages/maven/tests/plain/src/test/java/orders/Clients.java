package orders;

import io.github.oncelog.Broker;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.StringSerializer;

/** Kafka's clients, as the tests use them. */
final class Clients {
    private Clients() {}

    /** Returns a rule under which the broker rejects all writes to a topic. */
    static String rejecting(String topic) {
        return "error code=TOPIC_AUTHORIZATION_FAILED api=Produce times=all topic=" + topic;
    }

    /** Writes a record, and reports whether it was stored, and not rejected by that rule. */
    static boolean stores(Broker kafka, String topic) throws InterruptedException, ExecutionException {
        var settings = Map.<String, Object>of("bootstrap.servers", kafka.bootstrap(), "enable.idempotence", false);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "order")).get();
            return true;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof TopicAuthorizationException) {
                return false;
            }
            throw e;
        }
    }

    /** Stores a record twice: a producer without idempotence retries after a lost response. */
    static void writeDuplicate(Broker kafka, String topic) throws Exception {
        kafka.fault("lose-response api=Produce topic=" + topic);
        stores(kafka, topic);
    }

    static Admin admin(Broker kafka) {
        return Admin.create(Map.of("bootstrap.servers", kafka.bootstrap()));
    }
}
