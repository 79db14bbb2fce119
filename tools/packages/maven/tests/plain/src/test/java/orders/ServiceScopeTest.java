package orders;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.Timeout;

/** Checks that no process of a service outlasts its test or its class. Waits has the test that is killed. */
class ServiceScopeTest {
    private static volatile List<ProcessHandle> processes = List.of();

    @AfterEach
    void nothingIsLeft() {
        assertEquals(List.of(), Processes.running(processes));
    }

    @Test
    void aServiceEndsWithTheBodyHoweverThatEnds() {
        Endings.cleanTeardowns = 0;
        Run run = Run.of(Endings.class);
        assertEquals(1, run.passed(), run.toString());
        assertEquals(List.of("AssertionFailedError", "TimeoutException", "TimeoutException"),
                run.failures().stream().map(failure -> failure.getClass().getSimpleName()).sorted().toList());
        assertEquals(5, Endings.cleanTeardowns);
    }

    @Test
    void aServiceEndsIfTheSetupFails() {
        Run.of(FailsInItsSetup.class).assertOneFailure(0, "on purpose");
    }

    @Test
    void aServiceOfAClassLastsForAllItsTests() {
        assertEquals(new Run(2, List.of()), Run.of(OfAClass.class));
    }

    @TestFactory
    Stream<DynamicTest> aServiceEndsWithItsDynamicTest(@Oncelog Broker kafka) {
        return Stream.of(
                dynamicTest("starts it", () -> processes = Processes.runWithAChild(kafka)),
                dynamicTest("finds nothing left", this::nothingIsLeft));
    }

    @Test
    void aConstructorCannotRunAService() {
        Run.of(InAConstructor.class).assertOneFailure(0, "run() cannot be called in a constructor");
    }

    @Oncelog
    static class Endings {
        static int cleanTeardowns;

        @BeforeEach
        void start(@Oncelog Broker kafka) throws Exception {
            processes = Processes.runWithAChild(kafka);
        }

        @AfterEach
        void tearDown(@Oncelog Broker kafka) {
            assertEquals(List.of(), Processes.running(processes));
            var refusal = assertThrows(IllegalStateException.class, () -> kafka.run("sleep", "600"));
            assertTrue(refusal.getMessage().contains("call run() in the test or in @BeforeEach"), refusal.getMessage());
            cleanTeardowns++;
        }

        @Test
        void passes() {
            assertFalse(Processes.running(processes).isEmpty());
        }

        @Test
        void fails() {
            fail("on purpose");
        }

        @Test
        void isAborted() {
            Assumptions.abort();
        }

        @Test
        @Timeout(value = 200, unit = MILLISECONDS)
        void timesOutInAWait(@Oncelog Broker kafka) throws Exception {
            kafka.waitForMembers("nobody", 1);
        }

        @Test
        @Timeout(value = 200, unit = MILLISECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
        void timesOutInAnotherThread() throws Exception {
            new CountDownLatch(1).await();
        }
    }

    @Oncelog
    static class FailsInItsSetup {
        @BeforeEach
        void start(@Oncelog Broker kafka) throws Exception {
            processes = Processes.runWithAChild(kafka);
            fail("on purpose");
        }

        @Test
        void neverRuns() {}
    }

    @Oncelog
    static class OfAClass {
        @BeforeAll
        static void start(@Oncelog Broker kafka) throws Exception {
            processes = Processes.runWithAChild(kafka);
        }

        @RepeatedTest(2)
        void hasTheService() {
            assertTrue(Processes.running(processes).stream().anyMatch(line -> line.endsWith("sleep 600")));
        }

        @AfterAll
        static void stillHasIt() {
            assertFalse(Processes.running(processes).isEmpty());
        }
    }

    @Oncelog
    static class InAConstructor {
        InAConstructor(@Oncelog Broker kafka) throws Exception {
            kafka.run("sleep", "600");
        }

        @Test
        void neverRuns() {}
    }
}
