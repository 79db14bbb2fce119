"""Moves the clock behind the retention, and starts again from the same orders."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import oncelog


@contextmanager
def billing(kafka: oncelog.Broker) -> Iterator[None]:
    """Run the service."""
    service = subprocess.Popen([sys.executable, "billing.py", kafka.bootstrap])
    try:
        yield
    finally:
        service.kill()
        service.wait()


def test_bills_the_same_orders_again(kafka: oncelog.Broker) -> None:
    """Old orders are gone after a week. A reset brings them back."""
    for _ in range(2):
        kafka.reset(fixture="shop.jsonl")
        with billing(kafka):
            kafka.wait_until_idle()
        assert [receipt.value for receipt in kafka.records("receipts")] == [b"paid order 1", b"paid order 2"]
        kafka.clock("8d")
        assert kafka.records("orders") == []
