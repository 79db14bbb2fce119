package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTimeout;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestMethodOrder;

/** Checks what is added to the failure of a test. */
class ExplanationTest {
    private static final String SHARED = "--topic=explained";
    private static final String HANGS = "--topic=hangs";
    private static final String OVERLAP = "Other tests";

    @Test
    void coversTheSetUpButNoEarlierTest() {
        assertFalse(Run.standardErrorOf(Passes.class).contains("--- oncelog"));
        List<String> texts = Run.of(InSequence.class).explanations();
        assertEquals(3, texts.size());
        assertDuplicate(texts.get(0), "before-all", "passing");
        assertDuplicate(texts.get(1), "interrupted", "before-all");
        assertTrue(texts.get(2).contains("During this test:"), texts.get(2));
        assertFalse(texts.get(2).contains("written by"), texts.get(2));
    }

    @Test
    void explainsAFailedSetUpBeforeTheCleanUp() {
        assertDuplicate(onlyExplanation(FailsInSetUp.class), "before-each", OVERLAP);
    }

    @Test
    void explainsEachDynamicTest() {
        List<String> texts = Run.of(Dynamic.class).explanations();
        assertDuplicate(texts.get(0), "dynamic-a", OVERLAP);
        assertDuplicate(texts.get(1), "dynamic-b", "dynamic-a");
    }

    @Test
    void reportsThatTestsOverlapped() {
        String prefix = "junit.jupiter.execution.parallel.";
        var parallel = Map.of(prefix + "enabled", "true", prefix + "mode.default", "concurrent",
                prefix + "config.strategy", "fixed", prefix + "config.fixed.parallelism", "3");
        List<String> texts = Run.of(Overlapping.class, parallel).explanations();
        assertEquals(2, texts.stream().filter(text -> text.contains(OVERLAP)).count(), texts.toString());
    }

    @Test
    void keepsTheFailureIfTheBrokerHangsOrIsDead() throws Exception {
        try {
            String text = assertTimeout(Duration.ofSeconds(50), () -> onlyExplanation(StopsItsBroker.class)); // Other requests wait 60 s.
            assertTrue(text.matches(".*\ncannot ask the broker.*timed out"), text);
        } finally {
            ProcessHandle broker = hangingBroker();
            broker.destroyForcibly();
            broker.onExit().get();
        }
        String text = onlyExplanation(HasADeadBroker.class);
        assertTrue(text.matches(".*\ncannot ask the broker.*ended with status 137"), text);
    }

    @Test
    void showsTheLogOfAHeadlessBroker() {
        String text = onlyExplanation(Headless.class);
        assertTrue(text.contains("\"level\":\"INFO\"") && text.lines().count() <= 15, text);
    }

    private static String onlyExplanation(Class<?> testClass) {
        Run run = Run.of(testClass);
        run.assertOneFailure(0, "its own failure");
        return run.explanations().get(0);
    }

    private static void assertDuplicate(String text, String topic, String absent) {
        assertTrue(text.contains(topic + "-0") && text.contains("enable.idempotence"), text);
        assertFalse(text.contains(absent), text);
    }

    private static ProcessHandle hangingBroker() {
        var children = ProcessHandle.current().children();
        return children.filter(child -> child.info().commandLine().orElse("").contains(HANGS)).findAny().orElseThrow();
    }

    static class Passes {
        @Test
        void passes(@Oncelog(flags = SHARED) Broker kafka) throws Exception {
            Clients.writeDuplicate(kafka, "passing");
        }
    }

    @TestMethodOrder(MethodOrderer.OrderAnnotation.class)
    static class InSequence {
        private static Broker kafka;

        @BeforeAll
        static void setUp(@Oncelog(flags = SHARED) Broker broker) throws Exception {
            kafka = broker;
            Clients.writeDuplicate(kafka, "before-all");
        }

        @Test
        @Order(1)
        void followsTheSetUp() {
            fail();
        }

        @Test
        @Order(2)
        void isInterrupted() throws Exception {
            Clients.writeDuplicate(kafka, "interrupted");
            Thread.currentThread().interrupt();
            fail();
        }

        @Test
        @Order(3)
        void doesNothing() {
            fail();
        }
    }

    static class FailsInSetUp {
        @BeforeEach
        void setUp(@Oncelog(flags = SHARED) Broker kafka) throws Exception {
            Clients.writeDuplicate(kafka, "before-each");
            fail("its own failure");
        }

        @Test
        void neverRuns() {}

        @AfterEach
        void cleanUp(@Oncelog(flags = SHARED) Broker kafka) throws Exception {
            kafka.reset();
        }
    }

    static class Dynamic {
        @TestFactory
        Stream<DynamicTest> fails(@Oncelog(flags = SHARED) Broker kafka) {
            return DynamicTest.stream(Stream.of("dynamic-a", "dynamic-b"), topic -> topic, topic -> {
                Clients.writeDuplicate(kafka, topic);
                fail();
            });
        }
    }

    static class Overlapping {
        private static final CyclicBarrier BOTH = new CyclicBarrier(2);

        @RepeatedTest(2)
        void fails(@Oncelog(flags = SHARED) Broker kafka) throws Exception {
            if (BOTH.await(1, TimeUnit.MINUTES) == 0) {
                Clients.writeDuplicate(kafka, "parallel");
            }
            BOTH.await(1, TimeUnit.MINUTES);
            fail();
        }
    }

    static class StopsItsBroker {
        @Test
        void fails(@Oncelog(flags = HANGS) Broker kafka) throws Exception {
            kafka.fault("drop api=Produce topic=hangs");
            kafka.send("hangs", "a");
            kafka.records("hangs");
            assertEquals(0, new ProcessBuilder("sh", "-c", "kill -STOP " + hangingBroker().pid()).start().waitFor());
            fail("its own failure");
        }
    }

    static class HasADeadBroker {
        @Test
        void fails(@Oncelog(flags = HANGS) Broker kafka) {
            fail("its own failure");
        }
    }

    static class Headless {
        @Test
        void fails(@Oncelog(flags = "--headless") Broker kafka) throws Exception {
            Clients.stores(kafka, "logged");
            fail("its own failure");
        }
    }
}
