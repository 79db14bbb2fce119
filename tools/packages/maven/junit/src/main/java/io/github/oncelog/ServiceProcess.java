package io.github.oncelog;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.github.oncelog.internal.Program;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** An {@code oncelog run}, which owns one service. It ends with the JVM at the latest, because its standard input ends then. */
final class ServiceProcess {
    private static final int STOP_SECONDS = 60;

    private final Api api;
    private final Process process;
    private final CompletableFuture<Void> copied; // completes at the end of the output
    private boolean ended;

    ServiceProcess(Api api, Command command) throws IOException {
        this.api = api;
        List<String> all = new ArrayList<>(List.of(Program.path().toString(), "run", "--until-eof", "--new-session", "-o", "json"));
        all.add("--console=" + api.address());
        all.addAll(command.arguments());
        var builder = new ProcessBuilder(all);
        builder.environment().putAll(command.variables());
        process = builder.start();
        api.countServices(1);
        // Surefire and IDEs replace System.err, so an inherited stream would not reach the test's output.
        Runnable copy = () -> process.errorReader(StandardCharsets.UTF_8).lines().forEach(line -> System.err.println(line));
        copied = CompletableFuture.runAsync(copy, task -> Thread.ofPlatform().daemon().name("oncelog-service").start(task));
        String line = process.inputReader(StandardCharsets.UTF_8).readLine();
        JsonObject start = line == null ? null : JsonParser.parseString(line).getAsJsonObject();
        if (start == null || !start.get("started").getAsBoolean()) {
            end();
            throw new IOException(start == null ? "cannot start the service; see standard error" : start.get("error").getAsString());
        }
    }

    /** Ends the service, and waits until the broker has removed its members, even in an interrupted thread. Later calls do nothing. */
    synchronized void end() {
        if (ended) {
            return;
        }
        ended = true;
        api.countServices(-1);
        try {
            process.getOutputStream().close();
            CompletableFuture.allOf(process.onExit(), copied).orTimeout(STOP_SECONDS, TimeUnit.SECONDS).join();
        } catch (IOException | RuntimeException e) {
            process.destroyForcibly(); // Its guard then kills the service.
            System.err.println("oncelog: note: the service was killed, because it has not ended: " + e);
        }
    }
}
