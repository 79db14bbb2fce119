"""Checks that oncelog wait is never early, and that live consumers survive resets.

Java and librdkafka run in classic, KIP-848 and share groups, and kafka-python in a
classic group. Each kind of consumer has its own broker, and all kinds run in parallel,
beside busy processes. Waits alternate between the command and HTTP.

The script repeats each of two checks for many rounds:

1. It starts a consumer with latest while the previous one is still closing, waits for
   the member, writes to both partitions, and waits for the group.
2. It resets to a fixture of 1 to 8 records under one live consumer with earliest, and
   then waits and writes in the same way.

After each round, the consumer must have received exactly the expected records, each
once. A timeout, a note or a consumer that dies is a failure, too. A kind stops at its
first failure in each of the two checks.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import IO
from urllib.parse import urlsplit

HERE = Path(__file__).resolve().parent
KINDS = [
    "java-classic",
    "java-consumer",
    "java-share",
    "librdkafka-classic",
    "librdkafka-consumer",
    "librdkafka-share",
    "kafka-python-classic",
]
TIMEOUT = 30  # seconds for each wait
FIRST_TIMEOUT = 180  # a JVM on a busy machine is slow to start its first consumer
PIPE_DELAY = 3  # seconds until a line that a consumer has printed must have arrived
PARTITIONS = 2
TOPIC = {"topic": "orders", "partitions": PARTITIONS}
JAVA = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
JAVA += ["-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
BUSY = (
    "import os\nparent = os.getppid()\nwhile os.getppid() == parent: sum(range(9999))"
)


class Failure(Exception):
    """A wait was early, timed out or had a note, or a consumer died."""


@contextmanager
def started(command: list[str], log: IO[str]) -> Iterator[subprocess.Popen[str]]:
    pipe = subprocess.PIPE
    process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=log, text=True)
    try:
        yield process
    finally:
        process.terminate()
        process.wait()


class Consumers:
    """A process that runs consumers, such as Consumers.java or services.py."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process
        self.changed = threading.Condition()
        self.records: dict[str, list[str]] = defaultdict(list)
        self.deaths: dict[str, str] = {}
        self.open: set[str] = set()
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        assert self.process.stdout
        for line in self.process.stdout:
            group, event, text = line.rstrip("\n").split(" ", 2)
            with self.changed:
                if event == "died":
                    self.deaths[group] = text
                elif event == "closed":
                    self.open.discard(group)
                else:
                    self.records[group].append(text)
                self.changed.notify_all()

    def send(self, command: str, group: str, *words: str) -> None:
        with self.changed:
            if command == "start":
                self.open.add(group)
            print(command, group, *words, file=self.process.stdin, flush=True)

    def close(self, kind: str) -> None:
        """Close the consumers of a kind, so that none outlives its broker."""
        self.send("stop", kind)
        with self.changed:
            self.changed.wait_for(
                lambda: not any(group.startswith(kind) for group in self.open), TIMEOUT
            )

    def expect(self, group: str, values: list[str]) -> None:
        """Require that a consumer has received exactly these values since last time."""
        with self.changed:
            got = self.records[group]
            if not self.changed.wait_for(lambda: set(values) <= set(got), PIPE_DELAY):
                raise Failure(f"the wait was early: received {got}, not {values}")
            if sorted(got) != sorted(values):
                raise Failure(f"duplicates: received {got}, not {values}")
            got.clear()


