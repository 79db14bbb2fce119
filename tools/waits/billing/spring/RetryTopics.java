import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.json.BasicJsonParser;
import org.springframework.boot.kafka.autoconfigure.KafkaAutoConfiguration;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.DltHandler;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.core.KafkaTemplate;

/**
 * Bills orders with Spring's retry topics, each of which has its own group. The argument is correct
 * or faulty. The faulty form's handler of dead letters writes an empty receipt as a fallback.
 */
@ImportAutoConfiguration(KafkaAutoConfiguration.class)
public class RetryTopics {
  private final KafkaTemplate<String, String> template;
  private final boolean faulty;

  RetryTopics(KafkaTemplate<String, String> template, ApplicationArguments arguments) {
    this.template = template;
    this.faulty = arguments.getNonOptionArgs().contains("faulty");
  }

  public static void main(String[] args) {
    var application = new SpringApplication(RetryTopics.class);
    application.setDefaultProperties(
        Map.of(
            "spring.kafka.bootstrap-servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"),
            "spring.kafka.consumer.auto-offset-reset", "earliest",
            "spring.main.banner-mode", "off",
            "logging.level.root", "warn"));
    application.run(args);
  }

  @RetryableTopic(backOff = @BackOff(delay = 2000, multiplier = 2))
  @KafkaListener(id = "billing", topics = "orders")
  public void bill(ConsumerRecord<String, String> order) {
    write(order.key(), new BasicJsonParser().parseMap(order.value()).get("amount"));
  }

  @DltHandler
  public void giveUp(ConsumerRecord<String, String> order) {
    System.err.println("order " + order.key() + " is a dead letter");
    if (faulty) {
      write(order.key(), 0);
    }
  }

  private void write(String key, Object amount) {
    var receipt = "{\"id\": \"receipt-%s\", \"paid\": %s}".formatted(key, amount);
    template.send("receipts", key, receipt).join();
  }
}
