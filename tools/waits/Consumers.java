import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Runs the Java consumers of waits.py. consumers.py describes the lines that it reads and prints.
 */
public final class Consumers {
  private static final Duration POLL = Duration.ofMillis(100);
  private static final List<String> TOPICS = List.of("orders");
  private static final Set<String> running = ConcurrentHashMap.newKeySet();

  public static void main(String[] args) throws IOException {
    var commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = commands.readLine(); line != null; line = commands.readLine()) {
      String[] words = line.split(" ");
      if (words[0].equals("stop")) {
        running.remove(words[1]);
        continue;
      }
      running.add(words[1]);
      var thread = new Thread(() -> run(words[1], words[2], words[3], words[4]));
      thread.setDaemon(true);
      thread.start();
    }
  }

  private static void run(String group, String kind, String bootstrap, String start) {
    var config = new HashMap<String, Object>();
    config.put("bootstrap.servers", bootstrap);
    config.put("group.id", group);
    config.put("key.deserializer", StringDeserializer.class);
    config.put("value.deserializer", StringDeserializer.class);
    try {
      if (kind.equals("java-share")) {
        share(group, config);
      } else {
        config.put("group.protocol", kind.substring("java-".length()));
        config.put("auto.offset.reset", start);
        consume(group, config);
      }
    } catch (RuntimeException e) {
      System.out.println(group + " died " + e.toString().replace('\n', ' '));
    }
    System.out.println(group + " closed " + kind);
  }

  private static void consume(String group, Map<String, Object> config) {
    try (var consumer = new KafkaConsumer<String, String>(config)) {
      consumer.subscribe(TOPICS);
      while (running.contains(group)) {
        if (!print(group, consumer.poll(POLL))) {
          continue;
        }
        try {
          consumer.commitSync();
        } catch (CommitFailedException | RebalanceInProgressException e) {
          System.err.println(group + " could not commit, and joins again: " + e);
        }
      }
    }
  }

  private static void share(String group, Map<String, Object> config) {
    try (var consumer = new KafkaShareConsumer<String, String>(config)) {
      consumer.subscribe(TOPICS);
      while (running.contains(group)) {
        if (print(group, consumer.poll(POLL))) {
          consumer.commitSync();
        }
      }
    }
  }

  /** Prints records, and reports whether there were any. */
  private static boolean print(String group, ConsumerRecords<String, String> records) {
    records.forEach(record -> System.out.println(group + " record " + record.value()));
    return !records.isEmpty();
  }
}
