"""The Kafka code that the patterns share."""

import json
import os
from collections.abc import Iterator
from dataclasses import dataclass

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

BROKERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
PRODUCER = BROKERS | {"enable.idempotence": True}
CONSUMER = BROKERS | {
    "group.id": "billing",
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
}


@dataclass
class Order:
    id: str
    number: int  # rises with each order of an account
    amount: int
    account: str  # the record's key
    partition: int
    offset: int


def orders() -> Iterator[Order]:
    """Yield each order, and commit its offset when the caller asks for the next."""
    consumer = Consumer(CONSUMER)
    consumer.subscribe(["orders"])
    try:
        while True:
            record = consumer.poll(1.0)
            if record is None:
                continue
            if record.error():
                raise KafkaException(record.error())
            value = json.loads(record.value())
            yield Order(
                id=value["id"],
                number=value["number"],
                amount=value["amount"],
                account=record.key().decode(),
                partition=record.partition(),
                offset=record.offset(),
            )
            consumer.commit(record, asynchronous=False)
    finally:
        consumer.close()


def send(producer: Producer, topic: str, key: str, value: str) -> None:
    """Write a record, and raise an exception unless the broker acknowledges it."""
    results: list[KafkaError | None] = []
    producer.produce(topic, value, key, on_delivery=lambda e, _: results.append(e))
    producer.flush()
    if results != [None]:
        raise KafkaException(*results)
