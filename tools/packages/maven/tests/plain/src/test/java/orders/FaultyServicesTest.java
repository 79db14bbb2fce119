package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.opentest4j.AssertionFailedError;

/** Runs the tests of docs/guides/testing.md against faulty services. test.sh puts each service, with the tests, into a package of its own. */
class FaultyServicesTest {
    @Test
    void findsDuplicates() throws Exception {
        assertFinds("duplicates.BillingTest", "paid order 1", "paid order 2", "paid order 1", "paid order 2");
    }

    @Test
    void findsALostReceipt() throws Exception {
        assertFinds("loses.BillingTest", "paid order 1");
    }

    @Test
    void findsAProducerWithoutIdempotenceOnlyWithTheFault() throws Exception {
        assertEquals(new Run(1, List.of()), Run.of(Class.forName("retries.BillingTest")));
        assertFinds("retries.LostResponseTest", "paid order 1", "paid order 1", "paid order 2");
    }

    @Test
    void failsForAMisspelledTopic() throws Exception {
        Run.of(Class.forName("misspelled.LostResponseTest")).assertOneFailure(0, "topic=reciepts times=1\" never happened");
    }

    /** Asserts that a test fails by its own assertion, because it has found these receipts. */
    private static void assertFinds(String testClass, String... receipts) throws ClassNotFoundException {
        Run run = Run.of(Class.forName(testClass));
        run.assertOneFailure(0, "expected: <[paid order 1, paid order 2]>");
        assertEquals(List.of(receipts), assertInstanceOf(AssertionFailedError.class, run.failures().get(0)).getActual().getValue());
    }
}
