"""Executes the commands of ../../explanations; process.go there describes them.

Each module is named after its library's program, and has a Producer and a Consumer.
"""

import importlib
import sys
from typing import NamedTuple

TOPIC = "orders"
KEY = b"k"


class Subscription(NamedTuple):
    """The arguments of the command "consumer"."""

    bootstrap: str
    kind: str
    group: str
    reset: str
    offset: int

    def arguments(self) -> dict[str, object]:
        """Returns the settings as kafka-python and aiokafka take them."""
        return {
            "bootstrap_servers": self.bootstrap,
            "group_id": None if self.kind == "assign" else self.group,
            "auto_offset_reset": self.reset,
            "enable_auto_commit": False,
            "fetch_max_wait_ms": 100,
            "heartbeat_interval_ms": 500,
            "session_timeout_ms": 6000,
        }


def report(value: str, error: object) -> None:
    """Prints the result of sending a value."""
    if error:
        print(repr(error), file=sys.stderr)
    print("failed" if error else "acked", value)


def main(name: str) -> None:
    """Executes the commands on standard input with the module of this name."""
    library = importlib.import_module(f"driven.{name}")
    for line in sys.stdin:
        match line.split():
            case ["producer", bootstrap, idempotent]:
                producer = library.Producer(bootstrap, idempotent == "true")
            case ["send", millis, *values]:
                producer.send(values, int(millis) / 1000)
            case ["close-producer"]:
                producer.close()
            case ["consumer", bootstrap, kind, group, reset, start]:
                wanted = Subscription(bootstrap, kind, group, reset, int(start))
                opener = library.Worker if kind == "share" else library.Consumer
                consumer = opener(wanted)
            case ["poll"]:
                for partition, offset in consumer.poll():
                    print("got", partition, offset)
            case ["commit"]:
                consumer.commit()
            case ["seek", target]:
                consumer.seek(int(target))
            case ["close-consumer"]:
                consumer.close()
            case _:
                raise ValueError(f"unknown command: {line}")
        print("done", flush=True)
