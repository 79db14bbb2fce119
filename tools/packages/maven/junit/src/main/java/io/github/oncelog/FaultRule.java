package io.github.oncelog;

import java.io.IOException;
import java.util.Optional;

/** A rule that a test has added. It ends with its scope, or before its broker stops, as with Spring's {@code @DirtiesContext}. */
final class FaultRule {
    private final Api api;
    private final String id;
    private boolean ended;
    /** The rule has ended early, and may still fail at the end of the test, for example if no client has connected. */
    private boolean awaitsVerdict;
    private Optional<String> neverHappened = Optional.empty();
    private Optional<String> error = Optional.empty();

    /** Adds the rule to a broker. */
    FaultRule(Api api, String rule) throws IOException, InterruptedException {
        this.api = api;
        id = api.addFault(rule);
    }

    boolean belongsTo(Api broker) {
        return api == broker;
    }

    /** Ends the rule, and keeps the result for {@link #failure}. Later calls do nothing. */
    synchronized void end() {
        if (!ended || awaitsVerdict) {
            askToEnd(false);
        }
        awaitsVerdict = false;
    }

    /** Is like {@link #end} for a test that goes on, and calls that at its end. */
    synchronized void endEarly() {
        if (!ended) {
            askToEnd(true);
            awaitsVerdict = failure(true).isEmpty();
        }
    }

    private void askToEnd(boolean early) {
        ended = true;
        boolean interrupted = Thread.interrupted(); // A test that was interrupted must not leave its rules behind.
        try {
            neverHappened = api.endFault(id, early);
        } catch (IOException | InterruptedException e) {
            interrupted |= e instanceof InterruptedException;
            error = Optional.of("cannot end fault rule " + id + ": " + e);
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns why the test of this ended rule must fail. With mustHappen, a fault that never happened is such a reason. */
    synchronized Optional<String> failure(boolean mustHappen) {
        return error.or(() -> neverHappened.filter(reason -> mustHappen));
    }
}
