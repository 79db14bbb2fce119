package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.Broker;
import io.github.oncelog.Command;
import io.github.oncelog.Oncelog;
import io.github.oncelog.StoredRecord;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks how run starts a service, and what the waits report of it. */
class ServiceTest {
    private static final String OWN_BROKER = "--set=oncelog.idle.quiet.ms=100";

    @Test
    void aServiceGetsItsArgumentsVariablesAndDirectory(@Oncelog Broker kafka, @TempDir Path directory) throws Exception {
        var command = Command.of("sh", "-c", "echo \"$KAFKA_BOOTSTRAP_SERVERS|$OWN|$FILE|$0|$1\"; pwd -P; exit 3", "--a b", "{brokers}");
        kafka.run(command.env("OWN", "a,b={brokers}").env("FILE", Path.of("x.db")).directory(directory));
        String address = kafka.bootstrap();
        assertEnds(kafka, "exit code 3", address + "|a,b=" + address + "|x.db|--a b|" + address, directory.toRealPath().toString());
    }

    @Test
    void aMissingProgramIsNamed(@Oncelog Broker kafka) {
        assertContains(assertThrows(IOException.class, () -> kafka.run("no-such-program", "a")), "cannot start", "no-such-program");
        assertContains(assertThrows(IOException.class, () -> kafka.run("sleep 600")), "each of its arguments separately");
        assertContains(assertThrows(IOException.class, () -> kafka.run(Command.of("sh").directory(Path.of("nowhere")))), "nowhere");
        assertThrows(IllegalArgumentException.class, () -> kafka.run());
    }

    @Test
    void aClassWithoutAMainMethodIsNamed(@Oncelog Broker kafka) throws Exception {
        kafka.run(Clients.class);
        assertEnds(kafka, "exit code 1", "Main method not found in class orders.Clients");
    }

    @Test
    void aClassPathCanBeLongAndHaveAnyCharacter(@Oncelog Broker kafka, @TempDir Path directory) throws Exception {
        Path odd = Files.createDirectory(directory.resolve("a \"b\" \\n #c 'd' @e"));
        Files.writeString(odd.resolve("last.txt"), "found");
        String tooLong = (File.pathSeparator + "no-such-directory-".repeat(10)).repeat(2000);
        Properties original = (Properties) System.getProperties().clone();
        System.setProperty("surefire.test.class.path", System.getProperty("java.class.path") + tooLong + File.pathSeparator + odd);
        try {
            kafka.run(Prints.class, "@not-a-file", "b c");
        } finally {
            System.setProperties(original);
        }
        assertEnds(kafka, "exit code 0", "found [@not-a-file, b c]");
    }

    @Test
    void theOutputOfAServiceIsThatOfItsTest() {
        String output = Run.standardErrorOf(Says.class);
        assertTrue(output.contains("first") && output.contains("second"), output);
    }

    @Test
    void theTokenOfABrokerIsNotInTheProcessList(@Oncelog(flags = "--config=tls/server.properties") Broker kafka) throws Exception {
        String token = kafka.console().split("token=")[1];
        kafka.run("sleep", "600");
        List<String> lines = Processes.running(ProcessHandle.current().descendants().toList());
        assertTrue(lines.stream().anyMatch(line -> line.contains("--console")), lines.toString());
        assertFalse(lines.toString().contains(token));
    }

    @Test
    void aRuleCrashesTheServiceAndTheNextTestFindsItsGroupEmpty(@Oncelog(flags = OWN_BROKER) Broker kafka) throws Exception {
        assertEquals(new Run(1, List.of()), Run.of(Crashes.class));
        try (var admin = Clients.admin(kafka)) {
            var group = admin.describeConsumerGroups(List.of("billing")).all().get().get("billing");
            assertEquals(List.of(), List.copyOf(group.members()));
        }
    }

    private static void assertEnds(Broker kafka, String... texts) {
        assertContains(assertThrows(IOException.class, kafka::waitUntilIdle), texts);
    }

    static void assertContains(Throwable failure, String... texts) {
        for (String text : texts) {
            assertTrue(failure.getMessage().contains(text), failure.getMessage());
        }
    }

    static class Prints {
        public static void main(String[] arguments) throws Exception {
            System.out.println(Files.readString(Path.of(Prints.class.getResource("/last.txt").toURI())) + " " + List.of(arguments));
        }
    }

    static class Says {
        @Test
        void says(@Oncelog Broker kafka) throws Exception {
            kafka.run("sh", "-c", "echo first; printf second >&2; exit 1");
            assertEnds(kafka, "exit code 1");
        }
    }

    static class Crashes {
        @Test
        void billsAgain(@Oncelog(flags = OWN_BROKER) Broker kafka) throws Exception {
            kafka.reset();
            kafka.run(Billing.class);
            kafka.fault("lose-response api=Produce topic=receipts then=crash");
            kafka.send("orders", "order 1");
            kafka.waitUntilIdle();
            assertEquals(List.of("paid order 1", "paid order 1"), kafka.records("receipts").stream().map(StoredRecord::value).toList());
        }
    }
}
