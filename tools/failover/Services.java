import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The services of Java's client. services.go describes their input and output. */
public final class Services {
  private static final int PARTITIONS = 3;
  private static final Duration POLL = Duration.ofMillis(200);
  private static final int PAUSE_MILLIS = 100; // between two transactions, and after an error

  private final Map<String, Object> config = new HashMap<>();
  private final Set<Integer> partitionsRead = new HashSet<>();
  private final String name;
  private final String role;
  private volatile boolean isStopped;
  private int transactions;

  private Services(String bootstrap, int timeoutMillis, String[] command) {
    name = command[1];
    role = command[2];
    config.put("bootstrap.servers", bootstrap);
    config.put("client.id", name);
    config.put("metric.reporters", ""); // JMX makes a new client expensive
    if (timeoutMillis > 0) {
      config.put("request.timeout.ms", timeoutMillis);
      config.put("socket.connection.setup.timeout.ms", timeoutMillis);
    }
    if (role.equals("transactor")) {
      config.put("transactional.id", name);
      return;
    }
    config.put("group.protocol", command[3]);
    config.put("group.id", command[4]);
    config.put("enable.auto.commit", false);
    if (timeoutMillis > 0 && role.equals("joiner")) {
      config.put("max.poll.interval.ms", 2 * timeoutMillis); // it bounds JoinGroup
    }
  }

  public static void main(String[] args) throws IOException {
    var services = new HashMap<String, Services>();
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] command = line.split(" ");
      if (command[0].equals("start")) {
        var one = new Services(args[1], Integer.parseInt(args[2]), command);
        services.put(one.name, one);
        var thread = new Thread(one::run, one.name);
        thread.setDaemon(true);
        thread.start();
      } else {
        services.get(command[1]).isStopped = true;
      }
    }
  }

  private boolean isRunning() {
    return !isStopped && !(role.equals("assigner") && partitionsRead.size() == PARTITIONS);
  }

  private void run() {
    report("started");
    while (isRunning()) {
      try {
        if (role.equals("transactor")) {
          transact();
        } else {
          consume();
        }
      } catch (RuntimeException e) {
        fail("client", e);
      }
    }
    report("done");
  }

  private void consume() {
    var strings = new StringDeserializer();
    try (var consumer = new KafkaConsumer<>(config, strings, strings)) {
      if (role.equals("assigner")) {
        consumer.assign(
            IntStream.range(0, PARTITIONS).mapToObj(p -> new TopicPartition("orders", p)).toList());
      } else {
        consumer.subscribe(List.of("orders"));
      }
      while (isRunning()) {
        if (poll(consumer) && !role.equals("assigner")) {
          commit(consumer);
        }
      }
    }
  }

  /** Returns whether the consumer got records. */
  private boolean poll(KafkaConsumer<String, String> consumer) {
    try {
      var records = consumer.poll(POLL);
      for (var record : records) {
        partitionsRead.add(record.partition());
        report("record " + record.partition() + " " + record.offset() + " " + record.value());
      }
      return !records.isEmpty();
    } catch (KafkaException e) {
      fail("poll", e);
      return false;
    }
  }

  private void commit(KafkaConsumer<String, String> consumer) {
    try {
      consumer.commitSync();
      report("committed");
    } catch (KafkaException e) {
      fail("commit", e);
    }
  }

  private void transact() {
    var strings = new StringSerializer();
    try (var producer = new KafkaProducer<>(config, strings, strings)) {
      producer.initTransactions();
      while (isRunning()) {
        String value = name + "/" + transactions++;
        producer.beginTransaction();
        report("began " + value);
        try {
          producer.send(new ProducerRecord<>("payments", value));
          producer.commitTransaction();
          report("committed " + value);
        } catch (KafkaException e) {
          fail("transaction", e);
          producer.abortTransaction();
          report("aborted " + value);
        }
        pause();
      }
    }
  }

  private static void pause() {
    try {
      Thread.sleep(PAUSE_MILLIS);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private void fail(String step, Exception error) {
    String cause = error.getCause() == null ? "" : ", caused by " + error.getCause();
    report("failed " + step + ": " + (error + cause).replace('\n', ' '));
    pause();
  }

  private void report(String event) {
    System.out.println(name + " " + event);
  }
}
