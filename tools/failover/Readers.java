import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The Java clients of this check. readers.go describes their arguments and what they print. */
public final class Readers {
  private static final Duration POLL = Duration.ofMillis(200);

  public static void main(String[] args) {
    var config = new HashMap<String, Object>();
    config.put("client.id", args[0]);
    config.put("bootstrap.servers", args[1]);
    config.put("key.deserializer", StringDeserializer.class);
    config.put("value.deserializer", StringDeserializer.class);
    if (args[0].equals("java-share")) {
      work(config, args[2], args[3]);
    } else {
      read(config, args[2], args[3]);
    }
  }

  private static void read(Map<String, Object> config, String topic, String rack) {
    config.put("client.rack", rack);
    config.put("isolation.level", "read_committed");
    config.put("auto.offset.reset", "none");
    try (var consumer = new KafkaConsumer<String, String>(config)) {
      var partition = new TopicPartition(topic, 0);
      consumer.assign(List.of(partition));
      consumer.seek(partition, 0);
      while (true) {
        for (var record : consumer.poll(POLL)) {
          System.out.println(record.offset() + " " + record.value());
        }
      }
    }
  }

  /** Acknowledges each record as its value says: ACCEPT, RELEASE or REJECT. */
  private static void work(Map<String, Object> config, String topic, String group) {
    config.put("group.id", group);
    config.put("share.acknowledgement.mode", "explicit");
    try (var consumer = new KafkaShareConsumer<String, String>(config)) {
      consumer.subscribe(List.of(topic));
      while (true) {
        for (var record : consumer.poll(POLL)) {
          consumer.acknowledge(record, AcknowledgeType.valueOf(record.value()));
          System.out.println(record.offset() + " " + record.value());
        }
        for (var failure : consumer.commitSync().values()) {
          if (failure.isPresent()) {
            throw failure.get();
          }
        }
      }
    }
  }
}
