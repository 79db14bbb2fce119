"""A Kafka-compatible broker for your tests, without Docker."""

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from os import PathLike
from pathlib import Path

from oncelog.api import Record, ask, records_of

__all__ = ["Broker", "Record", "start"]

BINARY = Path(__file__).with_name("oncelog.exe" if sys.platform == "win32" else "oncelog")


@dataclass(frozen=True)
class Broker:
    """A running broker.

    What waits returns as soon as it is true. After ``timeout`` seconds, it raises a TimeoutError that says what is
    missing.
    """

    bootstrap: str
    """Where clients connect: host:port."""
    console: str
    """The web page that shows its records, groups and transactions."""
    pid: int
    """Its process id."""

    def wait_for(
        self, group: str, *, topic: str | None = None, members: int | None = None, timeout: float = 30
    ) -> None:
        """Wait until a consumer group has read all records that are in a topic now, or has a number of members.

        The members then fetch their partitions, so they receive the next record. If one has not fetched after 5 s,
        the method returns, and a RuntimeWarning names the member.
        """
        ask(self.console, "GET", "/api/wait/group", timeout=timeout, group=group, topic=topic, members=members)

    def wait_for_transaction(self, transactional_id: str, *, timeout: float = 30) -> bool:
        """Wait until the newest transaction has ended and consumers can read on. Return whether it was committed."""
        answer = ask(self.console, "GET", "/api/wait/transaction", timeout=timeout, id=transactional_id)
        return bool(json.loads(answer)["committed"])

    def records(self, topic: str, count: int = 0, *, timeout: float = 30) -> list[Record]:
        """Wait until a topic has so many committed records, and return them. Without a count, return those of now."""
        return records_of(ask(self.console, "GET", "/api/wait/records", timeout=timeout, topic=topic, count=count))

    def clock(self, by: str) -> None:
        """Let a time such as ``1h`` or ``8d`` go by at once: records, offsets and transactions expire.

        A reset sets the clock back.
        """
        ask(self.console, "POST", "/api/clock", json.dumps({"by": by}).encode())

    def reset(self, *, fixture: str | PathLike[str] | None = None) -> None:
        """Delete all topics, groups and transactions. Then start from a file, if one is given.

        ``oncelog save`` writes such a file, with topics, records and offsets of groups.
        """
        if fixture is None:
            ask(self.console, "POST", "/api/reset")
        else:  # with keep_times, the broker refuses an empty file
            ask(self.console, "POST", "/api/reset", Path(fixture).read_bytes(), keep_times="false")


@contextmanager
def start(*flags: str) -> Iterator[Broker]:
    """Run an empty broker on free ports until the block ends.

    The flags are those of ``oncelog dev``, such as ``"--topic", "orders:3"``. The broker logs to standard error.
    It also ends when this process dies, because its standard input ends then.
    """
    command = [str(BINARY), "dev", "--until-eof", "--port", "0", "-o", "json", *flags]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout
        banner = process.stdout.readline()  # comes when the broker is ready
        if not banner:
            raise RuntimeError(f"oncelog did not start (exit code {process.wait()}); standard error says why")
        content = json.loads(banner)
        yield Broker(content["bootstrap"], content["console"], content["pid"])
