"""Writes a receipt for each order, then commits the offset of the order."""

import sys

from kafka import KafkaConsumer, KafkaProducer

broker = sys.argv[1]
producer = KafkaProducer(bootstrap_servers=broker, enable_idempotence=True)
orders = KafkaConsumer(
    "orders", group_id="billing", bootstrap_servers=broker, auto_offset_reset="earliest", enable_auto_commit=False
)
for order in orders:
    producer.send("receipts", b"paid " + order.value).get()
    orders.commit()
