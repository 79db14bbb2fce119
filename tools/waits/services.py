"""Runs the confluent-kafka services of faults.py, each in a thread.

It reads "start NAME BOOTSTRAP FLAW TRANSACTIONS ORDERS" and "stop NAME". It prints
"NAME is working" at each order, "NAME is resting" after the last one,
"NAME died REASON" and "NAME closed -". NAME is the group and the transactional id.
"""

import sys
import threading
import time
from concurrent import futures
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

STEP = 1  # seconds until the service gives up on a call; shorter than the delays
SETUP = 30  # seconds for the calls that no rule hits
BACKOFF = 0.1
running: set[str] = set()


def say(*words: str) -> None:
    sys.stdout.write(" ".join(words) + "\n")
    sys.stdout.flush()


class Service:
    """Writes a receipt for each order. Its flaw is how it reacts to an error."""

    def __init__(self, name: str, bootstrap: str, flaw: str, version: str) -> None:
        self.name = name
        self.flaw = flaw
        self.transactional = version != "0"
        self.common: dict[str, Any] = {
            "bootstrap.servers": bootstrap,
            "socket.timeout.ms": 3000,
        }
        group = {"group.id": name, "enable.auto.commit": False}
        self.consumer: Any = Consumer(
            {**self.common, **group, "auto.offset.reset": "earliest"}
        )
        self.calls = futures.ThreadPoolExecutor(8)  # commit() takes no timeout
        self.start_producer()

    def start_producer(self) -> None:
        config = dict(self.common)
        if self.transactional:
            config["transactional.id"] = self.name
            # After it bootstraps again, version 2.16.1 sends no TxnOffsetCommit.
            config["metadata.recovery.strategy"] = "none"
        elif self.flaw == "correct":
            config["enable.idempotence"] = True
        else:
            config["retries"] = 0
        self.producer: Any = Producer(config)
        self.producer.list_topics("receipts", SETUP)
        if self.transactional:
            self.producer.init_transactions(SETUP)

    def send(self, value: bytes) -> bool:
        errors: list[object] = []
        self.producer.produce(
            "receipts", value, on_delivery=lambda error, _: errors.append(error)
        )
        self.producer.flush(SETUP if self.flaw == "correct" else STEP)
        return bool(errors) and errors[0] is None

    def commit(self, offsets: list[Any]) -> bool:
        try:
            commit = self.consumer.commit
            self.calls.submit(commit, offsets=offsets, asynchronous=False).result(STEP)
        except KafkaException, futures.TimeoutError:
            return False
        return True

    def bill(self, value: bytes, offsets: list[Any]) -> None:
        billed = False
        while self.name in running:
            if not billed or self.flaw == "duplicates":
                billed = self.send(value) or self.flaw == "loses"
            if billed and self.commit(offsets):
                return
            time.sleep(BACKOFF)

    def transact(self, value: bytes | None, offsets: list[Any]) -> bool:
        try:
            self.producer.begin_transaction()
            if value is not None and not self.send(value):
                return False
            group = self.consumer.consumer_group_metadata()
            self.producer.send_offsets_to_transaction(offsets, group, STEP)
            self.producer.commit_transaction(STEP)
        except KafkaException:
            return False
        return True

    def bill_in_transaction(self, value: bytes | None, offsets: list[Any]) -> None:
        while self.name in running and not self.transact(value, offsets):
            time.sleep(BACKOFF)
            self.start_producer()
            if self.flaw == "loses":
                value = None
            elif self.flaw == "correct":
                stored = self.consumer.committed([TopicPartition("orders", 0)], SETUP)
                if stored[0].offset == offsets[0].offset:
                    return

    def consume(self, orders: int) -> None:
        self.consumer.subscribe(["orders"])
        bill = self.bill_in_transaction if self.transactional else self.bill
        while self.name in running:
            order = self.consumer.poll(0.1)
            if order is None or order.error():
                continue
            say(self.name, "is", "working")
            bill(order.value(), [TopicPartition("orders", 0, order.offset() + 1)])
            if order.offset() + 1 == orders:
                say(self.name, "is", "resting")
        self.calls.shutdown()
        self.consumer.close()


def run(name: str, bootstrap: str, flaw: str, version: str, orders: str) -> None:
    try:
        Service(name, bootstrap, flaw, version).consume(int(orders))
    except Exception as error:
        say(name, "died", repr(error))
    say(name, "closed", "-")


def main() -> None:
    for line in sys.stdin:
        command, name, *words = line.split()
        if command == "stop":
            running.discard(name)
        else:
            running.add(name)
            threading.Thread(target=run, args=[name, *words], daemon=True).start()


if __name__ == "__main__":
    main()
