package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.github.oncelog.Broker;
import io.github.oncelog.NewRecord;
import io.github.oncelog.Oncelog;
import io.github.oncelog.StoredRecord;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/** Runs a suite whose tests share one Kafka Streams application, and clear the broker. It must pass without a note. */
class StreamsTest {
    private static final String CUSTOMERS = "--topic=customers:1", ORDERS = "--topic=orders:1", TOTALS = "--topic=totals:1";
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** The number of orders since the application has started. Its count must outlast each clear and each fence. */
    private static int orders;

    @TempDir
    Path stateDirectory;

    @Test
    void tenTimesInRandomOrder(@Oncelog(flags = {CUSTOMERS, ORDERS, TOTALS}) Broker kafka) throws Exception {
        run(Suite.class, 10, kafka);
    }

    @Test
    void inTheStrictMode(@Oncelog(flags = {CUSTOMERS, ORDERS, TOTALS, "--strict"}) Broker kafka) throws Exception {
        run(StrictSuite.class, 1, kafka);
    }

    private void run(Class<?> suite, int rounds, Broker kafka) throws Exception {
        orders = 0;
        try (var application = Sales.create(kafka.bootstrap(), stateDirectory)) {
            application.start();
            kafka.send("customers", NewRecord.of("north").key("anna"));
            kafka.waitFor("sales", "customers", TIMEOUT);
            var seeds = new Random(1);
            for (int round = 0; round < rounds; round++) {
                var order = Map.of(MethodOrderer.Random.RANDOM_SEED_PROPERTY_NAME, Long.toString(seeds.nextLong()));
                String printed = Run.standardErrorOf(suite, 3, order);
                assertFalse(printed.contains("oncelog: note: "), printed);
            }
            assertEquals(List.of("north"), values(kafka, "sales-regions-changelog"));
        }
        kafka.clear();
        assertEquals(List.of(), values(kafka, "sales-regions-changelog"), "the changelog of the closed application");
    }

    private static List<String> values(Broker kafka, String topic) throws Exception {
        return kafka.records(topic).stream().map(StoredRecord::value).toList();
    }

    @Oncelog(flags = {CUSTOMERS, ORDERS, TOTALS})
    @TestMethodOrder(MethodOrderer.Random.class)
    static class Suite {
        private Broker kafka;

        @BeforeEach
        void clear(@Oncelog Broker broker) throws Exception {
            kafka = broker;
            kafka.clear();
        }

        @Test
        void countsAnOrder() throws Exception {
            kafka.send("orders", NewRecord.of("tea").key("anna"));
            orders++;
            kafka.waitFor("sales", "orders", TIMEOUT);
            assertEquals(List.of("north:" + orders), values(kafka, "totals"));
        }

        @Test
        void countsItOnceAfterAFence() throws Exception {
            kafka.fault("bump-epoch api=EndTxn txid=sales*");
            countsAnOrder();
        }

        @Test
        void countsItOnceAfterALostResponse() throws Exception {
            kafka.fault("lose-response api=Produce topic=totals");
            countsAnOrder();
        }
    }

    @Oncelog(flags = {CUSTOMERS, ORDERS, TOTALS, "--strict"})
    static class StrictSuite extends Suite {}
}
