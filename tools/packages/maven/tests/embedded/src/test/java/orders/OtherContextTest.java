package orders;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** A second context with the same topic. Spring keeps both contexts, so both brokers run at the same time. */
@SpringJUnitConfig
@EmbeddedKafka(topics = "orders", count = 3)
class OtherContextTest {
    @Configuration
    static class Empty {}

    @Test
    void seesNoRecordsOfOtherClasses(@Autowired EmbeddedKafkaBroker broker) throws Exception {
        assertThat(Brokers.writeAndReadAll(broker.getBrokersAsString(), "second class")).containsExactly("second class");
        assertThat(broker.getBrokersAsString().split(",")).hasSize(3);
        assertThat(Brokers.describe(broker, "orders").partitions().get(0).replicas()).hasSize(3);
    }
}
