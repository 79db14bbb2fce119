"""Stores each posted order in an outbox, which it relays every ten seconds."""

import json
import os
import sqlite3
import threading
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer

from confluent_kafka import KafkaError, Message, Producer


def execute(sql: str, *parameters: str) -> list[tuple[str, ...]]:
    with closing(sqlite3.connect("outbox.db", isolation_level=None, timeout=10)) as db:
        return db.execute(sql, parameters).fetchall()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = self.rfile.read(int(self.headers["Content-Length"])).decode()
        execute(
            "INSERT INTO outbox VALUES (?, ?, FALSE) ON CONFLICT DO NOTHING",
            json.loads(order)["id"],
            order,
        )
        self.send_response(200)
        self.end_headers()


def mark(error: KafkaError | None, record: Message) -> None:
    if error is None:
        execute("UPDATE outbox SET sent = TRUE WHERE id = ?", record.key().decode())


execute(
    "CREATE TABLE IF NOT EXISTS outbox (id TEXT PRIMARY KEY, body TEXT, sent BOOLEAN)"
)
producer = Producer(
    {
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "enable.idempotence": True,
    }
)
threading.Thread(
    target=HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever,
    daemon=True,
).start()
while True:
    time.sleep(10)
    for key, body in execute("SELECT id, body FROM outbox WHERE NOT sent"):
        producer.produce("orders", body, key, on_delivery=mark)
    producer.flush()
