import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.Optional;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;

/**
 * Bills orders with Kafka Streams. The argument is correct or faulty. The faulty form does not
 * replace a thread that has died, so it stops at the first write that fails.
 */
public class StreamsBilling {
  private static final ObjectMapper JSON = new ObjectMapper();

  public static void main(String[] args) {
    var settings = new Properties();
    settings.put(StreamsConfig.APPLICATION_ID_CONFIG, "billing");
    settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
    settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
    settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
    settings.put(StreamsConfig.STATE_DIR_CONFIG, "state");
    settings.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 200); // each round waits for a commit

    var builder = new StreamsBuilder();
    var orders = builder.<String, String>stream("orders");
    orders.flatMapValues((key, order) -> receipt(key, order).stream().toList()).to("receipts");
    orders.filter((key, order) -> receipt(key, order).isEmpty()).to("dead-letters");

    var streams = new KafkaStreams(builder.build(), settings);
    if (!args[0].equals("faulty")) {
      streams.setUncaughtExceptionHandler(_ -> StreamThreadExceptionResponse.REPLACE_THREAD);
    }
    streams.start();
  }

  /** Returns the receipt for an order, or nothing if the order cannot be read. */
  private static Optional<String> receipt(String key, String order) {
    try {
      var amount = JSON.readTree(order).get("amount");
      return Optional.of("{\"id\": \"receipt-%s\", \"paid\": %s}".formatted(key, amount));
    } catch (JsonProcessingException _) {
      return Optional.empty();
    }
  }
}
