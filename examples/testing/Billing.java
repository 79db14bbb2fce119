import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes a receipt for each order, then commits the offset of the order. It runs until it is interrupted. */
class Billing extends Thread {
    private final String broker;

    Billing(String broker) {
        this.broker = broker;
    }

    public static void main(String[] arguments) {
        new Billing(System.getenv("KAFKA_BOOTSTRAP_SERVERS")).run();
    }

    @Override
    public void run() {
        var reading = Map.<String, Object>of(
                "bootstrap.servers", broker, "group.id", "billing", "auto.offset.reset", "earliest", "enable.auto.commit", false);
        var writing = Map.<String, Object>of("bootstrap.servers", broker, "enable.idempotence", true);
        try (var orders = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
                var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            orders.subscribe(List.of("orders"));
            while (true) {
                for (var order : orders.poll(Duration.ofSeconds(1))) {
                    producer.send(new ProducerRecord<>("receipts", "paid " + order.value())).get();
                }
                orders.commitSync();
            }
        } catch (InterruptException | InterruptedException e) {
            // The test is over.
        } catch (ExecutionException e) {
            throw new IllegalStateException("cannot write a receipt", e);
        }
    }
}
