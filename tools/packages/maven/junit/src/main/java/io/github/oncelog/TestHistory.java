package io.github.oncelog;

import java.util.HashSet;
import java.util.Set;

/** The tests that share one broker, by JUnit's unique ids. */
final class TestHistory {
    private final Set<String> running = new HashSet<>();
    private long lastEndMillis; // 0 until a test has ended

    synchronized void begin(String id) {
        running.add(id);
    }

    synchronized void end(String id) {
        if (running.remove(id)) {
            lastEndMillis = System.currentTimeMillis();
        }
    }

    /** Returns the parameters that limit /api/problems to one running test. The first test gets the broker's whole life. */
    synchronized String parameters(String id, long startMillis) {
        // The id of a dynamic test begins with that of its factory, which is still running.
        boolean othersRun = running.stream().anyMatch(other -> !other.equals(id) && !id.startsWith(other + "/"));
        if (othersRun || lastEndMillis > startMillis) {
            return "&since=" + startMillis + "&overlapped=true";
        }
        return lastEndMillis == 0 ? "" : "&since=" + startMillis;
    }
}
