"""Tests of the loop of each_fault. A script stands in for the broker where the real rounds would take long."""

import json
import sys
import unittest

import pytest

import oncelog

pytest_plugins = ["pytester"]

BROKER = oncelog.Broker("", "unused", 0)


@pytest.fixture
def script(monkeypatch):
    """Return a function that sets the broker's instructions, and returns the list of the requests that it gets."""

    def play(*actions):
        requests, steps = [], iter(actions)

        def ask(_console, method, _path, body=b"{}", **_):
            requests.append(json.loads(body) if method == "POST" else method)
            return method == "POST" and json.dumps({"id": "a", "do": next(steps), "round": 0, "report": "the report"})

        monkeypatch.setattr(oncelog, "ask", ask)
        return requests

    return play


def raising(error):
    def function(_):
        raise error

    return function


def test_the_options_reach_the_broker(script, monkeypatch):
    monkeypatch.setenv("ONCELOG_FAULT", "crash before write a")
    requests = script("pass", "pass")
    BROKER.each_fault(print, print, skip="reject write a")
    BROKER.each_fault(print, print, skip=("reject write a",))
    assert requests == 2 * [{"skip": ["reject write a"], "only": "crash before write a"}]


@pytest.mark.parametrize(
    ("error", "text"),
    [
        (AssertionError("\x1b[91mlost\x1b[0m"), "AssertionError: lost"),
        (KeyError("id"), "KeyError: 'id'"),
        (pytest.fail.Exception("DID NOT RAISE"), "Failed: DID NOT RAISE"),
        (ValueError("long" * 1_000_000), "ValueError: longlong"),
    ],
    ids=["assertion", "exception", "fail", "long"],
)
def test_a_failed_check_reaches_the_broker_and_causes_the_failure(script, error, text):
    requests = script("send", "check", "fail")
    with pytest.raises(AssertionError, match=r"^the report$") as failure:
        BROKER.each_fault(print, raising(error))
    assert failure.value.__cause__ is error
    assert requests[1] == {}
    assert text in requests[2]["error"]
    assert len(requests[2]["error"]) <= 4000


def test_a_check_that_has_passed_since_is_no_cause(script):
    script("check", "check", "send", "fail")
    checks = iter([raising(AssertionError()), print])
    with pytest.raises(AssertionError, match="the report") as failure:
        BROKER.each_fault(print, lambda n: next(checks)(n))
    assert failure.value.__cause__ is None


@pytest.mark.parametrize(
    "kind", [KeyboardInterrupt, unittest.SkipTest, pytest.skip.Exception, pytest.xfail.Exception, pytest.exit.Exception]
)
def test_an_interrupt_or_a_skip_ends_the_rounds(script, kind):
    requests = script("check")
    with pytest.raises(kind):
        BROKER.each_fault(print, raising(kind("stop")))
    assert requests[1:] == ["DELETE"]


def test_the_timeout_of_pytest_timeout_ends_the_rounds(script):
    requests = script("check")
    handler = eval("lambda _: pytest.fail('Timeout')", {"__name__": "pytest_timeout", "pytest": pytest})
    with pytest.raises(pytest.fail.Exception, match="Timeout"):
        BROKER.each_fault(print, handler)
    assert requests[1:] == ["DELETE"]


async def coroutine(_):
    raise AssertionError


def generator(_):
    yield


async def async_generator(_):
    yield


@pytest.mark.parametrize("action", ["send", "check"])
@pytest.mark.parametrize("function", [coroutine, generator, async_generator, lambda n: coroutine(n)])
def test_a_function_whose_body_would_not_run_is_refused(script, action, function):
    script(action)
    with pytest.raises(TypeError, match=f"{action} must be a plain function"):
        BROKER.each_fault(function, function)


def test_a_check_that_returns_false_is_refused(script):
    script("check")
    with pytest.raises(TypeError, match=r"check\(0\) has returned False: it must assert"):
        BROKER.each_fault(print, lambda n: n == 1)


def test_a_service_that_exits_fails_the_rounds(kafka):
    kafka.run(sys.executable, "-c", "raise SystemExit('no database')")
    with pytest.raises(AssertionError, match=r"(?s)exit code 1.*no database"):
        kafka.each_fault(print, print)


def test_pytest_shows_the_progress_at_once_and_then_the_report(pytester):
    pytester.makepyfile(
        service="""
import sys, confluent_kafka

consumer = confluent_kafka.Consumer({"bootstrap.servers": sys.argv[1], "group.id": "billing"})
consumer.subscribe(["orders"])
while True:
    consumer.poll(1)
""",
        test_shop="""
import sys, pytest

@pytest.mark.oncelog("--topic", "orders", "--set", "oncelog.idle.quiet.ms=100")
def test_orders(kafka):
    kafka.run(sys.executable, "service.py", "{brokers}")
    kafka.each_fault(lambda n: 1 / n, print)
""",
    )
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        [
            "oncelog: round 0: no fault",
            "*= FAILURES =*",
            "E * ZeroDivisionError*",
            "E * AssertionError: each_fault has failed before its first fault.",
            "E * send(0) has failed: ZeroDivisionError*",
        ]
    )
