"""Writes a receipt for each order, or a dead letter if it cannot read the order. Then it commits the order."""

import json
import os
import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

broker = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**broker, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})
producer = Producer({**broker, "enable.idempotence": True})


def write(topic: str, key: bytes | None, value: bytes | None) -> None:
    """Write a record, and try again until the broker has stored it."""
    errors: list[KafkaError | None] = []
    while True:
        producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if (error := errors.pop()) is None:
            return
        print(f"cannot write to {topic}: {error}", file=sys.stderr)
        time.sleep(0.1)


consumer.subscribe(["orders"])
while True:
    record = consumer.poll(1)
    if record is None or record.error():
        continue
    try:
        order = json.loads(record.value())
        receipt = json.dumps({"id": f"receipt-{order['id']}", "paid": order["amount"]})
    except ValueError, KeyError, TypeError:
        write("dead-letters", record.key(), record.value())
    else:
        write("receipts", record.key(), receipt.encode())
    try:
        consumer.commit(record, asynchronous=False)
    except KafkaException as error:  # the order comes again, and gets the same receipt
        print(f"cannot commit: {error}", file=sys.stderr)
