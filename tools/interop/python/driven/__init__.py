"""Executes the commands that ../../internal/driver describes.

Each module is the adapter of a library. It has a Producer, a Consumer, an Admin,
and ERRORS, the exceptions of the library.
"""

import importlib
import json
import sys
from typing import Any, NamedTuple


class Settings(NamedTuple):
    """The argument of the command "settings"."""

    topic: str
    input: str
    partitions: int
    sessionMillis: int
    safest: bool = False
    transactionalId: str | None = None
    transactionMillis: int = 60000
    fetchBytes: int = 1 << 20
    oneByOne: bool = False
    commits: str = ""
    storeOffsets: bool = False
    oneInFlight: bool = False
    fetchOnAssign: bool = False
    inHandler: bool = False
    failFast: bool = False
    earlyMetadata: bool = False
    acks: str = ""
    commitMillis: int = 0
    deliveryMillis: int = 0
    uncommitted: bool = False
    noGeneration: bool = False
    ownOffsets: bool = False
    contents: bool = False
    inputPartition: int = 0
    explicitAcks: bool = False
    defaultVersion: bool = False
    options: str = ""
    defaults: bool = False
    committed: bool = False

    def tuned(self, settings: dict[str, Any]) -> dict[str, Any]:
        """Returns the settings, unless the library keeps its defaults."""
        return {} if self.defaults else settings

    def overrides(self) -> dict[str, Any]:
        """Returns the options, with numbers and Booleans as such."""
        pairs = (option.split("=") for option in self.options.split(";") if option)
        booleans = {"True": True, "False": False}
        return {k: int(v) if v.isdigit() else booleans.get(v, v) for k, v in pairs}

    def producer_arguments(self, idempotent: bool) -> dict[str, Any]:
        """Returns the settings as kafka-python and aiokafka take them."""
        tuning = {"acks": "all", "transaction_timeout_ms": self.transactionMillis}
        return {
            "enable_idempotence": idempotent,
            "transactional_id": self.transactionalId,
            **self.tuned(tuning),
        } | self.overrides()


class Record(NamedTuple):
    """A record to send, or one that was received."""

    partition: int
    timestamp: int | None
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes]]
    offset: int = -1
    deliveries: int = 0

    @classmethod
    def parse(cls, word: str) -> Record:
        partition, timestamp, *fields = word.split(",")
        key, value = (None if f == "-" else bytes.fromhex(f) for f in fields[:2])
        rest = map(bytes.fromhex, fields[2:])
        headers = [(name.decode(), next(rest)) for name in rest]
        return cls(int(partition), int(timestamp), key, value, headers)

    def contents(self) -> str:
        fields = [self.key, self.value]
        for name, value in self.headers:
            fields += [name.encode(), value]
        encoded = ",".join("-" if f is None else f.hex() for f in fields)
        return f"{self.deliveries} {self.timestamp},{encoded}"


Sends = list[tuple[str, Record]]  # each with the word that report prints


def records_of(polled: dict[Any, list[Any]]) -> list[Record]:
    """Converts the result of a poll of kafka-python or aiokafka."""
    return [
        Record(r.partition, r.timestamp, r.key, r.value, r.headers, r.offset)
        for batch in polled.values()
        for r in batch
    ]


class Subscription(NamedTuple):
    """The arguments of the command "consumer"."""

    bootstrap: str
    kind: str
    group: str
    reset: str
    offset: int
    settings: Settings

    def arguments(self) -> dict[str, object]:
        """Returns the settings as kafka-python and aiokafka take them."""
        committed = self.settings.safest or self.settings.committed
        tuning = {
            "fetch_max_wait_ms": 100,
            "heartbeat_interval_ms": 500,
            "session_timeout_ms": self.settings.sessionMillis,
        }
        return {
            "bootstrap_servers": self.bootstrap,
            "group_id": None if self.kind == "assign" else self.group,
            "auto_offset_reset": self.reset,
            "enable_auto_commit": self.settings.commits == "auto",
            "isolation_level": "read_committed" if committed else "read_uncommitted",
            "max_partition_fetch_bytes": self.settings.fetchBytes,
            **self.settings.tuned(tuning),
        } | self.settings.overrides()


