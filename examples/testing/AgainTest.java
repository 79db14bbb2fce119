import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import io.github.oncelog.StoredRecord;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Moves the clock behind the retention, and starts again from the same orders. */
class AgainTest {
    @Test
    void billsTheSameOrdersAgain(@Oncelog Broker kafka) throws Exception {
        for (int run = 0; run < 2; run++) {
            kafka.reset(Path.of("shop.jsonl"));
            var billing = new Billing(kafka.bootstrap());
            billing.start();
            try {
                kafka.waitUntilIdle();
            } finally {
                billing.interrupt();
                billing.join();
            }
            var receipts = kafka.records("receipts");
            assertEquals(List.of("paid order 1", "paid order 2"), receipts.stream().map(StoredRecord::value).toList());
            kafka.clock("8d");
            assertEquals(List.of(), kafka.records("orders"));
        }
    }
}
