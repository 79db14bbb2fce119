"""The tests as functions of pytest."""

import pytest
from steps import RULE, set_up, stores, tear_down

import oncelog


@pytest.fixture(scope="module")
def kafka():
    with oncelog.start("--topic", "orders") as broker:
        yield broker


@pytest.fixture(autouse=True)
def around(kafka, request):
    set_up(kafka, request.node.name)
    yield
    tear_down(kafka)


def test_passes_with_a_rule_that_it_meets(kafka):
    kafka.fault(RULE)
    assert not stores(kafka)


def test_fails_with_a_rule_that_only_its_teardown_meets(kafka):
    kafka.fault(RULE)


def test_passes_without_a_rule(kafka):
    assert stores(kafka)


def test_fails_by_itself(kafka):
    kafka.fault(RULE)
    pytest.fail("on purpose")


def test_passes_or_is_skipped(kafka):
    kafka.fault(RULE)
    pytest.skip()


def test_passes_after_it_has_ended_its_rule(kafka):
    kafka.fault(RULE)
    assert not stores(kafka)
    kafka.end_faults()
    assert stores(kafka)


def test_passes_with_a_rule_of_its_setup(kafka):
    assert not stores(kafka)


def test_fails_with_a_rule_of_its_setup():
    pass
