import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringSerializer;

/** The producers of Java's client. producers.go describes their input and output. */
public final class Producers {
  private static final int RECORDS = 5;
  private static final int TIMEOUT_MILLIS = 60_000;

  private final Map<String, Object> config = new HashMap<>();
  private final CountDownLatch maySend = new CountDownLatch(1);
  private final String topic;
  private final String name;
  private final boolean isTransactional;
  private final long gapMillis;

  private Producers(String bootstrap, String topic, String[] command) {
    this.topic = topic;
    name = command[1];
    isTransactional = command[2].equals("transactional");
    gapMillis = Long.parseLong(command[4]);
    config.put("bootstrap.servers", bootstrap);
    config.put("client.id", name);
    config.put("key.serializer", StringSerializer.class);
    config.put("value.serializer", StringSerializer.class);
    config.put("enable.idempotence", true);
    config.put("linger.ms", command[3]);
    config.put("delivery.timeout.ms", TIMEOUT_MILLIS);
    config.put("metric.reporters", ""); // JMX makes a new producer expensive
    if (isTransactional) {
      config.put("transactional.id", name);
    }
  }

  public static void main(String[] args) throws IOException {
    var waiting = new HashMap<String, Producers>();
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] command = line.split(" ");
      if (command[0].equals("open")) {
        var one = new Producers(args[0], args[1], command);
        waiting.put(one.name, one);
        var thread = new Thread(one::run, one.name);
        thread.setDaemon(true);
        thread.start();
      } else {
        waiting.remove(command[1]).maySend.countDown();
      }
    }
  }

  private void run() {
    try (var producer = new KafkaProducer<String, String>(config)) {
      write(producer);
    } catch (RuntimeException | InterruptedException e) {
      fail(e);
    }
    report("done");
  }

  private void write(KafkaProducer<String, String> producer) throws InterruptedException {
    if (isTransactional) {
      producer.initTransactions();
      producer.beginTransaction();
    }
    producer.partitionsFor(topic);
    report("ready");
    maySend.await();
    try {
      send(producer);
      if (isTransactional) {
        producer.commitTransaction();
        report("committed");
      }
    } catch (KafkaException e) {
      fail(e);
      if (isTransactional) {
        producer.abortTransaction();
      }
    }
  }

  private void send(KafkaProducer<String, String> producer) throws InterruptedException {
    var pending = new CountDownLatch(RECORDS);
    report("sending");
    for (int n = 0; n < RECORDS; n++) {
      String value = name + "/" + n;
      producer.send(
          new ProducerRecord<>(topic, value),
          (metadata, error) -> {
            if (error == null) {
              report("acknowledged " + value);
            } else {
              fail(error);
            }
            pending.countDown();
          });
      Thread.sleep(gapMillis);
    }
    pending.await(); // flush would end the linger time
  }

  private void fail(Exception error) {
    String cause = error.getCause() == null ? "" : ", caused by " + error.getCause();
    report("failed " + (error + cause).replace('\n', ' '));
  }

  private void report(String event) {
    System.out.println(name + " " + event);
  }
}
