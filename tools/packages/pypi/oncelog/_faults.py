"""The fault rules that this process has added and not yet ended."""

import json
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from oncelog import _runners
from oncelog.api import _cleanup_timeout, ask


@dataclass(eq=False)
class Rule:
    """A rule of the broker whose page is at ``console``."""

    console: str
    id: str
    ended_early: bool = False
    """The rule is over, but is kept until its test ends, for a last check, such as whether a client has connected."""


_active: list[Rule] = []


def add(console: str, rule: str) -> None:
    """Add a rule to a broker, until the body of the current test ends."""
    __tracebackhide__ = True
    at_end = _runners.find_scope()
    response = ask(console, "POST", "/api/faults", json.dumps({"rule": rule}).encode(), test="true")
    added = Rule(console, json.loads(response)["id"])
    _active.append(added)
    at_end(lambda: end([added]))


def active() -> list[Rule]:
    """Return the rules of all brokers."""
    return list(_active)


def end(rules: Iterable[Rule], *, early: bool = False) -> list[str]:
    """End those of the rules that are still active. Return a message for each whose fault has not happened.

    With ``early``, their test goes on, and must end them again.
    """
    problems = []
    for rule in rules:
        if rule not in _active or (early and rule.ended_early):
            continue
        _active.remove(rule)
        path, timeout = f"/api/faults/{rule.id}/end", _cleanup_timeout(rule.console)
        try:
            ask(rule.console, "POST", path, socket_timeout=timeout, early="true" if early else None)
        except (RuntimeError, OSError) as error:
            problems.append(str(error))
            continue
        if early:
            rule.ended_early = True
            _active.append(rule)
    return problems


def check(rules: Iterable[Rule], *, early: bool = False) -> None:
    """End the rules, and raise an AssertionError if the fault of one has not happened."""
    __tracebackhide__ = True  # pytest then shows only the message
    _runners.verify(lambda: end(rules, early=early))


@contextmanager
def of_broker(console: str) -> Iterator[None]:
    """Check the rules of one broker when the block ends. If the block fails, only forget them: the broker ends, too."""
    try:
        yield
        check([rule for rule in _active if rule.console == console])
    finally:
        _active[:] = [rule for rule in _active if rule.console != console]
