"""Charges each order in an SQLite database, which also keeps the offsets."""

import os
import sqlite3

from confluent_kafka import Consumer, KafkaException, Message, TopicPartition

db = sqlite3.connect("ledger.db", isolation_level=None, timeout=10)
db.execute("CREATE TABLE IF NOT EXISTS charges (order_id TEXT, details TEXT)")
db.execute(
    "CREATE TABLE IF NOT EXISTS offsets"
    " (topic TEXT, part INTEGER, next INTEGER, PRIMARY KEY (topic, part))"
)


def resume(consumer: Consumer, partitions: list[TopicPartition]) -> None:
    for p in partitions:
        row = db.execute(
            "SELECT next FROM offsets WHERE topic = ? AND part = ?",
            (p.topic, p.partition),
        ).fetchone()
        p.offset = row[0] if row else 0
    consumer.assign(partitions)


def charge(order: Message) -> None:
    """Stores the charge with the next offset, unless another instance has done so."""
    db.execute("BEGIN IMMEDIATE")
    row = db.execute(
        "SELECT next FROM offsets WHERE topic = ? AND part = ?",
        (order.topic(), order.partition()),
    ).fetchone()
    if row is None or row[0] <= order.offset():
        db.execute(
            "INSERT INTO charges VALUES (?, ?)",
            (order.key().decode(), order.value().decode()),
        )
        db.execute(
            "REPLACE INTO offsets VALUES (?, ?, ?)",
            (order.topic(), order.partition(), order.offset() + 1),
        )
    db.execute("COMMIT")


consumer = Consumer(
    {
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "group.id": "ledger",
        "enable.auto.commit": False,
    }
)
consumer.subscribe(["orders"], on_assign=resume)
try:
    while True:
        order = consumer.poll(1.0)
        if order is None:
            continue
        if order.error():
            raise KafkaException(order.error())
        charge(order)
except KeyboardInterrupt:
    pass
finally:
    consumer.close()
