"""Publishes the day's orders."""

import json
import os
import sys

from confluent_kafka import KafkaError, Message, Producer

failed = 0


def delivered(error: KafkaError | None, message: Message) -> None:
    global failed
    if error:
        failed += 1
        print(f"{message.key().decode()} failed: {error}", file=sys.stderr)


producer = Producer(
    {
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "acks": "all",
    }
)
for n in range(1, 25):
    order = {"order": f"order-{n}", "amount": 10 * n}
    producer.produce(
        "orders", key=order["order"], value=json.dumps(order), on_delivery=delivered
    )
    producer.poll(0)
producer.flush()
sys.exit(1 if failed else 0)
