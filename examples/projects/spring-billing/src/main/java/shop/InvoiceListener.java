package shop;

import java.io.IOException;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.stereotype.Component;
import shop.events.Invoice;

/**
 * Mails each invoice at least once. If that fails, the invoice waits in the topic invoices-retry,
 * so that it does not hold up the others. After three attempts, it stays in invoices-dlt.
 */
@Component
class InvoiceListener {
  private final Mailer mailer;

  InvoiceListener(Mailer mailer) {
    this.mailer = mailer;
  }

  @RetryableTopic(
      attempts = "3",
      backOff = @BackOff(delayString = "${mail.retry-delay-ms:60000}"),
      numPartitions = "3",
      autoStartDltHandler = "false")
  @KafkaListener(groupId = "mail", topics = "invoices", containerFactory = "withoutTransactions")
  void mail(Invoice invoice) throws IOException {
    mailer.send(invoice);
  }
}
