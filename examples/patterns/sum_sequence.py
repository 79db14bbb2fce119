"""A sequence number: each balance stores the number of the last order in it.

The orders of an account must arrive in order, so the account is the record's key.
"""

from database import connect
from topics import orders

db = connect()
for order in orders():
    db.execute(
        "insert into balances (account, total, last_number) values (%s, %s, %s)"
        " on conflict (account) do update"
        " set total = balances.total + excluded.total,"
        " last_number = excluded.last_number"
        " where balances.last_number < excluded.last_number",
        (order.account, order.amount, order.number),
    )
    db.commit()
