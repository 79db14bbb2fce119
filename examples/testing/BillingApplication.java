package shop;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;

/** Writes a receipt for each order, in the transaction in which Spring commits the offset of the order. */
@SpringBootApplication
class BillingApplication {
    private final KafkaTemplate<String, String> template;

    BillingApplication(KafkaTemplate<String, String> template) {
        this.template = template;
    }

    public static void main(String[] arguments) {
        SpringApplication.run(BillingApplication.class, arguments);
    }

    @KafkaListener(groupId = "billing", topics = "orders")
    void bill(String order) {
        template.send("receipts", "paid " + order);
    }
}
