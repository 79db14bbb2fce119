"""Writes a receipt for each order. What fails is logged for the support team."""

import logging
import os

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

BROKERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]
log = logging.getLogger("payments")


def delivered(error: KafkaError | None, receipt: Message) -> None:
    if error:
        log.error("no receipt for %s: %s", receipt.key(), error)


def pay(producer: Producer, order: Message) -> None:
    producer.produce(
        "receipts",
        key=order.key(),
        value=b"paid " + order.value(),
        on_delivery=delivered,
    )
    producer.flush()


def main() -> None:
    consumer = Consumer(
        {
            "bootstrap.servers": BROKERS,
            "group.id": "payments",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
        }
    )
    producer = Producer(
        {
            "bootstrap.servers": BROKERS,
            "acks": "all",
            "retries": 0,  # a retry could write a receipt twice
        }
    )
    consumer.subscribe(["orders"])
    try:
        while True:
            order = consumer.poll(1.0)
            if order is None:
                continue
            if order.error():
                raise KafkaException(order.error())
            pay(producer, order)
            consumer.commit(order, asynchronous=False)
    except KeyboardInterrupt:
        pass
    finally:
        consumer.close()


if __name__ == "__main__":
    main()
