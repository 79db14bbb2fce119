package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertLinesMatch;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import io.github.oncelog.StoredRecord;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that the broker's notes are printed, and fail no test. */
class NotesTest {
    @Test
    void printsTheNotesOfAPassingTest() {
        assertLinesMatch(
                Stream.of(".*the wait has checked nothing.*", ".*may have tested nothing.*"),
                Run.standardErrorOf(ChecksNothing.class).lines().filter(line -> line.startsWith("oncelog: note: ")));
    }

    @Test
    void printsANoteForARecordAfterTheLastRead() {
        assertLinesMatch(
                Stream.of(".*since the test last read.*"),
                Run.standardErrorOf(ReadsTooEarly.class).lines().filter(line -> line.startsWith("oncelog: note: ")));
    }

    @Test
    void printsThatNoteBeforeAClearDeletesTheRecord() {
        assertLinesMatch(
                Stream.of(".*since the test last read.*"),
                Run.standardErrorOf(Clears.class).lines().filter(line -> line.startsWith("oncelog: note: ")));
    }

    @Test
    void judgesAnOutageAtTheEndOfTheTest() {
        assertEquals(List.of(), Run.standardErrorOf(Recovers.class).lines().filter(line -> line.contains("tested nothing")).toList());
        Run.of(EndsAnOutage.class).assertOneFailure(0, "no client has ever connected");
    }

    /** Its flags give it a broker that no client of another test has used. */
    static class EndsAnOutage {
        @Test
        void passes(@Oncelog(flags = "--topic=unvisited") Broker kafka) throws Exception {
            kafka.fault("kill node=1");
            kafka.endFaults();
        }
    }

    static class Recovers {
        @Test
        void passes(@Oncelog(flags = "--topic=outage") Broker kafka) throws Exception {
            new EndsAnOutage().passes(kafka);
            Map<String, Object> config = Map.of("bootstrap.servers", kafka.bootstrap());
            try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                producer.send(new ProducerRecord<>("outage", "order")).get();
            }
        }
    }

    static class Clears {
        @Test
        void passes(@Oncelog(flags = "--topic=late:1") Broker kafka) throws Exception {
            new ReadsTooEarly().passes(kafka);
            kafka.clear();
            kafka.send("late", "next");
            assertEquals(List.of(1L), kafka.records("late").stream().map(StoredRecord::offset).toList());
        }
    }

    static class ReadsTooEarly {
        @Test
        void passes(@Oncelog(flags = "--topic=late") Broker kafka) throws Exception {
            assertEquals(List.of(), kafka.records("late"));
            Map<String, Object> config = Map.of("bootstrap.servers", kafka.bootstrap());
            try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                producer.send(new ProducerRecord<>("late", "receipt")).get();
            }
        }
    }

    static class ChecksNothing {
        @Test
        void passes(@Oncelog(flags = "--topic=unused") Broker kafka, @TempDir Path directory) throws Exception {
            String idle = "{\"topic\": \"unused\"} {\"group\": \"billing\", \"topic\": \"unused\"}";
            kafka.reset(Files.writeString(directory.resolve("idle.jsonl"), idle));
            kafka.waitFor("billing", "unused");
            try (var admin = Admin.create(Map.of("bootstrap.servers", kafka.bootstrap()))) {
                admin.listTopics().names().get();
            }
            kafka.fault("kill node=1");
        }
    }
}
