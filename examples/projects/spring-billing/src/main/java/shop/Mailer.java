package shop;

import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.stereotype.Component;
import shop.events.Invoice;

/** Stands for the client of a mail server. It only logs the invoice. */
@Component
class Mailer {
  private static final Logger log = LoggerFactory.getLogger(Mailer.class);

  void send(Invoice invoice) throws IOException {
    log.info("Mailed {}", invoice);
  }
}
