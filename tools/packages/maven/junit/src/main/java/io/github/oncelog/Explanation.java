package io.github.oncelog;

import java.util.List;

/**
 * A broker's text for a failed test. As a suppressed exception, it appears with the failure in build tools, reports and IDEs, and the
 * failure keeps its type, its message and its compared values.
 */
final class Explanation extends Exception {
    private static final long serialVersionUID = 1;
    private static final String RULE = "-".repeat(20);

    Explanation(String heading, String text) {
        super(RULE + " " + heading + " " + RULE + "\n" + text.stripTrailing(), null, false, false);
    }

    void addTo(Throwable failure) {
        failure.addSuppressed(this);
        if (!List.of(failure.getSuppressed()).contains(this)) { // An exception can turn suppression off.
            System.err.println(this);
        }
    }

    @Override
    public String toString() {
        return getMessage();
    }
}
