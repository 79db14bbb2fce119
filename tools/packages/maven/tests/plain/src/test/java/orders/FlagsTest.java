package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

@Oncelog(flags = "--schema-registry=localhost:0")
class FlagsTest {
    @Test
    void aParameterGetsTheBrokerOfItsClass(@Oncelog Broker kafka) throws Exception {
        try (InputStream subjects = URI.create(kafka.schemaRegistry() + "/subjects").toURL().openStream()) {
            assertEquals("[]", new String(subjects.readAllBytes(), StandardCharsets.UTF_8).strip());
        }
    }

    @Nested
    class Inner {
        @Test
        void theSameFlagsShareABroker(@Oncelog String ofClass, @Oncelog(flags = "--schema-registry=localhost:0") String same) {
            assertEquals(ofClass, same);
        }
    }

    @Test
    void otherFlagsLeaveTheProperties(@Oncelog String ofClass, @Oncelog(flags = {"--brokers", "3"}) Broker cluster) throws Exception {
        try (var admin = Clients.admin(cluster)) {
            assertEquals(3, admin.describeCluster().nodes().get().size());
        }
        assertNotEquals(ofClass, cluster.bootstrap());
        assertEquals(ofClass, System.getProperty("spring.kafka.bootstrap-servers"));
        assertEquals(ofClass, System.getProperty("kafka.bootstrap.servers"));
    }

    @Test
    void aHeadlessBrokerServesOnlyClients(@Oncelog(flags = "--headless") Broker kafka) throws Exception {
        assertTrue(Clients.stores(kafka, "orders"));
        assertRefuses(IllegalStateException.class, "remove --headless", () -> kafka.records("orders"));
        assertRefuses(IllegalStateException.class, "remove --headless", () -> kafka.fault("drop"));
        assertRefuses(IllegalStateException.class, "--schema-registry", kafka::schemaRegistry);
    }

    @Test
    void anInvalidRuleIsRefused(@Oncelog Broker kafka) {
        assertRefuses(IOException.class, "lose-anser", () -> kafka.fault("lose-anser api=Produce"));
    }

    @Test
    void aHugeFixtureIsRefused(@Oncelog Broker kafka, @TempDir Path directory) throws IOException {
        Path huge = directory.resolve("huge.jsonl");
        try (var file = new RandomAccessFile(huge.toFile(), "rw")) {
            file.setLength(5L << 30);
        }
        assertRefuses(IOException.class, "huge.jsonl: a fixture can have at most 64 MB", () -> kafka.reset(huge));
        assertRefuses(IOException.class, "/dev/zero: a fixture can have at most 64 MB", () -> kafka.reset(Path.of("/dev/zero")));
    }

    @Test
    void anInvalidFlagFailsTheTest() {
        Run.of(TwoBrokers.class).assertOneFailure(0, "--brokers must be 1, 3 or 5");
    }

    static class TwoBrokers {
        @Test
        void neverRuns(@Oncelog(flags = {"--brokers", "2"}) String address) {
            assertEquals("no broker", address);
        }
    }

    private static void assertRefuses(Class<? extends Exception> type, String text, Executable call) {
        String message = assertThrows(type, call).getMessage();
        assertTrue(message.contains(text), message);
    }
}
