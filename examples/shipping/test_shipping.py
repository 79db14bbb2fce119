import subprocess
import sys


def test_ships_each_order_once(kafka, monkeypatch):
    kafka.send("orders", "order-1", "order-2")
    kafka.fault("lose-response api=Produce topic=labels")
    monkeypatch.setenv("KAFKA_BOOTSTRAP_SERVERS", kafka.bootstrap)
    service = subprocess.Popen([sys.executable, "shipping.py"])
    try:
        kafka.wait_until_idle()  # until the service has committed both orders, and nothing more happens
    finally:
        service.kill()
        service.wait()
    assert [label.value for label in kafka.records("labels")] == [b"order-1", b"order-2"]
