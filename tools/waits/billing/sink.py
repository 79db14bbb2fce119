"""Stores orders in SQLite with kafka-python. The argument is correct or faulty.

The service writes no topic. The faulty form commits an order before it stores it.
"""

import json
import logging
import os
import sqlite3
import sys

from kafka import KafkaConsumer
from kafka.errors import CommitFailedError


def commit(consumer: KafkaConsumer) -> None:
    try:
        consumer.commit()
    except CommitFailedError:
        logging.exception("cannot commit, so the order comes again")


def main() -> None:
    faulty = sys.argv[1] == "faulty"
    table = sqlite3.connect("orders.db", isolation_level=None)
    table.execute("create table if not exists orders (id integer primary key)")
    consumer = KafkaConsumer(
        "orders",
        bootstrap_servers=os.environ["KAFKA_BOOTSTRAP_SERVERS"].split(","),
        group_id="billing",
        auto_offset_reset="earliest",
        enable_auto_commit=False,
    )
    for order in consumer:
        if faulty:
            commit(consumer)
        number = json.loads(order.value)["id"]
        table.execute("insert or ignore into orders values (?)", [number])
        if not faulty:
            commit(consumer)


main()
