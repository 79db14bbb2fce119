package shop;

import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.stereotype.Component;
import shop.events.Invoice;
import shop.events.Order;

/** Bills each order once: Spring commits the invoice and the order's offset in one transaction. */
@Component
class OrderListener {
  private final KafkaTemplate<String, Invoice> template;

  OrderListener(KafkaTemplate<String, Invoice> template) {
    this.template = template;
  }

  @KafkaListener(groupId = "billing", topics = "orders")
  void bill(Order order) {
    var invoice = new Invoice(order.getId(), order.getQuantity() * order.getUnitCents());
    if (invoice.getTotalCents() > 0) {
      template.send("invoices", order.getId(), invoice);
    }
  }
}
