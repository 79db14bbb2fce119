"""Tests of the installed package."""

import asyncio
import json
import multiprocessing
import os
import subprocess
import sys
from urllib.request import urlopen

import pytest

import oncelog

pytest_plugins = ["pytester"]

SHARED = """
import oncelog, pytest
from kafka import KafkaProducer

@pytest.fixture(scope="session")
def kafka():
    with oncelog.start("--topic", "orders") as broker:
        yield broker

def write(kafka):
    producer = KafkaProducer(bootstrap_servers=kafka.bootstrap, enable_idempotence=False, retries=0)
    try:
        producer.send("orders", b"one").get()
    finally:
        producer.close()

REJECT = "error api=Produce topic=orders code=INVALID_RECORD times=all"
"""


def test_a_fault_of_a_fixture_lasts_as_long_as_that(pytester):
    pytester.makepyfile(
        SHARED
        + """
@pytest.fixture(scope="class")
def rejecting(kafka):
    kafka.fault(REJECT)

@pytest.mark.usefixtures("rejecting")
class TestRejected:
    def test_writes_nothing(self):
        pass

    def test_writes(self, kafka):
        with pytest.raises(Exception, match="InvalidRecord"):
            write(kafka)

def test_without_fault(kafka):
    write(kafka)

@pytest.mark.usefixtures("rejecting")
class TestNeverRejected:
    def test_writes_nothing(self):
        pass
"""
    )
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=4, errors=1)
    result.stdout.fnmatch_lines(["*never happened: no request matched*", "ERROR *::TestNeverRejected::*"])


def test_a_fault_of_unittest_lasts_as_long_as_its_class_or_module(pytester):
    shared = """
        import unittest, oncelog

        def setUpModule():
            global kafka
            kafka = unittest.enterModuleContext(oncelog.start())
            kafka.fault("drop api=Produce topic=of-module")

        class Test(unittest.TestCase):
            @classmethod
            def setUpClass(cls):
                kafka.fault("drop api=Produce topic=of-class")

            def test_passes(self):
                pass

            @classmethod
            def tearDownClass(cls):
                kafka.fault("drop api=Produce topic=too-late")
    """
    result = pytester.run(sys.executable, "-m", "unittest", pytester.makepyfile(shared).stem)
    result.stderr.fnmatch_lines(
        [
            *("ERROR: tearDownClass *", "RuntimeError: a fault ends with*"),
            *("ERROR: tearDownClass *", "*of-class*never happened*"),
            *("ERROR: tearDownModule *", "*of-module*never happened*"),
        ]
    )


def test_a_fault_that_never_happens_fails_the_block():
    with pytest.raises(AssertionError, match="never happened"), oncelog.start() as kafka:
        kafka.fault("drop api=Produce topic=odrers")


@pytest.mark.oncelog("--topic", "orders")
def test_a_killed_broker_returns_when_its_fault_ends(kafka):
    kafka.fault("kill node=1")
    with pytest.raises(RuntimeError, match=r"(?s)cluster did not respond in time.*broker 1 +is still down"):
        kafka.records("orders", timeout=2)  # a wait of about a second or less may only name its time limit
    kafka.end_faults()
    subprocess.run([oncelog.BINARY, "produce", "orders", "-b", kafka.bootstrap], input=b"a", check=True)
    assert len(kafka.records("orders")) == 1


@pytest.mark.parametrize("rule", ["hold-markers txid=misspelled", "hold-coordinator txid=misspelled"])
def test_a_hold_that_holds_nothing_has_not_happened(kafka, rule):
    kafka.fault(rule)
    with pytest.raises(AssertionError, match="never happened: no transaction"):
        kafka.end_faults()


def test_waits_for_a_hit(kafka):
    rule = "lose-response api=Produce topic=receipts"
    kafka.fault(rule)
    subprocess.run([oncelog.BINARY, "produce", "orders", "-b", kafka.bootstrap], input=b"a", check=True)
    with pytest.raises(TimeoutError, match="had topic=orders"):
        kafka.wait_for_hit(rule, timeout=0.1)
    with subprocess.Popen([oncelog.BINARY, "produce", "receipts", "-b", kafka.bootstrap], stdin=subprocess.PIPE) as one:
        one.stdin.write(b"a")
        one.stdin.close()
        kafka.wait_for_hit(rule)


def test_a_wrong_rule_is_rejected(kafka):
    with pytest.raises(RuntimeError, match="lose-response"):
        kafka.fault("loose-answer api=Produce")


@pytest.mark.oncelog("--schema-registry")
def test_two_brokers_have_their_own_registries(kafka, tmp_path):
    (tmp_path / "order.avsc").write_text('"string"')
    with oncelog.start(f"--schema=orders-value={tmp_path / 'order.avsc'}") as other:
        assert other.schema_registry != kafka.schema_registry
        for broker, subjects in [(kafka, []), (other, ["orders-value"])]:
            with urlopen(f"{broker.schema_registry}/subjects") as response:
                assert json.load(response) == subjects


def test_what_is_missing_is_named():
    with oncelog.start("--headless") as kafka:
        with pytest.raises(RuntimeError, match="without --headless"):
            kafka.records("orders")
        with pytest.raises(RuntimeError, match="--schema-registry"):
            _ = kafka.schema_registry


@pytest.mark.filterwarnings("error")
def test_variables_of_the_project_are_ignored(monkeypatch, tmp_path):
    monkeypatch.setenv("KAFKA_LOG_DIR", str(tmp_path))
    monkeypatch.setenv("KAFKA_COMPRESSION_TYPE", "none")
    monkeypatch.setenv("KAFKA_MESSAGE_MAX_BYTES", "10000000")
    with oncelog.start() as kafka:
        assert list(tmp_path.iterdir()) == []
        with pytest.raises(RuntimeError, match="does not accept this record"):
            kafka.send("scans", "x" * 3_000_000)


def test_a_warning_of_the_broker_is_shown():
    flags = ["--set", "advertised.listeners=PLAINTEXT://elsewhere.invalid:9093"]
    with pytest.warns(RuntimeWarning, match="advertised.listeners=.* is ignored"), oncelog.start(*flags):
        pass


def test_a_forked_worker_does_not_keep_the_broker():
    fork = multiprocessing.get_context("fork")
    done = fork.Event()
    worker = fork.Process(target=done.wait, args=[60], daemon=True)
    with oncelog.start() as kafka:
        worker.start()
    assert worker.is_alive()
    done.set()
    worker.join()
    with pytest.raises(ProcessLookupError):
        os.kill(kafka.pid, 0)


@pytest.mark.parametrize("wait", ["wait_for", "wait_for_transaction", "records"])
def test_a_timeout_says_first_that_it_has_blocked_the_event_loop(kafka, wait):
    kafka.send("orders", "one")
    call = {
        "wait_for": lambda: kafka.wait_for("billing", topic="orders", timeout=0.3),
        "wait_for_transaction": lambda: kafka.wait_for_transaction("billing", timeout=0.3),
        "records": lambda: kafka.records("orders", 2, timeout=0.3),
    }[wait]

    async def test():
        with pytest.raises(TimeoutError, match=rf"^this call has blocked .*to_thread\(kafka\.{wait}, "):
            call()
        with pytest.raises(TimeoutError, match=r"^(?!this call has blocked)"):
            await asyncio.to_thread(call)

    asyncio.run(test())
