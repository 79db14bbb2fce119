"""The tests that ../service_tests.py runs. SERVICE describes the service, as JSON."""

import json
import os
import sqlite3
from collections import Counter
from collections.abc import Iterable
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest
from oncelog import Broker

SERVICE = json.loads(os.environ["SERVICE"])
DEAD = SERVICE["dead_letters"]

pytestmark = pytest.mark.oncelog(
    "--topic=orders",
    "--topic=receipts",
    f"--topic={DEAD}",
    f"--set=oncelog.idle.quiet.ms={SERVICE['quiet_ms']}",
)


def send(kafka: Broker, n: int) -> None:
    kafka.send("orders", {"id": n, "amount": 10}, key=str(n))


def results(kafka: Broker, *topics: str) -> list[int]:
    """Return the orders that have a record. Identical records count once."""
    found = {(r.topic, r.key, r.value) for name in topics for r in kafka.records(name)}
    return [int(key or b"") for _, key, _ in found]


def assert_once(found: Iterable[int], expected: Iterable[int]) -> None:
    have, want = Counter(found), Counter(expected)
    assert have == want, f"lost {sorted(want - have)}, surplus {sorted(have - want)}"


def test_receipts(kafka: Broker, tmp_path: Path) -> None:
    kafka.run(*SERVICE["command"], cwd=tmp_path)

    def check(n: int) -> None:
        assert_once(results(kafka, "receipts", DEAD), range(n + 1))

    kafka.each_fault(partial(send, kafka), check)


def test_rows(kafka: Broker, tmp_path: Path) -> None:
    kafka.run(*SERVICE["command"], cwd=tmp_path)

    def check(n: int) -> None:
        with closing(sqlite3.connect(tmp_path / "orders.db")) as table:
            rows = table.execute("select id from orders").fetchall()
        assert_once((row[0] for row in rows), range(n + 1))

    kafka.each_fault(partial(send, kafka), check)


def test_poison_record(kafka: Broker, tmp_path: Path) -> None:
    kafka.run(*SERVICE["command"], cwd=tmp_path)
    kafka.wait_until_idle()
    kafka.send("orders", "not JSON", key="0")
    send(kafka, 1)
    kafka.wait_until_idle()
    assert_once(results(kafka, "receipts"), [1])
    assert_once(results(kafka, DEAD), [0])
