package io.github.oncelog;

import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** Requests to the broker's HTTP API, which docs/api.md describes. */
final class Api {
    private static final int GATEWAY_TIMEOUT = 504;

    private final HttpClient client = HttpClient.newBuilder().proxy(HttpClient.Builder.NO_PROXY).build();
    private final URI console;

    Api(URI console) {
        this.console = console;
    }

    /** Sends names and values, and returns the answer. */
    JsonElement get(String path, String... query) throws IOException, InterruptedException {
        StringBuilder target = new StringBuilder(path);
        for (int i = 0; i < query.length; i += 2) {
            target.append(i == 0 ? '?' : '&').append(query[i]).append('=').append(URLEncoder.encode(query[i + 1], StandardCharsets.UTF_8));
        }
        String answer = send(request(target.toString()).GET());
        return answer.isEmpty() ? JsonNull.INSTANCE : JsonParser.parseString(answer);
    }

    void post(String path, HttpRequest.BodyPublisher body) throws IOException, InterruptedException {
        send(request(path).POST(body));
    }

    private HttpRequest.Builder request(String target) {
        HttpRequest.Builder request = HttpRequest.newBuilder(console.resolve(target)).timeout(Duration.ofMinutes(1));
        String query = console.getQuery(); // a broker with logins, TLS or permissions prints a token
        if (query != null && query.startsWith("token=")) {
            request.header("Authorization", "Bearer " + query.substring("token=".length()));
        }
        return request;
    }

    private String send(HttpRequest.Builder request) throws IOException, InterruptedException {
        HttpResponse<String> response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
        for (String note : response.headers().allValues("Oncelog-Note")) {
            System.getLogger(Broker.class.getName()).log(System.Logger.Level.WARNING, note);
        }
        if (response.statusCode() < 300) {
            return response.body();
        }
        String reason = response.body().strip();
        if (response.headers().firstValue("Content-Type").orElse("").equals("application/json")) {
            reason = JsonParser.parseString(reason).getAsJsonObject().get("error").getAsString();
        }
        throw response.statusCode() == GATEWAY_TIMEOUT ? new MissingException(reason) : new IOException(reason);
    }
}
