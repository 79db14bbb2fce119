"""What the tests for the rows of ../table.txt have in common."""

import os
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import urlopen

from oncelog import Broker

RULE = "error api=Produce topic=orders code=INVALID_RECORD times=all"


def stores(kafka: Broker) -> bool:
    """Write a record as a client, and report whether the broker has stored it."""
    try:
        response = urlopen(f"{kafka.console}/api/records", b'{"topic": "orders", "value": "a"}')
    except HTTPError as error:
        response = error
    with response:
        return b"INVALID_RECORD" not in response.read()


def set_up(kafka: Broker, test: str) -> None:
    """Check that no earlier rule is left, and add the rule of a test that gets it from its setup."""
    assert stores(kafka)
    if test.endswith("of_its_setup"):
        kafka.fault(RULE)


def tear_down(kafka: Broker) -> None:
    """Record that the test's rule has ended, and that a teardown cannot add another."""
    assert stores(kafka)
    try:
        kafka.fault(RULE)
    except RuntimeError as error:
        if "a fault ends with" not in str(error):
            raise
        with Path(os.environ["TEARDOWNS"]).open("a") as file:
            file.write("ok\n")
