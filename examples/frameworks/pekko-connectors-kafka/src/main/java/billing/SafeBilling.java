package billing;

import java.util.UUID;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.kafka.ProducerMessage;
import org.apache.pekko.kafka.Subscriptions;
import org.apache.pekko.kafka.javadsl.Transactional;

/** Writes the receipts and commits the offsets of the orders in one transaction. */
public class SafeBilling {

  public static void main(String[] args) {
    ActorSystem system = ActorSystem.create("billing");
    Transactional.source(Billing.consumerSettings(system), Subscriptions.topics("orders"))
        .map(order ->
            ProducerMessage.single(Billing.receipt(order.record()), order.partitionOffset()))
        .runWith(
            Transactional.sink(
                // The orders of a program that was killed are free when its transaction times out.
                Billing.producerSettings(system).withProperty("transaction.timeout.ms", "10000"),
                "billing-" + UUID.randomUUID()),
            system);
  }
}
