"""Stores each order in the SQLite file that DATABASE names. Then it commits the order."""

import json
import os
import sqlite3
import sys

from confluent_kafka import Consumer, KafkaException

database = sqlite3.connect(os.environ["DATABASE"])
database.execute("create table if not exists orders (id integer primary key)")
broker = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**broker, "group.id": "sink", "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["orders"])
while True:
    record = consumer.poll(1)
    if record is None or record.error():
        continue
    with database:
        database.execute("insert or ignore into orders values (?)", [json.loads(record.value())["id"]])
    try:
        consumer.commit(record, asynchronous=False)
    except KafkaException as error:  # the order comes again, and its row is there already
        print(f"cannot commit: {error}", file=sys.stderr)
