"""Checks the fault test of docs/guides/faults.md against the log, with real clients.

For each service and rule, the test waits and reads the receipts. It must pass for a
correct service, and must not pass in silence if the log is wrong once the service has
come to rest. One process runs all services of a client.

A cell is one combination of:

- A service that is correct, bills an order again after an error, or skips it. It gives
  up on a commit after 1 s, and continues 100 ms later.
- No transactions, or one of the two transaction protocols. librdkafka has only the
  first, and its transactional producer runs with metadata.recovery.strategy=none.
- A lost request or response, on a connection that closes or hangs; or a request or
  response that is 2 s late.
- Produce, the offset commit or EndTxn, for a single order, or for the first, second or
  last of three.

For each service, fault and request, two of these four positions wait until the service
is idle, and two wait for its group.

A service that commits while its write is still delayed can fail the test, although the
record arrives later.
"""

import argparse
import itertools
import json
import re
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import IO, Any
from urllib.parse import urlsplit

from confluent_kafka import Consumer, KafkaError, TopicPartition
from waits import FIRST_TIMEOUT, HERE, JAVA, TIMEOUT, Consumers, Failure, started

# The values of transaction.version; 0 is for services without transactions.
VERSIONS = {"java": [0, 1, 2], "librdkafka": [0, 1]}
FLAWS = ["correct", "duplicates", "loses"]
FAULTS = ["drop", "drop then=hang", "lose-response", "lose-response then=hang"]
FAULTS += ["delay for=2s", "delay for=2s at=response"]
POSITIONS = [(1, 1), (1, 3), (2, 3), (3, 3)]  # nth, and the number of orders
TARGETS = {"Produce": "topic=receipts", "EndTxn": "txid=billing-*"}
WAITS = {"idle": "/api/wait/idle", "group": "/api/wait/group?group={}&topic=orders"}
REST = 1  # seconds for the last markers, and the requests behind a delayed one


@dataclass
class Cell:
    """One run of the test."""

    client: str
    version: int
    flaw: str
    rule: str
    orders: int
    wait: str

    def service(self) -> str:
        return f"{self.client} transactions={self.version} {self.flaw}"

    def __str__(self) -> str:
        return f"{self.service()}: {self.rule} of {self.orders}, {self.wait}"


def cells(client: str, version: int) -> Iterator[Cell]:
    commits = ["TxnOffsetCommit", "EndTxn"] if version else ["OffsetCommit"]
    table = itertools.product(FLAWS, ["Produce", *commits], FAULTS)
    for row, (flaw, api, fault) in enumerate(table):
        request = f"api={api} {TARGETS.get(api, 'topic=orders')}"
        for column, (nth, orders) in enumerate(POSITIONS):
            rule, wait = f"{fault} {request} nth={nth}", list(WAITS)[(row + column) % 2]
            yield Cell(client, version, flaw, rule, orders, wait)


