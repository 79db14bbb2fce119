"""The commands with kafka-python."""

import time
from collections.abc import Callable

import kafka

from . import KEY, TOPIC, Subscription, report


class Producer:
    def __init__(self, bootstrap: str, idempotent: bool) -> None:
        self.producer = kafka.KafkaProducer(
            bootstrap_servers=bootstrap,
            enable_idempotence=idempotent,
            acks="all",
            request_timeout_ms=8000,
            delivery_timeout_ms=10000,
        )
        self.close = self.producer.close

    def send(self, values: list[str], pause: float) -> None:
        futures = []
        for value in values:
            futures.append(self.producer.send(TOPIC, value.encode(), KEY))
            time.sleep(pause)
        for value, future in zip(values, futures, strict=True):
            try:
                future.get()
                report(value, None)
            except kafka.errors.KafkaError as error:
                report(value, error)


class Listener(kafka.ConsumerRebalanceListener):
    def __init__(self, assigned: Callable[[], None]) -> None:
        self.assigned = assigned

    def on_partitions_revoked(self, revoked: object) -> None:
        """Commits nothing."""

    def on_partitions_assigned(self, assigned: object) -> None:
        if assigned:
            self.assigned()


class Consumer:
    def __init__(self, wanted: Subscription) -> None:
        self.consumer = kafka.KafkaConsumer(**wanted.arguments())
        self.commit, self.close = self.consumer.commit, self.consumer.close

        def assigned() -> None:
            if wanted.offset >= 0:
                self.seek(wanted.offset)

        if wanted.kind == "assign":
            self.consumer.assign([kafka.TopicPartition(TOPIC, 0)])
            assigned()
        else:
            self.consumer.partitions_for_topic(TOPIC)  # see ../kafka_python.py
            self.consumer.subscribe([TOPIC], listener=Listener(assigned))

    def poll(self) -> list[tuple[int, int]]:
        polled = self.consumer.poll(timeout_ms=100)
        return [(r.partition, r.offset) for batch in polled.values() for r in batch]

    def seek(self, offset: int) -> None:
        self.consumer.seek(kafka.TopicPartition(TOPIC, 0), offset)
