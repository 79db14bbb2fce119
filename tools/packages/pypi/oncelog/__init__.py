"""A Kafka-compatible broker for your tests, without Docker."""

import json
import math
import os
import re
import subprocess
import sys
import time
import warnings
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import datetime
from os import PathLike
from pathlib import Path

from oncelog import _faults, _problems, _process, _reads, _rounds, _runners, _send, _service
from oncelog._send import JSON
from oncelog.api import Record, _cleanup_timeout, ask, records_of

__all__ = ["JSON", "Broker", "Record", "start"]
__tracebackhide__ = True  # pytest ends a traceback at the line of the test

BINARY = Path(__file__).with_name("oncelog.exe" if sys.platform == "win32" else "oncelog")

# The proxy that injects faults needs the page, and it would change what these flags set up.
_WITHOUT_FAULTS = re.compile(r"--(headless|tls|user|config)(=|$)|-c|.*listeners *=")


@dataclass(frozen=True)
class Broker:
    """A running broker.

    Wait methods return once their condition holds. After ``timeout`` seconds, they raise a TimeoutError that describes
    the unmet condition. They block, so in a coroutine call them through ``asyncio.to_thread``.
    """

    bootstrap: str
    """The bootstrap servers: host:port, or for a cluster a comma-separated list."""
    console: str
    """The URL of the web console. It is empty with ``--headless``."""
    pid: int
    """The broker's process id."""
    _registry: str | None = field(default=None, repr=False)

    @property
    def schema_registry(self) -> str:
        """The URL of the schema registry, which the flags ``--schema-registry`` and ``--schema`` start."""
        if self._registry is None:
            raise RuntimeError(
                'this broker has no schema registry: use oncelog.start("--schema-registry"), '
                'or @pytest.mark.oncelog("--schema-registry") on the test'
            )
        return self._registry

    def send(
        self,
        topic: str,
        *values: object,
        key: object = None,
        headers: _send.Headers | None = None,
        partition: int | None = None,
        timestamp: datetime | int | None = None,
    ) -> None:
        """Write one record for each value, and wait until all are acknowledged.

        A value or key is text, bytes or None. Anything else is JSON, and is encoded with the topic's schema if it has
        one. A Decimal is a number with all its digits. The keyword arguments apply to all records.
        A missing topic is created. Fault rules for requests do not apply to these writes.
        """
        if key is not None and not values:
            raise TypeError("a record needs a value, which is None for a tombstone")
        shared = {
            "topic": topic,
            "partition": partition,
            "headers_base64": _send.headers_of(headers or ()),
            **_send.fields_of("key", key),
            **_send.timestamp_of(timestamp),
        }
        ask(self.console, "POST", "/api/send", _send.body_of(shared, values))

    def run(
        self,
        *command: str | PathLike[str],
        env: Mapping[str, str | PathLike[str]] | None = None,
        cwd: str | PathLike[str] | None = None,
    ) -> None:
        """Start the service under test. It ends with the test or fixture that calls this, or else with the broker.

        The service gets the broker's address in KAFKA_BOOTSTRAP_SERVERS, and in place of ``{brokers}`` in its arguments
        and in ``env``, which adds to the inherited variables. Its output goes to standard error.
        Each wait allows 300 s for a start, and raises a RuntimeError at once if the service has ended.
        A rule with ``then=crash`` kills the service and its children, and starts it again.
        """
        _service.run(BINARY, self.console, command, env or {}, cwd)

    def each_fault(
        self, send: Callable[[int], object], check: Callable[[int], object], *, skip: Iterable[str] = ()
    ) -> None:
        """Take the service through each fault that its requests allow. Raise an AssertionError at the first failure.

        Each round calls ``send`` with its number, which begins at 0, waits until idle, and calls ``check``. ``send``
        must use this broker's ``send``. ``check`` asserts the results of all rounds so far, and is repeated for up to
        40 s if it fails. The faults are lost responses, rejected writes, redeliveries and, after ``run``, crashes.
        ``skip`` has the names of faults to leave out, and the variable ONCELOG_FAULT selects a single one.
        """
        options = {"skip": [skip] if isinstance(skip, str) else list(skip), "only": os.environ.get("ONCELOG_FAULT", "")}
        step = json.loads(
            ask(self.console, "POST", "/api/rounds", json.dumps(options).encode(), socket_timeout=math.inf)
        )
        path = f"/api/rounds/{step['id']}"
        failure = None
        try:
            while True:
                if progress := step.get("progress"):
                    _runners.displays[-1](f"oncelog: {progress}")
                if step["do"] in {"pass", "fail"}:
                    break
                if step["do"] != "poll":
                    failure = _rounds.call(step["do"], send if step["do"] == "send" else check, step["round"])
                step = json.loads(ask(self.console, "POST", path, _rounds.outcome_of(failure), socket_timeout=math.inf))
        except BaseException:
            with suppress(OSError, RuntimeError):  # the error that has ended the rounds says more
                ask(self.console, "DELETE", path, socket_timeout=5)
            raise
        if step["do"] != "pass":
            raise AssertionError(step["report"]) from failure

    def fault(self, rule: str) -> None:
        """Inject a fault, such as ``lose-response api=Produce topic=receipts``, until the test's body ends.

        The test fails if the fault has not happened by then. Call it in a test or in its setup.
        Without pytest or unittest, the fault lasts until the end of ``oncelog.start``, which checks it.
        The rules are described in https://github.com/oncelog/oncelog/blob/main/docs/reference/faults.md.
        """
        _faults.add(self.console, rule)

    def end_faults(self) -> None:
        """End this broker's faults now, so that a killed broker runs again. Fail if one has not happened."""
        _faults.check([rule for rule in _faults.active() if rule.console == self.console], early=True)

    def wait_until_idle(self, *, timeout: float = 60) -> None:
        """Wait until the service has done all its work.

        That is when a group has committed each record of ``send``, no group has records left, no transaction or faulted
        request is open, and nothing has happened for 1.5 s. The wait fails early if a group has skipped a record.
        The broker's flags ``--set oncelog.idle.quiet.ms=6000`` and ``--set oncelog.idle.ignore=NAME`` set the quiet
        period, and the groups and topics that are not part of the work.
        """
        ask(self.console, "GET", "/api/wait/idle", timeout=timeout)
        _reads.add(self.console, "")

    def wait_for(
        self, group: str, *, topic: str | None = None, members: int | None = None, timeout: float = 30
    ) -> None:
        """Wait until a consumer group has read all records that are in ``topic`` now, or has that many ``members``.

        The wait for members also waits until they fetch their partitions, so that they receive the next record. If a
        member has not fetched after 5 to 12 s, the method returns, and a RuntimeWarning names the member.
        """
        if members and topic is not None:  # two requests, because -W error applies only to the notes of the first
            deadline = time.monotonic() + timeout
            ask(self.console, "GET", "/api/wait/group", timeout=timeout, group=group, members=members)
            members, timeout = None, max(deadline - time.monotonic(), 0.1)
        ask(self.console, "GET", "/api/wait/group", timeout=timeout, group=group, topic=topic, members=members)
        if topic is not None:
            _reads.add(self.console, topic)

    def wait_for_transaction(self, transactional_id: str, *, timeout: float = 30) -> bool:
        """Wait until the id's newest transaction has ended and no longer blocks consumers.

        Return whether it was committed.
        """
        answer = ask(self.console, "GET", "/api/wait/transaction", timeout=timeout, id=transactional_id)
        return bool(json.loads(answer)["committed"])

    def wait_for_hit(self, rule: str, *, timeout: float = 30) -> None:
        """Wait until a rule has hit, so that the test can act at that step of its service.

        ``rule`` is the text that was passed to ``fault``.
        """
        ask(self.console, "GET", "/api/wait/hit", timeout=timeout, rule=rule)

    def records(self, topic: str, count: int = 0, *, timeout: float = 30) -> list[Record]:
        """Return the records of a topic that a ``read_committed`` consumer gets.

        With a count, first wait until there are that many, and return all that are there. Without one, raise a
        RuntimeError if the topic does not exist. An open transaction delays the call by up to 2 s, or until the timeout
        if committed records lie behind it. While the test has a fault, the call also waits for the connected groups and
        for the quiet period of ``wait_until_idle``.
        """
        response = ask(self.console, "GET", "/api/wait/records", timeout=timeout, topic=topic, count=count)
        _reads.add(self.console, topic)
        return records_of(response)

    def clock(self, by: str) -> None:
        """Advance the broker's clock by a duration such as ``1h`` or ``8d``.

        Records, offsets and transactions expire accordingly. A reset sets the clock back.
        """
        ask(self.console, "POST", "/api/clock", json.dumps({"by": by}).encode())

    def clear(self) -> None:
        """Delete the records of all topics, for the next test of an application that keeps running.

        Topics, schemas, groups, producers, faults and the clock stay, and offsets go on.
        A RuntimeWarning names each group that is behind, and each open transaction.
        """
        _problems.before_reset(self.console)
        _reads.end(self.console)  # while the records that the test has missed are still there
        ask(self.console, "POST", "/api/clear")

    def reset(self, *, fixture: str | PathLike[str] | None = None) -> None:
        """Delete all topics, groups, transactions and faults. Then load the fixture, if one is given.

        The topics of ``--topic`` and the schemas of ``--schema`` return.
        A fixture is a file with topics, records and group offsets, as ``oncelog save`` writes it.
        """
        _problems.before_reset(self.console)
        if fixture is None:
            ask(self.console, "POST", "/api/reset")
        else:  # with keep_times, the broker refuses an empty file
            ask(self.console, "POST", "/api/reset", _read_fixture(fixture), keep_times="false")


