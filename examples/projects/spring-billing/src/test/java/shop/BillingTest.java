package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.doThrow;
import static org.mockito.Mockito.times;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.verifyNoInteractions;

import io.github.oncelog.Broker;
import io.github.oncelog.NewRecord;
import io.github.oncelog.Oncelog;
import io.github.oncelog.StoredRecord;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.bean.override.mockito.MockitoBean;
import shop.avro.AvroDeserializer;
import shop.events.Invoice;
import shop.events.Order;

/**
 * All tests share one broker and one running application. Each test waits until the listeners have
 * committed its records, so that none of their work reaches the next test.
 */
@SpringBootTest(properties = "mail.retry-delay-ms=100")
@Oncelog(flags = {"--schema", "orders-value=src/main/avro/order.avsc"})
class BillingTest {
  @MockitoBean private Mailer mailer;
  private Broker kafka;

  @BeforeEach
  void emptyTheTopics(@Oncelog Broker kafka) throws Exception {
    this.kafka = kafka;
    kafka.clear();
  }

  @Test
  void billsAndMailsEachOrder() throws Exception {
    place(new Order("A-1", 2, 450L), new Order("A-2", 1, 1999L));

    var first = new Invoice("A-1", 900L);
    var second = new Invoice("A-2", 1999L);
    assertThat(values("invoices")).containsExactlyInAnyOrder(first, second);
    verify(mailer).send(first);
    verify(mailer).send(second);
  }

  @Test
  void billsNothingForAFreeOrder() throws Exception {
    place(new Order("B-1", 1, 0L));

    assertThat(values("invoices")).isEmpty();
    verifyNoInteractions(mailer);
  }

  @Test
  void billsOnceIfTheTransactionFails() throws Exception {
    // The broker rejects the order's offset once, as it does after a rebalance.
    kafka.fault("error api=TxnOffsetCommit group=billing code=ILLEGAL_GENERATION");

    place(new Order("C-1", 3, 100L));

    var invoice = new Invoice("C-1", 300L);
    assertThat(values("invoices")).containsExactly(invoice);
    verify(mailer).send(invoice);
  }

  @Test
  void keepsAnOrderThatCannotBeDecoded() throws Exception {
    kafka.send("orders", "not Avro");
    kafka.waitUntilIdle();

    assertThat(kafka.records("orders-dlt")).map(StoredRecord::value).containsExactly("not Avro");
    assertThat(values("invoices")).isEmpty();
  }

  @Test
  void mailsAgainAfterAFailure() throws Exception {
    doThrow(new IOException("The mail server is busy")).doNothing().when(mailer).send(any());

    place(new Order("D-1", 1, 500L));

    verify(mailer, times(2)).send(new Invoice("D-1", 500L));
    assertThat(values("invoices-dlt")).isEmpty();
  }

  @Test
  void keepsAnInvoiceThatCannotBeMailed() throws Exception {
    doThrow(new IOException("The mail server is down")).when(mailer).send(any());

    place(new Order("E-1", 1, 700L));

    var invoice = new Invoice("E-1", 700L);
    assertThat(values("invoices-dlt")).containsExactly(invoice);
    verify(mailer, times(3)).send(invoice);
  }

  /**
   * Sends orders, and waits until the application is idle. The broker encodes their JSON as Avro.
   */
  private void place(Order... orders) throws Exception {
    for (Order order : orders) {
      kafka.send("orders", NewRecord.ofJson(order.toString()).key(order.getId()));
    }
    kafka.waitUntilIdle();
  }

  /** Returns the values of all committed records of a topic. */
  private List<SpecificRecord> values(String topic) throws Exception {
    try (var avro = new AvroDeserializer()) {
      avro.configure(Map.of("schema.registry.url", kafka.schemaRegistry()), false);
      return kafka.binaryRecords(topic).stream()
          .map(record -> avro.deserialize(topic, record.value()))
          .toList();
    }
  }
}
