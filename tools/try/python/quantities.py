"""Stores each order once. Its key, its quantity and the id are small numbers."""

import json
import os
import sqlite3

from confluent_kafka import Consumer, KafkaException

db = sqlite3.connect("shop.db", isolation_level=None, timeout=10)
db.execute(
    "CREATE TABLE IF NOT EXISTS items"
    " (id INTEGER PRIMARY KEY AUTOINCREMENT, order_id INT UNIQUE, quantity INT, at)"
)
brokers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer(
    {
        **brokers,
        "group.id": "shop",
        "enable.auto.commit": False,
        "auto.offset.reset": "earliest",
    }
)
consumer.subscribe(["orders"])
while True:
    for order in consumer.consume(1, 0.5):
        if order.error():
            raise KafkaException(order.error())
        db.execute(
            "INSERT INTO items VALUES (NULL, :order_id, :quantity, datetime())"
            " ON CONFLICT DO NOTHING",
            json.loads(order.value()),
        )
        consumer.commit(order, asynchronous=False)
