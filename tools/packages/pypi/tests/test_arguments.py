"""Tests that the installed package ignores no argument."""

import re
from enum import Enum

import pytest

import oncelog

pytest_plugins = ["pytester"]

MARKS = """
import oncelog, pytest

@pytest.mark.oncelog(flags=["--brokers", "3"])
def test_keyword(kafka):
    pass

@pytest.mark.oncelog(["--brokers", "3"])
def test_list(kafka):
    pass

class TestOwnFixture:
    @pytest.fixture(scope="class")
    @staticmethod
    def kafka():
        with oncelog.start("--topic", "orders") as broker:
            yield broker

    @pytest.mark.oncelog("--topic", "orders")
    def test_same_flags(self, kafka):
        pass

    @pytest.mark.oncelog("--brokers", "3")
    def test_other_flags(self, kafka):
        pass

    @pytest.mark.oncelog("--brokers", "3")
    def test_without_a_broker(self):
        pass
"""


def test_a_mark_without_an_effect_is_an_error(pytester):
    pytester.makepyfile(MARKS)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=2, errors=3)
    result.stdout.fnmatch_lines(
        ["*takes no keyword arguments, such as flags*", "*a string of its own*", "*has no effect*--brokers*"]
    )


def test_a_name_is_one_text(kafka):
    for topics in [("orders", "receipts"), ["orders"], re.compile("orders")]:
        with pytest.raises(TypeError, match="topic must be a single value"):
            kafka.wait_for("billing", topic=topics)
        with pytest.raises(TypeError, match="topic must be a single value"):
            kafka.records(topics)


def test_the_member_of_an_enum_names_its_value(kafka: oncelog.Broker):
    topic = Enum("Topic", {"ORDERS": "orders"}, type=str).ORDERS
    kafka.send(topic, "a")
    assert len(kafka.records(topic)) == 1


def test_a_huge_fixture_is_refused(kafka, tmp_path):
    huge = tmp_path / "huge.jsonl"
    with huge.open("wb") as file:
        file.truncate(5 << 30)
    for name in huge, "/dev/zero":
        with pytest.raises(RuntimeError, match=re.escape(f"{name}: a fixture can have at most 64 MB")):
            kafka.reset(fixture=name)
