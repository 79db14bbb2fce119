package orders;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** The annotation on a plain JUnit test, with a number of brokers that oncelog rounds up. */
@EmbeddedKafka(topics = "orders", count = 2)
class WithoutContextTest {
    @Test
    void hasTwoReplicas(EmbeddedKafkaBroker broker) throws Exception {
        assertThat(Brokers.writeAndReadAll(broker.getBrokersAsString(), "third class")).containsExactly("third class");
        assertThat(broker.getBrokersAsString().split(",")).hasSize(2);
        assertThat(Brokers.describe(broker, "orders").partitions()).hasSize(2).allMatch(partition -> partition.replicas().size() == 2);
    }
}
