package io.github.oncelog;

import com.google.gson.JsonElement;
import com.google.gson.JsonPrimitive;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The broker of this JVM, which {@link Oncelog} injects. It ends with the JVM, because its standard input ends then. */
public final class Broker {
    private static final Pattern BOOTSTRAP = Pattern.compile("\"bootstrap\":\"([^\"]+)\"");
    private static final Pattern CONSOLE = Pattern.compile("\"console\":\"([^\"]+)\"");
    private static Broker running;

    private final ByteArrayOutputStream log = new ByteArrayOutputStream();
    private final String bootstrap;
    private final Api api;

    /** Returns the broker, and starts it first if this is the first call. */
    static synchronized Broker running() {
        if (running == null) {
            try {
                running = new Broker();
            } catch (IOException e) {
                throw new UncheckedIOException("cannot start oncelog", e);
            }
            System.setProperty("spring.kafka.bootstrap-servers", running.bootstrap);
            System.setProperty("kafka.bootstrap.servers", running.bootstrap);
        }
        return running;
    }

    private Broker() throws IOException {
        Path binary = unpack();
        try {
            Process process = new ProcessBuilder(binary.toString(), "dev", "--until-eof", "--verbose", "--port", "0", "-o", "json").start();
            Thread logging = new Thread(() -> copyLog(process.getErrorStream()), "oncelog-log");
            logging.setDaemon(true);
            logging.start();
            BufferedReader out = process.inputReader(StandardCharsets.UTF_8);
            String banner = out.readLine(); // comes when the broker is ready
            Matcher found = BOOTSTRAP.matcher(banner == null ? "" : banner);
            Matcher page = CONSOLE.matcher(banner == null ? "" : banner);
            if (!found.find() || !page.find()) {
                process.destroy();
                logging.join();
                throw new IOException("oncelog did not start:\n" + log());
            }
            bootstrap = found.group(1);
            api = new Api(URI.create(page.group(1)));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while oncelog was starting", e);
        } finally {
            remove(binary);
        }
    }

    /** Returns where clients connect: host:port. */
    public String bootstrap() {
        return bootstrap;
    }

    /**
     * Waits until a consumer group has read all records that are in a topic now.
     *
     * @throws MissingException after 30 s; it says what is missing
     */
    public void waitFor(String group, String topic) throws IOException, InterruptedException {
        api.get("/api/wait/group", "group", group, "topic", topic);
    }

    /**
     * Waits until a consumer group has a number of members, and they fetch their partitions, so that they receive the next record.
     * If one has not fetched after 5 s, it returns, and logs a warning that names the member.
     */
    public void waitForMembers(String group, int members) throws IOException, InterruptedException {
        api.get("/api/wait/group", "group", group, "members", String.valueOf(members));
    }

    /** Waits until the newest transaction has ended and consumers can read on. Returns whether it was committed. */
    public boolean waitForTransaction(String transactionalId) throws IOException, InterruptedException {
        return api.get("/api/wait/transaction", "id", transactionalId).getAsJsonObject().get("committed").getAsBoolean();
    }

    /** Returns the committed records that are in a topic now. */
    public List<StoredRecord> records(String topic) throws IOException, InterruptedException {
        return records(topic, 0);
    }

    /** Waits until a topic has a number of committed records, and returns them. */
    public List<StoredRecord> records(String topic, int count) throws IOException, InterruptedException {
        List<StoredRecord> records = new ArrayList<>();
        for (JsonElement line : api.get("/api/wait/records", "topic", topic, "count", String.valueOf(count)).getAsJsonArray()) {
            records.add(StoredRecord.of(line.getAsJsonObject()));
        }
        return records;
    }

    /** Lets a time such as {@code 1h} or {@code 8d} go by at once: records, offsets and transactions expire. A reset sets the clock back. */
    public void clock(String by) throws IOException, InterruptedException {
        api.post("/api/clock", HttpRequest.BodyPublishers.ofString("{\"by\": " + new JsonPrimitive(by) + "}"));
    }

    /** Deletes all topics, groups and transactions, so that the next test starts with an empty broker. */
    public void reset() throws IOException, InterruptedException {
        api.post("/api/reset", HttpRequest.BodyPublishers.noBody());
    }

    /** Does the same, and then starts from a file with topics, records and offsets of groups, such as {@code oncelog save} writes it. */
    public void reset(Path fixture) throws IOException, InterruptedException {
        api.post("/api/reset?keep_times=false", HttpRequest.BodyPublishers.ofFile(fixture)); // so that an empty file is refused
    }

    String log() {
        return log.toString(StandardCharsets.UTF_8);
    }

    private void copyLog(InputStream from) {
        try {
            from.transferTo(log);
        } catch (IOException e) {
            log.writeBytes(("cannot read more of the log: " + e + "\n").getBytes(StandardCharsets.UTF_8));
        }
    }

    /** Copies the binary for this platform out of the jar. */
    private static Path unpack() throws IOException {
        String system = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        boolean windows = system.startsWith("windows");
        String os = windows ? "windows" : system.startsWith("mac") ? "darwin" : system;
        String arch = System.getProperty("os.arch").equals("aarch64") ? "arm64" : "amd64";
        String name = os + "-" + arch + (windows ? "/oncelog.exe" : "/oncelog");
        try (InputStream packed = Broker.class.getResourceAsStream(name)) {
            if (packed == null) {
                throw new IOException("there is no binary for this platform: " + name);
            }
            Path binary = Files.createTempFile("oncelog", windows ? ".exe" : "");
            Files.copy(packed, binary, StandardCopyOption.REPLACE_EXISTING);
            if (!binary.toFile().setExecutable(true)) {
                throw new IOException("cannot make " + binary + " executable");
            }
            return binary;
        }
    }

    /**
     * Removes the binary. Windows keeps the file of a running program, so there it removes those of earlier runs. Young files
     * stay: a program may be about to start from them.
     */
    private static void remove(Path binary) throws IOException {
        if (!binary.toString().endsWith(".exe")) {
            Files.delete(binary);
            return;
        }
        long old = System.currentTimeMillis() - 60_000;
        for (File left : binary.getParent().toFile().listFiles((folder, name) -> name.matches("oncelog\\d+\\.exe"))) {
            if (left.lastModified() < old) {
                left.delete(); // fails while the program runs
            }
        }
    }
}
