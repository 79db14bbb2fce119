import io.github.oncelog.*;
import java.nio.file.Path;
import java.sql.DriverManager;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.io.TempDir;

class SinkTest {
    @Test
    void eachOrderGetsOneRow(@Oncelog Broker kafka, @TempDir Path directory) throws Exception {
        var url = "jdbc:sqlite:" + directory.resolve("orders.db");
        kafka.reset(); // Other tests share this broker.
        kafka.run(Command.of(Sink.class).env("DATABASE_URL", url));
        kafka.eachFault(n -> kafka.send("orders", String.valueOf(n)), n -> {
            try (var database = DriverManager.getConnection(url)) {
                var rows = database.createStatement().executeQuery("select count(*) from orders");
                rows.next();
                Assertions.assertEquals(n + 1, rows.getInt(1));
            }
        });
    }
}
