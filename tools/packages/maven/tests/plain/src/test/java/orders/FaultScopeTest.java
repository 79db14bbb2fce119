package orders;

import static orders.Clients.rejecting;
import static orders.Clients.stores;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestMethodOrder;

/** Checks when a rule ends, and which test it fails. Each case runs the class below it, whose tests run in the order of their names. */
class FaultScopeTest {
    @Test
    void aRuleEndsWithItsTestWhateverItsThreadDoes() {
        Run.of(InAField.class).assertOneFailure(2, "on purpose");
    }

    @TestMethodOrder(MethodOrderer.MethodName.class)
    static class InAField {
        static Broker kafka;

        @BeforeAll
        static void keep(@Oncelog Broker broker) {
            kafka = broker;
        }

        @Test
        void aInAnotherThread() throws Exception {
            assertTimeoutPreemptively(Duration.ofMinutes(1), () -> kafka.fault(rejecting("field")));
            assertFalse(stores(kafka, "field"));
        }

        @Test
        void bIsInterrupted() throws Exception {
            assertTrue(stores(kafka, "field"));
            kafka.fault(rejecting("field"));
            Thread.currentThread().interrupt();
            fail("on purpose");
        }

        @Test
        void c() throws Exception {
            assertTrue(stores(kafka, "field"));
        }
    }

    @Test
    void aRuleOfBeforeAllEndsWithTheClass() throws Exception {
        Run.of(InBeforeAll.class).assertOneFailure(2, "topic=unused times=1\" never happened");
        assertTrue(stores(InBeforeAll.kafka, "all"));
        var refusal = assertThrows(IllegalStateException.class, () -> InBeforeAll.kafka.fault(rejecting("all")));
        assertTrue(refusal.getMessage().contains("no test with @Oncelog is running"), refusal.getMessage());
    }

    static class InBeforeAll {
        static Broker kafka;

        @BeforeAll
        static void inject(@Oncelog Broker broker) throws Exception {
            kafka = broker;
            kafka.fault(rejecting("all"));
            kafka.fault("drop api=Produce topic=unused");
        }

        @RepeatedTest(2)
        void isRejected() throws Exception {
            assertFalse(stores(kafka, "all"));
        }
    }

    @Test
    void endFaultsEndsTheRulesOfOneBroker() {
        assertEquals(new Run(2, List.of()), Run.of(EndedEarly.class));
    }

    @TestMethodOrder(MethodOrderer.MethodName.class)
    static class EndedEarly {
        @BeforeAll
        static void inject(@Oncelog Broker kafka) throws Exception {
            kafka.fault(rejecting("of-class"));
        }

        @Test
        void a(@Oncelog Broker kafka, @Oncelog(flags = "--topic=second") Broker second) throws Exception {
            second.fault(rejecting("second"));
            kafka.fault(rejecting("of-test"));
            assertFalse(stores(kafka, "of-class") || stores(kafka, "of-test"));
            kafka.endFaults();
            assertTrue(stores(kafka, "of-class") && stores(kafka, "of-test"));
            assertFalse(stores(second, "second"));
        }

        @Test
        void bFailsOnceForARuleThatMissed(@Oncelog Broker kafka) throws Exception {
            kafka.fault("drop api=Produce topic=unused");
            AssertionError failure = assertThrows(AssertionError.class, kafka::endFaults);
            assertTrue(failure.getMessage().contains("never happened"), failure.getMessage());
        }
    }

    @Test
    void aConstructorCannotAddARule() {
        Run.of(InAConstructor.class).assertOneFailure(0, "cannot be called in a constructor");
    }

    static class InAConstructor {
        InAConstructor(@Oncelog Broker kafka) throws Exception {
            kafka.fault(rejecting("constructor"));
        }

        @Test
        void neverRuns() {
            fail("the constructor has added a rule");
        }
    }

    @Test
    void aRuleEndsWithItsDynamicTest() {
        Run.of(Dynamic.class).assertOneFailure(1, "never happened");
    }

    static class Dynamic {
        @TestFactory
        List<DynamicTest> tests(@Oncelog Broker kafka) {
            return List.of(
                    dynamicTest("misses its rule", () -> kafka.fault(rejecting("dynamic"))),
                    dynamicTest("is not affected", () -> assertTrue(stores(kafka, "dynamic"))));
        }
    }

    @Test
    void parallelTestsOwnTheirRules() {
        Run run = Run.of(Parallel.class, Map.of(
                "junit.jupiter.execution.parallel.enabled", "true",
                "junit.jupiter.execution.parallel.mode.default", "concurrent",
                "junit.jupiter.execution.parallel.config.strategy", "fixed",
                "junit.jupiter.execution.parallel.config.fixed.parallelism", "3"));
        run.assertOneFailure(1, "topic=missed times=1\" never happened");
        assertEquals(1, run.failures().get(0).getMessage().lines().count(), run.toString());
    }

    static class Parallel {
        static final CyclicBarrier BOTH = new CyclicBarrier(2);

        @Test
        void hits(@Oncelog Broker kafka) throws Exception {
            BOTH.await(1, TimeUnit.MINUTES);
            kafka.fault(rejecting("hit"));
            var refusal = assertThrows(IllegalStateException.class,
                    () -> assertTimeoutPreemptively(Duration.ofMinutes(1), () -> kafka.fault(rejecting("hit"))));
            BOTH.await(1, TimeUnit.MINUTES);
            assertTrue(refusal.getMessage().contains("several tests are running"), refusal.getMessage());
            assertFalse(stores(kafka, "hit"));
            kafka.endFaults(); // It must leave the rule of the other test alone.
            BOTH.await(1, TimeUnit.MINUTES);
        }

        @Test
        void misses(@Oncelog Broker kafka) throws Exception {
            BOTH.await(1, TimeUnit.MINUTES);
            kafka.fault("drop api=Produce topic=missed");
            BOTH.await(1, TimeUnit.MINUTES);
            BOTH.await(1, TimeUnit.MINUTES);
        }
    }
}
