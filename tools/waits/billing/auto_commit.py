"""Bills orders with aiokafka and its auto-commit. The argument is correct or faulty.

Auto-commit can overtake the work, so the service stores each result in a table before
it next yields to the event loop, and sends it from there. The faulty form has no unique
index, so it bills a redelivered order again.
"""

import asyncio
import json
import logging
import os
import sqlite3
import sys
import uuid

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError


def open_table(faulty: bool) -> sqlite3.Connection:
    table = sqlite3.connect("billing.db", isolation_level=None)
    table.execute("create table if not exists results (topic, key, value, sent)")
    if not faulty:
        table.execute("create unique index if not exists once on results (key)")
    return table


def bill(order: bytes) -> tuple[str, bytes]:
    """Return the topic and the value of an order's result."""
    try:
        receipt = {"id": str(uuid.uuid4()), "paid": json.loads(order)["amount"]}
    except ValueError:
        return "dead-letters", order
    return "receipts", json.dumps(receipt).encode()


async def send_results(table: sqlite3.Connection, producer: AIOKafkaProducer) -> None:
    unsent = "select rowid, topic, key, value from results where not sent"
    while row := table.execute(unsent).fetchone():
        number, topic, key, value = row
        try:
            await producer.send_and_wait(topic, value, key)
        except KafkaError:
            logging.exception("cannot write to %s", topic)
            await asyncio.sleep(0.2)
        else:
            table.execute("update results set sent = true where rowid = ?", [number])


async def main() -> None:
    table = open_table(faulty=sys.argv[1] == "faulty")
    brokers = os.environ["KAFKA_BOOTSTRAP_SERVERS"]
    producer = AIOKafkaProducer(bootstrap_servers=brokers, acks="all")
    consumer = AIOKafkaConsumer("orders", bootstrap_servers=brokers, group_id="billing")
    async with producer, consumer:
        await send_results(table, producer)
        async for order in consumer:
            topic, value = bill(order.value)
            insert = "insert or ignore into results values (?, ?, ?, false)"
            table.execute(insert, [topic, order.key, value])
            await send_results(table, producer)


asyncio.run(main())
