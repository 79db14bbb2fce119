"""Runs the tests of docs/guides/service-tests.md against six services.

Each service is in billing/ or in ../interop/go/billing, and has a correct and a faulty
form. The tests are a copy of examples/testing/test_service.py, in which only the
command, the names, the quiet period and the rule for a transaction change.

A correct form must pass all tests without a note. A faulty form must fail the tests
that its fault concerns, with the expected message, and pass the others in the same way.
ONCELOG_STRICT=1 turns on the strict mode.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from xml.etree import ElementTree

from waits import HERE, JAVA

ROOT = HERE.parent.parent
TESTS = "test_service.py"
PYTEST = [sys.executable, "-B", "-m", "pytest", "-p", "no:cacheprovider"]
PYTEST += ["-p", "oncelog.pytest_plugin"]
START_GAP = 1  # seconds between the starts of two tests

TRANSACTION = "error api=TxnOffsetCommit topic=orders code=ILLEGAL_GENERATION"
BILLED_TWICE = re.escape("assert [b'1', b'2', b'2'] == [b'1', b'2']")
NOT_BILLED = re.escape("assert [b'1'] == [b'1', b'2']")
LOST_IN_CRASH = re.escape("assert [b'1', b'3'] == [b'1', b'2', b'3']")
TWICE_IN_CRASH = re.escape("assert [b'1', b'2', b'2', b'3'] == [b'1', b'2', b'3']")
POISON_BILLED = re.escape("assert [b'1', b'2', b'bad'] == [b'1', b'2']")
STOPPED = r"TimeoutError: .*\bbilling\b"

# What each test's id contains.
LOST, REJECTED, REDELIVERY = "lose-response", "INVALID_RECORD", "OffsetCommit"
POISON = "test_poison_record"
EARLY_CRASH, LATE_CRASH = "test_crash[early]", "test_crash[late]"


@dataclass
class Service:
    name: str
    command: list[str]
    failures: dict[str, str]
    """The tests that the faulty form fails, each with a pattern for the message."""
    constants: dict[str, object] = field(default_factory=dict)
    """The constants of the tests that differ from the page."""
    slots: threading.Semaphore = field(default_factory=lambda: threading.Semaphore(10))
    """Limits its concurrent tests, because JVMs that start together can time out."""


def services(args: argparse.Namespace) -> list[Service]:
    """Return the services, the slowest first."""
    cache, sources = Path(args.cache), HERE / "billing"
    go, python = str(cache / "bin/billing"), str(cache / "python/bin/python")
    node = ["env", f"NODE_PATH={cache}/js/node_modules", "node"]
    streams = [*JAVA, "-cp", args.streams, "StreamsDefaults"]
    spring = [*JAVA, "-cp", args.spring, "RetryTopics"]
    return [
        Service("streams", streams, {REJECTED: STOPPED}),
        Service(
            "kafka-go",
            [go, "outbox"],
            {
                REJECTED: NOT_BILLED,
                EARLY_CRASH: LOST_IN_CRASH,
                LATE_CRASH: LOST_IN_CRASH,
            },
            {"QUIET_MS": 5000},
        ),
        Service(
            "spring",
            spring,
            {POISON: POISON_BILLED},
            {"INPUT, OUTPUT, DEAD": ("orders", "receipts", "orders-dlt")},
            threading.Semaphore(2),
        ),
        Service(
            "aiokafka",
            [python, str(sources / "auto_commit.py")],
            {REDELIVERY: BILLED_TWICE, EARLY_CRASH: TWICE_IN_CRASH},
        ),
        Service(
            "kafkajs", [*node, str(sources / "retry-loop.js")], {LOST: BILLED_TWICE}
        ),
        Service(
            "franz-go",
            [go, "transaction"],
            {REJECTED: NOT_BILLED},
            {"REDELIVERY": TRANSACTION},
        ),
    ]


@dataclass
class Cell:
    """One test of one form of a service."""

    form: str
    directory: Path
    test: str
    expected: str | None
    """A pattern for the message of its failure, or None if it must pass."""
    slots: threading.Semaphore

    def __str__(self) -> str:
        return f"{self.form}: {self.test.removeprefix(f'{TESTS}::')}"


def with_constants(source: str, constants: dict[str, object]) -> str:
    for name, value in constants.items():
        lines = re.findall(rf"^{name} = .*\n", source, re.MULTILINE)
        if len(lines) != 1:
            sys.exit(f"{TESTS} must set {name} in exactly one line")
        source = source.replace(lines[0], f"{name} = {value!r}\n")
    return source


def prepare(service: Service, form: str, scratch: Path) -> list[Cell]:
    """Write the tests of one form into a new directory, and return them."""
    directory = scratch / f"{service.name}-{form}"
    directory.mkdir()
    source = (ROOT / "examples/testing" / TESTS).read_text()
    constants = {"COMMAND": [*service.command, form], **service.constants}
    (directory / TESTS).write_text(with_constants(source, constants))
    collect = [*PYTEST, "--collect-only", "-q"]
    listed = subprocess.check_output(collect, cwd=directory, text=True).splitlines()
    tests = [line for line in listed if line.startswith(TESTS)]
    expected = {}
    for part, pattern in service.failures.items() if form == "faulty" else ():
        (test,) = (test for test in tests if part in test)
        expected[test] = pattern
    name = f"{service.name} {form}"
    return [
        Cell(name, directory, test, expected.get(test), service.slots) for test in tests
    ]


def judge(report: str, output: str, expected: str | None) -> str | None:
    """Return what is wrong with a test's result, given its JUnit report and output.

    >>> passed, failed = "<testcase/>", "<testcase><failure message='lost'/></testcase>"
    >>> judge(passed, "", None), judge(failed, "", "lost")
    (None, None)
    >>> judge(passed, "", "lost")
    'it passed'
    >>> judge(failed, "", None), judge(failed, "", "twice")
    ('it failed: lost', 'it failed: lost')
    >>> judge("<testcase><error message='lost'/></testcase>", "", "lost")
    'it did not run, or its fixture failed: lost'
    >>> judge("<testsuite/>", "", None)
    'pytest ran 0 tests'
    >>> judge(passed, "a.py:1: RuntimeWarning: oncelog: late", None)
    'it has a note: oncelog: late'
    """
    cases = list(ElementTree.fromstring(report).iter("testcase"))
    if len(cases) != 1:
        return f"pytest ran {len(cases)} tests"
    results = {child.tag: child.get("message", "") for child in cases[0]}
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


def play(number: int, cell: Cell, starting: threading.Lock) -> bool:
    """Run a test, and print and return whether it had the expected result."""
    files = cell.directory / str(number)
    report, log = files.with_suffix(".xml"), files.with_suffix(".log")
    command = [*PYTEST, f"--basetemp={files}", f"--junitxml={report}", "-rA", cell.test]
    with cell.slots, log.open("w") as output:
        with starting:
            time.sleep(START_GAP)
        start = time.monotonic()
        subprocess.run(command, cwd=cell.directory, stdout=output, stderr=output)
    took = f"{time.monotonic() - start:3.0f} s"
    problem = judge(report.read_text(), log.read_text(), cell.expected)
    if problem:
        print(f"FAIL   {took} {cell}: {problem}\n  see {log}", flush=True)
    else:
        print(f"{'fails ' if cell.expected else 'passes'} {took} {cell}", flush=True)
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
        "'spring faulty: test_crash[late]'",
    )
    return parser.parse_args()


def main() -> int:
    args = arguments()
    scratch = Path(tempfile.mkdtemp(prefix="waits-"))
    install_package(args.program, scratch)
    cells = [
        cell
        for service in services(args)
        for form in ("correct", "faulty")
        for cell in prepare(service, form, scratch)
        if re.search(args.only, str(cell))
    ]
    starting = threading.Lock()
    with ThreadPoolExecutor(args.parallel) as pool:
        runs = [pool.submit(play, *numbered, starting) for numbered in enumerate(cells)]
    right = sum(run.result() for run in runs)
    print(f"{right} of {len(cells)} tests had the expected result")
    if right < len(cells) or args.keep:
        print(f"Their output is in {scratch}")
    else:
        shutil.rmtree(scratch)
    return 0 if cells and right == len(cells) else 1


if __name__ == "__main__":
    sys.exit(main())
