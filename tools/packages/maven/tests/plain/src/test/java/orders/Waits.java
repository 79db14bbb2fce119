package orders;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** Holds a broker and a service until the test runner is killed. */
class Waits {
    @Test
    void waits(@Oncelog Broker kafka) throws Exception {
        List<String> service = Processes.runWithAChild(kafka).stream().map(process -> String.valueOf(process.pid())).toList();
        Files.write(Path.of(System.getenv("PID_FILE") + ".service"), service);
        Files.writeString(Path.of(System.getenv("PID_FILE")), kafka.pid() + "\n");
        new CountDownLatch(1).await();
    }
}
