package orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import io.github.oncelog.StoredRecord;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.errors.TimeoutException;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.NestedTestConfiguration;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Checks which broker {@code @Oncelog} stands for in a class with {@code @EmbeddedKafka}. */
class FaultsTest {
    @Configuration
    static class Empty {}

    @Test
    void findsTheBrokerOfAContext() {
        assertThat(Run.of(WithContext.class)).isEqualTo(new Run(4, List.of()));
    }

    @Test
    void findsTheBrokerWithoutAContextFromAnyThread() {
        var parallel = Map.of(
                "junit.jupiter.execution.parallel.enabled", "true", "junit.jupiter.execution.parallel.mode.default", "concurrent");
        assertThat(Run.of(WithoutContext.class, parallel)).isEqualTo(new Run(2, List.of()));
    }

    @Test
    void findsTheBrokerOfAnEnclosingClass() {
        assertThat(Run.of(OnlyNested.class)).isEqualTo(new Run(1, List.of()));
        assertThat(Run.of(NestedWithOwnContext.class)).isEqualTo(new Run(1, List.of()));
    }

    @Test
    void checksARuleWhoseBrokerEndsBeforeTheTest() {
        Run.of(Dirty.class).assertOneFailure(1, "topic=odrers times=1\" never happened");
    }

    @Test
    void aClearKeepsTheTopicsOfTheAnnotation() {
        assertThat(Run.of(Clears.class)).isEqualTo(new Run(1, List.of()));
    }

    @EmbeddedKafka(topics = "orders", partitions = 3)
    static class Clears {
        @Test
        void passes(@Oncelog Broker kafka, EmbeddedKafkaBroker broker) throws Exception {
            kafka.send("orders", "a");
            kafka.clear();
            assertThat(kafka.records("orders")).isEmpty();
            assertThat(Brokers.describe(broker, "orders").partitions()).hasSize(3);
        }
    }

    @Test
    void endsItsHttpClientWithTheBroker() {
        assertThat(Run.of(Destroys.class)).isEqualTo(new Run(1, List.of()));
    }

    @EmbeddedKafka
    static class Destroys {
        @Test
        void passes(@Oncelog Broker kafka, EmbeddedKafkaBroker broker) throws Exception {
            Set<Thread> before = Thread.getAllStackTraces().keySet();
            kafka.send("orders", "a");
            List<Thread> selectors = Thread.getAllStackTraces().keySet().stream()
                    .filter(thread -> !before.contains(thread) && thread.getName().matches("HttpClient-.*-SelectorManager"))
                    .toList();
            assertThat(selectors).hasSize(1);
            broker.destroy();
            assertThat(selectors.getFirst().join(Duration.ofSeconds(30))).isTrue();
        }
    }

    @Test
    void reportsASecondBrokerOfTheClass() {
        assertThat(Run.standardErrorOf(WithFlags.class)).contains("WithFlags has two brokers");
    }

    @Test
    void startsASecondBrokerBesideApacheKafka() {
        System.setProperty("oncelog.spring.enabled", "false"); // Spring's classes stay replaced, which saves the start of Kafka.
        try {
            assertThat(Run.standardErrorOf(BesideKafka.class)).containsOnlyOnce("BesideKafka has two brokers").contains("oncelog-spring");
        } finally {
            System.clearProperty("oncelog.spring.enabled");
        }
    }

    /** Asserts that faults and reads reach the broker at an address. */
    private static void assertControls(Broker kafka, String address) throws Exception {
        kafka.fault("error api=Produce topic=orders code=INVALID_RECORD");
        assertThatThrownBy(() -> Brokers.writeAndReadAll(address, "rejected")).hasCauseInstanceOf(InvalidRecordException.class);
        List<String> stored = Brokers.writeAndReadAll(address, "stored");
        assertThat(kafka.records("orders")).map(StoredRecord::value).isEqualTo(stored);
    }

    private static String port(String address) {
        return address.substring(address.lastIndexOf(':'));
    }

    @SpringJUnitConfig(Empty.class)
    @EmbeddedKafka(topics = "orders")
    static class WithContext {
        private final Broker ofConstructor;

