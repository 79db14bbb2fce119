import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Stores each order in the SQLite database that DATABASE_URL names, then commits the offset of the order. It exits at an error. */
class Sink {
    public static void main(String[] arguments) throws SQLException {
        var settings = Map.<String, Object>of("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"),
                "group.id", "sink", "auto.offset.reset", "earliest", "enable.auto.commit", false);
        try (var database = DriverManager.getConnection(System.getenv("DATABASE_URL"));
                var orders = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            database.createStatement().execute("create table if not exists orders (id integer primary key)");
            var insert = database.prepareStatement("insert or ignore into orders values (?)");
            orders.subscribe(List.of("orders"));
            while (true) {
                var batch = orders.poll(Duration.ofSeconds(1));
                for (var order : batch) {
                    insert.setInt(1, Integer.parseInt(order.value()));
                    insert.executeUpdate();
                }
                if (!batch.isEmpty()) {
                    orders.commitSync();
                }
            }
        }
    }
}
