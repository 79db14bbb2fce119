"""A unique key: the second insert of an order does nothing."""

from database import connect
from topics import orders

db = connect()
for order in orders():
    db.execute(
        "insert into invoices (order_id, amount) values (%s, %s)"
        " on conflict (order_id) do nothing",
        (order.id, order.amount),
    )
    db.commit()
