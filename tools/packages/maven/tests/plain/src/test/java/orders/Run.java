package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/** The result of a test class that another test runs, in order to check how it ends. test.sh copies it to other projects. */
record Run(long passed, List<Throwable> failures) {
    static Run of(Class<?> testClass) {
        return of(testClass, Map.of());
    }

    static Run of(Class<?> testClass, Map<String, String> configuration) {
        var listener = new SummaryGeneratingListener();
        var request = LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(testClass));
        LauncherFactory.create().execute(request.configurationParameters(configuration).build(), listener);
        TestExecutionSummary summary = listener.getSummary();
        return new Run(summary.getTestsSucceededCount(), summary.getFailures().stream().map(failure -> failure.getException()).toList());
    }

    /** Runs a class whose only test must pass, and returns what it has printed to standard error. */
    static String standardErrorOf(Class<?> testClass) {
        return standardErrorOf(testClass, 1, Map.of());
    }

    /** Does the same for a class with this number of tests. */
    static String standardErrorOf(Class<?> testClass, long tests, Map<String, String> configuration) {
        PrintStream original = System.err;
        var printed = new ByteArrayOutputStream();
        System.setErr(new PrintStream(printed, true));
        try {
            assertEquals(new Run(tests, List.of()), of(testClass, configuration));
        } finally {
            System.setErr(original);
        }
        return printed.toString();
    }

    /** Returns for each failure what oncelog has added to its stack trace. */
    List<String> explanations() {
        return failures.stream()
                .map(failure -> Stream.of(failure.getSuppressed()).map(Throwable::toString).filter(text -> text.contains("--- oncelog ")))
                .map(texts -> texts.collect(Collectors.joining("\n")))
                .toList();
    }

    /** Asserts that this number of tests passed, and that there is one failure, whose message contains a text. */
    void assertOneFailure(long wantPassed, String text) {
        assertEquals(1, failures.size(), toString());
        assertTrue(failures.get(0).getMessage().contains(text), toString());
        assertEquals(wantPassed, passed, toString());
    }
}
