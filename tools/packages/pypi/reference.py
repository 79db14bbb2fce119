"""Called by test.sh, in a virtualenv with the package: runs the examples of the pages that each author of a test needs.

The Python blocks of a page form one test module. Each test must pass without a warning, unless a text block follows it
directly. Then pytest must print the lines of that block, and the test must fail if one of them begins with "E ".

ALL=1 adds the slow tests, and each sh block of reference/try.md that a text block follows directly. Those blocks run in
a copy of examples/patterns.

In a text block, "..." stands for any text, and spacing may differ. In the output of oncelog try, so may numbers.
"""

import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

ROOT = Path(__file__).resolve().parents[3]
PAGES = ["reference/waits.md", "reference/faults.md", "reference/testing.md", "guides/troubleshooting.md"]
SLOW = ["test_survives_a_broker_crash", "test_the_read_gets_the_duplicate"]  # they wait for a session or a crash
TIMEOUT = 600


@dataclass(frozen=True)
class Check:
    """A command, and what the manual shows of its output."""

    command: list[str]
    shown: str = ""
    codes: tuple[int, ...] = (0,)
    numbers_vary: bool = False


def blocks(page: str, language: str) -> list[tuple[str, str]]:
    """Return the code of each block in that language, with the text block that follows it directly, or ""."""
    body = r"((?:(?!```).*\n)*)```\n"
    found = re.findall(rf"(?m)^```{language}\n{body}(?:\n```text\n{body})?", (ROOT / "docs" / page).read_text())
    if not found:
        sys.exit(f"{page} has no {language} block")
    return found


def python_checks(directory: Path, *, with_slow: bool) -> list[Check]:
    """Write the test module of each page into the directory, and return the runs of pytest that cover them."""
    pytest = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider"]
    checks = []
    for page in PAGES:
        module = f"test_{Path(page).stem}_page.py"
        examples = blocks(page, "python")
        (directory / module).write_text("\n\n".join(code for code, _ in examples))
        silent = []
        for code, shown in examples:
            names = re.findall(r"(?m)^def (test_\w+)", code)
            if not names:
                sys.exit(f"{page} has a Python block without a test:\n{code}")
            tests = [f"{module}::{name}" for name in names if with_slow or name not in SLOW]
            if not shown:
                silent += tests
            elif tests:
                checks.append(Check([*pytest, *tests], shown, (1,) if re.search(r"(?m)^E ", shown) else (0,)))
        if silent:
            checks.insert(0, Check([*pytest, *silent]))
    return checks


def try_checks() -> list[Check]:
    """Return the examples of oncelog try. Each of its verdicts has one of these exit codes."""
    examples = blocks("reference/try.md", "sh")
    return [Check(["bash", "-c", code], shown, (0, 1, 4), numbers_vary=True) for code, shown in examples if shown]


def has_line(output: str, line: str, *, numbers_vary: bool) -> bool:
    """Report whether the output has a line of the manual."""
    pattern = re.escape(" ".join(line.split())).replace(r"\.\.\.", ".*")
    if numbers_vary:
        pattern = re.sub(r"\d+", r"\\d+", pattern)
    return any(re.fullmatch(pattern, " ".join(printed.split())) for printed in output.splitlines())


def problem_of(check: Check, directory: Path) -> str:
    """Run a check, and describe how it differs from the manual. Return "" if it does not."""
    done = subprocess.run(
        check.command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT
    )
    lines = [line for line in check.shown.splitlines() if line.strip()]
    missing = [line for line in lines if not has_line(done.stdout, line, numbers_vary=check.numbers_vary)]
    if done.returncode not in check.codes:
        problem = f"the exit code is {done.returncode}"
    elif missing:
        problem = "the output lacks\n" + "\n".join(missing)
    elif not check.shown and "warnings summary" in done.stdout:
        problem = "the manual shows no warning"
    else:
        return ""
    return f"{' '.join(check.command)}\n{done.stdout}\nFAIL: {problem}\n"


def main() -> None:
    """Run all examples, and exit with their problems."""
    everything = bool(os.environ.get("ALL"))
    with TemporaryDirectory() as scratch:
        tests = shutil.copytree(ROOT / "examples/testing", Path(scratch, "testing"))
        patterns = shutil.copytree(ROOT / "examples/patterns", Path(scratch, "patterns"))
        with ThreadPoolExecutor(4) as pool:  # the tests mostly wait
            problems = list(
                pool.map(lambda check: problem_of(check, tests), python_checks(tests, with_slow=everything))
            )
        if everything:
            problems += [problem_of(check, patterns) for check in try_checks()]
    if any(problems):
        sys.exit("\n".join(filter(None, problems)))
    print(f"ok   the examples of the reference, in {len(problems)} runs")


if __name__ == "__main__":
    main()
