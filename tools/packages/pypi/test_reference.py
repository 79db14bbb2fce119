"""Checks that reference.py rejects an example that differs from the manual."""

import sys

import pytest

from reference import Check, problem_of, python_checks


@pytest.mark.parametrize(
    ("printed", "code", "shown", "numbers_vary", "problem"),
    [
        ("a  1 b", 0, "a 1 ...\n", False, ""),
        ("a 2", 0, "a 1\n", True, ""),
        ("a 2", 0, "a 1\n", False, "the output lacks"),
        ("a 1 b", 0, "a 1\n", False, "the output lacks"),
        ("a", 0, "a\nb\n", False, "the output lacks\nb"),
        ("a", 1, "a\n", False, "the exit code is 1"),
        ("== warnings summary ==", 0, "", False, "the manual shows no warning"),
    ],
)
def test_compares_with_the_manual(tmp_path, printed, code, shown, numbers_vary, problem):
    check = Check([sys.executable, "-c", f"print({printed!r}); exit({code})"], shown, numbers_vary=numbers_vary)
    assert problem_of(check, tmp_path).partition("FAIL: ")[2].startswith(problem)
    assert bool(problem_of(check, tmp_path)) == bool(problem)


def test_each_example_runs_once(tmp_path):
    checks = python_checks(tmp_path, with_slow=True)
    selected = [word for check in checks for word in check.command if "::" in word]
    defined = sum(module.read_text().count("\ndef test_") for module in tmp_path.iterdir())
    assert len(set(selected)) == len(selected) == defined > 0
