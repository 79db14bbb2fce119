"""Tests of how the installed package shows the broker's notes."""

import subprocess
import sys

import pytest

import oncelog

pytest_plugins = ["pytester"]

IDLE = '{"topic": "orders"} {"group": "billing", "topic": "orders"}'


@pytest.mark.parametrize("options", [[], ["-W", "error"]])
def test_pytest_shows_the_notes_of_passing_tests(pytester: pytest.Pytester, options: list[str]) -> None:
    pytester.makefile(".jsonl", idle=IDLE)
    pytester.makepyfile(
        test_shop="""
import subprocess, oncelog, pytest

def connect(kafka):
    subprocess.run([oncelog.BINARY, "topic", "list", "-b", kafka.bootstrap], check=True)

@pytest.mark.oncelog("--fixture", "idle.jsonl")
def test_waits(kafka):
    kafka.wait_for("billing", topic="orders")

def test_kills(kafka):
    connect(kafka)
    kafka.fault("kill node=1")

@pytest.fixture(scope="session")
def paused():
    with oncelog.start() as broker:
        connect(broker)
        broker.fault("pause node=1")
        yield

def test_pauses(paused):
    pass
"""
    )
    result = pytester.runpytest_subprocess(*options)
    result.assert_outcomes(passed=3, warnings=3)
    result.stdout.fnmatch_lines(
        [
            "*test_shop.py:8: RuntimeWarning: oncelog: the wait has checked nothing*",
            "test_shop.py::test_kills",
            "*may have tested nothing*",
        ]
    )


def test_the_verdict_on_an_outage_waits_for_the_end_of_the_test(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(
        test_outage="""
import subprocess, oncelog

def test_recovers(kafka):
    kafka.fault("kill node=1")
    kafka.end_faults()
    kafka.end_faults()
    subprocess.run([oncelog.BINARY, "produce", "orders", "-b", kafka.bootstrap], input=b"late", check=True)

def test_checks_nothing(kafka):
    kafka.fault("kill node=1")
    kafka.end_faults()
"""
    )
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.fnmatch_lines(["*_ test_checks_nothing _*", "*no client has ever connected*"])


def test_a_program_shows_a_note_although_warnings_are_errors(pytester: pytest.Pytester) -> None:
    pytester.makefile(".jsonl", idle=IDLE)
    program = "import oncelog\nwith oncelog.start('--fixture=idle.jsonl') as k: k.wait_for('billing', topic='orders')"
    result = pytester.run(sys.executable, "-W", "error", "-c", program)
    assert result.ret == 0
    result.stderr.fnmatch_lines(["<string>:2: RuntimeWarning: oncelog: the wait has checked nothing*"])


def test_a_check_of_nothing_fails(kafka: oncelog.Broker) -> None:
    kafka.reset(fixture="shop.jsonl")
    with pytest.raises(RuntimeError, match="did you mean receipts"):
        kafka.records("reciepts")
    with pytest.raises(TimeoutError, match="group billing does not exist"):
        kafka.wait_for("billing", topic="receipts", timeout=2)


@pytest.mark.filterwarnings("error")
def test_a_count_hides_no_record(kafka: oncelog.Broker) -> None:
    kafka.reset(fixture="shop.jsonl")
    assert len(kafka.records("orders", 1)) == 2


def test_waits_for_both_members_and_a_topic(kafka: oncelog.Broker) -> None:
    kafka.reset(fixture="shop.jsonl")
    with pytest.raises(TimeoutError, match="billing"):
        kafka.wait_for("billing", topic="receipts", members=1, timeout=2)  # the topic is empty
    with subprocess.Popen([sys.executable, "billing.py", kafka.bootstrap]) as service:
        try:
            kafka.wait_for("billing", topic="orders", members=1)
            with pytest.raises(TimeoutError, match="billing"):
                kafka.wait_for("billing", topic="receipts", members=1, timeout=2)  # the group does not read it
        finally:
            service.kill()


def test_a_record_after_the_last_read_has_a_note(recwarn: pytest.WarningsRecorder) -> None:
    with oncelog.start("--topic", "orders") as kafka:
        assert kafka.records("orders") == []
        subprocess.run([oncelog.BINARY, "produce", "orders", "-b", kafka.bootstrap], input=b"late\n", check=True)
    assert "since the test last read" in str(recwarn.pop(RuntimeWarning).message)


def test_input_after_the_last_wait_has_a_note(recwarn: pytest.WarningsRecorder, pytester: pytest.Pytester) -> None:
    with oncelog.start("--fixture", str(pytester.makefile(".jsonl", idle=IDLE))) as kafka:
        kafka.wait_for("billing", topic="orders")
        subprocess.run([oncelog.BINARY, "produce", "orders", "-b", kafka.bootstrap], input=b"late\n", check=True)
    assert "the input orders grew" in str(recwarn[-1].message)


def test_a_clear_shows_its_notes_although_warnings_are_errors(pytester: pytest.Pytester) -> None:
    program = """
import subprocess, confluent_kafka, oncelog
with oncelog.start("--fixture", "behind.jsonl") as kafka:
    settings = {"bootstrap.servers": kafka.bootstrap, "group.id": "billing", "enable.auto.commit": False}
    member = confluent_kafka.Consumer(settings)
    member.subscribe(["orders"])
    assert member.poll(60).value() == b"a"
    assert len(kafka.records("orders")) == 1
    subprocess.run([oncelog.BINARY, "produce", "orders", "-b", kafka.bootstrap], input=b"late", check=True)
    kafka.clear()
    member.close()
    kafka.send("orders", "next")
    assert [(record.offset, record.value) for record in kafka.records("orders")] == [(2, b"next")]
"""
    lines = [
        '{"topic": "orders", "value": "a"}',
        '{"group": "billing", "topic": "orders", "partition": 0, "offset": 0}',
    ]
    pytester.makefile(".jsonl", behind="\n".join(lines))
    result = pytester.run(sys.executable, "-W", "error", "-c", program)
    assert result.ret == 0
    result.stderr.fnmatch_lines(["*since the test last read*", "<string>:10: RuntimeWarning: oncelog: *billing*"])
