package orders;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests the application of docs/guides/spring.md in the test's JVM, and then in one of its own, while the first context is cached. */
class EachFaultTest {
    @Test
    void aContextPassesWithoutCrashesAndLeavesTheNextOrderToAProcess() throws Exception {
        assertThat(Run.standardErrorOf(Class.forName("shop.Services$InAContext"))).contains(
                "oncelog: round 2: lose response to write receipts",
                "oncelog: note: no crash was tested",
                "oncelog: the service has passed 3 faults in 8 rounds");
        assertThat(Run.standardErrorOf(Class.forName("shop.Services$InAProcess"))).contains("[oncelog starts the service again]");
    }
}
