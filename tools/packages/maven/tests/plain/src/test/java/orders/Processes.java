package orders;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.Broker;
import java.util.List;
import java.util.UUID;

/** The processes that run starts. */
final class Processes {
    private Processes() {}

    /** Runs a shell with a child, and returns both, {@code oncelog run} and its guard. */
    static List<ProcessHandle> runWithAChild(Broker kafka) throws Exception {
        List<ProcessHandle> before = ProcessHandle.current().descendants().toList();
        String oncelog = ProcessHandle.of(kafka.pid()).orElseThrow().info().command().orElseThrow();
        String topic = "started-" + UUID.randomUUID();
        kafka.run("sh", "-c", "sleep 600 & echo yes | \"$0\" produce -b {brokers} $1; wait", oncelog, topic);
        kafka.records(topic, 1);
        List<ProcessHandle> started = ProcessHandle.current().descendants().filter(process -> !before.contains(process)).toList();
        assertTrue(running(started).size() >= 4, running(started).toString());
        return started;
    }

    /** Returns the command lines of those processes that run. One that has ended has none, even before it is collected. */
    static List<String> running(List<ProcessHandle> processes) {
        return processes.stream().flatMap(process -> process.info().commandLine().stream()).toList();
    }
}
