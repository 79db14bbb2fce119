"""An inbox: the order's id is stored in the same transaction as its result."""

from database import connect
from topics import orders

db = connect()
for order in orders():
    inserted = db.execute(
        "insert into inbox (order_id) values (%s) on conflict do nothing", (order.id,)
    )
    if inserted.rowcount == 1:
        db.execute(
            "insert into balances (account, total) values (%s, %s)"
            " on conflict (account) do update"
            " set total = balances.total + excluded.total",
            (order.account, order.amount),
        )
    db.commit()
