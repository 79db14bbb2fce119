package shop;

import org.apache.avro.util.ClassSecurityValidator;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.TopicBuilder;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.AfterRollbackProcessor;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.util.backoff.FixedBackOff;
import shop.events.Invoice;
import shop.events.Order;

/** Writes an invoice for each order, and mails it. */
@SpringBootApplication
public class BillingApplication {
  static { // Avro creates only instances of classes that it trusts.
    var events = ClassSecurityValidator.builder().add(Order.class).add(Invoice.class).build();
    ClassSecurityValidator.setGlobal(
        ClassSecurityValidator.composite(ClassSecurityValidator.DEFAULT, events));
  }

  public static void main(String[] args) {
    SpringApplication.run(BillingApplication.class, args);
  }

  @Bean
  KafkaAdmin.NewTopics topics() {
    return new KafkaAdmin.NewTopics(
        TopicBuilder.name("orders").partitions(3).build(),
        TopicBuilder.name("orders-dlt").partitions(3).build(),
        TopicBuilder.name("invoices").partitions(3).build());
  }

  /**
   * Repeats a failed transaction up to five times, and then moves its order to orders-dlt. An order
   * that cannot be decoded goes there at once. By default, Spring would only log and skip both.
   */
  @Bean
  AfterRollbackProcessor<Object, Object> afterRollback(KafkaTemplate<Object, Object> template) {
    var deadLetters = new DeadLetterPublishingRecoverer(template);
    return new DefaultAfterRollbackProcessor<>(
        deadLetters, new FixedBackOff(200, 5), template, true);
  }

  /**
   * Returns the factory for listeners with {@code @RetryableTopic}. Spring Kafka does not support
   * that annotation in a container with transactions, which Spring Boot's own factory has here.
   */
  @Bean
  ConcurrentKafkaListenerContainerFactory<Object, Object> withoutTransactions(
      ConsumerFactory<Object, Object> consumers) {
    var factory = new ConcurrentKafkaListenerContainerFactory<Object, Object>();
    factory.setConsumerFactory(consumers);
    return factory;
  }
}
