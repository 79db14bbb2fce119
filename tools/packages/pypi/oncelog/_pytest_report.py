"""The pytest hooks that add the brokers' problems to the report of a failed test."""

import sys
import time
from collections.abc import Callable, Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from oncelog import _problems
from oncelog._problems import Source


def _real_clock() -> Callable[[], float]:
    """Return a function for the Unix time that libraries such as time_machine and freezegun cannot move."""
    elapsed = time.perf_counter  # freezegun also replaces the attributes of modules, but not the variables of closures
    origin = time.time() - elapsed()
    return lambda: origin + elapsed()


_real_time = _real_clock()
# Seconds by which that clock may drift from the system's. A larger difference shows that a test has moved the time.
_MAX_DRIFT = 1


class _Test:
    """The brokers of one test."""

    def __init__(self, item: pytest.Item) -> None:
        self.item = item
        self.start = 0.0
        self.explained = False
        self.shared = set(_problems.running)
        self.stopped: dict[Source, str] = {}
        self.reset: dict[Source, tuple[BaseException, str]] = {}

    def begin(self) -> None:
        """Record that the setup begins."""
        real, system = _real_time(), time.time()
        self.start, self.explained = system if abs(system - real) < _MAX_DRIFT else real, False

    def problems_of(self, source: Source) -> str:
        """Return the problems that a broker has found during this test."""
        return source.problems(self.start if source in self.shared else None)

    def save_before_reset(self, source: Source) -> None:
        """Keep the problems of a broker that is reset before pytest sees the error, as in finally or tearDown."""
        of_unittest = getattr(self.item, "_excinfo", None)
        error = of_unittest[0].value if of_unittest else sys.exc_info()[1]
        if error is not None and self.reset.get(source, (None, ""))[0] is not error:
            self.reset[source] = error, self.problems_of(source)

    def save_problems(self, source: Source, error: BaseException) -> None:
        """Keep the problems of a broker that stops before pytest sees the error."""
        if isinstance(error, Exception | pytest.fail.Exception) and source not in self.shared:
            self.stopped[source] = source.problems()

    def problems(self, error: BaseException | None) -> dict[Source, str]:
        """Return the problems of each broker, except those of fixtures that the test does not use."""
        request = getattr(self.item, "_request", self.item)  # only the request lists those of getfixturevalue
        fixtures = {None, *getattr(request, "fixturenames", ())}
        sources = [source for source in _problems.running if source.fixture in fixtures]
        with ThreadPoolExecutor() as pool:  # so that the timeouts do not add up
            texts = pool.map(self.problems_of, sources)
        before_reset = {source: text for source, (cause, text) in self.reset.items() if cause is error}
        return self.stopped | dict(zip(sources, texts, strict=True)) | before_reset


_tests: dict[pytest.Item, _Test] = {}


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    """Follow the brokers of a test from its setup to its teardown."""
    test = _tests[item] = _Test(item)
    _problems.on_error.append(test.save_problems)
    _problems.on_reset.append(test.save_before_reset)
    yield
    _problems.on_reset.remove(test.save_before_reset)
    _problems.on_error.remove(test.save_problems)
    del _tests[item]


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> Iterator[None]:
    """Begin the period of a test, also if a plugin runs it again."""
    if item in _tests:
        _tests[item].begin()
    yield


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(fixturedef: "pytest.FixtureDef[Any]") -> Iterator[None]:  # noqa: UP037 (pytest 7 lacks it)
    """Record which brokers a fixture starts."""
    before = set(_problems.running)
    yield
    for source in set(_problems.running) - before:
        source.fixture = source.fixture or fixturedef.argname


@pytest.hookimpl(hookwrapper=True, tryfirst=True)  # the outermost wrapper sees the outcome of xfail
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any]:
    """Explain the first failure of a test, while its fixtures still run."""
    outcome = yield
    test = _tests.get(item)
    if test is None or outcome.excinfo:
        return
    report = outcome.get_result()
    if report.failed and not test.explained:
        test.explained = True
        _add_sections(report, test.problems(call.excinfo.value if call.excinfo else None))
    test.stopped.clear()
    test.reset.clear()


def _add_sections(report: pytest.TestReport, problems: dict[Source, str]) -> None:
    for source, text in problems.items():
        heading = "oncelog" if len(problems) == 1 else f"oncelog {source.bootstrap}"
        if add_section := getattr(report.longrepr, "addsection", None):  # directly below the error, also in JUnit XML
            add_section(heading, text)
        else:
            report.sections.append((heading, text))
