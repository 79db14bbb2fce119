package orders;

import io.github.oncelog.Oncelog;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** Holds a broker until the test runner is killed. */
class Waits {
    @Test
    void waits(@Oncelog String address) throws Exception {
        long broker = ProcessHandle.current().children().findFirst().orElseThrow().pid();
        Files.writeString(Path.of(System.getenv("PID_FILE")), broker + "\n");
        new CountDownLatch(1).await();
    }
}
