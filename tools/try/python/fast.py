"""Writes a receipt for each order, as fast as possible."""

import os

from confluent_kafka import Consumer, KafkaException, Producer

BROKERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]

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
        "acks": 0,
        "linger.ms": 0,
    }
)
consumer.subscribe(["orders"])
try:
    while True:
        orders = consumer.consume(num_messages=10, timeout=1.0)
        for order in orders:
            if order.error():
                raise KafkaException(order.error())
            producer.produce(
                "receipts", key=order.key(), value=b"paid " + order.value()
            )
        producer.flush()
        if orders:
            consumer.commit(asynchronous=False)
except KeyboardInterrupt:
    pass
finally:
    consumer.close()
