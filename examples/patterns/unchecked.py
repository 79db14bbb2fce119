"""Writes a receipt for each order and flushes, but never looks at the result.

flush() also returns when the broker has rejected the record.
"""

from confluent_kafka import Producer

from topics import PRODUCER, orders

producer = Producer(PRODUCER)
for order in orders():
    producer.produce("receipts", key=order.id, value=f"paid {order.amount}")
    producer.flush()
