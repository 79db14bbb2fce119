"""The commands with confluent-kafka."""

import time
from collections.abc import Iterator
from typing import Any

import confluent_kafka as kafka
from confluent_kafka import admin

from . import Record, Sends, Settings, Subscription, login, report

ERRORS = (kafka.KafkaException, kafka.KafkaError)  # flush raises the second


class Producer:
    def __init__(self, bootstrap: str, idempotent: bool, settings: Settings) -> None:
        self.settings = settings
        config = {"bootstrap.servers": bootstrap, "enable.idempotence": idempotent}
        if settings.transactionalId:
            config["transactional.id"] = settings.transactionalId
            timeout = {"transaction.timeout.ms": settings.transactionMillis}
            config |= settings.tuned(timeout)
        if settings.oneInFlight:
            config["max.in.flight"] = 1
        if settings.acks:
            config["acks"] = settings.acks
        if settings.deliveryMillis:
            config["delivery.timeout.ms"] = settings.deliveryMillis
        config |= settings.overrides()
        self.producer = kafka.Producer(config | login.librdkafka())
        if settings.transactionalId:
            self.producer.init_transactions()

    def send(self, sends: Sends, pause: float) -> None:
        failed = returned = False

        def delivered(word: str, error: Any) -> None:
            nonlocal failed
            failed = failed or error is not None
            if not returned:
                report(word, error)

        for word, r in sends:
            self.producer.produce(
                self.settings.topic,
                r.value,
                r.key,
                r.partition,
                timestamp=r.timestamp or 0,
                headers=r.headers,
                on_delivery=lambda error, _, word=word: delivered(word, error),
            )
            time.sleep(pause)
        if not self.settings.failFast:
            self.flush()
            return
        while len(self.producer) > 0 and not failed:
            self.producer.poll(0.1)
        returned = True

    def write(self, r: Record) -> None:
        self.producer.produce(self.settings.topic, r.value, r.key, r.partition)

    def pending(self) -> int:
        self.producer.poll(0)
        return len(self.producer)

    def flush(self) -> None:
        try:
            self.producer.flush()
        except SystemError as error:
            # After a fatal error, callbacks run while its exception is still set.
            if not isinstance(error.__cause__, ERRORS):
                raise
            raise error.__cause__ from None

    def begin(self) -> None:
        self.producer.begin_transaction()

    def send_offsets(self, source: Consumer, ends: dict[int, int]) -> None:
        offsets = [
            kafka.TopicPartition(source.settings.input, *end) for end in ends.items()
        ]
        if self.settings.noGeneration:
            group = source.metadata_before_join
        else:
            group = source.consumer.consumer_group_metadata()
        self.producer.send_offsets_to_transaction(offsets, group)

    def commit(self) -> None:
        if self.settings.commitMillis:
            self.producer.commit_transaction(self.settings.commitMillis / 1000)
        else:
            self.producer.commit_transaction()

    def abort(self) -> None:
        self.producer.abort_transaction()

    def close(self) -> None:
        del self.producer  # librdkafka closes with its object


def records(messages: list[Any]) -> Iterator[Record]:
    """Yields all records, also those behind an error, and then raises that."""
    errors = [m.error() for m in messages if m.error()]
    for m in (m for m in messages if not m.error()):
        contents = m.timestamp()[1], m.key(), m.value(), m.headers() or []
        count = m.delivery_count() if hasattr(m, "delivery_count") else 0
        yield Record(m.partition(), *contents, m.offset(), count or 0)
    if errors:
        raise kafka.KafkaException(errors[0])


def consumer_config(wanted: Subscription) -> dict[str, object]:
    return login.librdkafka() | {
        "bootstrap.servers": wanted.bootstrap,
        "group.id": wanted.group,  # required even for assign()
        **wanted.settings.tuned({"fetch.wait.max.ms": 100}),
    }


