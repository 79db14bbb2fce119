"""The advice of docs/guides/strict.md, with confluent-kafka. ../../npm/tests/strict.test.js has that for KafkaJS.

Each program returns whether it got the right result. It must do so with the advice, and must fail without it.
"""

import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from urllib.request import urlopen
from uuid import uuid4

import pytest
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Message, Producer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions

import oncelog

TIMEOUT = 120
ATTEMPTS = 30  # on a busy machine, a program can be so slow that it misses a race


@pytest.fixture(scope="module")
def broker() -> Iterator[oncelog.Broker]:
    with oncelog.start("--strict") as started:
        yield started


class Run:
    """One run of a program. Its topic, group and transactional id have the same name, and the topic has one record."""

    def __init__(self, broker: oncelog.Broker) -> None:
        self.broker, self.name = broker, uuid4().hex
        self.settings = {"bootstrap.servers": broker.bootstrap}
        self.member = {**self.settings, "group.id": self.name}
        self.admin, self.producer = AdminClient(self.settings), Producer({**self.settings, "linger.ms": 0})
        broker.send(self.name, "old")

    def write(self, value: bytes) -> None:
        self.producer.produce(self.name, value)
        assert self.producer.flush(TIMEOUT) == 0

    def commit(self, work: Callable[[Producer], object]) -> None:
        self.producer = Producer({**self.settings, "transactional.id": self.name})
        self.producer.init_transactions(TIMEOUT)
        self.producer.begin_transaction()
        work(self.producer)
        self.producer.commit_transaction(TIMEOUT)

    def wait_for_member(self, poll: Callable[[], object]) -> None:
        with ThreadPoolExecutor() as pool:
            wait = pool.submit(self.broker.wait_for, self.name, members=1, timeout=TIMEOUT)
            while not wait.done():
                poll()
            wait.result()

    def gets_next_record(self, poll: Callable[[], list[Message]]) -> bool:
        """Write a record, and return whether the consumer gets it. Only a later record proves that it was skipped."""
        values = []

        def has_passed_it() -> bool:
            self.write(b"later")
            values.extend(message.value() for message in poll())
            return b"later" in values

        self.write(b"next")
        assert eventually(has_passed_it)
        return b"next" in values


def eventually(condition: Callable[[], object]) -> bool:
    deadline = time.monotonic() + TIMEOUT
    while time.monotonic() < deadline:
        if condition():
            return True
    return False


def holds(advice: str | None, condition: Callable[[], object]) -> bool:
    return eventually(condition) if advice else bool(condition())


def automatic_topic(run: Run, advice: str | None) -> bool:
    name = run.name + "-new"
    run.producer.list_topics(name, TIMEOUT)  # creates it
    return holds(advice, lambda: run.producer.list_topics(name, TIMEOUT).topics[name].partitions)


def added_partitions(run: Run, advice: str | None) -> bool:
    run.admin.create_partitions([NewPartitions(run.name, 2)])[run.name].result()
    return holds(advice, lambda: len(run.admin.list_topics(run.name, TIMEOUT).topics[run.name].partitions) == 2)


def committed_records(run: Run, advice: str | None) -> bool:
    partition = TopicPartition(run.name, 0, 1)
    with closing(Consumer(run.member)) as consumer:
        consumer.get_watermark_offsets(partition, TIMEOUT)  # connects
        run.commit(lambda producer: producer.produce(run.name, b"paid"))
        if not advice:
            return consumer.get_watermark_offsets(partition, TIMEOUT)[1] > partition.offset
        consumer.assign([partition])
        return consumer.poll(TIMEOUT).value() == b"paid"


def committed_offsets(run: Run, advice: str | None) -> bool:
    def is_stored() -> bool:
        group = run.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(run.name)])[run.name].result()
        return [partition.offset for partition in group.topic_partitions] == [1]

    assert not is_stored()
    with closing(Consumer(run.member)) as consumer:
        offsets, group = [TopicPartition(run.name, 0, 1)], consumer.consumer_group_metadata()
        run.commit(lambda producer: producer.send_offsets_to_transaction(offsets, group, TIMEOUT))
        return holds(advice, is_stored)


def empty_poll(run: Run, advice: str | None) -> bool:
    with closing(Consumer({**run.member, "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe([run.name])
        return holds(advice, lambda: [message.value() for message in consumer.consume(1, 2)] == [b"old"])


def new_group(run: Run, advice: str | None) -> bool:
    run.write(b"old")  # connects
    reset = "earliest" if advice == "earliest" else "latest"
    with closing(Consumer({**run.member, "auto.offset.reset": reset})) as consumer:
        consumer.subscribe([run.name])
        if advice == "position":
            run.wait_for_member(lambda: consumer.poll(0.1))
        elif not advice:  # its partitions are not enough
            assert eventually(lambda: consumer.poll(0.01) or consumer.assignment())
        return run.gets_next_record(lambda: consumer.consume(100, 0.1))


def new_share_group(run: Run, advice: str | None) -> bool:
    if advice == "earliest":
        entry = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
        group = ConfigResource("group", run.name, incremental_configs=[entry])
        run.admin.incremental_alter_configs([group])[group].result()
    with closing(ShareConsumer(run.member)) as consumer:
        consumer.subscribe([run.name])
        if advice == "position":
            run.wait_for_member(lambda: consumer.poll(0.1))
        elif not advice:
            for _ in range(6):
                consumer.poll(0.5)
        return run.gets_next_record(lambda: consumer.poll(0.1))


ADVICE = {
    automatic_topic: ["repeat"],
    added_partitions: ["repeat"],
    committed_records: ["wait"],
    committed_offsets: ["wait"],
    empty_poll: ["repeat"],
    new_group: ["earliest", "position"],
    new_share_group: ["earliest", "position"],
}


@pytest.mark.parametrize("program", ADVICE)
def test_needs_the_advice(broker: oncelog.Broker, program: Callable[[Run, str | None], bool]) -> None:
    with ThreadPoolExecutor() as pool:  # the programs wait most of the time
        repaired = {advice: pool.submit(program, Run(broker), advice) for advice in ADVICE[program]}
        assert not all(program(Run(broker), None) for _ in range(ATTEMPTS)), "it passes without the advice"
        assert [advice for advice, passed in repaired.items() if not passed.result()] == []


def test_the_library_ignores_an_incomplete_batch(broker: oncelog.Broker) -> None:
    run, values = Run(broker), [letter * 600 for letter in (b"a", b"b", b"c")]
    for value in values:
        run.write(value)
    with closing(Consumer({**run.member, "max.partition.fetch.bytes": 1000})) as consumer:
        consumer.assign([TopicPartition(run.name, 0, 1)])
        assert [message.value() for message in consumer.consume(len(values), TIMEOUT)] == values
    with urlopen(broker.console.rstrip("/") + "/api/problems?format=text", timeout=TIMEOUT) as response:
        assert f"got records of {run.name} that end inside a batch" in response.read().decode()
