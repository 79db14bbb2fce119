"""The offset is stored in the same transaction as the result.

This recognizes a record that is delivered again, but not one that was produced twice.
"""

from database import connect
from topics import orders

db = connect()
for order in orders():
    advanced = db.execute(
        "insert into offsets (partition_id, last_offset) values (%s, %s)"
        " on conflict (partition_id) do update set last_offset = excluded.last_offset"
        " where offsets.last_offset < excluded.last_offset",
        (order.partition, order.offset),
    )
    if advanced.rowcount == 1:
        db.execute(
            "insert into balances (account, total) values (%s, %s)"
            " on conflict (account) do update"
            " set total = balances.total + excluded.total",
            (order.account, order.amount),
        )
    db.commit()
