import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes three orders, reads them, and commits the offset after each poll.
 *
 * <p>Needs: org.apache.kafka:kafka-clients
 */
void main(String[] args) throws Exception {
  String broker = args.length > 0 ? args[0] : "localhost:9092";
  String topic = "orders-java";

  Map<String, Object> settings = Map.of("bootstrap.servers", broker); // idempotent by default
  try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
    for (int n = 1; n <= 3; n++) {
      var stored = producer.send(new ProducerRecord<>(topic, "customer-" + n, "order " + n)).get();
      System.out.printf("stored order %d at offset %d%n", n, stored.offset());
    }
  }

  settings = Map.of(
      "bootstrap.servers", broker,
      "group.id", "shipping-java",
      "auto.offset.reset", "earliest",
      "enable.auto.commit", false);
  try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
    consumer.subscribe(List.of(topic));
    long deadline = System.nanoTime() + Duration.ofSeconds(30).toNanos();
    for (int read = 0; read < 3; ) {
      if (System.nanoTime() > deadline) {
        throw new IllegalStateException("not all orders arrived within 30 s");
      }
      var records = consumer.poll(Duration.ofSeconds(1));
      for (var record : records) {
        System.out.printf("read %s at offset %d%n", record.value(), record.offset());
      }
      // Commit after the work is done. After a crash, the orders are read again.
      consumer.commitSync();
      read += records.count();
    }
  }
}
