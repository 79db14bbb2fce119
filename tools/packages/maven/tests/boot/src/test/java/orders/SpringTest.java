package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import io.github.oncelog.StoredRecord;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;

@Oncelog
@SpringBootTest(classes = SpringTest.Shop.class)
class SpringTest {
    @SpringBootApplication
    static class Shop {}

    @Test
    void storesAnOrder(@Autowired KafkaTemplate<String, String> template, @Oncelog Broker kafka) throws Exception {
        template.send("orders", "order 1").get();
        assertEquals(List.of("order 1"), kafka.records("orders").stream().map(StoredRecord::value).toList());
    }
}
