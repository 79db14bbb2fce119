import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * CatchUp BROKERS RECORDS GROUPS writes records of 1 kB, and then lets the groups read them
 * concurrently. All sizes are the defaults. It prints how many records each group has checked.
 */
public class CatchUp {
  private static final String TOPIC = "orders";
  private static final int PARTITIONS = 12;
  private static final String PADDING = "x".repeat(995);

  public static void main(String[] args) throws ExecutionException, InterruptedException {
    String brokers = args[0];
    int records = Integer.parseInt(args[1]);
    int groups = Integer.parseInt(args[2]);
    produce(brokers, records);
    List<Future<Integer>> counts = new ArrayList<>();
    for (int i = 0; i < groups; i++) {
      String group = "group-" + i;
      counts.add(
          CompletableFuture.supplyAsync(() -> consume(brokers, group, records), CatchUp::start));
    }
    for (Future<Integer> count : counts) {
      System.out.println(count.get());
    }
  }

  /** Runs the task in a daemon thread, so that the first failure ends the program. */
  private static void start(Runnable task) {
    Thread thread = new Thread(task);
    thread.setDaemon(true);
    thread.start();
  }

  private static String value(int partition, long offset) {
    return (offset * PARTITIONS + partition) + PADDING;
  }

  private static void produce(String brokers, int records)
      throws ExecutionException, InterruptedException {
    Map<String, Object> config = Map.of("bootstrap.servers", brokers);
    try (Admin admin = Admin.create(config)) {
      admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 1))).all().get();
    }
    try (var producer =
        new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      List<Future<RecordMetadata>> results = new ArrayList<>();
      for (int i = 0; i < records; i++) {
        int partition = i % PARTITIONS;
        String value = value(partition, i / PARTITIONS);
        results.add(producer.send(new ProducerRecord<>(TOPIC, partition, null, value)));
      }
      for (Future<RecordMetadata> result : results) {
        result.get();
      }
    }
  }

  private static int consume(String brokers, String group, int records) {
    Map<String, Object> config =
        Map.of("bootstrap.servers", brokers, "group.id", group, "auto.offset.reset", "earliest");
    long[] next = new long[PARTITIONS];
    int count = 0;
    try (var consumer =
        new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(TOPIC));
      while (count < records) {
        for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofSeconds(1))) {
          long offset = next[r.partition()]++;
          if (r.offset() != offset || !r.value().equals(value(r.partition(), offset))) {
            throw new IllegalStateException(
                group + " lacks offset " + offset + " of partition " + r.partition());
          }
          count++;
        }
      }
    }
    return count;
  }
}
