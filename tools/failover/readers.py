"""The Python clients of this check. readers.go describes their arguments and output."""

import asyncio
import sys

import aiokafka
import confluent_kafka
import kafka


def report(offset: int, value: bytes) -> None:
    print(offset, value.decode(), flush=True)


def read_librdkafka(name: str, bootstrap: str, topic: str, rack: str) -> None:
    config = {
        "bootstrap.servers": bootstrap,
        "client.id": name,
        "client.rack": rack,
        "group.id": name,
        "enable.auto.commit": False,
        "isolation.level": "read_committed",
        "auto.offset.reset": "error",
    }
    consumer = confluent_kafka.Consumer(config)
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    while True:
        if (message := consumer.poll(0.2)) is None:
            continue
        error = message.error()
        if error is None:
            report(message.offset(), message.value())
        elif error.fatal() or error.code() == error._AUTO_OFFSET_RESET:
            raise confluent_kafka.KafkaException(error)
        else:
            print(name, error, file=sys.stderr)


def read_kafka_python(name: str, bootstrap: str, topic: str, rack: str) -> None:
    consumer = kafka.KafkaConsumer(
        bootstrap_servers=bootstrap.split(","),
        client_id=name,
        client_rack=rack,
        isolation_level="read_committed",
        auto_offset_reset="none",
        # Version 3.0 can stay with a follower that refuses it until this time is over.
        metadata_max_age_ms=20_000,
    )
    partition = kafka.TopicPartition(topic, 0)
    consumer.assign([partition])
    consumer.seek(partition, 0)
    for record in consumer:
        report(record.offset, record.value)


async def read_aiokafka(name: str, bootstrap: str, topic: str, rack: str) -> None:
    async with aiokafka.AIOKafkaConsumer(
        bootstrap_servers=bootstrap.split(","),
        client_id=name,
        client_rack=rack,
        isolation_level="read_committed",
        auto_offset_reset="none",
        # Version 0.14 does not refresh its metadata when it is sent to a broker that is
        # missing there, such as one that has just returned.
        metadata_max_age_ms=20_000,
    ) as consumer:
        partition = aiokafka.TopicPartition(topic, 0)
        consumer.assign([partition])
        consumer.seek(partition, 0)
        async for record in consumer:
            report(record.offset, record.value)


def main() -> None:
    name, bootstrap, topic, rack = sys.argv[1:]
    if name == "librdkafka":
        read_librdkafka(name, bootstrap, topic, rack)
    elif name == "kafka-python":
        read_kafka_python(name, bootstrap, topic, rack)
    else:
        asyncio.run(read_aiokafka(name, bootstrap, topic, rack))


if __name__ == "__main__":
    main()