def report(value: str, error: object) -> None:
    """Prints the result of sending a value."""
    if error:
        print(repr(error), file=sys.stderr)
    print("failed" if error else "acked", value)


class Session:
    """Holds the producer and the consumer of the module with this name."""

    def __init__(self, name: str) -> None:
        self.library = importlib.import_module(f".{name}", __package__)

    def execute(self, line: str) -> None:
        library = self.library
        match line.split():
            case ["settings", text]:
                self.settings = Settings(**json.loads(text))
            case ["producer", bootstrap, idempotent]:
                self.producer = library.Producer(
                    bootstrap, idempotent == "true", self.settings
                )
            case ["send", millis, *values]:
                self.producer.send(
                    [(v, self.record(v)) for v in values], int(millis) / 1000
                )
            case ["send-records", *words]:
                self.producer.send([(w, Record.parse(w)) for w in words], 0)
            case ["write", value]:
                self.producer.write(self.record(value))
            case ["pending"]:
                print("result", self.producer.pending())
            case ["close-producer"]:
                self.producer.close()
            case ["consumer", bootstrap, kind, group, reset, start]:
                wanted = Subscription(
                    bootstrap, kind, group, reset, int(start), self.settings
                )
                opener = library.Worker if kind == "share" else library.Consumer
                self.consumer = opener(wanted)
            case ["poll"]:
                for r in self.consumer.poll():
                    contents = [r.contents()] if self.settings.contents else []
                    print("got", r.partition, r.offset, *contents)
            case ["assigned"]:
                print("result", len(self.consumer.consumer.assignment()))
            case ["acknowledge", *types]:
                self.consumer.acknowledge(types)
            case ["commit"]:
                self.consumer.commit()
            case ["seek", *targets]:
                for partition, target in enumerate(targets):
                    self.consumer.seek(partition, int(target))
            case ["pause"]:
                self.consumer.pause()
            case ["resume"]:
                self.consumer.resume()
            case ["close-consumer"]:
                self.consumer.close()
            case ["begin"]:
                self.producer.begin()
            case ["commit-transaction", *following]:
                self.send_offsets(following)
                self.producer.commit()
            case ["send-offset", *following]:
                self.send_offsets(following)
            case ["abort"]:
                self.producer.abort()
            case _:
                self.administer(line)

    def record(self, value: str) -> Record:
        partition = ord(value[-1]) % self.settings.partitions
        return Record(partition, None, b"k", value.encode(), [])

    def send_offsets(self, words: list[str]) -> None:
        if offsets := {p: int(word) for p, word in enumerate(words) if word != "-1"}:
            self.producer.send_offsets(self.consumer, offsets)

    def administer(self, line: str) -> None:
        match line.split():
            case ["admin", bootstrap]:
                self.admin = self.library.Admin(bootstrap)
            case ["create-topic", topic, partitions]:
                self.admin.create_topic(topic, int(partitions))
            case ["topics"]:
                print("result", *self.admin.topics())
            case ["end-offset", topic, partition]:
                print("result", self.admin.end_offset(topic, int(partition)))
            case ["group-offset", topic, partition, group]:
                offsets = self.admin.group_offsets(group)
                print("result", offsets.get((topic, int(partition)), -1))
            case ["configure-group", group, name, value]:
                self.admin.configure_group(group, name, value)
            case ["close-admin"]:
                self.admin.close()
            case _:
                raise ValueError(f"unknown command: {line}")


def main(name: str) -> None:
    """Executes the commands on standard input with the module of this name."""
    session = Session(name)
    for line in sys.stdin:
        try:
            session.execute(line)
        except session.library.ERRORS as error:
            print("error", repr(error))
        print("done", flush=True)
