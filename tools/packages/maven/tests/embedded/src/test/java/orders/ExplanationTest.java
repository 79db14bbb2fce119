package orders;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Checks that the embedded broker explains a failed test, also one that uses no class of oncelog. */
class ExplanationTest {
    private static final String HEADING = "--- oncelog ---";
    private static final String LIMIT = "message.max.bytes=500";
    private static final String TOO_LARGE = "x".repeat(1000);

    @Test
    void explainsATestWithoutAContext() {
        assertThat(Run.of(WithoutContext.class).explanations()).singleElement().satisfies(ExplanationTest::assertRejection);
    }

    @Test
    void asksEachBrokerBeforeSpringStopsIt() {
        assertThat(Run.of(Dirty.class).explanations()).hasSize(2).allSatisfy(ExplanationTest::assertRejection);
    }

    @Test
    void explainsOnceWithBothAnnotations() {
        assertThat(Run.of(Both.class).explanations().get(0)).containsOnlyOnce(HEADING).contains("orders-0", "enable.idempotence");
    }

    @Test
    void passesATestThatHasDestroyedItsBroker() {
        assertThat(Run.of(Destroys.class)).isEqualTo(new Run(1, List.of()));
    }

    private static void assertRejection(String text) {
        assertThat(text).containsOnlyOnce(HEADING).contains("orders-0", "max.message.bytes");
    }

    @EmbeddedKafka(topics = "orders", brokerProperties = LIMIT)
    static class WithoutContext {
        @Test
        void fails(EmbeddedKafkaBroker embedded) throws Exception {
            Brokers.writeAndReadAll(embedded.getBrokersAsString(), TOO_LARGE);
        }
    }

    @SpringJUnitConfig(FaultsTest.Empty.class)
    @EmbeddedKafka(topics = "orders", brokerProperties = LIMIT)
    @DirtiesContext(classMode = DirtiesContext.ClassMode.AFTER_EACH_TEST_METHOD)
    static class Dirty {
        @RepeatedTest(2)
        void fails(@Autowired EmbeddedKafkaBroker embedded) throws Exception {
            Brokers.writeAndReadAll(embedded.getBrokersAsString(), TOO_LARGE);
        }
    }

    @EmbeddedKafka(topics = "orders", partitions = 1)
    static class Both {
        @Test
        void fails(@Oncelog Broker kafka) throws Exception {
            Clients.writeDuplicate(kafka, "orders");
            assertThat(kafka.records("orders")).hasSize(1);
        }
    }

    @EmbeddedKafka
    static class Destroys {
        @BeforeEach
        void destroy(EmbeddedKafkaBroker embedded) {
            embedded.destroy();
        }

        @Test
        void passes() {}
    }
}