def _read_fixture(name: str | PathLike[str]) -> bytes:
    """Read a file or a pipe, but no more of it than the broker accepts."""
    max_mb = 64
    with Path(name).open("rb") as file:
        content = file.read((max_mb << 20) + 1)
    if len(content) > max_mb << 20:
        raise RuntimeError(
            f"{name}: a fixture can have at most {max_mb} MB: write further records with oncelog produce --input json"
        )
    return content


@contextmanager
def start(*flags: str) -> Iterator[Broker]:
    """Run an empty broker on free ports until the block ends.

    The flags are those of ``oncelog dev``, such as ``"--topic", "orders:3"``. The broker logs to standard error.
    It also stops if this process dies, because that closes its standard input. Ctrl-C does not reach it.
    """
    for flag in flags:
        if not isinstance(flag, str | bytes | PathLike):
            raise TypeError(f'each flag must be a string of its own, as in ("--brokers", "3"), not {flag!r}')
    faults = [] if any(_WITHOUT_FAULTS.match(str(flag)) for flag in flags) else ["--faults"]
    command = [str(BINARY), "dev", "--until-eof", "--isolated", "--port", "0", "-o", "json", *faults, *flags]
    with _process.run(command) as process:
        broker = _await_banner(process)
        try:
            with _problems.of_broker(broker.bootstrap, broker.console, flags), _faults.of_broker(broker.console):
                yield broker
        finally:
            _reads.end(broker.console)
            _service.end(broker.console)
            if _cleanup_timeout(broker.console):
                process.kill()


def _await_banner(process: subprocess.Popen[bytes]) -> Broker:
    """Wait until the broker prints its addresses, which it does when it is ready."""
    assert process.stdout
    banner = process.stdout.readline()
    if not banner:
        raise RuntimeError(f"oncelog did not start (exit code {process.wait()}); see its standard error")
    content = json.loads(banner)
    for warning in content.get("warnings", []):
        warnings.warn(f"oncelog: {warning}", RuntimeWarning, stacklevel=4)  # at the caller's "with"
    return Broker(content["bootstrap"], content.get("console", ""), content["pid"], content.get("schema_registry"))
