"""The pytest hooks that add the brokers' problems to the report of a failed test."""

from collections.abc import Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from oncelog import _problems
from oncelog._problems import Source


class _Test:
    """The brokers of one test."""

    def __init__(self, item: pytest.Item) -> None:
        self.item = item
        self.start = 0.0
        self.explained = False
        self.shared = set(_problems.running)
        self.stopped: dict[Source, str] = {}

    def save_problems(self, source: Source, error: BaseException) -> None:
        """Keep the problems of a broker that stops before pytest sees the error."""
        if isinstance(error, Exception | pytest.fail.Exception) and source not in self.shared:
            self.stopped[source] = source.problems()

    def problems(self) -> dict[Source, str]:
        """Return the problems of each broker, except those of fixtures that the test does not use."""
        request = getattr(self.item, "_request", self.item)  # only the request lists those of getfixturevalue
        fixtures = {None, *getattr(request, "fixturenames", ())}
        sources = [source for source in _problems.running if source.fixture in fixtures]
        with ThreadPoolExecutor() as pool:  # so that the timeouts do not add up
            texts = pool.map(lambda source: source.problems(self.start if source in self.shared else None), sources)
        return self.stopped | dict(zip(sources, texts, strict=True))


_tests: dict[pytest.Item, _Test] = {}


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    """Follow the brokers of a test from its setup to its teardown."""
    test = _tests[item] = _Test(item)
    _problems.on_error.append(test.save_problems)
    yield
    _problems.on_error.remove(test.save_problems)
    del _tests[item]


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(fixturedef: "pytest.FixtureDef[Any]") -> Iterator[None]:
    """Record which brokers a fixture starts."""
    before = set(_problems.running)
    yield
    for source in set(_problems.running) - before:
        source.fixture = source.fixture or fixturedef.argname


@pytest.hookimpl(hookwrapper=True, tryfirst=True)  # the outermost wrapper sees the outcome of xfail
def pytest_runtest_makereport(item: pytest.Item, call: "pytest.CallInfo[None]") -> Generator[None, Any, None]:
    """Explain the first failure of a test, while its fixtures still run."""
    outcome = yield
    test = _tests.get(item)
    if test is None or outcome.excinfo:
        return
    if call.when == "setup":  # pytest's clock is real even if a test freezes the time
        test.start, test.explained = call.start, False
    report = outcome.get_result()
    if report.failed and not test.explained:
        test.explained = True
        _add_sections(report, test.problems())
    test.stopped.clear()


def _add_sections(report: "pytest.TestReport", problems: dict[Source, str]) -> None:
    for source, text in problems.items():
        heading = "oncelog" if len(problems) == 1 else f"oncelog {source.bootstrap}"
        if add_section := getattr(report.longrepr, "addsection", None):  # directly below the error, also in JUnit XML
            add_section(heading, text)
        else:
            report.sections.append((heading, text))
