"""The commands with kafka-python."""

import gzip
import logging
import queue
import time
from typing import Any

import kafka
from kafka.net.sasl.oauth import AbstractTokenProvider

from . import Record, Sends, Settings, Subscription, login, records_of, report

Results = queue.SimpleQueue[tuple[str, Exception | None]]
ERRORS = (kafka.errors.KafkaError, gzip.BadGzipFile)
logging.getLogger("kafka.net.selector").setLevel(logging.ERROR)  # warns if CPU is short


class Tokens(AbstractTokenProvider):
    def token(self) -> str:
        return login.TOKEN


LOGIN = login.arguments(Tokens())


class Producer:
    def __init__(self, bootstrap: str, idempotent: bool, settings: Settings) -> None:
        self.settings = settings
        self.writes: list[Any] = []
        timeouts = {"request_timeout_ms": 8000, "delivery_timeout_ms": 10000}
        self.producer = kafka.KafkaProducer(
            bootstrap_servers=bootstrap,
            **settings.producer_arguments(idempotent),
            **LOGIN,
            **({} if settings.safest else settings.tuned(timeouts)),
        )
        if settings.transactionalId:
            self.producer.init_transactions()
        self.begin = self.producer.begin_transaction
        self.commit = self.producer.commit_transaction
        self.abort = self.producer.abort_transaction
        self.close = self.producer.close

    def send(self, sends: Sends, pause: float) -> None:
        results: Results = queue.SimpleQueue()
        topic, count = self.settings.topic, 0
        try:
            for word, r in sends:
                future = self.producer.send(
                    topic, r.value, r.key, r.headers, r.partition, r.timestamp
                )
                future.add_callback(lambda _, word=word: results.put((word, None)))
                future.add_errback(lambda error, word=word: results.put((word, error)))
                count += 1
                time.sleep(pause)
        finally:  # if a send raises, the earlier ones still have results
            self._report(results, count)

    def _report(self, results: Results, count: int) -> None:
        for _ in range(count):
            word, error = results.get()
            report(word, error)
            if error and self.settings.transactionalId:
                raise error  # the other futures may not end before the abort

    def write(self, r: Record) -> None:
        topic = self.settings.topic
        self.writes.append(self.producer.send(topic, r.value, r.key, [], r.partition))

    def pending(self) -> int:
        return sum(not write.is_done for write in self.writes)

    def send_offsets(self, source: Consumer, ends: dict[int, int]) -> None:
        offsets = {
            source.first._replace(partition=p): kafka.OffsetAndMetadata(end, "", -1)
            for p, end in ends.items()
        }
        early = self.settings.earlyMetadata
        metadata = source.metadata if early else source.consumer.group_metadata()
        self.producer.send_offsets_to_transaction(offsets, metadata)


class Consumer(kafka.AsyncConsumerRebalanceListener):
    def __init__(self, wanted: Subscription) -> None:
        self.consumer = kafka.KafkaConsumer(**wanted.arguments(), **LOGIN)
        self.commit, self.close = self.consumer.commit, self.consumer.close
        self.first = kafka.TopicPartition(
            wanted.settings.input, wanted.settings.inputPartition
        )
        self.wanted = wanted
        self.patient = wanted.settings.safest or wanted.settings.defaults
        self.limit = 1 if wanted.settings.oneByOne else None
        if wanted.kind == "assign":
            self.consumer.assign([self.first])
            self._seek_to_start()
        elif self.first.topic.startswith("^"):
            self.consumer.subscribe(pattern=self.first.topic)
        else:
            # A leader that joins without metadata assigns nothing, and joins again.
            self.consumer.partitions_for_topic(self.first.topic)
            self.consumer.subscribe([self.first.topic], listener=self)

    def _seek_to_start(self) -> None:
        if self.wanted.offset >= 0:
            self.consumer.seek(self.first, self.wanted.offset)

    async def on_partitions_revoked(self, revoked: object) -> None:
        if revoked and self.wanted.settings.commits == "revoke":
            await self.consumer.commit_async()  # commit() cannot run in a listener

    async def on_partitions_assigned(self, assigned: object) -> None:
        if assigned:
            self._seek_to_start()

    def poll(self) -> list[Record]:
        # A join can end unnoticed between short polls, and then no heartbeat follows.
        millis = 10000 if self.patient and not self.consumer.assignment() else 100
        polled = self.consumer.poll(timeout_ms=millis, max_records=self.limit)
        self.metadata = self.consumer.group_metadata()
        return records_of(polled)

    def seek(self, partition: int, offset: int) -> None:
        self.consumer.seek(self.first._replace(partition=partition), offset)

    def pause(self) -> None:
        self.consumer.pause(*self.consumer.assignment())

    def resume(self) -> None:
        self.consumer.resume(*self.consumer.assignment())


class Admin:
    def __init__(self, bootstrap: str) -> None:
        self.admin = kafka.KafkaAdminClient(bootstrap_servers=bootstrap, **LOGIN)
        self.consumer = kafka.KafkaConsumer(
            bootstrap_servers=bootstrap, enable_auto_commit=False, **LOGIN
        )
        self.topics = self.admin.list_topics

    def create_topic(self, topic: str, partitions: int) -> None:
        spec = {"num_partitions": partitions, "replication_factor": 1}
        self.admin.create_topics({topic: spec}, wait_for_metadata=True)

    def end_offset(self, topic: str, partition: int) -> int:
        at = kafka.TopicPartition(topic, partition)
        return int(self.consumer.end_offsets([at])[at])

    def group_offsets(self, group: str) -> dict[tuple[str, int], int]:
        listed = self.admin.list_group_offsets({group: None})[group]
        return {at: committed.offset for at, committed in listed.items()}

    def close(self) -> None:
        self.consumer.close()
        self.admin.close()
