package orders;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.BinaryRecord;
import io.github.oncelog.Broker;
import io.github.oncelog.NewRecord;
import io.github.oncelog.Oncelog;
import io.github.oncelog.StoredRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Checks what {@code send} stores. */
class SendTest {
    private static final byte[] BINARY = {-1, 0};

    private final Broker kafka;

    SendTest(@Oncelog(flags = {"--topic=wide:3", "--topic=narrow:1"}) Broker kafka) {
        this.kafka = kafka;
    }

    @Test
    void storesValuesInOrderPastARule() throws Exception {
        kafka.fault(Clients.rejecting("text"));
        String[] values = {"a", "", null, "{ \"ü\":\n1 }"};
        kafka.send("text", values);
        assertFalse(Clients.stores(kafka, "text"));
        assertEquals(Arrays.asList(values), kafka.records("text").stream().map(StoredRecord::value).toList());
    }

    @Test
    @Timeout(60)
    void storesEachPartOfARecord() throws Exception {
        Instant time = Instant.now().minusSeconds(3600);
        NewRecord plain = NewRecord.of(BINARY).partition(2);
        NewRecord full = plain.key(BINARY).header("z", "1").header("a", BINARY).header("z", (String) null).timestamp(time);
        kafka.send("wide", full, plain.key((String) null), NewRecord.tombstone("k").partition(2));

        var got = read(new TopicPartition("wide", 2), 3);
        assertArrayEquals(BINARY, got.get(0).key());
        assertArrayEquals(BINARY, got.get(0).value());
        assertEquals(time.toEpochMilli(), got.get(0).timestamp());
        Header[] headers = {new RecordHeader("z", new byte[] {'1'}), new RecordHeader("a", BINARY), new RecordHeader("z", null)};
        assertArrayEquals(headers, got.get(0).headers().toArray());
        assertNull(got.get(1).key());
        assertEquals(0, got.get(1).headers().toArray().length);
        assertArrayEquals(new byte[] {'k'}, got.get(2).key());
        assertNull(got.get(2).value());
    }

    @Test
    void binaryRecordsReturnsTheStoredBytes() throws Exception {
        NewRecord binary = NewRecord.of(BINARY).key(BINARY).header("z", BINARY).header("a", "1").header("z", (String) null);
        kafka.send("bytes", binary, NewRecord.of("ü").header("a", "1"), NewRecord.tombstone("k"));
        List<String> want = List.of(
                "0 [-1, 0] [-1, 0] [z=[-1, 0], a=[49], z=null]", "1 null [-61, -68] [a=[49]]", "2 [107] null []");
        assertEquals(want, kafka.binaryRecords("bytes").stream().map(SendTest::describe).toList());
        assertEquals(want, kafka.binaryRecords("bytes", 1).stream().map(SendTest::describe).toList());
    }

    private static String describe(BinaryRecord record) {
        var headers = record.headers().stream().map(header -> header.key() + "=" + Arrays.toString(header.value())).toList();
        return record.offset() + " " + Arrays.toString(record.key()) + " " + Arrays.toString(record.value()) + " " + headers;
    }

    @Test
    void storesTheKeyThatWasSetLast() throws Exception {
        NewRecord json = NewRecord.of("a").key("text").keyJson("{\"id\": 1}");
        kafka.send("keys", json, json.key("text"), json.key((String) null));
        assertEquals(Arrays.asList("{\"id\":1}", "text", null), kafka.records("keys").stream().map(StoredRecord::key).toList());
        assertThrows(IllegalArgumentException.class, () -> json.keyJson("{id: 1}"));
    }

    @Test
    void takesOnlyValidJson() throws Exception {
        String json = "{\"id\":9007199254740993,\"note\":null}";
        kafka.send("json", NewRecord.ofJson(json));
        assertEquals(json, kafka.records("json").get(0).value());
        for (String invalid : List.of("", "{id: 1}", "1 2")) {
            assertThrows(IllegalArgumentException.class, () -> NewRecord.ofJson(invalid), invalid);
        }
    }

    @Test
    void storesNothingIfARecordIsInvalid() throws Exception {
        IOException e = assertThrows(IOException.class, () -> kafka.send("narrow", NewRecord.of("a"), NewRecord.of("b").partition(7)));
        assertTrue(e.getMessage().contains("no partition 7"), e.getMessage());
        assertEquals(List.of(), kafka.records("narrow"));
    }

    private List<ConsumerRecord<byte[], byte[]>> read(TopicPartition partition, int count) {
        var settings = Map.<String, Object>of("bootstrap.servers", kafka.bootstrap(), "auto.offset.reset", "earliest");
        List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            while (records.size() < count) {
                consumer.poll(Duration.ofSeconds(1)).forEach(records::add);
            }
        }
        return records;
    }
}
