package io.github.oncelog;

import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;

/** Requests to the broker's HTTP API, which docs/reference/api.md describes. */
final class Api {
    private static final int CONFLICT = 409;
    private static final int GATEWAY_TIMEOUT = 504;
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Duration PROBLEMS_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration UNRESPONSIVE_TIMEOUT = Duration.ofSeconds(1);

    private final URI console;
    private final AtomicInteger services = new AtomicInteger();
    private HttpClient client;

    /** Whether the latest request has timed out. */
    private volatile boolean unresponsive;

    Api(URI console) {
        this.console = console;
    }

    /** Waits for the condition that a path and a query of names and values describe, and returns the response. */
    JsonElement await(Duration timeout, String path, String... query) throws IOException, InterruptedException {
        String target = target(path, query) + (query.length == 0 ? "?" : "&") + "timeout=" + timeout.toMillis() + "ms";
        HttpRequest.Builder request = unlimitedRequest(target).GET();
        if (services.get() == 0) { // The broker prolongs a wait by each start of a service.
            request.timeout(TIMEOUT.plus(timeout.abs())); // the broker ends the wait first
        }
        String body = body(send(request));
        return body.isEmpty() ? JsonNull.INSTANCE : JsonParser.parseString(body);
    }

    void post(String path, HttpRequest.BodyPublisher body) throws IOException, InterruptedException {
        body(send(request(path).POST(body)));
    }

    /** Returns the console's URL without its token, which {@code oncelog} finds by itself, and must not be in the process list. */
    String address() {
        return console.resolve("/").toString();
    }

    /** Changes the number of the services that run. */
    void countServices(int change) {
        services.addAndGet(change);
    }

    /** Begins the rounds of eachFault or continues them, and returns the next instruction. */
    JsonObject nextInstruction(String path, JsonObject body) throws IOException, InterruptedException {
        var json = HttpRequest.BodyPublishers.ofString(body.toString());
        return JsonParser.parseString(body(send(unlimitedRequest(path).POST(json)))).getAsJsonObject();
    }

    void endRounds(String id) throws IOException, InterruptedException {
        body(send(cleanUpRequest("/api/rounds/" + id).DELETE()));
    }

    /** Adds a fault rule, and returns its id. */
    String addFault(String rule) throws IOException, InterruptedException {
        var json = HttpRequest.BodyPublishers.ofString("{\"rule\": " + new JsonPrimitive(rule) + "}");
        String added = body(send(request(target("/api/faults", "test", "true")).POST(json)));
        return JsonParser.parseString(added).getAsJsonObject().get("id").getAsString();
    }

    /**
     * Removes a rule, and waits until its faults are over. If the fault never happened, it returns the broker's explanation.
     *
     * @param early whether the test goes on, and repeats this call at its end
     */
    Optional<String> endFault(String id, boolean early) throws IOException, InterruptedException {
        String target = target("/api/faults/" + id + "/end", "early", String.valueOf(early));
        HttpResponse<String> response = send(cleanUpRequest(target).POST(HttpRequest.BodyPublishers.noBody()));
        if (response.statusCode() == CONFLICT) {
            return Optional.of(reason(response));
        }
        body(response);
        return Optional.empty();
    }

    /** Prints a note if a topic has received records since it was read. */
    void checkUnread(String topic) throws IOException, InterruptedException {
        body(send(cleanUpRequest(target("/api/wait/unread", "topic", topic, "timeout", "2s")).GET()));
    }

    /** Returns the problems that the broker has found, as text. Each of the parameters begins with an ampersand. */
    String problems(String parameters) throws IOException, InterruptedException {
        return body(send(request("/api/problems?format=text" + parameters).timeout(PROBLEMS_TIMEOUT).GET()));
    }

    /** Releases the threads and connections of the client. A later request creates another client. */
    synchronized void close() {
        if (client != null) {
            client.close();
            client = null;
        }
    }

    /** Returns a path with a query of names and values. */
    private static String target(String path, String... query) {
        StringBuilder target = new StringBuilder(path);
        for (int i = 0; i < query.length; i += 2) {
            target.append(i == 0 ? '?' : '&').append(query[i]).append('=').append(URLEncoder.encode(query[i + 1], StandardCharsets.UTF_8));
        }
        return target.toString();
    }

    /** Creates the client on first use, because that is slow, and most tests with an embedded broker send no request. */
    private synchronized HttpClient client() {
        if (client == null) {
            client = HttpClient.newBuilder().proxy(HttpClient.Builder.NO_PROXY).build();
        }
        return client;
    }

    /** Begins a request at the end of a test, where a broker that hangs must not hold back the test's failure. */
    private HttpRequest.Builder cleanUpRequest(String target) {
        return request(target).timeout(unresponsive ? UNRESPONSIVE_TIMEOUT : TIMEOUT);
    }

    private HttpRequest.Builder request(String target) {
        return unlimitedRequest(target).timeout(TIMEOUT);
    }

    private HttpRequest.Builder unlimitedRequest(String target) {
        HttpRequest.Builder request = HttpRequest.newBuilder(console.resolve(target));
        String query = console.getQuery(); // a broker with logins, TLS or permissions prints a token
        if (query != null && query.startsWith("token=")) {
            request.header("Authorization", "Bearer " + query.substring("token=".length()));
        }
        return request;
    }

    private HttpResponse<String> send(HttpRequest.Builder request) throws IOException, InterruptedException {
        HttpResponse<String> response;
        try {
            response = client().send(request.build(), HttpResponse.BodyHandlers.ofString());
        } catch (HttpTimeoutException e) {
            unresponsive = true;
            throw e;
        }
        unresponsive = false;
        for (String note : response.headers().allValues("Oncelog-Note")) {
            System.err.println("oncelog: note: " + note); // The logging configuration of a project could hide it.
        }
        return response;
    }

    /** Returns the body of a successful response, and throws the reason of any other. */
    private static String body(HttpResponse<String> response) throws IOException {
        if (response.statusCode() < 300) {
            return response.body();
        }
        throw response.statusCode() == GATEWAY_TIMEOUT ? new MissingException(reason(response)) : new IOException(reason(response));
    }

    private static String reason(HttpResponse<String> response) {
        if (response.headers().firstValue("Content-Type").orElse("").equals("application/json")) {
            return JsonParser.parseString(response.body()).getAsJsonObject().get("error").getAsString();
        }
        return response.body().strip();
    }
}
