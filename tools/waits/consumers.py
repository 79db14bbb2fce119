"""Runs the Python consumers of waits.py, each in a thread. They read the topic orders.

It reads the lines "start GROUP KIND BOOTSTRAP earliest|latest" and "stop GROUP".
It prints "GROUP record VALUE" before it commits a record, "GROUP died ERROR",
and at last "GROUP closed KIND".
"""

import os
import sys
import threading
from contextlib import closing

import confluent_kafka
import kafka

running: set[str] = set()


def report(group: str, event: str, text: str) -> None:
    line = f"{group} {event} {' '.join(text.split())}\n"
    os.write(sys.stdout.fileno(), line.encode())  # one write, so threads do not mix


def report_message(group: str, message: confluent_kafka.Message) -> bool:
    """Print a record and return True. Raise a fatal error, and log any other."""
    error = message.error()
    if error is None:
        report(group, "record", message.value().decode())
    elif error.fatal() or error.code() == confluent_kafka.KafkaError._FATAL:
        raise confluent_kafka.KafkaException(error)
    else:
        print(group, error, file=sys.stderr)
    return error is None


def librdkafka(group: str, protocol: str, bootstrap: str, start: str) -> None:
    config = {
        "bootstrap.servers": bootstrap,
        "group.id": group,
        "group.protocol": protocol,
        "auto.offset.reset": start,
        "auto.commit.interval.ms": 200,
    }
    with closing(confluent_kafka.Consumer(config)) as consumer:
        consumer.subscribe(["orders"])
        while group in running:
            if (message := consumer.poll(0.1)) is not None:
                report_message(group, message)


def librdkafka_share(group: str, bootstrap: str) -> None:
    config = {"bootstrap.servers": bootstrap, "group.id": group}
    with closing(confluent_kafka.ShareConsumer(config)) as consumer:
        consumer.subscribe(["orders"])
        while group in running:
            if any([report_message(group, one) for one in consumer.poll(0.1)]):
                consumer.commit_sync()


def kafka_python(group: str, bootstrap: str, start: str) -> None:
    consumer = kafka.KafkaConsumer(
        "orders",
        bootstrap_servers=bootstrap,
        group_id=group,
        auto_offset_reset=start,
        auto_commit_interval_ms=200,
    )
    with closing(consumer):
        while group in running:
            # Version 3.0 loses its assignment if a poll times out during SyncGroup.
            for records in consumer.poll(3000).values():
                for record in records:
                    report(group, "record", record.value.decode())


def run(group: str, kind: str, bootstrap: str, start: str) -> None:
    try:
        if kind == "kafka-python-classic":
            kafka_python(group, bootstrap, start)
        elif kind == "librdkafka-share":
            librdkafka_share(group, bootstrap)
        else:
            librdkafka(group, kind.removeprefix("librdkafka-"), bootstrap, start)
    except Exception as error:
        report(group, "died", repr(error))
    report(group, "closed", kind)


def main() -> None:
    for line in sys.stdin:
        command, group, *rest = line.split()
        if command == "stop":
            running.discard(group)
        else:
            running.add(group)
            threading.Thread(target=run, args=(group, *rest), daemon=True).start()


if __name__ == "__main__":
    main()
