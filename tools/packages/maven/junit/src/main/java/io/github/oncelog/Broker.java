package io.github.oncelog;

import com.google.gson.JsonElement;
import com.google.gson.JsonPrimitive;
import io.github.oncelog.internal.BrokerProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A broker that {@link Oncelog} injects. It ends with the JVM, or when Spring ends its embedded broker. */
public final class Broker {
    private static final int LOG_LINES = 13;
    private static final Map<List<String>, Broker> RUNNING = new HashMap<>();
    private static final Map<BrokerProcess, Broker> EMBEDDED = new ConcurrentHashMap<>();

    private final BrokerProcess process;
    private final Api api; // null with --headless
    private final TestHistory tests = new TestHistory();
    private volatile boolean stopped;

    /** Returns the broker with these flags. The first call for them starts it. */
    static synchronized Broker running(List<String> flags) {
        return RUNNING.computeIfAbsent(flags, key -> new Broker(start(key)));
    }

    /** Returns the broker of a process that oncelog-spring has started. */
    static Broker of(BrokerProcess process) {
        return EMBEDDED.computeIfAbsent(process, key -> {
            process.beforeStop(() -> EMBEDDED.remove(process));
            return new Broker(process);
        });
    }

    private Broker(BrokerProcess process) {
        this.process = process;
        api = process.banner("console").map(URI::create).map(Api::new).orElse(null);
        process.beforeStop(() -> stopped = true);
    }

    private static BrokerProcess start(List<String> flags) {
        List<String> all = new ArrayList<>(List.of("--verbose"));
        if (!flags.contains("--headless") && !flags.contains("--headless=true")) {
            all.add("--faults");
        }
        all.addAll(flags);
        try {
            return new BrokerProcess(all, System.getenv());
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }

    /** Returns where clients connect: host:port, or for a cluster several of these, separated by commas. */
    public String bootstrap() {
        return process.banner("bootstrap").orElseThrow();
    }

    /**
     * Returns the URL of the schema registry.
     *
     * @throws IllegalStateException unless the broker has the flag {@code --schema-registry}
     */
    public String schemaRegistry() {
        return process.banner("schema_registry").orElseThrow(() -> new IllegalStateException(
                "this broker has no schema registry; use @Oncelog(flags = \"--schema-registry\")"));
    }

    /**
     * Injects a fault, such as {@code lose-response api=Produce topic=receipts}. docs/reference/faults.md describes the rules.
     *
     * <p>The rule ends with the running test, and fails the test if the fault never happened. A rule from {@code @BeforeAll} ends
     * with the class. It affects all clients of the broker, so tests that run in parallel must name their own topics or clients.
     *
     * @throws IOException if the rule is invalid
     * @throws IllegalStateException if the rule would belong to no test, as in the constructor of a test class
     */
    public void fault(String rule) throws IOException, InterruptedException {
        FaultRule added = FaultScope.current().add(api(), rule);
        process.beforeStop(added::end);
    }

    /**
     * Writes one record without a key for each value, and waits until all are acknowledged. No rule for requests hits them.
     *
     * <p>Unlike in Spring's {@code KafkaTemplate}, the first of two strings is not a key. For keys, use {@link NewRecord}.
     *
     * @throws IOException if a record is invalid, or is not acknowledged
     */
    public void send(String topic, String... values) throws IOException, InterruptedException {
        send(topic, Stream.of(values).map(NewRecord::of).toArray(NewRecord[]::new));
    }

    /** Does the same for records that can have keys, headers, partitions, timestamps and binary data. */
    public void send(String topic, NewRecord... records) throws IOException, InterruptedException {
        String lines = Stream.of(records).map(record -> record.line(topic)).collect(Collectors.joining());
        api().post("/api/send", HttpRequest.BodyPublishers.ofString(lines));
    }

    /**
     * Waits until a consumer group has read all records that are in a topic now.
     *
     * @throws MissingException after 30 s; it says what is missing
     */
    public void waitFor(String group, String topic) throws IOException, InterruptedException {
        api().get("/api/wait/group", "group", group, "topic", topic);
        checkAtEnd(topic);
    }

    /**
     * Waits until a consumer group has a number of members, and they fetch their partitions, so that they receive the next record.
     * If one has not fetched after 5 s, it returns, and prints a note that names the member.
     */
    public void waitForMembers(String group, int members) throws IOException, InterruptedException {
        api().get("/api/wait/group", "group", group, "members", String.valueOf(members));
    }

    /** Waits until the newest transaction has ended and consumers can read on. Returns whether it was committed. */
    public boolean waitForTransaction(String transactionalId) throws IOException, InterruptedException {
        return api().get("/api/wait/transaction", "id", transactionalId).getAsJsonObject().get("committed").getAsBoolean();
    }

    /** Returns the committed records that are in a topic now. */
    public List<StoredRecord> records(String topic) throws IOException, InterruptedException {
        return records(topic, 0);
    }

    /**
     * Waits until a topic has a number of committed records, and returns the oldest ones. To find duplicates, wait for
     * the group and use {@link #records(String)}.
     */
    public List<StoredRecord> records(String topic, int count) throws IOException, InterruptedException {
        List<StoredRecord> records = new ArrayList<>();
        for (JsonElement line : api().get("/api/wait/records", "topic", topic, "count", String.valueOf(count)).getAsJsonArray()) {
            records.add(StoredRecord.of(line.getAsJsonObject()));
        }
        checkAtEnd(topic);
        return records;
    }

    private void checkAtEnd(String topic) {
        TopicRead read = new TopicRead(api(), topic);
        if (FaultScope.addRead(read)) {
            process.beforeStop(read::end);
        }
    }

    /** Lets a time such as {@code 1h} or {@code 8d} go by at once: records, offsets and transactions expire. A reset sets the clock back. */
    public void clock(String by) throws IOException, InterruptedException {
        api().post("/api/clock", HttpRequest.BodyPublishers.ofString("{\"by\": " + new JsonPrimitive(by) + "}"));
    }

    /** Deletes all topics, groups and transactions, so that the next test starts with an empty broker. */
    public void reset() throws IOException, InterruptedException {
        api().post("/api/reset", HttpRequest.BodyPublishers.noBody());
    }

    /** Does the same, and then starts from a file with topics, records and offsets of groups, such as {@code oncelog save} writes it. */
    public void reset(Path fixture) throws IOException, InterruptedException {
        api().post("/api/reset?keep_times=false", HttpRequest.BodyPublishers.ofFile(fixture)); // so that an empty file is refused
    }

    TestHistory tests() {
        return tests;
    }

    boolean isStopped() {
        return stopped;
    }

    /** Returns the problems during a running test as text, or why they are not available. */
    String problems(String testId, long startMillis) {
        if (api == null) {
            List<String> log = process.log().lines().toList();
            List<String> last = log.subList(Math.max(0, log.size() - LOG_LINES), log.size());
            return "a broker with --headless cannot explain a failure; its log ends with:\n" + String.join("\n", last);
        }
        boolean interrupted = Thread.interrupted(); // A test that was interrupted also gets its explanation.
        try {
            return api.problems(tests.parameters(testId, startMillis));
        } catch (IOException | InterruptedException | RuntimeException e) {
            interrupted |= e instanceof InterruptedException;
            return "cannot ask the broker about this failure: " + process.exit().orElse(e.toString().replace('\n', ' '));
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private Api api() {
        if (api == null) {
            throw new IllegalStateException("this method needs the broker's HTTP API; remove --headless from the flags of @Oncelog");
        }
        return api;
    }
}
