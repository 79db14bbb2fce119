import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Executes the commands of ../explanations; process.go there describes them. */
public class Driven {
  static final String TOPIC = "orders";
  static final Duration POLL_TIME = Duration.ofMillis(100);
  private static final TopicPartition FIRST = new TopicPartition(TOPIC, 0);

  private KafkaProducer<String, String> producer;
  private KafkaConsumer<String, String> consumer;

  public static void main(String[] args) throws Exception {
    new Driven().run();
  }

  void run() throws Exception {
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      execute(line.split(" "));
      System.out.println("done");
    }
  }

  void execute(String[] words) throws InterruptedException {
    switch (words[0]) {
      case "producer" -> openProducer(words[1], words[2]);
      case "send" -> send(Long.parseLong(words[1]), List.of(words).subList(2, words.length));
      case "close-producer" -> producer.close();
      case "consumer" -> {
        openConsumer(consumerConfig(words[1], words[3]), words[2], words[4]);
        subscribe(words[2], Long.parseLong(words[5]));
      }
      case "poll" -> print(consumer.poll(POLL_TIME));
      case "commit" -> consumer.commitSync();
      case "seek" -> consumer.seek(FIRST, Long.parseLong(words[1]));
      case "close-consumer" -> consumer.close();
      default -> throw new IllegalArgumentException("unknown command: " + words[0]);
    }
  }

  static void print(ConsumerRecords<String, String> records) {
    records.forEach(r -> System.out.println("got " + r.partition() + " " + r.offset()));
  }

  static Map<String, Object> consumerConfig(String bootstrap, String group) {
    var config = new HashMap<String, Object>();
    config.put("bootstrap.servers", bootstrap);
    config.put("group.id", group);
    config.put("fetch.max.wait.ms", 100);
    config.put("key.deserializer", StringDeserializer.class);
    config.put("value.deserializer", StringDeserializer.class);
    return config;
  }

  private void openProducer(String bootstrap, String idempotent) {
    var config = new HashMap<String, Object>();
    config.put("bootstrap.servers", bootstrap);
    config.put("enable.idempotence", idempotent);
    config.put("acks", "all");
    config.put("request.timeout.ms", 8000);
    config.put("delivery.timeout.ms", 10000);
    producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
  }

  private void send(long pause, List<String> values) throws InterruptedException {
    for (String value : values) {
      producer.send(new ProducerRecord<>(TOPIC, "k", value), (at, error) -> report(value, error));
      Thread.sleep(pause);
    }
    producer.flush();
  }

  private static void report(String value, Exception error) {
    if (error != null) {
      System.err.println(error);
    }
    System.out.println((error == null ? "acked " : "failed ") + value);
  }

  private void openConsumer(Map<String, Object> config, String kind, String reset) {
    config.put("auto.offset.reset", reset);
    config.put("enable.auto.commit", false);
    switch (kind) {
      case "assign" -> config.remove("group.id");
      case "consumer" -> config.put("group.protocol", "consumer");
      default -> config.putAll(Map.of("heartbeat.interval.ms", 500, "session.timeout.ms", 6000));
    }
    consumer = new KafkaConsumer<>(config);
  }

  private void subscribe(String kind, long offset) {
    var listener =
        new ConsumerRebalanceListener() {
          @Override
          public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

          @Override
          public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            if (offset >= 0) {
              partitions.forEach(partition -> consumer.seek(partition, offset));
            }
          }
        };
    if (kind.equals("assign")) {
      consumer.assign(List.of(FIRST));
      listener.onPartitionsAssigned(List.of(FIRST));
    } else {
      consumer.subscribe(List.of(TOPIC), listener);
    }
  }
}
