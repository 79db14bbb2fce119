import sys


def test_ships_each_order_once(kafka):
    kafka.send("orders", "order-1", "order-2")
    kafka.fault("lose-response api=Produce topic=labels")
    kafka.run(sys.executable, "shipping.py")
    kafka.wait_until_idle()  # until the service has committed both orders, and nothing more happens
    assert [label.value for label in kafka.records("labels")] == [b"order-1", b"order-2"]
