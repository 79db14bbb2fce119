package orders;

import static orders.Clients.stores;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;

/** The tests for the rows of ../table.txt, with the names that they have in all languages. */
@Oncelog
class Cases {
    private static final String RULE = Clients.rejecting("orders");

    private Broker kafka;

    @BeforeEach
    void setUp(@Oncelog Broker broker, TestInfo test) throws Exception {
        kafka = broker;
        assertTrue(stores(kafka, "orders"));
        if (test.getDisplayName().contains("of_its_setup")) {
            kafka.fault(RULE);
        }
    }

    @AfterEach
    void tearDown() throws Exception {
        assertTrue(stores(kafka, "orders"));
        assertThrows(IllegalStateException.class, () -> kafka.fault(RULE));
        Files.writeString(Path.of(System.getenv("TEARDOWNS")), "ok\n", StandardOpenOption.APPEND);
    }

    @Test
    void passes_with_a_rule_that_it_meets() throws Exception {
        kafka.fault(RULE);
        assertFalse(stores(kafka, "orders"));
    }

    @Test
    void fails_with_a_rule_that_only_its_teardown_meets() throws Exception {
        kafka.fault(RULE);
    }

    @Test
    void passes_without_a_rule() throws Exception {
        assertTrue(stores(kafka, "orders"));
    }

    @Test
    void fails_by_itself() throws Exception {
        kafka.fault(RULE);
        fail("on purpose");
    }

    @Test
    void passes_or_is_skipped() throws Exception {
        kafka.fault(RULE);
        Assumptions.abort();
    }

    @Test
    void passes_after_it_has_ended_its_rule() throws Exception {
        kafka.fault(RULE);
        assertFalse(stores(kafka, "orders"));
        kafka.endFaults();
        assertTrue(stores(kafka, "orders"));
    }

    @Test
    void passes_with_a_rule_of_its_setup() throws Exception {
        assertFalse(stores(kafka, "orders"));
    }

    @Test
    void fails_with_a_rule_of_its_setup() {}
}
