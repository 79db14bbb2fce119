import os
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

COMMAND = [sys.executable, Path("service.py").resolve()]
INPUT, OUTPUT, DEAD = "orders", "receipts", "dead-letters"
QUIET_MS = 1500
REDELIVERY = f"error api=OffsetCommit topic={INPUT} code=UNKNOWN_MEMBER_ID"
LOST_RESPONSE = f"lose-response api=Produce topic={OUTPUT}"
REJECTED_WRITE = f"error api=Produce topic={OUTPUT} code=INVALID_RECORD"

pytestmark = pytest.mark.oncelog(
    f"--topic={INPUT}", f"--topic={OUTPUT}", f"--topic={DEAD}", f"--set=oncelog.idle.quiet.ms={QUIET_MS}"
)


def send_order(kafka, key):
    kafka.send(INPUT, {"id": key, "amount": 10}, key=key)


def results(kafka, *topics):
    records = [(topic, record.key, record.value) for topic in topics for record in kafka.records(topic)]
    return sorted(key for _, key, _ in set(records))


@contextmanager
def running(kafka, directory):
    environment = os.environ | {"KAFKA_BOOTSTRAP_SERVERS": kafka.bootstrap}
    with subprocess.Popen(COMMAND, cwd=directory, env=environment) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.fixture(autouse=True)
def service(kafka, tmp_path):
    with running(kafka, tmp_path) as process:
        kafka.wait_until_idle()
        send_order(kafka, "1")  # a redelivery needs an earlier commit
        kafka.wait_until_idle()
        yield process


@pytest.mark.parametrize("rule", [LOST_RESPONSE, REJECTED_WRITE, REDELIVERY])
def test_fault(kafka, rule):
    kafka.fault(rule)
    send_order(kafka, "2")
    kafka.wait_until_idle(timeout=120)
    assert results(kafka, OUTPUT, DEAD) == [b"1", b"2"]


def test_poison_record(kafka):
    kafka.send(INPUT, "not JSON", key="bad")
    send_order(kafka, "2")
    kafka.wait_until_idle()
    assert results(kafka, OUTPUT) == [b"1", b"2"]
    assert results(kafka, DEAD) == [b"bad"]


@pytest.mark.parametrize("moment", ["early", "late"])
def test_crash(kafka, service, tmp_path, moment):
    rule = f"drop api=Produce topic={OUTPUT} then=hang"
    kafka.fault(rule)
    send_order(kafka, "2")
    kafka.wait_for_hit(rule)
    if moment == "late":
        with suppress(TimeoutError):
            kafka.wait_until_idle(timeout=7)  # lets an auto-commit overtake the write
    service.kill()
    service.wait()
    kafka.clock("2m")  # ends its session and its transaction
    with running(kafka, tmp_path):
        send_order(kafka, "3")
        kafka.wait_until_idle()
        assert results(kafka, OUTPUT) == [b"1", b"2", b"3"]
