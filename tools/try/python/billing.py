"""Charges each order at PAYMENTS_URL, in the way that the argument names."""

import os
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from functools import partial

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

brokers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer(
    {
        **brokers,
        "group.id": "billing",
        "enable.auto.commit": False,
        "auto.offset.reset": "earliest",
    }
)


def post(body: bytes, headers: dict[str, str]) -> bool:
    try:
        urllib.request.urlopen(
            urllib.request.Request(
                os.environ["PAYMENTS_URL"] + "/charges", body, headers
            )
        ).close()
    except OSError:
        return False
    return True


def charge(order: Message) -> bool:
    return post(order.value(), {"Idempotency-Key": order.key().decode()})


def insist(attempt: Callable[[], bool], seconds: float = float("inf")) -> None:
    began = time.monotonic()
    while not attempt() and time.monotonic() - began < seconds:
        time.sleep(0.2)


def batches(size: int) -> Iterator[list[Message]]:
    while True:
        batch = consumer.consume(size, 0.5)
        for order in batch:
            if order.error():
                raise KafkaException(order.error())
        yield batch


def commit(orders: list[Message]) -> None:
    for order in {(o.topic(), o.partition()): o for o in orders}.values():
        consumer.commit(order, asynchronous=False)


def no_seek() -> None:
    """Expects Kafka to deliver a failed batch again, but the next commit covers it."""
    for batch in batches(500):
        if all(charge(order) for order in batch):
            commit(batch)


def retry_topic(seconds: float = float("inf")) -> None:
    """Writes a failed order to a retry topic, and retries it from there."""
    producer = Producer({**brokers, "enable.idempotence": True})
    for batch in batches(1):
        for order in batch:
            if order.topic() != "orders":
                insist(partial(charge, order), seconds)
            elif not charge(order):
                errors: list[KafkaError | None] = []
                producer.produce(
                    "orders-retry",
                    order.value(),
                    order.key(),
                    on_delivery=lambda e, _, errors=errors: errors.append(e),
                )
                producer.flush()
                if errors != [None]:
                    raise KafkaException(errors)
        commit(batch)


def retry_once() -> None:
    """Drops an order that fails a second time."""
    retry_topic(0)


def flush_timer(seconds: float = 3) -> None:
    """Collects orders until it has ten, or the first has waited some seconds."""
    waiting: list[Message] = []
    since = 0.0
    for batch in batches(1):
        if not waiting:
            since = time.monotonic()
        waiting += batch
        if len(waiting) == 10 or time.monotonic() - since > seconds:
            for order in waiting:
                insist(partial(charge, order))
            commit(waiting)
            waiting = []


def slow_timer() -> None:
    flush_timer(10)


def bulk() -> None:
    """Posts up to ten orders as one array."""
    for batch in filter(None, batches(10)):
        body = b"[" + b",".join(order.value() for order in batch) + b"]"
        insist(partial(post, body, {}))
        commit(batch)


def workers() -> None:
    """Commits each order when one of four threads has finished it."""
    pool = ThreadPoolExecutor(4)
    for batch in batches(500):
        orders = {pool.submit(insist, partial(charge, order)): order for order in batch}
        for done in as_completed(orders):
            commit([orders[done]])


def in_memory() -> None:
    """Commits a failed order, and keeps it in a list."""
    failed: list[Message] = []
    for batch in batches(1):
        failed = [order for order in failed + batch if not charge(order)]
        commit(batch)


def gives_up() -> None:
    """Retries an order for eight seconds."""
    for batch in batches(1):
        for order in batch:
            insist(partial(charge, order), 8)
        commit(batch)


consumer.subscribe(
    ["orders", "orders-retry"] if sys.argv[1].startswith("retry") else ["orders"]
)
globals()[sys.argv[1]]()
