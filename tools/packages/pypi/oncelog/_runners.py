"""What depends on the test runner: when a rule or a service ends, what a failure is, and where progress is shown."""

import sys
import threading
import traceback
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from types import FrameType
from typing import Any

from oncelog.api import _warn

type Check = Callable[[], list[str]]
"""Ends a rule, and returns the reasons why its test must fail."""

pytest_takes_rules: bool | None = None
"""Whether pytest is in the setup or the body of a test. It is None without oncelog's plugin, which ends such rules."""

pytest_scopes: list[ExitStack] = []
"""The cleanups of the test and the fixtures that pytest is running, innermost last."""

displays: list[Callable[[str], None]] = [lambda line: print(line, file=sys.stderr, flush=True)]
"""The last one shows a line of progress at once."""

_OUTSIDE_OF_TEST = "a fault ends with the body of its test, so add it in the test or in its setup"
_UNITTEST = {"unittest.case", "unittest.suite", "unittest.main"}


def find_scope() -> Callable[[Check], None]:
    """Return a function that runs a check when the current test's body, class or module ends.

    That function does nothing if pytest's plugin ends the rule, or if no test runner is running.
    Raise a RuntimeError if a runner is running, but nothing would end the rule.
    """
    __tracebackhide__ = True
    stack = _stack_of_runner()
    calls = _calls_of_unittest(stack)
    if run := calls.get("TestCase.run"):
        if not any(
            frame.f_back is run and frame.f_code.co_name in {"_callSetUp", "_callTestMethod"} for frame in stack
        ):
            raise RuntimeError(_OUTSIDE_OF_TEST)
        return partial(at_end_of_body, run.f_locals["self"])
    if pytest_takes_rules or (pytest_takes_rules is None and not stack):
        return lambda _: None
    if set_up := calls.get("TestSuite._handleClassSetUp"):
        return partial(set_up.f_locals["test"].addClassCleanup, verify)
    if "TestSuite._handleModuleFixture" in calls and "TestSuite._handleModuleTearDown" not in calls:
        return partial(sys.modules["unittest"].addModuleCleanup, verify)
    if pytest_takes_rules is None and not calls:
        raise RuntimeError("a fault ends with its test, which needs oncelog's plugin: run pytest with -p oncelog")
    raise RuntimeError(_OUTSIDE_OF_TEST)


def find_cleanup() -> Callable[[Callable[[], None]], object]:
    """Return a function that adds a cleanup to the current test, fixture, class or module.

    That function does nothing if no test runner is running. Raise a RuntimeError if nothing would run the cleanup.
    """
    __tracebackhide__ = True
    if pytest_scopes:
        return pytest_scopes[-1].callback
    stack = _stack_of_runner()
    calls = _calls_of_unittest(stack)
    if run := calls.get("TestCase.run"):
        return partial(run.f_locals["self"].addCleanup)
    if set_up := calls.get("TestSuite._handleClassSetUp"):
        return partial(set_up.f_locals["test"].addClassCleanup)
    if "TestSuite._handleModuleFixture" in calls:
        return partial(sys.modules["unittest"].addModuleCleanup)
    if not stack:
        return lambda _: None
    if pytest_takes_rules is None and not calls:
        raise RuntimeError("a service ends with its test, which needs oncelog's plugin: run pytest with -p oncelog")
    raise RuntimeError("a service ends with its test, so run it in the test or in its setup")


def is_failure(error: BaseException) -> bool:
    """Return whether an error is a failed assertion or an ordinary exception, and no skip, interrupt or timeout."""
    if any(_module(frame) == "pytest_timeout" for frame, _ in traceback.walk_tb(error.__traceback__)):
        return False
    name = type(error).__name__  # the runners need not be installed
    return name not in {"SkipTest", "Exit", "BdbQuit"} if isinstance(error, Exception) else name == "Failed"


def _calls_of_unittest(stack: list[FrameType]) -> dict[str, FrameType]:
    return {frame.f_code.co_qualname: frame for frame in reversed(stack) if _module(frame) in _UNITTEST}


def _stack_of_runner() -> list[FrameType]:
    """Return the frames of the thread that runs the tests, innermost first. The list is empty without a runner."""
    stacks = {thread: _stack(frame) for thread, frame in sys._current_frames().items()}
    runners = {thread: stack for thread, stack in stacks.items() if any(map(_is_of_runner, stack))}
    if threading.get_ident() in runners:
        return runners[threading.get_ident()]
    if len(runners) > 1 and pytest_takes_rules is None:
        raise RuntimeError("several tests are running; call fault and run in the thread of their test")
    return next(iter(runners.values()), [])


def _stack(frame: FrameType | None) -> list[FrameType]:
    frames = []
    while frame is not None:
        frames.append(frame)
        frame = frame.f_back
    return frames


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _is_of_runner(frame: FrameType) -> bool:
    return _module(frame) in _UNITTEST or _module(frame) == "_pytest.runner"


def at_end_of_body(case: Any, check: Check) -> None:  # noqa: ANN401 (it uses private attributes of TestCase)
    """Run a check before the teardown of a test of unittest, and fail the test if the check finds a problem."""
    if "_oncelog" not in vars(case):
        case._oncelog = _Case(case)
    case._oncelog.checks.append(check)


class _Case:
    """Overrides two methods of one TestCase until it ends, because unittest has no hook before the teardown."""

    def __init__(self, case: Any) -> None:  # noqa: ANN401
        self.case = case
        self.checks: list[Check] = []
        self.problems: list[str] = []
        self.body_ended = False
        case._callTearDown, case.doCleanups = self.tear_down, self.do_cleanups

    def end_body(self) -> None:
        self.body_ended = True
        while self.checks:
            self.problems += self.checks.pop(0)()

    def tear_down(self) -> None:
        self.end_body()
        type(self.case)._callTearDown(self.case)

    def do_cleanups(self) -> object:
        """Report the problems. Only here does unittest show whether the test has failed or was skipped."""
        outcome = self.case._outcome
        if self.body_ended or not outcome.success:  # otherwise the test itself has called doCleanups
            self.end_body()
            del self.case._oncelog, self.case._callTearDown, self.case.doCleanups
            if outcome.success and not outcome.expectedFailure:
                self.case.addCleanup(verify, lambda: self.problems)
            elif self.problems:
                _warn("\n".join(self.problems), may_fail=False)
        return type(self.case).doCleanups(self.case)


def verify(check: Check) -> None:
    """Run a check, and raise an AssertionError if it finds a problem."""
    __tracebackhide__ = True
    if problems := check():
        raise AssertionError("\n".join(problems))
