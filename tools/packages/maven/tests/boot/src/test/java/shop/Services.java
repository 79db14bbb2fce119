package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import io.github.oncelog.StoredRecord;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.SpringBootTest;

/** The tests that orders.EachFaultTest runs. test.sh copies the application into this package. */
final class Services {
    private static final String QUIET = "--set=oncelog.idle.quiet.ms=100";
    private static final String TRANSACTIONS = "spring.kafka.producer.transaction-id-prefix=billing-";
    private static final String EARLIEST = "spring.kafka.consumer.auto-offset-reset=earliest";

    private static void assertReceipts(Broker kafka, int last) throws Exception {
        List<String> expected = IntStream.rangeClosed(0, last).mapToObj(n -> "paid order " + n).toList();
        assertEquals(expected, kafka.records("receipts").stream().map(StoredRecord::value).toList());
    }

    @Oncelog(flags = QUIET)
    @SpringBootTest(properties = {TRANSACTIONS, EARLIEST})
    static class InAContext {
        @Test
        void billsEachOrderOnce(@Oncelog Broker kafka) throws Exception {
            kafka.eachFault(n -> kafka.send("orders", "order " + n), n -> assertReceipts(kafka, n));
        }
    }

    @Oncelog(flags = QUIET)
    static class InAProcess {
        @Test
        void billsOnceDespiteACrash(@Oncelog Broker kafka) throws Exception {
            kafka.clear();
            kafka.run(BillingApplication.class, "--" + TRANSACTIONS, "--" + EARLIEST);
            kafka.fault("drop api=EndTxn txid=billing-* then=crash");
            kafka.send("orders", "order 0");
            kafka.waitUntilIdle();
            assertReceipts(kafka, 0);
        }
    }
}
