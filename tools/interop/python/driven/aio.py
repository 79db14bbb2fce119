"""The commands with aiokafka. Its event loop has a thread, for the heartbeats."""

import asyncio
import gzip
import threading
from collections.abc import Callable, Coroutine
from typing import Any

import aiokafka
from aiokafka.abc import AbstractTokenProvider
from aiokafka.admin import AIOKafkaAdminClient, NewTopic

from . import Record, Sends, Settings, Subscription, login, records_of, report

ERRORS = (
    aiokafka.errors.KafkaError,
    aiokafka.errors.IllegalOperation,
    AssertionError,  # it rejects a commit or an abort in this way after a fatal error
    gzip.BadGzipFile,
)
loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()


class Tokens(AbstractTokenProvider):
    async def token(self) -> str:
        return login.TOKEN


LOGIN = login.arguments(Tokens())


def wait(coroutine: Coroutine[Any, Any, Any]) -> Any:
    return asyncio.run_coroutine_threadsafe(coroutine, loop).result()


def call(function: Callable[..., None], *args: object) -> None:
    """Calls a function in the event loop, and raises its exception."""

    async def run() -> None:
        function(*args)

    wait(run())


class Producer:
    def __init__(self, bootstrap: str, idempotent: bool, settings: Settings) -> None:
        self.settings = settings
        self.writes: list[asyncio.Future[Any]] = []
        wait(self._start(bootstrap, idempotent))

    async def _start(self, bootstrap: str, idempotent: bool) -> None:
        self.producer = aiokafka.AIOKafkaProducer(
            bootstrap_servers=bootstrap,
            **self.settings.producer_arguments(idempotent),
            **LOGIN,
        )
        await self.producer.start()

    def send(self, sends: Sends, pause: float) -> None:
        wait(self._send(sends, pause))

    async def _send(self, sends: Sends, pause: float) -> None:
        topic, words = self.settings.topic, {}
        try:
            for word, r in sends:
                future = await self.producer.send(
                    topic, r.value, r.key, r.partition, r.timestamp, r.headers
                )
                words[future] = word
                await asyncio.sleep(pause)
        finally:  # if a send raises, the earlier ones still have results
            if words:
                await self._report(words)

    async def _report(self, words: dict[asyncio.Future[Any], str]) -> None:
        fast = self.settings.failFast
        until = asyncio.FIRST_EXCEPTION if fast else asyncio.ALL_COMPLETED
        await asyncio.wait(words, return_when=until)
        for future, word in words.items():
            if future.done():
                report(word, future.exception())

    def write(self, r: Record) -> None:
        sending = self.producer.send(self.settings.topic, r.value, r.key, r.partition)
        self.writes.append(wait(sending))

    def pending(self) -> int:
        return sum(not write.done() for write in self.writes)

    def begin(self) -> None:
        wait(self.producer.begin_transaction())

    def send_offsets(self, source: Consumer, ends: dict[int, int]) -> None:
        offsets = {source.first._replace(partition=p): end for p, end in ends.items()}
        wait(self.producer.send_offsets_to_transaction(offsets, source.wanted.group))

    def commit(self) -> None:
        wait(self.producer.commit_transaction())

    def abort(self) -> None:
        wait(self.producer.abort_transaction())

    def close(self) -> None:
        wait(self.producer.stop())


class Consumer(aiokafka.ConsumerRebalanceListener):
    def __init__(self, wanted: Subscription) -> None:
        self.wanted = wanted
        self.first = aiokafka.TopicPartition(
            wanted.settings.input, wanted.settings.inputPartition
        )
        wait(self._start())

    async def _start(self) -> None:
        self.consumer = aiokafka.AIOKafkaConsumer(**self.wanted.arguments(), **LOGIN)
        await self.consumer.start()
        if self.wanted.kind == "assign":
            self.consumer.assign([self.first])
            self.on_partitions_assigned([self.first])
        elif self.first.topic.startswith("^"):
            self.consumer.subscribe(pattern=self.first.topic)
        else:
            self.consumer.subscribe([self.first.topic], listener=self)

    def on_partitions_revoked(self, revoked: object) -> None:
        """Does not commit, because a consumer that stops does not call this."""

    def on_partitions_assigned(self, assigned: object) -> None:
        if assigned and self.wanted.offset >= 0:
            self.consumer.seek(self.first, self.wanted.offset)

    def poll(self) -> list[Record]:
        limit = 1 if self.wanted.settings.oneByOne else None
        polled = wait(self.consumer.getmany(timeout_ms=100, max_records=limit))
        return records_of(polled)

    def commit(self) -> None:
        wait(self.consumer.commit())

    def seek(self, partition: int, offset: int) -> None:
        at = self.first._replace(partition=partition)
        call(self.consumer.seek, at, offset)

    def pause(self) -> None:
        call(self.consumer.pause, *self.consumer.assignment())

    def resume(self) -> None:
        call(self.consumer.resume, *self.consumer.assignment())

    def close(self) -> None:
        wait(self.consumer.stop())


class Admin:
    def __init__(self, bootstrap: str) -> None:
        wait(self._start(bootstrap))

    async def _start(self, bootstrap: str) -> None:
        self.admin = AIOKafkaAdminClient(bootstrap_servers=bootstrap, **LOGIN)
        self.consumer = aiokafka.AIOKafkaConsumer(bootstrap_servers=bootstrap, **LOGIN)
        await self.admin.start()
        await self.consumer.start()

    def create_topic(self, topic: str, partitions: int) -> None:
        response = wait(self.admin.create_topics([NewTopic(topic, partitions, 1)]))
        for _, code, *message in response.topic_errors:
            if code:
                raise aiokafka.errors.for_code(code)(message)

    def topics(self) -> list[str]:
        return list(wait(self.admin.list_topics()))

    def end_offset(self, topic: str, partition: int) -> int:
        at = aiokafka.TopicPartition(topic, partition)
        return int(wait(self.consumer.end_offsets([at]))[at])

    def group_offsets(self, group: str) -> dict[tuple[str, int], int]:
        listed = wait(self.admin.list_consumer_group_offsets(group))
        return {at: committed.offset for at, committed in listed.items()}

    def close(self) -> None:
        wait(self.consumer.stop())
        wait(self.admin.close())
