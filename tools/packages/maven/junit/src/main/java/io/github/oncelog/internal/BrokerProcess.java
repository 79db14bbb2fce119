package io.github.oncelog.internal;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;

/**
 * A running {@code oncelog dev}. It ends with the JVM at the latest, because its standard input ends then.
 *
 * <p>This class is public only for oncelog-spring, and can change in any release.
 */
public final class BrokerProcess {
    private static final int STOP_SECONDS = 30;

    private final StringBuffer log = new StringBuffer();
    private final Queue<Runnable> beforeStop = new ConcurrentLinkedQueue<>();
    private final Process process;
    private final JsonObject banner;

    /**
     * Starts a broker on a free port, and waits until it is ready. Its warnings from that time go to standard error.
     *
     * @param flags more flags of {@code oncelog dev}
     * @throws IOException if the broker does not start; the message contains its output
     */
    public BrokerProcess(List<String> flags) throws IOException {
        List<String> command = new ArrayList<>(List.of(Program.path().toString(), "dev", "--until-eof", "--isolated", "--port", "0"));
        command.add("--new-session"); // Ctrl-C must not reach the broker, because shutdown hooks still use it.
        command.addAll(flags);
        command.addAll(List.of("-o", "json"));
        // One pipe keeps the order, so all warnings of the start come before the banner.
        process = new ProcessBuilder(command).redirectErrorStream(true).start();
        BufferedReader output = process.inputReader(StandardCharsets.UTF_8);
        banner = readBanner(output);
        log().lines().forEach(BrokerProcess::showWarning);
        Thread logging = new Thread(() -> copyLog(output), "oncelog-log");
        logging.setDaemon(true);
        logging.start();
    }

    /**
     * Returns a field of the JSON object that the broker prints when it is ready.
     *
     * @param name the field, such as {@code bootstrap}
     * @return its value, unless the broker does not print this field
     */
    public Optional<String> banner(String name) {
        return Optional.ofNullable(banner.get(name)).map(value -> value.getAsString()).filter(value -> !value.isEmpty());
    }

    /**
     * Returns the broker's log.
     *
     * @return all lines so far
     */
    public String log() {
        return log.toString();
    }

    /**
     * Describes in one line how the broker has ended.
     *
     * @return its exit status and the reason of a crash, or nothing while it runs
     */
    public Optional<String> exit() {
        if (process.isAlive()) {
            return Optional.empty();
        }
        Optional<String> crash = log().lines().filter(line -> line.startsWith("panic: ") || line.startsWith("fatal error: ")).findFirst();
        return Optional.of("oncelog ended with status " + process.exitValue() + crash.map(line -> " (" + line + ")").orElse(""));
    }

    /**
     * Registers an action for {@link #stop}.
     *
     * @param action runs while the broker still responds
     */
    public void beforeStop(Runnable action) {
        beforeStop.add(action);
    }

    /**
     * Registers an action for the end of the broker's process.
     *
     * @param action runs in another thread, also after a crash
     */
    public void afterExit(Runnable action) {
        process.onExit().thenRunAsync(action);
    }

    /**
     * Ends the broker, and waits until it has released its ports and deleted its data.
     *
     * @throws IOException if the broker has failed, or had to be killed
     * @throws InterruptedException if the thread is interrupted; the broker still ends
     */
    public void stop() throws IOException, InterruptedException {
        beforeStop.forEach(Runnable::run);
        process.getOutputStream().close();
        if (!process.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) {
            process.destroyForcibly().waitFor();
            throw new IOException("oncelog did not end within " + STOP_SECONDS + " s, and was killed:\n" + log());
        }
        if (process.exitValue() != 0) {
            throw new IOException("oncelog ended with status " + process.exitValue() + ":\n" + log());
        }
    }

    private JsonObject readBanner(BufferedReader output) throws IOException {
        for (String line = output.readLine(); line != null; line = output.readLine()) {
            if (line.startsWith("{") && !isLogEntry(line) && line.contains("\"bootstrap\":")) {
                return JsonParser.parseString(line).getAsJsonObject();
            }
            log.append(line).append('\n');
        }
        process.destroy();
        throw new IOException("oncelog did not start:\n" + log().strip());
    }

    private static boolean isLogEntry(String line) {
        return line.startsWith("{\"time\":");
    }

    private static void showWarning(String line) {
        if (!isLogEntry(line)) {
            System.err.println(line);
            return;
        }
        JsonObject entry = JsonParser.parseString(line).getAsJsonObject();
        entry.remove("time");
        if (List.of("WARN", "ERROR").contains(entry.remove("level").getAsString())) {
            String message = entry.remove("msg").getAsString();
            System.err.println("oncelog: " + message + (entry.isEmpty() ? "" : " " + entry));
        }
    }

    private void copyLog(BufferedReader output) {
        try {
            for (String line = output.readLine(); line != null; line = output.readLine()) {
                log.append(line + "\n");
            }
        } catch (IOException e) {
            log.append("cannot read more of the log: " + e + "\n");
        }
    }
}
