"""Tests seven services as docs/guides/service-tests.md says.

Each service is in billing/ or in ../interop/go/billing, and has a correct and a faulty
form. The tests are in billing/test_billing.py: each_fault, and a poison record.

A correct form must pass its tests without a note. A faulty form must fail the test that
concerns its bug, at the expected fault and with the expected message.
ONCELOG_STRICT=1 turns on the strict mode.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

from waits import HERE, JAVA

ROOT = HERE.parent.parent
TESTS = HERE / "billing/test_billing.py"
PYTEST = [sys.executable, "-B", "-m", "pytest", "-p", "no:cacheprovider"]
PYTEST += ["-p", "oncelog.pytest_plugin"]
START_GAP = 1  # seconds between the starts of two tests
JVMS = threading.Semaphore(3)  # JVMs that start together can time out

RECEIPTS, ROWS, POISON = "test_receipts", "test_rows", "test_poison_record"
LOST = r"AssertionError: lost \[\d+\], surplus \[\]"
SURPLUS = r"AssertionError: lost \[\], surplus \[\d+\]"


@dataclass
class Service:
    name: str
    command: list[str]
    failure: str
    """A pattern for the message with which the faulty form fails the first test."""
    tests: tuple[str, ...] = (RECEIPTS, POISON)
    dead_letters: str = "dead-letters"
    quiet_ms: int = 1500


def at(fault: str, message: str) -> str:
    """Return a pattern for a report of each_fault on a fault that has hit.

    >>> report = "Round 2 has failed after this fault\\n lost\\nONCELOG_FAULT='a b'."
    >>> cases = ("a b", "lost"), ("a", "lost"), ("a b", "twice")
    >>> [bool(re.search(at(*case), report)) for case in cases]
    [True, False, False]
    >>> re.search(at("a b", "lost"), report.replace("after this", "before its"))
    """
    heading = r"Round \d+ has failed after this fault"
    return rf"{heading}.*\n.*{message}(?s:.*)ONCELOG_FAULT='{re.escape(fault)}'"


def services(args: argparse.Namespace) -> list[Service]:
    """Return the services, the slowest first."""
    cache, sources = Path(args.cache), HERE / "billing"
    go, python = str(cache / "bin/billing"), str(cache / "python/bin/python")
    node = ["env", f"NODE_PATH={cache}/js/node_modules", "node"]
    return [
        Service(
            "spring",
            [*JAVA, "-cp", args.spring, "RetryTopics"],
            SURPLUS,
            tests=(POISON, RECEIPTS),
            dead_letters="orders-dlt",
        ),
        Service(
            "streams",
            [*JAVA, "-cp", args.streams, "StreamsBilling"],
            at("reject write receipts", "the service has ended with exit code 0"),
        ),
        Service(
            "kafka-go",
            [go, "outbox"],
            at("reject write receipts", LOST),
            quiet_ms=5000,
        ),
        Service(
            "aiokafka",
            [python, str(sources / "auto_commit.py")],
            at("redeliver orders", SURPLUS),
        ),
        Service(
            "kafkajs",
            [*node, str(sources / "retry-loop.js")],
            at("lose response to write receipts", SURPLUS),
        ),
        Service("franz-go", [go, "transaction"], at("reject write receipts", LOST)),
        Service(
            "sink",
            [python, str(sources / "sink.py")],
            at("crash after commit orders", LOST),
            tests=(ROWS,),
        ),
    ]


@dataclass
class Cell:
    """One test of one form of a service."""

    service: Service
    form: str
    test: str

    def __str__(self) -> str:
        return f"{self.service.name} {self.form}: {self.test}"

    def expected(self) -> str | None:
        """Return a pattern for the message of its failure, or None if it must pass."""
        return self.service.failure if self.form == "faulty" else None

    def environment(self) -> dict[str, str]:
        command = [*self.service.command, self.form]
        described = json.dumps(vars(self.service) | {"command": command})
        return os.environ | {"SERVICE": described}


def cells_of(service: Service) -> list[Cell]:
    correct = [Cell(service, "correct", test) for test in service.tests]
    return [*correct, Cell(service, "faulty", service.tests[0])]


def judge(report: str, output: str, expected: str | None) -> str | None:
    """Return what is wrong with a test's result, given its JUnit report and output.

    >>> passed, failed = "<testcase/>", "<testcase><failure>lost</failure></testcase>"
    >>> judge(passed, "", None), judge(failed, "", "lost")
    (None, None)
    >>> judge(passed, "", "lost")
    'it passed'
    >>> judge(failed, "", None), judge(failed, "", "twice")
    ('it failed: lost', 'it failed: lost')
    >>> judge("<testcase><error>lost</error></testcase>", "", "lost")
    'it did not run, or its fixture failed: lost'
    >>> judge("<testsuite/>", "", None)
    'pytest ran 0 tests'
    >>> judge(passed, "a.py:1: RuntimeWarning: oncelog: late", None)
    'it has a note: oncelog: late'
    """
    cases = list(ElementTree.fromstring(report).iter("testcase"))
    if len(cases) != 1:
        return f"pytest ran {len(cases)} tests"
    results = {child.tag: child.text or "" for child in cases[0]}  # the message is cut
    if broken := results.get("error", results.get("skipped")):
        return f"it did not run, or its fixture failed: {broken}"
    if "failure" in results:
        is_expected = expected is not None and re.search(expected, results["failure"])
        return None if is_expected else f"it failed: {results['failure']}"
    if expected is not None:
        return "it passed"
    if note := re.search(r"RuntimeWarning: (.*)", output):
        return f"it has a note: {note[1]}"
    return None


def play(cell: Cell, scratch: Path, starting: threading.Lock) -> bool:
    """Run a test, and print and return whether it had the expected result."""
    files = scratch / f"{cell.service.name}-{cell.form}-{cell.test}"
    report, log = files.with_suffix(".xml"), files.with_suffix(".log")
    command = [*PYTEST, f"--basetemp={files}", f"--junitxml={report}", "-rA"]
    command += ["--tb=short", f"{TESTS}::{cell.test}"]
    is_jvm = cell.service.command[0] == JAVA[0]
    with JVMS if is_jvm else nullcontext(), log.open("w") as output:
        with starting:
            time.sleep(START_GAP)
        start = time.monotonic()
        subprocess.run(command, env=cell.environment(), stdout=output, stderr=output)
    took = f"{time.monotonic() - start:3.0f} s"
    problem = judge(report.read_text(), log.read_text(), cell.expected())
    if problem:
        print(f"FAIL   {took} {cell}: {problem}\n  see {log}", flush=True)
    else:
        print(f"{'fails ' if cell.expected() else 'passes'} {took} {cell}", flush=True)
    return problem is None


def install_package(program: str, scratch: Path) -> None:
    """Let pytest import the checkout's package for Python, with this program."""
    shutil.copytree(ROOT / "tools/packages/pypi/oncelog", scratch / "oncelog")
    shutil.copy(program, scratch / "oncelog/oncelog")
    os.environ["PYTHONPATH"] = str(scratch)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--program", default=str(ROOT / "bin/oncelog"))
    for flag in "--cache", "--spring", "--streams":
        parser.add_argument(flag, required=True, help="run.sh sets it")
    parser.add_argument("--parallel", type=int, default=32, help="tests at a time")
    parser.add_argument("--keep", action="store_true", help="keep the tests' output")
    parser.add_argument(
        "--only",
        default="",
        help="a regular expression for tests, which have names such as "
        "'spring faulty: test_poison_record'",
    )
    return parser.parse_args()


def main() -> int:
    args = arguments()
    scratch = Path(tempfile.mkdtemp(prefix="waits-"))
    install_package(args.program, scratch)
    cells = [
        cell
        for service in services(args)
        for cell in cells_of(service)
        if re.search(args.only, str(cell))
    ]
    starting = threading.Lock()
    with ThreadPoolExecutor(args.parallel) as pool:
        runs = [pool.submit(play, cell, scratch, starting) for cell in cells]
    right = sum(run.result() for run in runs)
    print(f"{right} of {len(cells)} tests had the expected result")
    if right < len(cells) or args.keep:
        print(f"Their output is in {scratch}")
    else:
        shutil.rmtree(scratch)
    return 0 if cells and right == len(cells) else 1


if __name__ == "__main__":
    sys.exit(main())
