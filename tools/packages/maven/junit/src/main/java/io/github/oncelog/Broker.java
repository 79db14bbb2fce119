package io.github.oncelog;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import io.github.oncelog.internal.BrokerProcess;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A broker that {@link Oncelog} injects. It stops when the JVM exits, or when Spring stops its embedded broker.
 *
 * <p>Wait methods return once their condition holds. After their timeout, by default 30 s, they throw a {@link MissingException}.
 */
public final class Broker {
    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(60);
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
        if (api != null) {
            process.afterExit(api::close);
        }
    }

    private static BrokerProcess start(List<String> flags) {
        List<String> all = new ArrayList<>(List.of("--verbose"));
        if (!flags.contains("--headless") && !flags.contains("--headless=true")) {
            all.add("--faults");
        }
        all.addAll(flags);
        try {
            return new BrokerProcess(all);
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }

    /** Returns the bootstrap servers: host:port, or for a cluster a comma-separated list. */
    public String bootstrap() {
        return process.banner("bootstrap").orElseThrow();
    }

    /** Returns the URL of the web console. It is empty with {@code --headless}. */
    public String console() {
        return process.banner("console").orElse("");
    }

    /** Returns the broker's process id. */
    public long pid() {
        return Long.parseLong(process.banner("pid").orElseThrow());
    }

    /** Returns what the broker has logged so far. */
    public String log() {
        return process.log();
    }

    /**
     * Returns the URL of the schema registry.
     *
     * @throws IllegalStateException unless the broker has the flag {@code --schema-registry} or {@code --schema}
     */
    public String schemaRegistry() {
        return findSchemaRegistry().orElseThrow(() -> new IllegalStateException(
                "this broker has no schema registry; use @Oncelog(flags = \"--schema-registry\")"));
    }

    /**
     * Starts the service under test in a new JVM, with the test's own class path. See {@link #run(Command)}.
     *
     * @param main a class with a main method
     */
    public void run(Class<?> main, String... arguments) throws IOException {
        run(Command.of(main, arguments));
    }

    /** Starts the service under test from a program and its arguments. See {@link #run(Command)}. */
    public void run(String... command) throws IOException {
        run(Command.of(command));
    }

    /**
     * Starts the service under test. It gets the broker's address in {@code KAFKA_BOOTSTRAP_SERVERS}, and in the variables that Spring
     * and Quarkus read. Its output goes to standard error. It ends with its children when the test's body ends, or the JVM is killed.
     * A service from {@code @BeforeAll} ends with the class.
     *
     * <p>Each wait allows 300 s for a start of the service, and fails at once if the service has ended. A rule such as
     * {@code lose-response api=Produce topic=receipts then=crash} kills the service, and starts it again.
     *
     * @throws IOException if the program cannot be started
     * @throws IllegalStateException if the service would belong to no test, as in a constructor or in {@code @AfterEach}
     */
    public void run(Command command) throws IOException {
        ServiceProcess started = FaultScope.current().run(api(), command);
        process.beforeStop(started::end);
    }

    /** What a test does in each round of {@link #eachFault}. */
    @FunctionalInterface
    public interface Step {
        /** Does the step for the round with this number, which begins at 0. */
        void run(int round) throws Exception;
    }

    /**
     * Takes the service through each fault that its own requests allow: lost responses, rejected writes, redeliveries and, if
     * {@link #run(Command)} has started it, a crash on each side of each write and commit. Each round calls {@code send}, waits until
     * idle, and calls {@code check}. The variable {@code ONCELOG_FAULT} selects a single fault.
     *
     * @param send sends the input of one round with {@link #send(String, String...)}
     * @param check asserts the results of all rounds so far, and is repeated for up to 40 s while it throws. Java discards the value
     *     of a lambda such as {@code n -> a.equals(b)}, so use an assertion
     * @param skip the names of faults to leave out, as the report gives them
     * @throws AssertionError with a report, at the first fault that the service does not survive, or if no fault was caused
     */
    public void eachFault(Step send, Step check, String... skip) throws IOException, InterruptedException {
        Rounds rounds = FaultScope.current().rounds(api());
        try {
            rounds.play(send, check, List.of(skip));
        } finally {
            rounds.end();
        }
    }

    /**
     * Injects a fault, such as {@code lose-response api=Produce topic=receipts}.
     * The manual describes <a href="https://github.com/oncelog/oncelog/blob/main/docs/reference/faults.md">the rules</a>.
     *
     * <p>The rule ends with the test's body, and fails the test if the fault never happened. A rule from {@code @BeforeAll} ends
     * with the class. It affects all clients of the broker, so tests that run in parallel must name their own topics or clients.
     *
     * @throws IOException if the rule is invalid
     * @throws IllegalStateException if the rule would belong to no test, as in a constructor or in {@code @AfterEach}
     */
    public void fault(String rule) throws IOException, InterruptedException {
        FaultRule added = FaultScope.current().add(api(), rule);
        process.beforeStop(added::end);
    }

    /**
     * Ends the faults that the running test has added to this broker, so that a killed broker runs again, for example.
     * It also ends those of the class's {@code @BeforeAll}, but not those of tests that run in parallel.
     *
     * @throws AssertionError if one of these faults has not happened
     * @throws IllegalStateException if the call belongs to no test
     */
    public void endFaults() {
        FaultScope.endRules(api());
    }

    /**
     * Writes one record without a key for each value, and waits until all are acknowledged. Fault rules for requests
     * do not apply to these writes. A missing topic is created.
     *
     * <p>Unlike in Spring's {@code KafkaTemplate}, the first of two strings is not a key. For keys, use {@link NewRecord}.
     *
     * @throws IOException if a record is invalid, or is not acknowledged
     */
    public void send(String topic, String... values) throws IOException, InterruptedException {
        send(topic, Stream.of(values).map(NewRecord::of).toArray(NewRecord[]::new));
    }

    /** Like {@link #send(String, String...)}, for records with keys, headers, partitions, timestamps and binary data. */
    public void send(String topic, NewRecord... records) throws IOException, InterruptedException {
        String lines = Stream.of(records).map(record -> record.line(topic)).collect(Collectors.joining());
        api().post("/api/send", HttpRequest.BodyPublishers.ofString(lines));
    }

    /**
     * Waits until the service has done all its work, for at most 60 s. That is when a group has committed each record of {@code send},
     * no group has records left, no transaction or faulted request is open, and nothing has happened for 1.5 s. The wait fails early
     * if a group has skipped a record. The broker's settings {@code oncelog.idle.quiet.ms} and {@code oncelog.idle.ignore} set the
     * quiet period, and the groups and topics that are not part of the work.
     */
    public void waitUntilIdle() throws IOException, InterruptedException {
        waitUntilIdle(IDLE_TIMEOUT);
    }

    /** Like {@link #waitUntilIdle()}, with a timeout. */
    public void waitUntilIdle(Duration timeout) throws IOException, InterruptedException {
        api().await(timeout, "/api/wait/idle");
        checkAtEnd("");
    }

    /** Waits until a consumer group has read all records that are in a topic now. */
    public void waitFor(String group, String topic) throws IOException, InterruptedException {
        waitFor(group, topic, DEFAULT_TIMEOUT);
    }

    /** Like {@link #waitFor(String, String)}, with a timeout. */
    public void waitFor(String group, String topic, Duration timeout) throws IOException, InterruptedException {
        api().await(timeout, "/api/wait/group", "group", group, "topic", topic);
        checkAtEnd(topic);
    }

    /**
     * Waits until a consumer group has the given number of members and they fetch their partitions, so that they receive the next
     * record. If a member has not fetched after 5 to 12 s, the method returns, and prints a note that names the member.
     */
    public void waitForMembers(String group, int members) throws IOException, InterruptedException {
        waitForMembers(group, members, DEFAULT_TIMEOUT);
    }

    /** Like {@link #waitForMembers(String, int)}, with a timeout. */
    public void waitForMembers(String group, int members, Duration timeout) throws IOException, InterruptedException {
        api().await(timeout, "/api/wait/group", "group", group, "members", String.valueOf(members));
    }

    /** Waits until the id's newest transaction has ended and no longer blocks consumers. Returns whether it was committed. */
    public boolean waitForTransaction(String transactionalId) throws IOException, InterruptedException {
        return waitForTransaction(transactionalId, DEFAULT_TIMEOUT);
    }

    /** Like {@link #waitForTransaction(String)}, with a timeout. */
    public boolean waitForTransaction(String transactionalId, Duration timeout) throws IOException, InterruptedException {
        return api().await(timeout, "/api/wait/transaction", "id", transactionalId).getAsJsonObject().get("committed").getAsBoolean();
    }

    /**
     * Waits until a rule has hit, so that the test can act at that step of its service.
     *
     * @param rule the text that was passed to {@link #fault}
     */
    public void waitForHit(String rule) throws IOException, InterruptedException {
        waitForHit(rule, DEFAULT_TIMEOUT);
    }

    /** Like {@link #waitForHit(String)}, with a timeout. */
    public void waitForHit(String rule, Duration timeout) throws IOException, InterruptedException {
        api().await(timeout, "/api/wait/hit", "rule", rule);
    }

    /**
     * Returns the records of a topic that a {@code read_committed} consumer gets, as text. For other data, use
     * {@link #binaryRecords(String)}. An open transaction delays the call by up to 2 s, or until the timeout if committed records
     * lie behind it. While the test has a fault, the call also waits for the connected groups and for the quiet period of
     * {@link #waitUntilIdle()}.
     *
     * @throws IOException if the topic does not exist
     */
    public List<StoredRecord> records(String topic) throws IOException, InterruptedException {
        return records(topic, 0);
    }

    /**
     * Waits until a topic has the given number of committed records, and returns all that are there.
     * To find duplicates, wait until idle and use {@link #records(String)}.
     */
    public List<StoredRecord> records(String topic, int count) throws IOException, InterruptedException {
        return records(topic, count, DEFAULT_TIMEOUT);
    }

    /** Like {@link #records(String, int)}, with a timeout. */
    public List<StoredRecord> records(String topic, int count, Duration timeout) throws IOException, InterruptedException {
        return read(topic, count, timeout, StoredRecord::of);
    }

    /** Like {@link #records(String)}, but returns keys, values and headers as bytes. */
    public List<BinaryRecord> binaryRecords(String topic) throws IOException, InterruptedException {
        return binaryRecords(topic, 0);
    }

    /** Like {@link #records(String, int)}, but returns keys, values and headers as bytes. */
    public List<BinaryRecord> binaryRecords(String topic, int count) throws IOException, InterruptedException {
        return binaryRecords(topic, count, DEFAULT_TIMEOUT);
    }

    /** Like {@link #binaryRecords(String, int)}, with a timeout. */
    public List<BinaryRecord> binaryRecords(String topic, int count, Duration timeout) throws IOException, InterruptedException {
        return read(topic, count, timeout, BinaryRecord::of);
    }

    private <R> List<R> read(String topic, int count, Duration timeout, Function<JsonObject, R> recordOf)
            throws IOException, InterruptedException {
        JsonElement lines = api().await(timeout, "/api/wait/records", "topic", topic, "count", String.valueOf(count));
        List<R> records = new ArrayList<>();
        for (JsonElement line : lines.getAsJsonArray()) {
            records.add(recordOf.apply(line.getAsJsonObject()));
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

    /**
     * Advances the broker's clock by a duration such as {@code 1h} or {@code 8d}, so that records, offsets and transactions expire.
     * A reset sets the clock back.
     */
    public void clock(String by) throws IOException, InterruptedException {
        api().post("/api/clock", HttpRequest.BodyPublishers.ofString("{\"by\": " + new JsonPrimitive(by) + "}"));
    }

    /**
     * Deletes the records of all topics, for the next test of an application that keeps running. Topics, schemas, groups, producers,
     * faults and the clock stay, and offsets go on. It prints a note for each group that is behind, and for each open transaction.
     */
    public void clear() throws IOException, InterruptedException {
        FaultScope.endReads(api()); // while the records that the test has missed are still there
        api().post("/api/clear", HttpRequest.BodyPublishers.noBody());
    }

    /** Deletes all topics, groups, transactions and faults. The topics of {@code --topic} and the schemas of {@code --schema} return. */
    public void reset() throws IOException, InterruptedException {
        api().post("/api/reset", HttpRequest.BodyPublishers.noBody());
    }

    /** Resets the broker, and loads a fixture: a file with topics, records and group offsets, as {@code oncelog save} writes it. */
    public void reset(Path fixture) throws IOException, InterruptedException {
        var body = HttpRequest.BodyPublishers.ofByteArray(readFixture(fixture));
        api().post("/api/reset?keep_times=false", body); // so that an empty file is refused
    }

    /** Reads a file or a pipe, but no more of it than the broker accepts. */
    private static byte[] readFixture(Path fixture) throws IOException {
        final int maxMegabytes = 64;
        try (InputStream in = Files.newInputStream(fixture)) {
            byte[] content = in.readNBytes(maxMegabytes << 20);
            if (in.read() >= 0) {
                throw new IOException(fixture + ": a fixture can have at most " + maxMegabytes
                        + " MB: write further records with oncelog produce --input json");
            }
            return content;
        }
    }

    Optional<String> findSchemaRegistry() {
        return process.banner("schema_registry");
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
