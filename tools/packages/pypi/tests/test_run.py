"""Tests of run: what the service gets, how its end is reported, and that none of its processes is left."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import family
import pytest

import oncelog

pytest_plugins = ["pytester"]


@pytest.fixture
def project(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(Path(family.__file__).parent), prepend=os.pathsep)
    return pytester


@pytest.mark.parametrize("flags", [[], ["--user", "alice:secret"]])
def test_a_wait_fails_with_the_exit_code_and_the_output(flags, tmp_path):
    script = 'echo "$KAFKA_BOOTSTRAP_SERVERS $1 $OWN $FILE"; ls; exit 7'
    (tmp_path / "marker").touch()
    with oncelog.start(*flags) as kafka:
        kafka.run("sh", "-c", script, "sh", "{brokers}", env={"OWN": "a={brokers},b", "FILE": tmp_path}, cwd=tmp_path)
        with pytest.raises(RuntimeError, match="exit code 7") as failure:
            kafka.wait_until_idle()
    assert f"{kafka.bootstrap} {kafka.bootstrap} a={kafka.bootstrap},b {tmp_path}" in str(failure.value)
    assert "marker" in str(failure.value)


def test_the_process_list_shows_no_secret():
    with oncelog.start("--user", "alice:secret") as kafka:
        kafka.run("sh", "-c", "ps -ww -o args= -p $PPID; exit 1", env={"PASSWORD": "swordfish"})
        with pytest.raises(RuntimeError, match="--env=PASSWORD") as failure:
            kafka.wait_until_idle()
    assert "swordfish" not in str(failure.value)
    assert kafka.console.split("token=")[1] not in str(failure.value)


def test_a_wrong_command_is_refused(kafka):
    with pytest.raises(RuntimeError, match=r"cannot start the service: .*no-such-program"):
        kafka.run("no-such-program")
    with pytest.raises(RuntimeError, match="each of its arguments separately"):
        kafka.run("python service.py")
    with pytest.raises(RuntimeError, match="no-such-directory"):
        kafka.run("true", cwd="no-such-directory")
    with pytest.raises(TypeError, match="must be a string or a path"):
        kafka.run(["python", "service.py"])
    with pytest.raises(TypeError, match="needs a program"):
        kafka.run()
    with oncelog.start("--headless") as headless, pytest.raises(RuntimeError, match="without --headless"):
        headless.run("true")


def test_only_the_broker_limits_a_wait_while_a_service_runs(monkeypatch):
    timeouts = []
    connect = oncelog.api.HTTPConnection
    monkeypatch.setattr(
        oncelog.api, "HTTPConnection", lambda host, timeout: timeouts.append(timeout) or connect(host, timeout=timeout)
    )
    with oncelog.start("--topic", "orders") as kafka:
        kafka.records("orders", timeout=20)
        kafka.run("sleep", "600")
        kafka.records("orders", timeout=20)
        assert timeouts == [30, None]


PYTEST = """
import os, signal, unittest, family, oncelog, pytest

@pytest.fixture(scope="session")
def kafka():
    with oncelog.start() as broker:
        yield broker

@pytest.fixture
def service(kafka):
    family.start(kafka, "fixture")
    yield
    assert family.alive("fixture") and not family.alive("body")

def test_passes(kafka, service):
    family.start(kafka, "body")

def test_fails(kafka):
    assert not family.alive("fixture")
    family.start(kafka, "fails")
    raise ValueError("on purpose")

def test_times_out(kafka):
    assert not family.alive("fails")
    family.start(kafka, "times-out")
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail("timeout on purpose"))
    signal.setitimer(signal.ITIMER_REAL, 0.2)
    kafka.wait_until_idle()

class TestShared:
    @pytest.fixture(scope="class", autouse=True)
    @staticmethod
    def shared(kafka):
        assert not family.alive("times-out")
        family.start(kafka, "class")

    def test_first(self): pass
    def test_second(self): assert len(family.alive("class")) == 4

def test_last(kafka, request):
    assert not family.alive("class")
    request.addfinalizer(lambda: pytest.raises(RuntimeError, kafka.run, "true").match("in the test or in its setup"))
"""


def test_a_service_ends_with_its_test_or_fixture(project):
    project.makepyfile(test_shop=PYTEST)
    result = project.runpytest_subprocess()
    result.assert_outcomes(passed=4, failed=2)
    result.stdout.fnmatch_lines(["E * ValueError: on purpose", "E * Failed: timeout on purpose"])


UNITTEST = """
import unittest, family, oncelog

def setUpModule():
    unittest.addModuleCleanup(lambda: print("left of the module:", family.alive("module")))
    family.start(broker, "module")

class A(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        family.start(broker, "class")

    def test_1_fails(self):
        family.start(broker, "fails")
        raise ValueError("on purpose")

    def test_2(self):
        assert not family.alive("fails") and family.alive("class")

class B(unittest.IsolatedAsyncioTestCase):
    async def test_1(self):
        assert not family.alive("class")
        family.start(broker, "coroutine")

    def test_2(self):
        assert not family.alive("coroutine") and family.alive("module")

with oncelog.start() as broker:
    result = unittest.main(exit=False).result
    print(result.testsRun, "tests;", [text.splitlines()[-1] for _, text in result.errors + result.failures])
    family.start(broker, "script")
print("left of the script:", family.alive("script"))
"""


def test_a_service_ends_with_its_case_class_module_or_script(project):
    result = project.runpython(project.makepyfile(UNITTEST))
    assert result.outlines == [
        "left of the module: []",
        "4 tests; ['ValueError: on purpose']",
        "left of the script: []",
    ]


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGINT])
def test_a_service_ends_with_a_runner_that_is_killed(project, how):
    project.makepyfile(
        test_shop=f"""
import os, signal, family, oncelog

def test_is_killed():
    signal.signal(signal.SIGINT, signal.default_int_handler)
    family.start(oncelog.Broker("", os.environ["CONSOLE"], 0), "killed")
    os.kill(os.getpid(), {how})
    signal.pause()
"""
    )
    with oncelog.start() as kafka:  # it outlives the runner, so its end cannot be what ends the service
        command = [sys.executable, "-m", "pytest", "-q"]
        runner = subprocess.run(command, env=os.environ | {"CONSOLE": kafka.console}, check=False)
        assert runner.returncode == (-how if how == signal.SIGKILL else pytest.ExitCode.INTERRUPTED)
        family.until(lambda: not family.alive("killed"))
