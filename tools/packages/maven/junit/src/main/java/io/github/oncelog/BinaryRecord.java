package io.github.oncelog;

import static io.github.oncelog.NewRecord.utf8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/**
 * A record of a topic, with the bytes that are stored. Like any record with arrays, it cannot be compared with {@code equals}.
 *
 * @param topic its topic
 * @param partition its partition
 * @param offset its offset
 * @param timestamp its timestamp
 * @param key its key, or null
 * @param value its value, or null
 * @param headers its headers, in their order; a name can repeat
 */
public record BinaryRecord(String topic, int partition, long offset, Instant timestamp, byte[] key, byte[] value, List<Header> headers) {
    /**
     * A header of a record.
     *
     * @param key its name
     * @param value its value, or null
     */
    public record Header(String key, byte[] value) {}

    static BinaryRecord of(JsonObject line) {
        StoredRecord text = StoredRecord.of(line);
        byte[] key = line.has("key_base64") ? decode(line.get("key_base64")) : utf8(text.key());
        byte[] value = line.has("value_base64") ? decode(line.get("value_base64")) : utf8(text.value());
        List<Header> headers = new ArrayList<>();
        if (line.has("headers_base64")) {
            line.getAsJsonArray("headers_base64").forEach(header -> headers.add(headerOf(header.getAsJsonObject())));
        } else {
            text.headers().forEach((name, content) -> headers.add(new Header(name, utf8(content))));
        }
        return new BinaryRecord(text.topic(), text.partition(), text.offset(), text.timestamp(), key, value, headers);
    }

    private static Header headerOf(JsonObject header) {
        return new Header(new String(decode(header.get("key")), StandardCharsets.UTF_8), decode(header.get("value")));
    }

    private static byte[] decode(JsonElement base64) {
        return base64.isJsonNull() ? null : Base64.getDecoder().decode(base64.getAsString());
    }
}
