package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.SslAuthenticationException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

/** Tests with a listener that requires certificates. test.sh creates the files in the directory tls. */
class ListenerTest {
    private static final String CONFIG = "--config=tls/server.properties";

    @Test
    void oneBroker(@Oncelog(flags = CONFIG) Broker kafka) throws Exception {
        servesOnlyClientsWithACertificate(kafka);
    }

    @Test
    void threeBrokers(@Oncelog(flags = {CONFIG, "--brokers=3"}) Broker kafka) throws Exception {
        servesOnlyClientsWithACertificate(kafka);
    }

    @Test
    void aFailureIsExplained() {
        List<String> texts = Run.of(Duplicates.class).explanations();
        assertTrue(texts.get(0).matches("(?s).*receipts-0.*duplicate.*"), texts.toString());
    }

    static class Duplicates {
        @Test
        void fails(@Oncelog(flags = CONFIG) Broker kafka) throws Exception {
            kafka.fault("lose-response api=Produce topic=receipts");
            write(kafka, "receipts", "tls/client.pem");
            assertEquals(1, kafka.records("receipts").size());
        }
    }

    private static void servesOnlyClientsWithACertificate(Broker kafka) throws Exception {
        kafka.reset();
        kafka.send("orders", "a");
        for (String keyStore : List.of("", "tls/server.pem")) {
            var refusal = assertThrows(ExecutionException.class, () -> write(kafka, "orders", keyStore));
            assertInstanceOf(SslAuthenticationException.class, refusal.getCause());
        }
        write(kafka, "orders", "tls/client.pem");
        assertEquals(2, kafka.records("orders").size());
    }

    private static void write(Broker kafka, String topic, String keyStore) throws Exception {
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", kafka.bootstrap(), "enable.idempotence", false,
                "security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", "tls/server.crt"));
        if (!keyStore.isEmpty()) {
            settings.putAll(Map.of("ssl.keystore.type", "PEM", "ssl.keystore.location", keyStore));
        }
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "one")).get();
        }
    }
}
