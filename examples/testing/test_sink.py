import sqlite3
import sys
from contextlib import closing

import pytest


@pytest.mark.oncelog("--topic=orders")
def test_each_order_gets_one_row(kafka, tmp_path):
    kafka.run(sys.executable, "sink.py", env={"DATABASE": tmp_path / "orders.db"})

    def check(n):
        with closing(sqlite3.connect(tmp_path / "orders.db")) as database:
            assert [row[0] for row in database.execute("select id from orders order by id")] == list(range(n + 1))

    kafka.each_fault(lambda n: kafka.send("orders", {"id": n}), check)