        @Autowired
        EmbeddedKafkaBroker embedded;

        WithContext(@Oncelog Broker kafka) {
            ofConstructor = kafka;
        }

        @Test
        void injectsAFault() throws Exception {
            assertControls(ofConstructor, embedded.getBrokersAsString());
        }

        @Test
        void killsTheBroker(@Oncelog Broker kafka) throws Exception {
            kafka.fault("kill node=0");
            try (var admin = Brokers.admin(embedded.getBrokersAsString())) {
                var topics = admin.listTopics(new ListTopicsOptions().timeoutMs(1000)).names();
                assertThatThrownBy(topics::get).hasCauseInstanceOf(TimeoutException.class);
            }
        }

        @Test
        void startsASecondBrokerOnlyForFlags(@Oncelog String own, @Oncelog(flags = "--brokers=1") String second) {
            assertThat(port(embedded.getBrokersAsString())).isEqualTo(port(own)).isNotEqualTo(port(second));
        }

        @Nested
        class Inner {
            @Test
            void injectsAFault(@Oncelog Broker kafka) throws Exception {
                assertControls(kafka, embedded.getBrokersAsString());
            }
        }
    }

    @EmbeddedKafka(topics = "orders", count = 3)
    static class WithoutContext {
        private static String address;

        @BeforeAll
        static void keepAddress(EmbeddedKafkaBroker embedded, @Oncelog String own) {
            address = embedded.getBrokersAsString();
            assertThat(port(own)).isEqualTo(port(address));
        }

        @Test
        void injectsAFault(@Oncelog Broker kafka) throws Exception {
            assertControls(kafka, address);
        }

        @Test
        void hasTheSameBroker(@Oncelog String own) {
            assertThat(port(own)).isEqualTo(port(address));
        }
    }

    /** Spring ends the broker after a nested class, so this cannot be a part of the parallel tests. */
    @EmbeddedKafka(topics = "orders")
    static class OnlyNested {
        @Nested
        class Inner {
            @Test
            void injectsAFault(@Oncelog Broker kafka) throws Exception {
                assertControls(kafka, System.getProperty("spring.embedded.kafka.brokers"));
            }
        }
    }

    @SpringJUnitConfig(Empty.class)
    @EmbeddedKafka(topics = "refunds")
    static class NestedWithOwnContext {
        @Nested
        @NestedTestConfiguration(NestedTestConfiguration.EnclosingConfiguration.OVERRIDE)
        @SpringJUnitConfig(Empty.class)
        class Inner {
            @Test
            void findsTheTopic(@Oncelog Broker kafka) throws Exception {
                assertThat(kafka.records("refunds")).isEmpty();
            }
        }
    }

    @Oncelog
    @SpringJUnitConfig(Empty.class)
    @EmbeddedKafka(topics = "orders")
    @DirtiesContext(classMode = DirtiesContext.ClassMode.AFTER_EACH_TEST_METHOD)
    static class Dirty {
        @Value("${spring.kafka.bootstrap-servers}")
        String address;

        @Test
        void staysOnTheEmbeddedBroker(@Oncelog Broker kafka, @Autowired EmbeddedKafkaBroker embedded) throws Exception {
            assertThat(address).isEqualTo(embedded.getBrokersAsString());
            assertControls(kafka, address);
        }

        @Test
        void misspellsATopic(@Oncelog Broker kafka) throws Exception {
            kafka.fault("drop api=Produce topic=odrers");
        }
    }

    @EmbeddedKafka
    static class BesideKafka {
        @Test
        void getsItsOwnBroker(@Oncelog String own, @Oncelog Broker kafka, EmbeddedKafkaBroker embedded) {
            assertThat(port(own)).isEqualTo(port(kafka.bootstrap())).isNotEqualTo(port(embedded.getBrokersAsString()));
        }
    }

    @Oncelog(flags = "--brokers=1")
    @EmbeddedKafka
    static class WithFlags {
        @Test
        void getsTheBrokerWithTheFlags(@Oncelog String own, EmbeddedKafkaBroker embedded) {
            assertThat(port(own)).isNotEqualTo(port(embedded.getBrokersAsString()));
        }
    }
}
