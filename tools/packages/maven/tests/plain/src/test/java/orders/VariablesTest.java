package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.Test;

/** Checks the effect of the KAFKA_* variables with which test.sh runs all tests. */
class VariablesTest {
    @Test
    void onlyValidSettingsHaveAnEffect(@Oncelog Broker kafka) throws Exception {
        try (var admin = Clients.admin(kafka)) {
            Node node = admin.describeCluster().nodes().get().iterator().next();
            assertEquals(kafka.bootstrap(), node.host().replace("127.0.0.1", "localhost") + ":" + node.port());
            var broker = new ConfigResource(ConfigResource.Type.BROKER, node.idString());
            var settings = admin.describeConfigs(List.of(broker)).all().get().get(broker);
            assertEquals(System.getenv("KAFKA_MESSAGE_MAX_BYTES"), settings.get("message.max.bytes").value());
        }
        assertFalse(Files.exists(Path.of(System.getenv("KAFKA_LOG_DIR"))));
    }

    @Test
    void aPassingTestShowsTheSkippedVariables() {
        PrintStream original = System.err;
        var printed = new ByteArrayOutputStream();
        System.setErr(new PrintStream(printed, true, StandardCharsets.UTF_8));
        try {
            assertEquals(new Run(1, List.of()), Run.of(NewBroker.class));
        } finally {
            System.setErr(original);
        }
        String warnings = printed.toString(StandardCharsets.UTF_8);
        assertTrue(warnings.contains("KAFKA_COMPRESSION_TYPE"), warnings);
    }

    static class NewBroker {
        @Test
        void starts(@Oncelog(flags = {"--topic", "variables"}) Broker kafka) throws Exception {
            assertEquals(List.of(), kafka.records("variables"));
        }
    }
}
