"""A mark in Redis after the work: a failure between the two repeats the charge."""

import os

from redis import Redis

from database import connect
from topics import orders

db = connect()
marks = Redis.from_url(os.environ["REDIS_URL"])
for order in orders():
    if not marks.exists(order.id):
        db.execute(
            "insert into charges (order_id, amount) values (%s, %s)",
            (order.id, order.amount),
        )
        db.commit()
        marks.set(order.id, "done")