class Consumer:
    def __init__(self, wanted: Subscription) -> None:
        config = consumer_config(wanted)
        self.settings = wanted.settings
        config |= {
            "enable.auto.commit": self.settings.commits == "auto",
            "enable.auto.offset.store": not self.settings.storeOffsets,
            "max.partition.fetch.bytes": self.settings.fetchBytes,
            "auto.offset.reset": wanted.reset,
        }
        if wanted.kind == "consumer":
            config["group.protocol"] = "consumer"
        elif not self.settings.defaults:
            config["heartbeat.interval.ms"] = 500
            config["session.timeout.ms"] = self.settings.sessionMillis
        if self.settings.uncommitted:
            config["isolation.level"] = "read_uncommitted"
        self.consumer = kafka.Consumer(config | self.settings.overrides())
        if self.settings.noGeneration:
            self.metadata_before_join = self.consumer.consumer_group_metadata()
        self.close = self.consumer.close

        def assign(consumer: Any, partitions: list[Any]) -> None:
            if self.settings.fetchOnAssign and partitions:
                partitions = consumer.committed(partitions)
            if wanted.offset >= 0:
                for partition in partitions:
                    partition.offset = wanted.offset
            if wanted.kind == "consumer":
                consumer.incremental_assign(partitions)
            else:
                consumer.assign(partitions)

        moves_start = wanted.offset >= 0 or self.settings.fetchOnAssign
        if wanted.kind == "assign":
            at = kafka.TopicPartition(self.settings.input, self.settings.inputPartition)
            assign(self.consumer, [at])
        elif self.settings.commits == "revoke":
            self.consumer.subscribe([wanted.settings.input], on_revoke=self.revoked)
        elif (self.settings.safest or self.settings.defaults) and not moves_start:
            self.consumer.subscribe([wanted.settings.input])
        else:
            self.consumer.subscribe([wanted.settings.input], on_assign=assign)

    def revoked(self, consumer: Any, partitions: list[Any]) -> None:
        try:
            self.commit()
        except kafka.KafkaException as error:
            if error.args[0].code() != kafka.KafkaError._NO_OFFSET:
                raise

    def poll(self) -> Iterator[Record]:
        if not self.settings.oneByOne:
            yield from records(self.consumer.consume(500, timeout=0.1))
        elif (message := self.consumer.poll(0.1)) is not None:
            yield from records([message])
            if self.settings.storeOffsets:
                self.consumer.store_offsets(message)

    def commit(self) -> None:
        for partition in self.consumer.commit(asynchronous=False):
            if partition.error:
                raise kafka.KafkaException(partition.error)

    def seek(self, partition: int, offset: int) -> None:
        self.consumer.seek(kafka.TopicPartition(self.settings.input, partition, offset))

    def pause(self) -> None:
        self.consumer.pause(self.consumer.assignment())

    def resume(self) -> None:
        self.consumer.resume(self.consumer.assignment())


class Worker:
    """A member of a share group."""

    def __init__(self, wanted: Subscription) -> None:
        config = consumer_config(wanted)
        if wanted.settings.explicitAcks:
            config["share.acknowledgement.mode"] = "explicit"
        self.consumer = kafka.ShareConsumer(config)
        self.consumer.subscribe([wanted.settings.input])
        self.close = self.consumer.close

    def poll(self) -> Iterator[Record]:
        self.polled = self.consumer.poll(0.1)
        return records(self.polled)

    def acknowledge(self, types: list[str]) -> None:
        for message, name in zip(self.polled, types, strict=True):
            self.consumer.acknowledge(message, kafka.AcknowledgeType[name])

    def commit(self) -> None:
        for error in self.consumer.commit_sync().values():
            if error:
                raise kafka.KafkaException(error)


class Admin:
    def __init__(self, bootstrap: str) -> None:
        config = login.librdkafka() | {"bootstrap.servers": bootstrap}
        self.admin = admin.AdminClient(config)
        self.consumer = kafka.Consumer(config | {"group.id": "unused"})

    def create_topic(self, topic: str, partitions: int) -> None:
        self.admin.create_topics([admin.NewTopic(topic, partitions, 1)])[topic].result()

    def topics(self) -> list[str]:
        return list(self.admin.list_topics().topics)

    def end_offset(self, topic: str, partition: int) -> int:
        at = kafka.TopicPartition(topic, partition)
        return int(self.consumer.get_watermark_offsets(at)[1])

    def group_offsets(self, group: str) -> dict[tuple[str, int], int]:
        request = [kafka.ConsumerGroupTopicPartitions(group)]
        listed = self.admin.list_consumer_group_offsets(request)[group].result()
        return {(p.topic, p.partition): p.offset for p in listed.topic_partitions}

    def configure_group(self, group: str, name: str, value: str) -> None:
        operation = admin.AlterConfigOpType.SET
        entry = admin.ConfigEntry(name, value, incremental_operation=operation)
        resource = admin.ConfigResource("group", group, incremental_configs=[entry])
        self.admin.incremental_alter_configs([resource])[resource].result()

    def close(self) -> None:
        self.consumer.close()
        del self.admin