class Broker:
    """A broker that plays one cell at a time."""

    def __init__(self, banner: dict[str, str], services: Consumers) -> None:
        self.bootstrap = banner["bootstrap"]
        self.page = urlsplit(banner["console"]).netloc
        self.services = services
        self.notes: list[str] = []

    def request(self, path: str, body: str | None = None) -> Any:
        with closing(HTTPConnection(self.page, timeout=3 * TIMEOUT)) as connection:
            connection.request("GET" if body is None else "POST", path, body)
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise Failure(text.strip())
        self.notes += response.headers.get_all("Oncelog-Note", [])
        return json.loads(text or "null")

    def await_service(self, name: str, state: str) -> None:
        states, deaths = self.services.records, self.services.deaths
        with self.services.changed:
            self.services.changed.wait_for(
                lambda: state in states[name] or name in deaths, FIRST_TIMEOUT
            )
            if state not in states[name]:
                raise Failure(deaths.get(name, f"the service is not {state}"))

    def consume(self) -> list[str]:
        """Return the receipts that a read_committed consumer gets."""
        config: dict[str, Any] = {"group.id": "truth", "enable.partition.eof": True}
        config |= {"bootstrap.servers": self.bootstrap, "enable.auto.commit": False}
        consumer: Any = Consumer({**config, "fetch.wait.max.ms": 50})
        values = []
        with closing(consumer):
            consumer.assign([TopicPartition("receipts", 0, 0)])
            while (got := consumer.poll(TIMEOUT)) is not None and not got.error():
                values.append(got.value().decode())
        if got is None or got.error().code() != KafkaError._PARTITION_EOF:
            raise Failure("could not read the receipts to their end")
        return values

    def play(self, name: str, cell: Cell) -> str:
        """Return the verdict of the test. Raise Failure if it contradicts the log."""
        want = [str(i) for i in range(cell.orders)]
        lines = [{"topic": topic, "partitions": 1} for topic in ("orders", "receipts")]
        lines += [{"topic": "orders", "value": value} for value in want]
        self.request("/api/reset", "\n".join(json.dumps(line) for line in lines))
        rule = self.request("/api/faults", json.dumps({"rule": cell.rule}))["id"]
        self.notes.clear()
        words = [self.bootstrap, cell.flaw, str(cell.version), str(cell.orders)]
        self.services.send("start", name, *words)
        try:
            self.await_service(name, "working")  # an earlier wait only costs CPU time
            self.request(WAITS[cell.wait].format(name))
            receipts = self.request("/api/wait/records?topic=receipts")
            self.await_service(name, "resting")
            self.request(f"/api/faults/{rule}/hits?wait=1")
            time.sleep(REST)
            truth = self.consume()
            self.request(f"/api/faults/{rule}/end", "")
        finally:
            self.services.close(name)
            if name in self.services.deaths:
                raise Failure(f"the service died: {self.services.deaths[name]}")
        return self.judge(cell, want, [receipt["value"] for receipt in receipts], truth)

    def judge(self, cell: Cell, want: object, seen: object, truth: object) -> str:
        if seen == truth == want:
            return "passes with a note" if self.notes else "passes"
        if cell.flaw == "correct" or seen == want and not self.notes:
            raise Failure(f"the test sees {seen}, and the log has {truth}")
        if seen == want:
            print(f"note {cell}: the log has {truth}: {self.notes[0]}", flush=True)
            return "only a note"
        return "fails" if truth != want else "fails, and the log is right later"


def play_share(
    share: list[tuple[int, Cell]], program: str, services: Consumers, log: IO[str]
) -> Counter[tuple[str, str]]:
    """Play numbered cells of one version on a new broker, and count the verdicts."""
    version = share[0][1].version
    command = [program, "dev", "--faults", "--until-eof", "--port", "0", "-o", "json"]
    command += ["--feature", f"transaction.version={version}"]
    verdicts: Counter[tuple[str, str]] = Counter()
    with started(command, log) as process:
        assert process.stdout
        broker = Broker(json.loads(process.stdout.readline()), services)
        for number, cell in share:
            try:
                verdict = broker.play(f"billing-{version}-{number:04}", cell)
            except Failure as failure:
                print(f"FAIL {cell}: {failure}", flush=True)
                verdict = "FAIL"
            verdicts[cell.service(), verdict] += 1
    return verdicts


def check(
    client: str, args: argparse.Namespace, log: IO[str]
) -> Counter[tuple[str, str]]:
    shares = []
    for version in VERSIONS[client]:
        chosen = [c for c in cells(client, version) if re.search(args.only, str(c))]
        numbered = list(enumerate(chosen))
        shares += [numbered[i :: args.parallel] for i in range(args.parallel)]
    command = [sys.executable, str(HERE / "services.py")]
    if client == "java":
        command = [*JAVA, "-cp", args.classpath, "Services"]
    with started(command, log) as process, ThreadPoolExecutor(args.parallel) as pool:
        rest = args.program, Consumers(process), log
        results = [pool.submit(play_share, share, *rest) for share in shares if share]
        return sum((result.result() for result in results), Counter())


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--program", default=str(HERE / "../../bin/oncelog"))
    parser.add_argument("--classpath", required=True, help="run.sh sets it")
    parser.add_argument("--parallel", type=int, default=7, help="cells at a time")
    parser.add_argument(
        "--only",
        default="",
        help="a regular expression for cells, which have names such as "
        "'java transactions=2 loses: "
        "drop api=EndTxn txid=billing-* nth=1 of 3, idle'",
    )
    args = parser.parse_args()
    verdicts: Counter[tuple[str, str]] = Counter()
    log = tempfile.NamedTemporaryFile("a", prefix="waits-", suffix=".log", delete=False)
    with log:
        for client in VERSIONS:
            verdicts += check(client, args, log)
    for (service, verdict), count in sorted(verdicts.items()):
        print(f"{service:38} {count:3} {verdict}")
    if any(verdict == "FAIL" for _, verdict in verdicts):
        print(f"The logs of brokers and clients are in {log.name}")
        return 1
    Path(log.name).unlink()
    if not verdicts:
        parser.error("--only matches no cell")
    return 0


if __name__ == "__main__":
    sys.exit(main())