@dataclass
class Trial:
    """One kind of consumer with its broker."""

    kind: str
    consumers: Consumers
    program: str
    bootstrap: str
    page: str

    def request(self, path: str, body: str | None = None) -> None:
        connection = HTTPConnection(self.page, timeout=2 * FIRST_TIMEOUT)
        try:
            connection.request("GET" if body is None else "POST", path, body)
            response = connection.getresponse()
            problem = response.getheader("Oncelog-Note")
            if response.status >= 300 or problem:
                raise Failure(problem or response.read().decode().strip())
        finally:
            connection.close()

    def wait(self, group: str, name: str, value: str, number: int) -> None:
        """Wait by HTTP in even rounds, and with the command in odd ones."""
        timeout = FIRST_TIMEOUT if (name, number) == ("members", 0) else TIMEOUT
        if number % 2 == 0:
            query = f"group={group}&{name}={value}&timeout={timeout}s"
            self.request(f"/api/wait/group?{query}")
            return
        command = [self.program, "wait", "group", group, f"--{name}={value}"]
        command += ["-b", self.bootstrap, f"--timeout={timeout}s"]
        result = subprocess.run(command, capture_output=True, text=True)
        if result.returncode != 0 or result.stderr:
            raise Failure(result.stderr.strip())

    def deliver(self, group: str, number: int, stored: list[str]) -> None:
        """Wait for the member, write to each partition, and wait for the group."""
        written = [f"written-{number}-{partition}" for partition in range(PARTITIONS)]
        try:
            self.wait(group, "members", "1", number)
            for partition, value in enumerate(written):
                record = {"topic": "orders", "partition": partition, "value": value}
                self.request("/api/records", json.dumps(record))
            self.wait(group, "topic", "orders", number)
            self.consumers.expect(group, stored + written)
        finally:
            if group in self.consumers.deaths:
                raise Failure(f"the consumer died: {self.consumers.deaths[group]}")

    def start_round(self, number: int) -> None:
        """Start a consumer with latest, while the previous one is still closing."""
        group = f"{self.kind}-{number}"
        self.consumers.send("start", group, self.kind, self.bootstrap, "latest")
        try:
            self.deliver(group, number, [])
        finally:
            self.consumers.send("stop", group)

    def reset_round(self, number: int) -> None:
        """Reset to a fixture that is longer or shorter than the consumer's position."""
        values = [f"stored-{number}-{i}" for i in range(1 + number * 5 % 8)]
        lines = [TOPIC, *({"topic": "orders", "value": value} for value in values)]
        self.request("/api/reset", "\n".join(json.dumps(line) for line in lines))
        if number == 0:
            self.consumers.send(
                "start", self.kind, self.kind, self.bootstrap, "earliest"
            )
        begins_at_end = self.kind.endswith("-share")
        self.deliver(self.kind, number, [] if begins_at_end else values)


def repeat(kind: str, what: str, rounds: range, play: Callable[[int], None]) -> bool:
    began = time.monotonic()
    for number in rounds:
        try:
            play(number)
        except Failure as failure:
            print(f"FAIL {kind}: {what}, round {number}: {failure}", flush=True)
            return False
    print(f"ok   {kind}: {what} in {time.monotonic() - began:.0f} s", flush=True)
    return True


def check(
    kind: str, consumers: Consumers, args: argparse.Namespace, log: IO[str]
) -> bool:
    command = [args.program, "dev", "--until-eof", "--port", "0", "-o", "json"]
    command += ["--brokers", str(args.brokers), "--topic", f"orders:{PARTITIONS}"]
    with started(command, log) as broker:
        assert broker.stdout
        banner = json.loads(broker.stdout.readline())
        page = urlsplit(banner["console"]).netloc
        trial = Trial(kind, consumers, args.program, banner["bootstrap"], page)
        rounds = range(args.starts)
        starts = repeat(kind, f"{args.starts} starts", rounds, trial.start_round)
        rounds = range(args.resets + 1)  # the consumer starts after the first one
        resets = repeat(kind, f"{args.resets} resets", rounds, trial.reset_round)
        consumers.close(kind)
        return starts and resets


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--program", default=str(HERE / "../../bin/oncelog"))
    parser.add_argument("--classpath", required=True, help="run.sh sets it")
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--brokers", type=int, choices=[1, 3, 5], default=1)
    parser.add_argument("--starts", type=int, default=50)
    parser.add_argument("--resets", type=int, default=20)
    parser.add_argument("--busy", type=int, default=2, help="busy processes")
    args = parser.parse_args()
    java = [*JAVA, "-cp", args.classpath]
    python = [sys.executable, str(HERE / "consumers.py")]
    log = tempfile.NamedTemporaryFile("a", prefix="waits-", suffix=".log", delete=False)
    with log, ExitStack() as stack, ThreadPoolExecutor(len(args.kinds)) as pool:
        for _ in range(args.busy):
            stack.enter_context(started([sys.executable, "-c", BUSY], log))
        jvm = Consumers(stack.enter_context(started([*java, "Consumers"], log)))
        results = []
        for kind in args.kinds:
            consumers = jvm
            if not kind.startswith("java-"):
                consumers = Consumers(stack.enter_context(started(python, log)))
            results.append(pool.submit(check, kind, consumers, args, log))
        passed = all([result.result() for result in results])
    if not passed:
        print(f"The logs of brokers and clients are in {log.name}")
        return 1
    Path(log.name).unlink()
    return 0


if __name__ == "__main__":
    sys.exit(main())
