"""Writes a receipt for each order. kafka-python's flush ignores a failed write."""

import os

from kafka import KafkaConsumer, KafkaProducer

BROKERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]

consumer = KafkaConsumer(
    "orders",
    bootstrap_servers=BROKERS,
    group_id="billing",
    enable_auto_commit=False,
    auto_offset_reset="earliest",
)
producer = KafkaProducer(
    bootstrap_servers=BROKERS,
    linger_ms=50,
    enable_idempotence=False,
    acks="all",
    retries=10,
)
consumer.partitions_for_topic("orders")  # so that the first assignment has them
while True:
    fetched = consumer.poll(200)
    for orders in fetched.values():
        for order in orders:
            producer.send("receipts", key=order.key, value=order.value)
    if fetched:
        producer.flush()
        consumer.commit()
