package orders;

import static orders.ServiceTest.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.opentest4j.AssertionFailedError;
import org.opentest4j.TestAbortedException;

/** Checks how eachFault treats its callbacks, with a service in a thread. The first rule is active in round 2. */
class RoundsTest {
    private static final String[] SKIPS = {"lose response to write receipts", "reject write receipts", "redeliver orders"};

    private final CompletableFuture<Void> testEnded = new CompletableFuture<>();
    private Broker kafka;
    private Billing service;

    @BeforeEach
    void start(@Oncelog(flags = {"--topic=orders", "--set=oncelog.idle.quiet.ms=100"}) Broker broker) throws Exception {
        kafka = broker;
        kafka.reset();
        service = new Billing(kafka.bootstrap());
        service.start();
        kafka.waitForMembers("billing", 1);
    }

    @AfterEach
    void noRuleIsLeft() throws Exception {
        try {
            assertFalse(hasRule());
        } finally {
            testEnded.complete(null);
            service.interrupt();
            service.join();
        }
    }

    @Test
    void aSendThatThrowsIsTheCauseOfAReport() {
        var cause = new SQLException("no \"database\" " + "x".repeat(2_000_000));
        var failure = assertThrows(AssertionFailedError.class, () -> inRound2(n -> {
            throw cause;
        }));
        assertContains(failure, "Round 2 has failed", "send(2) has failed: java.sql.SQLException: no \"database\"", "ONCELOG_FAULT=");
        assertSame(cause, failure.getCause());
    }

    @Test
    void aCheckIsRepeatedAndSkippingAllFaultsFails() {
        List<Integer> checked = new ArrayList<>();
        Broker.Step check = n -> {
            checked.add(n);
            if (checked.size() == 2) {
                throw new IllegalStateException(); // It has no message.
            }
            assertTrue(checked.size() > 3 || n == 0);
        };
        var failure = assertThrows(AssertionFailedError.class, () -> kafka.eachFault(this::send, check, SKIPS));
        assertEquals(List.of(0, 1, 1, 1, 1), checked); // A check that has passed late follows one more wait.
        assertContains(failure, "no fault was caused");
        assertNull(failure.getCause());
    }

    @Test
    void anAssumptionEndsTheRounds() throws Exception {
        assertThrows(TestAbortedException.class, () -> inRound2(n -> Assumptions.abort()));
        assertFalse(hasRule());
    }

    @Test
    void anInterruptEndsTheRounds() throws Exception {
        assertThrows(InterruptedException.class, () -> inRound2(n -> Thread.currentThread().interrupt()));
        assertFalse(hasRule());
    }

    /** This is what a timeout in another thread leaves behind if a callback ignores the interrupt. */
    @Test
    void theEndOfTheTestEndsRoundsThatHang() throws Exception {
        var hangs = new CompletableFuture<Void>();
        Thread.ofVirtual().start(new FutureTask<>(() -> {
            try {
                inRound2(n -> {
                    hangs.complete(null);
                    testEnded.join();
                    Assumptions.abort();
                });
            } finally {
                hangs.cancel(false);
            }
            return null;
        }));
        hangs.get();
    }

    /** Calls eachFault with a step in place of the first send that has a rule. */
    private void inRound2(Broker.Step step) throws Exception {
        Broker.Step send = n -> {
            assertEquals(n == 2, hasRule());
            (n == 2 ? step : (Broker.Step) this::send).run(n);
        };
        kafka.eachFault(send, n -> assertEquals(n + 1, kafka.records("receipts").size()));
    }

    private void send(int n) throws Exception {
        kafka.send("orders", "order " + n);
    }

    private boolean hasRule() throws Exception {
        try (InputStream rules = URI.create(kafka.console()).resolve("/api/faults").toURL().openStream()) {
            return new String(rules.readAllBytes(), StandardCharsets.UTF_8).contains("api=");
        }
    }
}
