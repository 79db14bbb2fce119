package billing;

import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.kafka.CommitterSettings;
import org.apache.pekko.kafka.ConsumerMessage.Committable;
import org.apache.pekko.kafka.ConsumerSettings;
import org.apache.pekko.kafka.ProducerMessage;
import org.apache.pekko.kafka.ProducerSettings;
import org.apache.pekko.kafka.Subscriptions;
import org.apache.pekko.kafka.javadsl.Consumer;
import org.apache.pekko.kafka.javadsl.Producer;

public class Billing {

  static final String BROKERS = System.getenv("KAFKA_BOOTSTRAP_SERVERS");

  public static void main(String[] args) {
    ActorSystem system = ActorSystem.create("billing");
    Consumer.committableSource(consumerSettings(system), Subscriptions.topics("orders"))
        .map(order ->
            ProducerMessage.<String, String, Committable>single(
                receipt(order.record()), order.committableOffset()))
        .runWith(
            Producer.committableSink(producerSettings(system), CommitterSettings.create(system)),
            system);
  }

  static ConsumerSettings<String, String> consumerSettings(ActorSystem system) {
    return ConsumerSettings.create(system, new StringDeserializer(), new StringDeserializer())
        .withBootstrapServers(BROKERS)
        .withGroupId("billing")
        .withProperty(ConsumerConfig.AUTO_OFFSET_RESET_CONFIG, "earliest");
  }

  static ProducerSettings<String, String> producerSettings(ActorSystem system) {
    return ProducerSettings.create(system, new StringSerializer(), new StringSerializer())
        .withBootstrapServers(BROKERS);
  }

  static ProducerRecord<String, String> receipt(ConsumerRecord<String, String> order) {
    return new ProducerRecord<>("receipts", order.key(), order.key() + " paid");
  }
}
