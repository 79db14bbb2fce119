"""Writes receipts in a Kafka transaction, and commits it with the offsets each second.

The argument chooses what happens when the group takes partitions away:
  ignore  nothing, so their receipts are committed later without their offsets
  revoke  a callback ends the transaction first

If an instance dies in its commit and the group rebalances twice, librdkafka can begin
again at the first order. A real program needs the workaround for that:
https://github.com/oncelog/oncelog/blob/main/docs/results/clients.md#two-rebalances
"""

import sys
import time
import uuid

from confluent_kafka import Consumer, KafkaException, Producer

from topics import CONSUMER, PRODUCER

if sys.argv[1:] not in (["ignore"], ["revoke"]):
    sys.exit("usage: transaction.py ignore|revoke")
consumer = Consumer(CONSUMER)
# Each instance has its own id. The transaction of a dead one ends by its timeout.
producer = Producer(
    PRODUCER
    | {"transactional.id": f"billing-{uuid.uuid4()}", "transaction.timeout.ms": 5000}
)
began: float | None = None  # when the open transaction began


def commit(*_: object) -> None:
    global began
    if began is not None:
        producer.send_offsets_to_transaction(
            consumer.position(consumer.assignment()), consumer.consumer_group_metadata()
        )
        producer.commit_transaction()
        began = None


def abort(*_: object) -> None:
    global began
    if began is not None:
        producer.abort_transaction()
        began = None


producer.init_transactions()
if sys.argv[1] == "revoke":
    consumer.subscribe(["orders"], on_revoke=commit, on_lost=abort)
else:
    consumer.subscribe(["orders"])

while True:
    order = consumer.poll(0.1)
    if order is not None:
        if order.error():
            raise KafkaException(order.error())
        if began is None:
            producer.begin_transaction()
            began = time.monotonic()
        producer.produce("receipts", key=order.key(), value="paid")
    if began is not None and time.monotonic() - began >= 1:
        commit()
