package io.github.oncelog;

import com.google.gson.GsonBuilder;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonPrimitive;
import com.google.gson.Strictness;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Base64;
import java.util.Objects;

/**
 * A record for {@link Broker#send(String, NewRecord...)}, such as {@code NewRecord.of("order 1").key("anna").header("trace", "4f1c")}.
 *
 * <p>It is immutable: each method returns a new record. Text is stored as UTF-8. Keys, values and the values of headers can be null.
 */
public final class NewRecord {
    private static final NewRecord EMPTY = new NewRecord(new JsonObject());
    private static final String HEADERS = "headers_base64";

    /** The fields of a line in a fixture, which docs/reference/fixtures.md describes. */
    private final JsonObject fields;

    private NewRecord(JsonObject fields) {
        this.fields = fields;
    }

    /** Returns a record with this value, and without a key. */
    public static NewRecord of(String value) {
        return of(utf8(value));
    }

    /** Returns a record with this value, and without a key. */
    public static NewRecord of(byte[] value) {
        return EMPTY.with(value == null ? "value" : "value_base64", base64(value));
    }

    /**
     * Returns a record whose value the broker encodes with the newest schema of the subject {@code TOPIC-value}. Without such a
     * schema, it stores the JSON text.
     *
     * @throws IllegalArgumentException if the value is not JSON
     */
    public static NewRecord ofJson(String value) {
        return EMPTY.with("value_json", parse("value", value));
    }

    /** Returns a record with this key and a null value. */
    public static NewRecord tombstone(String key) {
        return tombstone(utf8(key));
    }

    /** Returns a record with this key and a null value. */
    public static NewRecord tombstone(byte[] key) {
        return of((byte[]) null).key(key);
    }

    /** Returns a copy with this key. By default, the key selects the partition, as in Java's producer. */
    public NewRecord key(String key) {
        return key(utf8(key));
    }

    /** Returns a copy with this key. By default, the key selects the partition, as in Java's producer. */
    public NewRecord key(byte[] key) {
        return with("key_json", JsonNull.INSTANCE).with("key_base64", base64(key));
    }

    /**
     * Returns a copy whose key the broker encodes with the newest schema of the subject {@code TOPIC-key}. Without such a schema,
     * it stores the JSON text.
     *
     * @throws IllegalArgumentException if the key is not JSON
     */
    public NewRecord keyJson(String key) {
        return key((byte[]) null).with("key_json", parse("key", key));
    }

    /** Returns a copy with one more header. Headers keep their order, and a name can repeat. */
    public NewRecord header(String name, String value) {
        return header(name, utf8(value));
    }

    /** Returns a copy with one more header. Headers keep their order, and a name can repeat. */
    public NewRecord header(String name, byte[] value) {
        JsonObject header = new JsonObject();
        header.add("key", base64(utf8(Objects.requireNonNull(name, "the name of a header must not be null"))));
        header.add("value", base64(value));
        JsonArray headers = fields.has(HEADERS) ? fields.getAsJsonArray(HEADERS).deepCopy() : new JsonArray();
        headers.add(header);
        return with(HEADERS, headers);
    }

    /** Returns a copy that goes to this partition. */
    public NewRecord partition(int partition) {
        return with("partition", new JsonPrimitive(partition));
    }

    /** Returns a copy with this timestamp, in place of the time at which it is sent. */
    public NewRecord timestamp(Instant timestamp) {
        return with("timestamp_ms", new JsonPrimitive(timestamp.toEpochMilli()));
    }

    /** Returns the record as a line of a fixture. */
    String line(String topic) {
        return with("topic", new JsonPrimitive(topic)).fields + "\n";
    }

    private NewRecord with(String name, JsonElement value) {
        JsonObject copy = fields.deepCopy();
        copy.add(name, value);
        return new NewRecord(copy);
    }

    private static JsonElement parse(String part, String json) {
        if (json.isBlank()) { // Gson would return null, which is a tombstone.
            throw new IllegalArgumentException("the " + part + " is not JSON: it is empty");
        }
        try {
            return new GsonBuilder().setStrictness(Strictness.STRICT).create().fromJson(json, JsonElement.class);
        } catch (JsonParseException e) {
            throw new IllegalArgumentException("the " + part + " is not JSON: " + json, e);
        }
    }

    static byte[] utf8(String text) {
        return text == null ? null : text.getBytes(StandardCharsets.UTF_8);
    }

    private static JsonElement base64(byte[] bytes) {
        return bytes == null ? JsonNull.INSTANCE : new JsonPrimitive(Base64.getEncoder().encodeToString(bytes));
    }
}
