package io.github.oncelog;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import java.io.IOException;
import java.util.List;
import org.opentest4j.AssertionFailedError;
import org.opentest4j.TestAbortedException;

/** One call of {@link Broker#eachFault}. It only follows the broker's instructions. */
final class Rounds {
    private static final int MAX_ERROR_LENGTH = 8000;

    private final Api api;
    private volatile String id; // null before the first step, and once the rounds are over

    Rounds(Api api) {
        this.api = api;
    }

    void play(Broker.Step send, Broker.Step check, List<String> skip) throws IOException, InterruptedException {
        JsonObject options = new JsonObject();
        options.add("skip", new Gson().toJsonTree(skip));
        options.addProperty("only", System.getenv().getOrDefault("ONCELOG_FAULT", ""));
        JsonObject next = api.nextInstruction("/api/rounds", options);
        Throwable failure = null;
        while (true) {
            if (next.has("progress")) {
                System.err.println("oncelog: " + next.get("progress").getAsString());
            }
            String action = next.get("do").getAsString();
            if (action.equals("pass") || action.equals("fail")) {
                break;
            }
            id = next.get("id").getAsString();
            if (!action.equals("poll")) {
                failure = failureOf(action.equals("send") ? send : check, next.get("round").getAsInt());
            }
            next = api.nextInstruction("/api/rounds/" + next.get("id").getAsString(), outcome(failure));
        }
        id = null;
        if (next.get("do").getAsString().equals("fail")) {
            throw new AssertionFailedError(next.get("report").getAsString(), failure);
        }
    }

    /** Runs a step, and returns what it has thrown, or null. A timeout or an assumption ends the test. */
    private static Throwable failureOf(Broker.Step step, int round) throws InterruptedException {
        try {
            step.run(round);
            return null;
        } catch (InterruptedException | TestAbortedException e) {
            throw e;
        } catch (Exception | AssertionError e) {
            return e;
        }
    }

    private static JsonObject outcome(Throwable failure) {
        JsonObject outcome = new JsonObject();
        if (failure != null) {
            String error = failure.toString();
            outcome.addProperty("error", error.substring(0, Math.min(error.length(), MAX_ERROR_LENGTH)));
        }
        return outcome;
    }

    /** Removes the rules of rounds that are not over, so that they cannot hit the next test. Later calls do nothing. */
    synchronized void end() {
        String open = id;
        if (open == null) {
            return;
        }
        id = null;
        boolean interrupted = Thread.interrupted();
        try {
            api.endRounds(open);
        } catch (IOException | InterruptedException e) {
            interrupted |= e instanceof InterruptedException;
            System.err.println("oncelog: note: a rule of eachFault may still be active: " + e);
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
