"""Takes orders by POST, and writes them to the topic orders.

The argument chooses when it responds:
  early  as soon as the record is in the producer's buffer
  wait   after the broker has acknowledged the record
"""

import json
import os
import sys
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer

from confluent_kafka import KafkaException, Producer

from topics import PRODUCER, send

if sys.argv[1:] not in (["early"], ["wait"]):
    sys.exit("usage: ingest.py early|wait")
producer = Producer(PRODUCER)


def accept(order: str) -> HTTPStatus:
    key = json.loads(order)["id"]
    if sys.argv[1] == "early":
        producer.produce("orders", key=key, value=order)
        producer.poll(0)
        return HTTPStatus.OK
    try:
        send(producer, "orders", key, order)
    except KafkaException:
        return HTTPStatus.SERVICE_UNAVAILABLE
    return HTTPStatus.OK


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(accept(body.decode()))
        self.send_header("Content-Length", "0")
        self.end_headers()


HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
