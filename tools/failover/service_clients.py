"""The services of the libraries for Python. services.go describes their I/O."""

import asyncio
import contextlib
import faulthandler
import itertools
import logging
import signal
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import aiokafka
import confluent_kafka
import kafka

from producers import describe, report, retry

LIBRARY, BOOTSTRAP = sys.argv[1:3]
TIMEOUT_MS = int(sys.argv[3])
PARTITIONS = range(3)
POLL_SECONDS = 0.2
PAUSE_SECONDS = 0.1  # between two transactions, and after an error


@dataclass
class Service:
    name: str
    role: str
    protocol: str
    group: str
    is_stopped: bool = False
    partitions_read: set[int] = field(default_factory=set)

    def is_running(self) -> bool:
        has_all = len(self.partitions_read) == len(PARTITIONS)
        return not self.is_stopped and not (self.role == "assigner" and has_all)

    def report(self, event: str, detail: str = "") -> None:
        report(self.name, event, detail)

    def got(self, partition: int, offset: int, value: bytes) -> None:
        self.partitions_read.add(partition)
        self.report("record", f"{partition} {offset} {value.decode()}")

    def values(self) -> Iterator[str]:
        return (f"{self.name}/{n}" for n in itertools.count())

    def join_timeout_ms(self) -> int:
        """Returns max.poll.interval.ms, which bounds JoinGroup; 0 is the default."""
        return 2 * TIMEOUT_MS if self.role == "joiner" else 0

    @contextlib.contextmanager
    def reporting(self, step: str) -> Iterator[None]:
        """Reports an exception of the block, and continues after the block."""
        try:
            yield
        except confluent_kafka.KafkaException as error:
            self.report("failed", f"{step}: {describe(error.args[0])}")
        except Exception as error:
            cause = f", caused by {error.__cause__!r}" if error.__cause__ else ""
            self.report("failed", f"{step}: {error!r}{cause}")


def librdkafka_config(service: Service) -> dict[str, Any]:
    config: dict[str, Any] = {
        "bootstrap.servers": BOOTSTRAP,
        "client.id": service.name,
        "reconnect.backoff.max.ms": 1000,  # Java's default
    }
    if TIMEOUT_MS:
        config["socket.timeout.ms"] = TIMEOUT_MS
        config["socket.connection.setup.timeout.ms"] = TIMEOUT_MS
    return config


def consume_librdkafka(service: Service) -> None:
    config = librdkafka_config(service) | {
        "group.id": service.group,
        "group.protocol": service.protocol,
        "enable.auto.commit": False,
    }
    if timeout := service.join_timeout_ms():
        config |= {"max.poll.interval.ms": timeout, "session.timeout.ms": timeout}
    consumer = confluent_kafka.Consumer(config)
    if service.role == "assigner":
        consumer.assign(
            [confluent_kafka.TopicPartition("orders", p) for p in PARTITIONS]
        )
    else:
        consumer.subscribe(["orders"])
    while service.is_running():
        has_records = False
        for message in consumer.consume(500, POLL_SECONDS):
            if error := message.error():
                service.report("failed", f"poll: {describe(error)}")
            else:
                has_records = True
                service.got(message.partition(), message.offset(), message.value())
        if has_records and service.role != "assigner":
            with service.reporting("commit"):
                for partition in consumer.commit(asynchronous=False):
                    if partition.error:
                        raise confluent_kafka.KafkaException(partition.error)
                service.report("committed")
    consumer.close()


def transact_librdkafka(service: Service, values: Iterator[str]) -> None:
    config = librdkafka_config(service) | {
        "transactional.id": service.name,
        # docs/results/clients.md, "A transactional producer that hangs"
        "metadata.recovery.strategy": "none",
    }
    producer = confluent_kafka.Producer(config)
    retry(producer.init_transactions)
    while service.is_running():
        producer.begin_transaction()
        service.report("began", value := next(values))
        result = "aborted"
        with service.reporting("transaction"):
            producer.produce("payments", value)
            retry(producer.commit_transaction)
            result = "committed"
        if result == "aborted":
            retry(producer.abort_transaction)
        service.report(result, value)
        time.sleep(PAUSE_SECONDS)


