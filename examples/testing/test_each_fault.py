import sys

import pytest


@pytest.mark.oncelog("--topic=orders", "--topic=receipts")
def test_each_order_gets_one_receipt(kafka):
    kafka.run(sys.executable, "service.py")

    def send(n):
        kafka.send("orders", {"id": n, "amount": 10}, key=str(n))

    def check(n):
        receipts = {(int(record.key), record.value) for record in kafka.records("receipts")}
        assert sorted(order for order, _ in receipts) == list(range(n + 1))

    kafka.each_fault(send, check)
