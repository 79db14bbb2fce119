"""All tests share one broker and one running service."""

import asyncio
import contextlib

import oncelog
import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext

import warehouse


@pytest.fixture(scope="module")
def broker():
    topics = ["--topic", "orders:3", "--topic", "shipments:3", "--topic", "orders.dlq"]
    with oncelog.start(*topics, "--schema", f"orders-value={warehouse.ORDER_SCHEMA}") as started:
        yield started


@pytest.fixture(scope="module", autouse=True)
async def service(broker):
    task = asyncio.create_task(warehouse.serve(broker.bootstrap, broker.schema_registry))
    await asyncio.to_thread(broker.wait_until_idle)
    yield
    task.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await task  # raises the error that has ended the service, if any


@pytest.fixture
def kafka(broker):
    """Give each test empty topics. This replaces oncelog's fixture, which starts a broker for each test."""
    broker.clear()
    return broker


async def processed(kafka):
    """Wait until the service has done all its work. The wait runs in a thread, so that the service can run."""
    await asyncio.to_thread(kafka.wait_until_idle)


def shipments(kafka):
    """Return all shipments, sorted by order."""
    context = SerializationContext("shipments", MessageField.VALUE)
    with SchemaRegistryClient({"url": kafka.schema_registry}) as registry:
        decode = AvroDeserializer(registry)
        found = [decode(record.value, context) for record in kafka.records("shipments")]
    return sorted(found, key=lambda shipment: shipment["order_id"])


def dead_letters(kafka):
    """Return the key and the reason of each dead letter."""
    return [(record.key, dict(record.headers)["reason"]) for record in kafka.records("orders.dlq")]


async def test_ships_each_order(kafka):
    kafka.send("orders", {"id": "A-1", "quantity": 6}, key="A-1")  # The broker encodes a dict as Avro.
    kafka.send("orders", {"id": "A-2", "quantity": 7}, key="A-2")
    await processed(kafka)

    assert shipments(kafka) == [{"order_id": "A-1", "boxes": 1}, {"order_id": "A-2", "boxes": 2}]
    assert dead_letters(kafka) == []


async def test_an_order_without_items_is_a_dead_letter(kafka):
    kafka.send("orders", {"id": "B-1", "quantity": 0}, key="B-1")
    await processed(kafka)

    assert shipments(kafka) == []
    assert dead_letters(kafka) == [(b"B-1", b"the quantity is 0")]


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        pytest.param(b'{"id": "C-1"}', b"it is not an order in Avro", id="plain JSON"),
        pytest.param(b"\x00\x00\x00\x27\x0f\x06C-1\x02", b"the registry does not have its schema", id="schema 9999"),
        pytest.param(None, b"it has no value", id="tombstone"),
    ],
)
async def test_goes_on_after_a_record_that_it_cannot_read(kafka, value, reason):
    kafka.send("orders", value, key="C-1", partition=0)
    kafka.send("orders", {"id": "C-2", "quantity": 1}, key="C-2", partition=0)
    await processed(kafka)

    assert shipments(kafka) == [{"order_id": "C-2", "boxes": 1}]
    assert dead_letters(kafka) == [(b"C-1", reason)]
    assert kafka.records("orders.dlq")[0].value == value


async def test_ships_once_if_a_response_is_lost(kafka):
    kafka.fault("lose-response api=Produce topic=shipments")
    kafka.send("orders", {"id": "D-1", "quantity": 13}, key="D-1")
    await processed(kafka)

    assert shipments(kafka) == [{"order_id": "D-1", "boxes": 3}]
