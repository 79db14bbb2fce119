"""A mark in Redis before the work: a failure between the two loses the order."""

import os

from redis import Redis

from database import connect
from topics import orders

db = connect()
marks = Redis.from_url(os.environ["REDIS_URL"])
for order in orders():
    if marks.set(order.id, "seen", nx=True):
        db.execute(
            "insert into charges (order_id, amount) values (%s, %s)",
            (order.id, order.amount),
        )
        db.commit()
