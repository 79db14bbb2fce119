package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.Broker;
import io.github.oncelog.MissingException;
import io.github.oncelog.Oncelog;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;

/** Checks the timeouts of waits, and the methods that describe the broker. */
class BrokerTest {
    @Test
    @Timeout(25) // shorter than the default of one wait
    void eachWaitEndsAtItsTimeout(@Oncelog Broker kafka) throws Exception {
        Duration timeout = Duration.ofMillis(100);
        kafka.send("unread", "a");
        List<Executable> waits = List.of(
                () -> kafka.waitFor("absent", "unread", timeout),
                () -> kafka.waitForMembers("absent", 1, timeout),
                () -> kafka.waitForTransaction("absent", timeout),
                () -> kafka.records("unread", 2, timeout),
                () -> kafka.binaryRecords("unread", 2, timeout));
        waits.forEach(wait -> assertThrows(MissingException.class, wait));
        IOException invalid = assertThrows(IOException.class, () -> kafka.records("unread", 1, timeout.negated()));
        assertTrue(invalid.getMessage().contains("timeout"), invalid.getMessage());
    }

    @Test
    void aReadOfAMissingTopicFails(@Oncelog Broker kafka) throws Exception {
        kafka.send("dead-letters", "a");
        IOException e = assertThrows(IOException.class, () -> kafka.records("dead-leters"));
        assertTrue(e.getMessage().contains("did you mean dead-letters?"), e.getMessage());
    }

    @Test
    void waitsForAHit(@Oncelog Broker kafka) throws Exception {
        String rule = "lose-response api=Produce topic=hit";
        kafka.fault(rule);
        Clients.stores(kafka, "missed");
        MissingException e = assertThrows(MissingException.class, () -> kafka.waitForHit(rule, Duration.ofMillis(100)));
        assertTrue(e.getMessage().contains("had topic=missed"), e.getMessage());
        Clients.stores(kafka, "hit");
        kafka.waitForHit(rule);
    }

    /** A terminal sends Ctrl-C to the JVM's process group, and shutdown hooks such as Spring's still need the broker then. */
    @Test
    void isOutsideTheProcessGroupOfTheJvm(@Oncelog Broker kafka) throws Exception {
        assertNotEquals(groupOf(ProcessHandle.current().pid()), groupOf(kafka.pid()));
    }

    private static long groupOf(long pid) throws IOException {
        try (var output = new ProcessBuilder("ps", "-o", "pgid=", "-p", String.valueOf(pid)).start().inputReader()) {
            return Long.parseLong(output.readLine().strip());
        }
    }

    @Test
    void describesItsProcess(@Oncelog Broker kafka) throws Exception {
        assertTrue(ProcessHandle.current().children().anyMatch(child -> child.pid() == kafka.pid()));
        assertTrue(kafka.log().contains("listening"), kafka.log());
        var console = (HttpURLConnection) URI.create(kafka.console()).toURL().openConnection(Proxy.NO_PROXY);
        assertEquals(HttpURLConnection.HTTP_OK, console.getResponseCode());
        console.disconnect();
    }
}
