package io.github.oncelog;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A record of a topic, as text. {@link BinaryRecord} has the exact bytes.
 *
 * @param topic its topic
 * @param partition its partition
 * @param offset its offset
 * @param timestamp when it was written
 * @param key its key as text, or null
 * @param value its value as text, or null
 * @param headers its headers as text
 */
public record StoredRecord(
        String topic, int partition, long offset, Instant timestamp, String key, String value, Map<String, String> headers) {
    static StoredRecord of(JsonObject line) {
        Map<String, String> headers = new LinkedHashMap<>();
        if (line.has("headers")) {
            line.getAsJsonObject("headers").entrySet().forEach(header -> headers.put(header.getKey(), text(header.getValue())));
        }
        return new StoredRecord(
                line.get("topic").getAsString(),
                line.get("partition").getAsInt(),
                line.get("offset").getAsLong(),
                timestampOf(line),
                text(line.get("key")),
                text(line.get("value")),
                headers);
    }

    private static Instant timestampOf(JsonObject line) {
        return line.has("timestamp")
                ? Instant.parse(line.get("timestamp").getAsString())
                : Instant.ofEpochMilli(line.get("timestamp_ms").getAsLong());
    }

    private static String text(JsonElement value) {
        return value.isJsonNull() ? null : value.getAsString();
    }
}
