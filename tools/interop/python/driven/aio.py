"""The commands with aiokafka. Its event loop has a thread, for the heartbeats."""

import asyncio
import threading
from collections.abc import Coroutine
from typing import Any

import aiokafka

from . import KEY, TOPIC, Subscription, report

FIRST = aiokafka.TopicPartition(TOPIC, 0)
loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()


def wait(coroutine: Coroutine[Any, Any, Any]) -> Any:
    return asyncio.run_coroutine_threadsafe(coroutine, loop).result()


class Producer:
    def __init__(self, bootstrap: str, idempotent: bool) -> None:
        wait(self._start(bootstrap, idempotent))

    async def _start(self, bootstrap: str, idempotent: bool) -> None:
        self.producer = aiokafka.AIOKafkaProducer(
            bootstrap_servers=bootstrap, enable_idempotence=idempotent, acks="all"
        )
        await self.producer.start()

    def send(self, values: list[str], pause: float) -> None:
        wait(self._send(values, pause))

    async def _send(self, values: list[str], pause: float) -> None:
        futures = []
        for value in values:
            futures.append(await self.producer.send(TOPIC, value.encode(), KEY))
            await asyncio.sleep(pause)
        await asyncio.wait(futures)
        for value, future in zip(values, futures, strict=True):
            report(value, future.exception())

    def close(self) -> None:
        wait(self.producer.stop())


class Consumer(aiokafka.ConsumerRebalanceListener):
    def __init__(self, wanted: Subscription) -> None:
        self.wanted = wanted
        wait(self._start())

    async def _start(self) -> None:
        self.consumer = aiokafka.AIOKafkaConsumer(**self.wanted.arguments())
        await self.consumer.start()
        if self.wanted.kind == "assign":
            self.consumer.assign([FIRST])
            self.on_partitions_assigned([FIRST])
        else:
            self.consumer.subscribe([TOPIC], listener=self)

    def on_partitions_revoked(self, revoked: object) -> None:
        """Commits nothing."""

    def on_partitions_assigned(self, assigned: object) -> None:
        if assigned and self.wanted.offset >= 0:
            self.consumer.seek(FIRST, self.wanted.offset)

    def poll(self) -> list[tuple[int, int]]:
        polled = wait(self.consumer.getmany(timeout_ms=100))
        return [(r.partition, r.offset) for batch in polled.values() for r in batch]

    def commit(self) -> None:
        wait(self.consumer.commit())

    def seek(self, offset: int) -> None:
        loop.call_soon_threadsafe(self.consumer.seek, FIRST, offset)

    def close(self) -> None:
        wait(self.consumer.stop())
