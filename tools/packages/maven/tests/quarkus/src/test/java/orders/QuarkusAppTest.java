package orders;

import io.github.oncelog.Oncelog;
import io.quarkus.test.junit.QuarkusTest;
import jakarta.inject.Inject;
import java.time.Duration;
import org.eclipse.microprofile.reactive.messaging.Channel;
import io.smallrye.reactive.messaging.MutinyEmitter;
import org.junit.jupiter.api.Test;

@Oncelog
@QuarkusTest
class QuarkusAppTest {
    @Inject
    @Channel("orders")
    MutinyEmitter<String> orders;

    @Test
    void storesAnOrder() {
        orders.send("order 1").await().atMost(Duration.ofSeconds(10));
    }
}
