import sys

import pytest


@pytest.mark.oncelog("--topic=orders", "--topic=receipts", "--topic=dead-letters")
def test_poison_record(kafka):
    kafka.run(sys.executable, "service.py")
    kafka.wait_until_idle()
    kafka.send("orders", "not JSON", key="bad")
    kafka.send("orders", {"id": 1, "amount": 10}, key="1")
    kafka.wait_until_idle()
    assert [record.key for record in kafka.records("receipts")] == [b"1"]
    assert [record.key for record in kafka.records("dead-letters")] == [b"bad"]
