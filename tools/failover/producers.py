"""The producers of confluent-kafka. producers.go describes their input and output."""

import faulthandler
import os
import resource
import signal
import sys
import threading
import time
from collections.abc import Callable

from confluent_kafka import KafkaError, KafkaException, Message, Producer

RECORDS = 5
TIMEOUT_SECONDS = 60
OPEN_FILES = 10_000  # a producer has sockets and pipes for each broker


def report(name: str, event: str, detail: str = "") -> None:
    line = " ".join(f"{name} {event} {detail}".split())
    os.write(sys.stdout.fileno(), f"{line}\n".encode())  # one write, for many threads


def describe(error: KafkaError) -> str:
    return f"{error.name()}: {error.str()}"


def retry(call: Callable[[float], None]) -> None:
    """Repeats a transactional call after retriable errors, as librdkafka requires."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        try:
            return call(TIMEOUT_SECONDS)
        except KafkaException as exception:
            if not exception.args[0].retriable() or time.monotonic() > deadline:
                raise
            time.sleep(0.1)


class ShortLivedProducer(threading.Thread):
    def __init__(self, name: str, kind: str, linger_ms: str, gap_ms: str) -> None:
        super().__init__(name=name, daemon=True)
        self.is_transactional = kind == "transactional"
        self.must_abort = False
        self.gap = int(gap_ms) / 1000
        self.may_send = threading.Event()
        bootstrap, self.topic = sys.argv[1:]
        self.config = {
            "bootstrap.servers": bootstrap,
            "client.id": name,
            "enable.idempotence": True,
            "linger.ms": linger_ms,
            "delivery.timeout.ms": TIMEOUT_SECONDS * 1000,
            "reconnect.backoff.max.ms": 1000,  # Java's default
            # docs/results/clients.md, "A transactional producer that hangs"
            "metadata.recovery.strategy": "none",
            "debug": "eos",
        }
        if self.is_transactional:
            self.config["transactional.id"] = name

    def run(self) -> None:
        try:
            self.write(Producer(self.config))
        except KafkaException as exception:
            report(self.name, "failed", describe(exception.args[0]))
        report(self.name, "done")

    def write(self, producer: Producer) -> None:
        if self.is_transactional:
            retry(producer.init_transactions)
            producer.begin_transaction()
        report(self.name, "ready")
        self.may_send.wait()
        try:
            self.send(producer)
            if self.is_transactional:
                retry(producer.commit_transaction)
                report(self.name, "committed")
        except KafkaException as exception:
            report(self.name, "failed", describe(exception.args[0]))
            if self.is_transactional:
                retry(producer.abort_transaction)

    def send(self, producer: Producer) -> None:
        report(self.name, "sending")
        for n in range(RECORDS):
            producer.produce(self.topic, f"{self.name}/{n}", on_delivery=self.delivered)
            time.sleep(self.gap)
            producer.poll(0)
        # flush would end the linger time
        while len(producer) > 0 and not self.must_abort:
            producer.poll(0.1)

    def delivered(self, error: KafkaError | None, message: Message) -> None:
        if error is None:
            report(self.name, "acknowledged", message.value().decode())
        else:
            self.must_abort = self.is_transactional  # commit_transaction will raise
            report(self.name, "failed", describe(error))


def main() -> None:
    faulthandler.register(signal.SIGQUIT)
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, OPEN_FILES)), hard))
    waiting: dict[str, ShortLivedProducer] = {}
    for line in sys.stdin:
        command, name, *settings = line.split()
        if command == "open":
            waiting[name] = ShortLivedProducer(name, *settings)
            waiting[name].start()
        else:
            waiting.pop(name).may_send.set()


if __name__ == "__main__":
    main()
