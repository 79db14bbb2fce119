package orders;

import java.nio.file.Path;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;

/** A Kafka Streams application. It looks up the region of each order's customer in a table, and counts the orders of each region. */
final class Sales {
    private Sales() {}

    static KafkaStreams create(String bootstrap, Path stateDirectory) {
        var builder = new StreamsBuilder();
        KTable<String, String> regions = builder.table("customers", Materialized.as("regions"));
        builder.<String, String>stream("orders")
                .join(regions, (product, region) -> region)
                .groupBy((customer, region) -> region)
                .count(Materialized.as("counts"))
                .toStream()
                .mapValues((region, count) -> region + ":" + count)
                .to("totals");

        var settings = new Properties();
        settings.put("application.id", "sales");
        settings.put("bootstrap.servers", bootstrap);
        settings.put("state.dir", stateDirectory.toString());
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("transaction.timeout.ms", 120_000); // A busy machine can exceed the default of 10 s.
        settings.put("fetch.max.wait.ms", 50); // This shortens the restoration after a fence.
        return new KafkaStreams(builder.build(), settings);
    }
}
