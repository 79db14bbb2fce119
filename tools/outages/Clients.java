import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The operations that are probed. Each uses new clients, and throws if it does not succeed. */
record Clients(String bootstrap) {
  static final int TIMEOUT_MS = 12_000;

  /** Writes a record with acks=all, and returns its unique value. */
  String write(String topic) throws Exception {
    String value = UUID.randomUUID().toString();
    // With unlimited retries, a timeout would hide the broker's error.
    var producer = producer(Map.of("retries", 2));
    try {
      producer.send(new ProducerRecord<>(topic, value)).get();
      return value;
    } finally {
      producer.close(Duration.ZERO);
    }
  }

  /** Reads a topic from its start, without a group, and returns the record with a value. */
  ConsumerRecord<String, String> read(String topic, String value, String isolation) {
    var consumer = consumer(Map.of("isolation.level", isolation));
    try {
      consumer.assign(List.of(new TopicPartition(topic, 0)));
      return pollFor(consumer, value, isolation);
    } finally {
      consumer.close(CloseOptions.timeout(Duration.ZERO));
    }
  }

  /** Joins a group, reads up to a value, and may commit its position and leader epoch. */
  void consume(String group, String topic, String value, boolean commit) {
    try (var consumer = consumer(Map.of("group.id", group, "session.timeout.ms", 10_000))) {
      consumer.subscribe(List.of(topic));
      pollFor(consumer, value, "the group");
      if (commit) {
        consumer.commitSync();
      }
    }
  }

  /** Commits an offset with unique metadata, and fetches it again. */
  void commitOffset(String group, String topic) {
    var partition = new TopicPartition(topic, 0);
    var offsets = Map.of(partition, new OffsetAndMetadata(1, UUID.randomUUID().toString()));
    var consumer = consumer(Map.of("group.id", group));
    try {
      consumer.commitSync(offsets);
      if (!offsets.equals(consumer.committed(Set.of(partition)))) {
        throw new IllegalStateException("group " + group + " has lost an acknowledged offset");
      }
    } finally {
      consumer.close(CloseOptions.timeout(Duration.ZERO));
    }
  }

  /** Commits a transaction with one record for each topic, and reads them with read_committed. */
  void transact(String id, List<String> topics) {
    String value = UUID.randomUUID().toString();
    var producer = producer(Map.of("transactional.id", id));
    try {
      producer.initTransactions();
      producer.beginTransaction();
      topics.forEach(topic -> producer.send(new ProducerRecord<>(topic, value)));
      producer.commitTransaction();
    } finally {
      producer.close(Duration.ZERO);
    }
    topics.forEach(topic -> read(topic, value, "read_committed"));
  }

  private static ConsumerRecord<String, String> pollFor(
      KafkaConsumer<String, String> consumer, String value, String reader) {
    for (var end = Instant.now().plusMillis(TIMEOUT_MS); Instant.now().isBefore(end); ) {
      for (var record : consumer.poll(Duration.ofSeconds(1))) {
        if (record.value().equals(value)) {
          return record;
        }
      }
    }
    throw new KafkaException(reader + " does not get the record");
  }

  private KafkaProducer<String, String> producer(Map<String, Object> own) {
    var settings = settings(own);
    settings.put("max.block.ms", TIMEOUT_MS);
    settings.put("delivery.timeout.ms", TIMEOUT_MS);
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  private KafkaConsumer<String, String> consumer(Map<String, Object> own) {
    var settings = settings(own);
    settings.put("default.api.timeout.ms", TIMEOUT_MS);
    settings.put("auto.offset.reset", "earliest");
    settings.put("enable.auto.commit", false);
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  private Map<String, Object> settings(Map<String, Object> own) {
    var settings = new HashMap<>(own);
    settings.put("bootstrap.servers", bootstrap);
    settings.put("request.timeout.ms", TIMEOUT_MS - 2000);
    settings.put("retry.backoff.ms", 300);
    settings.put("metric.reporters", "");
    settings.put("enable.metrics.push", false);
    return settings;
  }
}
