"""No protection: an order that is delivered again is added again."""

from database import connect
from topics import orders

db = connect()
for order in orders():
    db.execute(
        "insert into balances (account, total) values (%s, %s)"
        " on conflict (account) do update set total = balances.total + excluded.total",
        (order.account, order.amount),
    )
    db.commit()
