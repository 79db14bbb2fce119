"""Writes a shipment for each order, and a dead letter for each order that is wrong."""

import asyncio
import logging
import math
import os
from pathlib import Path
from typing import TypedDict

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRecord
from aiokafka.errors import CommitFailedError
from confluent_kafka.schema_registry import AsyncSchemaRegistryClient
from confluent_kafka.schema_registry.avro import AsyncAvroDeserializer, AsyncAvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.serialization import MessageField, SerializationContext, SerializationError
from fastavro.read import SchemaResolutionError

ORDER_SCHEMA = Path(__file__).parent / "schemas" / "order.avsc"
SHIPMENT_SCHEMA = Path(__file__).parent / "schemas" / "shipment.avsc"
ITEMS_PER_BOX = 6

log = logging.getLogger("warehouse")


class Order(TypedDict):
    id: str
    quantity: int


class Shipment(TypedDict):
    order_id: str
    boxes: int


class BadOrderError(Exception):
    """The record cannot be shipped, however often it is tried."""


def pack(order: Order) -> Shipment:
    if order["quantity"] < 1:
        raise BadOrderError(f"the quantity is {order['quantity']}")
    return Shipment(order_id=order["id"], boxes=math.ceil(order["quantity"] / ITEMS_PER_BOX))


async def read_order(decode: AsyncAvroDeserializer, record: ConsumerRecord) -> Order:
    try:
        order: Order | None = await decode(record.value, SerializationContext(record.topic, MessageField.VALUE))
    except SchemaRegistryError as error:
        if error.http_status_code != 404:
            raise  # The registry has failed, and the order may be correct.
        raise BadOrderError("the registry does not have its schema") from error
    except (SerializationError, SchemaResolutionError, EOFError, IndexError, UnicodeDecodeError) as error:
        raise BadOrderError("it is not an order in Avro") from error
    if order is None:
        raise BadOrderError("it has no value")
    return order


async def send_dead_letter(producer: AIOKafkaProducer, record: ConsumerRecord, reason: str) -> None:
    log.warning("%s-%d@%d is a dead letter: %s", record.topic, record.partition, record.offset, reason)
    headers = [*record.headers, ("reason", reason.encode())]
    await producer.send_and_wait("orders.dlq", record.value, key=record.key, headers=headers)


async def commit(consumer: AIOKafkaConsumer) -> None:
    try:
        await consumer.commit()
    except CommitFailedError:
        log.warning("The group has rebalanced, so the last order can be processed again")


async def serve(bootstrap: str, registry_url: str) -> None:
    """Process each order at least once, until the task is canceled or an error ends it."""
    consumer = AIOKafkaConsumer(
        "orders",
        bootstrap_servers=bootstrap,
        group_id="warehouse",
        auto_offset_reset="earliest",
        enable_auto_commit=False,
    )
    producer = AIOKafkaProducer(bootstrap_servers=bootstrap, enable_idempotence=True)
    async with AsyncSchemaRegistryClient({"url": registry_url}) as registry, producer, consumer:
        decode = await AsyncAvroDeserializer(registry, ORDER_SCHEMA.read_text())
        encode = await AsyncAvroSerializer(registry, SHIPMENT_SCHEMA.read_text())
        async for record in consumer:
            try:
                shipment = pack(await read_order(decode, record))
            except BadOrderError as error:
                await send_dead_letter(producer, record, str(error))
            else:
                value = await encode(shipment, SerializationContext("shipments", MessageField.VALUE))
                await producer.send_and_wait("shipments", value, key=record.key)
            await commit(consumer)  # only now, so that a crash cannot lose the order


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    asyncio.run(serve(os.environ["BOOTSTRAP_SERVERS"], os.environ["SCHEMA_REGISTRY_URL"]))
