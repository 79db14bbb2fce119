"""A unique key, but errors of the database are only logged.

The offset is committed although the order was not stored.
"""

import logging

import psycopg

from database import connect
from topics import orders

db = connect()
for order in orders():
    try:
        if db.closed:
            db = connect()
        db.execute(
            "insert into invoices (order_id, amount) values (%s, %s)"
            " on conflict (order_id) do nothing",
            (order.id, order.amount),
        )
        db.commit()
    except psycopg.Error as error:
        logging.error("cannot store %s: %s", order.id, error)
        db.close()
