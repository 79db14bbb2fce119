import io.github.oncelog.*;
import java.util.stream.*;
import org.junit.jupiter.api.*;

class EachFaultTest {
    @Test
    void eachOrderGetsAReceipt(@Oncelog Broker kafka) throws Exception {
        kafka.reset(); // Other tests share this broker.
        kafka.run(Billing.class);
        kafka.eachFault(n -> kafka.send("orders", "order " + n), n -> {
            var expected = IntStream.rangeClosed(0, n).mapToObj(i -> "paid order " + i).toList();
            var receipts = kafka.records("receipts").stream().map(StoredRecord::value).distinct().toList();
            Assertions.assertEquals(expected, receipts);
        });
    }
}