def transact_kafka_python(service: Service, values: Iterator[str]) -> None:
    producer = kafka.KafkaProducer(
        bootstrap_servers=BOOTSTRAP.split(","),
        client_id=service.name,
        transactional_id=service.name,
        reconnect_backoff_max_ms=1000,  # Java's default
    )
    with contextlib.closing(producer):
        producer.init_transactions()
        while service.is_running():
            producer.begin_transaction()
            service.report("began", value := next(values))
            result = "aborted"
            with service.reporting("transaction"):
                producer.send("payments", value.encode()).get()
                producer.commit_transaction()
                result = "committed"
            if result == "aborted":
                producer.abort_transaction()
            service.report(result, value)
            time.sleep(PAUSE_SECONDS)


def run_in_thread(service: Service) -> None:
    service.report("started")
    values = service.values()
    while service.is_running():
        with service.reporting("client"):
            if LIBRARY == "kafka-python":
                transact_kafka_python(service, values)
            elif service.role == "transactor":
                transact_librdkafka(service, values)
            else:
                consume_librdkafka(service)
        time.sleep(PAUSE_SECONDS)
    service.report("done")


def aiokafka_config(service: Service) -> dict[str, Any]:
    config = {"bootstrap_servers": BOOTSTRAP.split(","), "client_id": service.name}
    return config | ({"request_timeout_ms": TIMEOUT_MS} if TIMEOUT_MS else {})


async def consume_aiokafka(service: Service) -> None:
    consumer = aiokafka.AIOKafkaConsumer(
        **aiokafka_config(service),
        group_id=service.group,
        enable_auto_commit=False,
        # As in the other libraries. Its own 10 s can end while it waits for a broker.
        session_timeout_ms=45_000,
    )
    if service.role == "assigner":
        consumer.assign([aiokafka.TopicPartition("orders", p) for p in PARTITIONS])
    else:
        consumer.subscribe(["orders"])
    try:
        await consumer.start()
        while service.is_running():
            batches = await consumer.getmany(timeout_ms=POLL_SECONDS * 1000)
            for record in itertools.chain(*batches.values()):
                service.got(record.partition, record.offset, record.value)
            if batches and service.role != "assigner":
                with service.reporting("commit"):
                    await consumer.commit()
                    service.report("committed")
    finally:
        await consumer.stop()


async def transact_aiokafka(service: Service, values: Iterator[str]) -> None:
    producer = aiokafka.AIOKafkaProducer(
        **aiokafka_config(service), transactional_id=service.name
    )
    try:
        await producer.start()
        while service.is_running():
            await producer.begin_transaction()
            service.report("began", value := next(values))
            result = "aborted"
            with service.reporting("transaction"):
                await producer.send_and_wait("payments", value.encode())
                await producer.commit_transaction()
                result = "committed"
            if result == "aborted":
                await producer.abort_transaction()
            service.report(result, value)
            await asyncio.sleep(PAUSE_SECONDS)
    finally:
        await producer.stop()


async def run_aiokafka(service: Service) -> None:
    service.report("started")
    values = service.values()
    while service.is_running():
        with service.reporting("client"):
            if service.role == "transactor":
                await transact_aiokafka(service, values)
            else:
                await consume_aiokafka(service)
        await asyncio.sleep(5 * PAUSE_SECONDS)
    service.report("done")


def main() -> None:
    faulthandler.register(signal.SIGQUIT)
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s %(message)s")
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    services: dict[str, Service] = {}
    running = []  # the event loop keeps only weak references to its tasks
    for line in sys.stdin:
        command, name, *settings = line.split()
        if command == "stop":
            services[name].is_stopped = True
            continue
        role, protocol, group = settings
        service = services[name] = Service(name, role, protocol, group)
        if LIBRARY == "aiokafka":
            task = asyncio.run_coroutine_threadsafe(run_aiokafka(service), loop)
            running.append(task)
        else:
            threading.Thread(target=run_in_thread, args=[service], daemon=True).start()


if __name__ == "__main__":
    main()
