package orders;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** The annotation on a test with an application context. */
@SpringJUnitConfig
@EmbeddedKafka(topics = {"orders", "payments"}, partitions = 3, bootstrapServersProperty = "shop.kafka", brokerProperties = {
    "listeners=PLAINTEXT://localhost:${shop.port}", "port=${shop.port}", "message.max.bytes=54321", "log.dir=target/kafka"})
class ContextTest {
    private static final int PORT = Ports.free();
    private static final BlockingQueue<String> PAYMENTS = new LinkedBlockingQueue<>();

    static {
        System.setProperty("shop.port", String.valueOf(PORT));
    }

    @Autowired
    EmbeddedKafkaBroker broker;

    @Configuration
    @EnableKafka
    static class Shop {
        @Bean
        ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory(@Value("${shop.kafka}") String address) {
            var settings = Map.<String, Object>of(
                    "bootstrap.servers", address, "auto.offset.reset", "earliest", "isolation.level", "read_committed");
            var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
            factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(settings, new StringDeserializer(), new StringDeserializer()));
            return factory;
        }

        @KafkaListener(id = "shop", topics = "payments")
        void receive(String payment) {
            PAYMENTS.add(payment);
        }
    }

    @Test
    void runsOncelogOnTheFixedPort(@Value("${spring.embedded.kafka.brokers}") String address) {
        assertThat(Brokers.oncelogRuns()).isTrue();
        assertThat(address).isEqualTo(broker.getBrokersAsString()).endsWith(":" + PORT);
    }

    @Test
    void aListenerReceivesATransaction() throws Exception {
        var settings = Map.<String, Object>of("bootstrap.servers", broker.getBrokersAsString());
        var producers = new DefaultKafkaProducerFactory<>(settings, new StringSerializer(), new StringSerializer());
        producers.setTransactionIdPrefix("pay-");
        new KafkaTemplate<>(producers).executeInTransaction(template -> template.send("payments", "payment 1"));
        producers.destroy();
        assertThat(PAYMENTS.poll(1, TimeUnit.MINUTES)).isEqualTo("payment 1");
    }

    @Test
    void hasTheTopicsAndAddsMore() throws Exception {
        broker.addTopics("refunds");
        broker.addTopics(new NewTopic("returns", 5, (short) 1));
        assertThat(broker.addTopicsWithResults("refunds").get("refunds")).hasMessageContaining("TopicExistsException");
        assertThat(Brokers.describe(broker, "orders").partitions()).hasSize(3);
        assertThat(Brokers.describe(broker, "refunds").partitions()).hasSize(3);
        assertThat(Brokers.describe(broker, "returns").partitions()).hasSize(5);
    }

    @Test
    void hasTheSettingsOfTheAnnotationAndNoneFromVariables() throws Exception {
        try (var admin = Brokers.admin(broker.getBrokersAsString())) {
            var node = new ConfigResource(ConfigResource.Type.BROKER, "0");
            var settings = admin.describeConfigs(List.of(node)).all().get().get(node);
            assertThat(settings.get("message.max.bytes").value()).isEqualTo("54321");
            assertThat(settings.get("num.partitions").value()).isEqualTo("3");
            assertThat(System.getenv("KAFKA_LOG_RETENTION_HOURS")).isEqualTo("100");
            assertThat(settings.get("log.retention.hours").value()).isEqualTo("168");
        }
    }

    @Test
    void seesNoRecordsOfOtherClasses() throws Exception {
        assertThat(Brokers.writeAndReadAll(broker.getBrokersAsString(), "first class")).containsExactly("first class");
    }
}
