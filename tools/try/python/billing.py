"""Charges each order at PAYMENTS_URL, in the way that the argument names."""

import os
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor, as_completed

from confluent_kafka import Consumer, KafkaException, Producer

brokers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**brokers, "group.id": "billing", "enable.auto.commit": False, "auto.offset.reset": "earliest"})


def post(body, headers):
    try:
        urllib.request.urlopen(urllib.request.Request(os.environ["PAYMENTS_URL"] + "/charges", body, headers)).close()
    except OSError:
        return False
    return True


def charge(order):
    return post(order.value(), {"Idempotency-Key": order.key().decode()})


def insist(attempt, seconds=float("inf")):
    began = time.monotonic()
    while not attempt() and time.monotonic() - began < seconds:
        time.sleep(0.2)


def batches(size):
    while True:
        batch = consumer.consume(size, 0.5)
        for order in batch:
            if order.error():
                raise KafkaException(order.error())
        yield batch


def commit(orders):
    for order in {(o.topic(), o.partition()): o for o in orders}.values():
        consumer.commit(order, asynchronous=False)


def no_seek():
    """Expects Kafka to deliver a failed batch again, but the commit of the next one covers it."""
    for batch in batches(500):
        if all(charge(order) for order in batch):
            commit(batch)


def retry_topic(seconds=float("inf")):
    """Writes a failed order to a retry topic, and retries it from there."""
    producer = Producer({**brokers, "enable.idempotence": True})
    for batch in batches(1):
        for order in batch:
            if order.topic() != "orders":
                insist(lambda order=order: charge(order), seconds)
            elif not charge(order):
                errors = []
                producer.produce("orders-retry", order.value(), order.key(), on_delivery=lambda e, _, errors=errors: errors.append(e))
                producer.flush()
                if errors != [None]:
                    raise KafkaException(errors)
        commit(batch)


def retry_once():
    """Drops an order that fails a second time."""
    retry_topic(0)


def flush_timer(seconds=3):
    """Collects orders until it has ten, or the first one has waited for some seconds."""
    waiting, since = [], 0
    for batch in batches(1):
        if not waiting:
            since = time.monotonic()
        waiting += batch
        if len(waiting) == 10 or time.monotonic() - since > seconds:
            for order in waiting:
                insist(lambda order=order: charge(order))
            commit(waiting)
            waiting = []


def slow_timer():
    flush_timer(10)


def bulk():
    """Posts up to ten orders as one array."""
    for batch in filter(None, batches(10)):
        insist(lambda batch=batch: post(b"[" + b",".join(order.value() for order in batch) + b"]", {}))
        commit(batch)


def workers():
    """Commits each order when one of four threads has finished it."""
    pool = ThreadPoolExecutor(4)
    for batch in batches(500):
        orders = {pool.submit(insist, lambda order=order: charge(order)): order for order in batch}
        for done in as_completed(orders):
            commit([orders[done]])


def in_memory():
    """Commits a failed order, and keeps it in a list."""
    failed = []
    for batch in batches(1):
        failed = [order for order in failed + batch if not charge(order)]
        commit(batch)


def gives_up():
    """Retries an order for eight seconds."""
    for batch in batches(1):
        for order in batch:
            insist(lambda order=order: charge(order), 8)
        commit(batch)


consumer.subscribe(["orders", "orders-retry"] if sys.argv[1].startswith("retry") else ["orders"])
globals()[sys.argv[1]]()
