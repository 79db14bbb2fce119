"""Tests of how pytest explains a failed test."""

import socket
from xml.etree import ElementTree

import pytest

from oncelog import _problems

pytest_plugins = ["pytester"]

TESTS = """
import os, signal, subprocess, oncelog, pytest

@pytest.fixture(scope="session")
def shared():
    with oncelog.start() as broker:
        yield broker

def duplicate(kafka, topic):
    kafka.fault(f"lose-response api=Produce topic={topic}")
    command = [oncelog.BINARY, "produce", topic, "--no-idempotence", "-b", kafka.bootstrap]
    subprocess.run(command, input=b"one", check=True)
    assert len(kafka.records(topic)) == 1

def test_own(kafka):
    duplicate(kafka, "own")

def test_block():
    with oncelog.start() as kafka:
        duplicate(kafka, "block")

@pytest.mark.xfail
def test_earlier(shared):
    duplicate(shared, "earlier")

@pytest.fixture
def broken(request):
    duplicate(request.getfixturevalue("shared"), "setup")

def test_setup(broken):
    pass

def test_healthy(shared):
    assert 1 == 2

def test_unrelated():
    assert 1 == 2

def test_dead(kafka):
    os.kill(kafka.pid, signal.SIGKILL)
    assert 1 == 2

def test_timeout(kafka):
    kafka.records("receipts", 1, timeout=0.2)

def test_passes(kafka, shared, monkeypatch):
    monkeypatch.setattr(oncelog._problems, "ask", lambda *_, **__: os._exit(1))
"""


def test_a_failed_test_shows_its_own_problems(pytester):
    pytester.makepyfile(TESTS)
    result = pytester.runpytest_subprocess("-W", "error", "-n", "1", "--junitxml=report.xml")
    result.assert_outcomes(passed=1, xfailed=1, failed=6, errors=1)
    result.stdout.fnmatch_lines(["E *assert 2 == 1", "*- oncelog -*", "*own-0*duplicate*"])
    result.stdout.no_fnmatch_line('*"level":"INFO"*')
    failures, problems = {}, {}
    for case in ElementTree.parse(pytester.path / "report.xml").iter("testcase"):
        name = case.get("name").removeprefix("test_")
        failures[name], _, section = "".join(case.itertext()).partition("- oncelog -")
        problems[name] = section.lstrip("-\n")
    for name in ["own", "block", "setup"]:
        assert f"{name}-0" in problems[name]
        assert "earlier-0" not in problems[name]
    assert problems["healthy"].startswith("During this test:")
    assert "written by" not in problems["healthy"]
    assert "could not" not in problems["healthy"]
    assert problems["unrelated"] == problems["earlier"] == ""
    assert "assert 1 == 2" in failures["dead"]
    assert problems["dead"].startswith("could not get")
    assert "TimeoutError" in failures["timeout"]
    assert "site-packages" not in failures["timeout"]


EARLY_RESETS = """
import time, unittest

def test_start(shared):
    pass

def test_finally(shared):
    try:
        duplicate(shared, "finally")
    finally:
        shared.reset()

class TestWithUnittest(unittest.TestCase):
    @pytest.fixture(autouse=True)
    def broker(self, shared):
        self.kafka = shared

    def tearDown(self):
        self.kafka.reset()

    def test_teardown(self):
        duplicate(self.kafka, "teardown")

def test_handled(shared):
    try:
        duplicate(shared, "earlier")
    except AssertionError:
        shared.reset()
    duplicate(shared, "handled")

class TestInTheFuture:
    @pytest.fixture(scope="class", autouse=True)
    @staticmethod
    def travel():
        with pytest.MonkeyPatch.context() as patch:  # time_machine moves pytest's clock too
            for module in time, __import__("_pytest").timing:
                patch.setattr(module, "time", lambda: 4e9)
            yield

    def test_first(self):
        pass

    def test_future(self, shared):
        duplicate(shared, "future")
"""


@pytest.mark.parametrize("method", ["reset", "clear"])
def test_a_failed_test_shows_its_whole_period(pytester, method):
    pytester.makepyfile(TESTS.partition("def test_own")[0] + EARLY_RESETS.replace(".reset()", f".{method}()"))
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=2, failed=4)
    for topic in ["finally", "teardown", "handled", "future"]:
        result.stdout.fnmatch_lines([f"*test_{topic} _*", "*- oncelog -*", f"{topic}-0*duplicate*"])


def test_a_broker_that_does_not_respond_gives_one_line(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(_problems, "_TIMEOUT", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        source = _problems.Source("", f"http://127.0.0.1:{silent.getsockname()[1]}")
        assert source.problems() == "could not get the broker's list of problems: timed out"


def test_a_frozen_broker_does_not_hold_back_a_failure(pytester):
    pytester.makepyfile("""
        import os, signal, oncelog

        def test_frozen(kafka, monkeypatch):
            monkeypatch.setattr(oncelog._problems, "_TIMEOUT", 0.1)
            kafka.fault("drop api=Produce topic=orders")
            kafka.send("orders", "a")
            kafka.records("orders")
            os.kill(kafka.pid, signal.SIGSTOP)
            os.waitpid(kafka.pid, os.WUNTRACED)
            assert 1 == 2
    """)
    result = pytester.runpytest_subprocess(timeout=25)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["E *assert 1 == 2", "*could not get*timed out"])


def test_ctrl_c_does_not_judge_a_fault(pytester):
    pytester.makepyfile("""
        def test_interrupted(kafka):
            kafka.fault("drop api=Produce topic=orders")
            raise KeyboardInterrupt
    """)
    result = pytester.runpytest_subprocess()
    assert result.ret == pytest.ExitCode.INTERRUPTED
    assert "never happened" not in result.stdout.str() + result.stderr.str()
