package orders;

import static org.junit.jupiter.api.Assertions.assertNotNull;

import io.github.oncelog.Oncelog;
import io.quarkus.test.junit.QuarkusTest;
import org.junit.jupiter.api.Test;

/** Either this class or QuarkusAppTest must fail if both run, because the application is connected to only one broker. */
@Oncelog(flags = {"--topic", "orders"})
@QuarkusTest
class WithOtherFlags {
    @Test
    void hasAnAddress() {
        assertNotNull(System.getProperty("kafka.bootstrap.servers"));
    }
}
