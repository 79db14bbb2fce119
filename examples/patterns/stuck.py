"""A unique key whose error is not caught.

An order that is delivered again ends the program, and does so after every restart.
"""

from database import connect
from topics import orders

db = connect()
for order in orders():
    db.execute(
        "insert into invoices (order_id, amount) values (%s, %s)",
        (order.id, order.amount),
    )
    db.commit()
