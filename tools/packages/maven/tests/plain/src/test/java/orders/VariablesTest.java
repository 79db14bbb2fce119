package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.Test;

/** Checks that the broker ignores the KAFKA_* variables with which test.sh runs all tests. */
class VariablesTest {
    @Test
    void noVariableHasAnEffect(@Oncelog Broker kafka) throws Exception {
        try (var admin = Clients.admin(kafka)) {
            Node node = admin.describeCluster().nodes().get().iterator().next();
            assertEquals(kafka.bootstrap(), node.host().replace("127.0.0.1", "localhost") + ":" + node.port());
            var broker = new ConfigResource(ConfigResource.Type.BROKER, node.idString());
            var settings = admin.describeConfigs(List.of(broker)).all().get().get(broker);
            assertEquals("654321", System.getenv("KAFKA_MESSAGE_MAX_BYTES"));
            assertEquals("1048588", settings.get("message.max.bytes").value());
        }
        assertFalse(Files.exists(Path.of(System.getenv("KAFKA_LOG_DIR"))));
    }

    @Test
    void aPassingTestShowsTheWarningsOfItsBroker() {
        String warnings = Run.standardErrorOf(NewBroker.class);
        assertTrue(warnings.contains("elsewhere.invalid:9094 is ignored"), warnings);
        assertFalse(warnings.contains("KAFKA_"), warnings);
    }

    static class NewBroker {
        @Test
        void starts(
                @Oncelog(flags = {"--topic", "variables", "--set", "advertised.listeners=PLAINTEXT://elsewhere.invalid:9094"}) Broker kafka)
                throws Exception {
            assertEquals(List.of(), kafka.records("variables"));
        }
    }
}
