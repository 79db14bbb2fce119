"""The commands with confluent-kafka."""

import time
from collections.abc import Iterator
from typing import Any

import confluent_kafka as kafka

from . import KEY, TOPIC, Subscription, report


class Producer:
    def __init__(self, bootstrap: str, idempotent: bool) -> None:
        config = {"bootstrap.servers": bootstrap, "enable.idempotence": idempotent}
        self.producer = kafka.Producer(config)

    def send(self, values: list[str], pause: float) -> None:
        def delivered(error: object, message: Any) -> None:
            report(message.value().decode(), error)

        for value in values:
            self.producer.produce(TOPIC, value, KEY, on_delivery=delivered)
            time.sleep(pause)
        self.producer.flush()

    def close(self) -> None:
        del self.producer  # librdkafka closes with its object


def places(messages: list[Any]) -> Iterator[tuple[int, int]]:
    for message in messages:
        if message.error():
            raise kafka.KafkaException(message.error())
        yield message.partition(), message.offset()


def settings(wanted: Subscription) -> dict[str, object]:
    return {
        "bootstrap.servers": wanted.bootstrap,
        "group.id": wanted.group,  # required even for assign()
        "fetch.wait.max.ms": 100,
    }


class Consumer:
    def __init__(self, wanted: Subscription) -> None:
        config = settings(wanted)
        config |= {"enable.auto.commit": False, "auto.offset.reset": wanted.reset}
        if wanted.kind == "consumer":
            config["group.protocol"] = "consumer"
        else:
            config |= {"heartbeat.interval.ms": 500, "session.timeout.ms": 6000}
        self.consumer = kafka.Consumer(config)
        self.close = self.consumer.close

        def assign(consumer: Any, partitions: list[Any]) -> None:
            if wanted.offset >= 0:
                for partition in partitions:
                    partition.offset = wanted.offset
            if wanted.kind == "consumer":
                consumer.incremental_assign(partitions)
            else:
                consumer.assign(partitions)

        if wanted.kind == "assign":
            assign(self.consumer, [kafka.TopicPartition(TOPIC, 0)])
        else:
            self.consumer.subscribe([TOPIC], on_assign=assign)

    def poll(self) -> Iterator[tuple[int, int]]:
        return places(self.consumer.consume(500, timeout=0.1))

    def commit(self) -> None:
        self.consumer.commit(asynchronous=False)

    def seek(self, offset: int) -> None:
        self.consumer.seek(kafka.TopicPartition(TOPIC, 0, offset))


class Worker:
    """A member of a share group."""

    def __init__(self, wanted: Subscription) -> None:
        self.consumer = kafka.ShareConsumer(settings(wanted))
        self.consumer.subscribe([TOPIC])
        self.close = self.consumer.close

    def poll(self) -> Iterator[tuple[int, int]]:
        return places(self.consumer.poll(0.1))

    def commit(self) -> None:
        for error in self.consumer.commit_sync().values():
            if error:
                raise kafka.KafkaException(error)
