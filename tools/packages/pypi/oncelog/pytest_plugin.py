"""The pytest fixture, and the hooks that end faults and services with the test or the fixture that has added them."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from functools import partial
from typing import Any
from unittest import TestCase

import pytest

from oncelog import Broker, _faults, _problems, _pytest_report, _reads, _runners, start

# The rules of fixtures that serve several tests.
_shared: set[_faults.Rule] = set()


@pytest.fixture
def kafka(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """Run an empty broker for this test. If the test fails, pytest shows the problems that the broker has found."""
    for mark in request.node.iter_markers("oncelog"):
        if mark.kwargs:
            pytest.fail(
                f"@pytest.mark.oncelog takes no keyword arguments, such as {next(iter(mark.kwargs))}: "
                'write @pytest.mark.oncelog("--brokers", "3")',
                pytrace=False,
            )
    with start(*_flags_of(request.node)) as broker:
        yield broker


def _flags_of(item: pytest.Item) -> list[str]:
    marks = reversed(list(item.iter_markers("oncelog")))  # the test's own flags come last, and win
    return [flag for mark in marks for flag in mark.args]


@pytest.hookimpl(specname="pytest_runtest_setup", trylast=True)
def pytest_check_flags(item: pytest.Item) -> None:
    """Fail a test whose flags are ignored, because a fixture ``kafka`` of the project has started its broker."""
    if "kafka" not in getattr(item, "fixturenames", ()):
        return
    sources = [source for source in _problems.running if source.fixture == "kafka"]
    missing = [flag for flag in _flags_of(item) if not any(flag in source.flags for source in sources)]
    if sources and missing:
        pytest.fail(
            f"@pytest.mark.oncelog has no effect: your own fixture kafka has started the broker without {missing}. "
            "Pass the flags to oncelog.start there, or give that fixture another name",
            pytrace=False,
        )


def pytest_configure(config: pytest.Config) -> None:
    """Declare the mark, and add the hooks that explain failed tests."""
    config.pluginmanager.register(_pytest_report)
    config.addinivalue_line("markers", "oncelog(*flags): flags of oncelog dev for the broker of the fixture kafka")
    outer, _runners.pytest_takes_rules = _runners.pytest_takes_rules, False  # a test can run pytest in its own process
    config.add_cleanup(lambda: setattr(_runners, "pytest_takes_rules", outer))
    _runners.displays.append(partial(_show, config))
    config.add_cleanup(partial(_runners.displays.remove, _runners.displays[-1]))


def _show(config: pytest.Config, line: str) -> None:
    """Show a line at once, although pytest captures the output of the test."""
    if not config.pluginmanager.has_plugin("terminalreporter"):
        return
    capture = config.pluginmanager.get_plugin("capturemanager")
    with capture.global_and_fixture_disabled() if capture else nullcontext():
        terminal = config.get_terminal_writer()
        terminal.write(f"\n{line}\n" if terminal.width_of_current_line else f"{line}\n", flush=True)


@contextmanager
def _scope(add_finalizer: Callable[[Callable[[], None]], None]) -> Iterator[None]:
    """Let a finalizer end the services that are started in the block."""
    _runners.pytest_scopes.append(ExitStack())
    add_finalizer(_runners.pytest_scopes[-1].close)
    try:
        yield
    finally:
        _runners.pytest_scopes.pop()


@pytest.hookimpl(specname="pytest_runtest_setup", hookwrapper=True, tryfirst=True)
def pytest_take_rules() -> Iterator[None]:
    """Accept rules from now until the teardown."""
    _runners.pytest_takes_rules = True
    yield


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(fixturedef: "pytest.FixtureDef[Any]") -> Iterator[None]:  # noqa: UP037 (pytest 7 lacks it)
    """Let the rules of a fixture for several tests last until that fixture ends, and the services of any fixture."""
    before = _faults.active()
    with _scope(fixturedef.addfinalizer):
        yield
    added = [rule for rule in _faults.active() if rule not in before and rule not in _shared]
    if added and fixturedef.scope != "function":
        _shared.update(added)
        fixturedef.addfinalizer(lambda: _faults.check(added))


@pytest.hookimpl(specname="pytest_runtest_call", hookwrapper=True)
def pytest_own_services(item: pytest.Item) -> Iterator[None]:
    """End the services of a test's body after its report, and before its fixtures."""
    with _scope(item.addfinalizer):
        yield


@pytest.hookimpl(specname="pytest_runtest_call", tryfirst=True)
def pytest_follow_unittest(item: pytest.Item) -> None:
    """End the rules of fixtures before the tearDown of unittest, which pytest runs as a part of the test."""
    case = getattr(item, "instance", None)
    if isinstance(case, TestCase) and (rules := _of_test()):
        _runners.at_end_of_body(case, lambda: _faults.end(rules))


@pytest.hookimpl(trylast=True)
def pytest_runtest_call() -> None:
    """Fail a test whose fault has not happened. pytest calls this after the test, if that has passed."""
    __tracebackhide__ = True
    _faults.check(_of_test())


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Iterator[None]:
    """End the rules of a test that has failed or was skipped."""
    _runners.pytest_takes_rules = False
    problems = _faults.end(_of_test())
    yield
    if problems:
        item.add_report_section("teardown", "oncelog", "\n".join(problems))
    _reads.end()


def pytest_keyboard_interrupt() -> None:
    """End all rules without a verdict, because an interrupted test has had no time to meet its fault."""
    _faults.end(_faults.active())


def _of_test() -> list[_faults.Rule]:
    return [rule for rule in _faults.active() if rule not in _shared]
