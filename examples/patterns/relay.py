"""An outbox relay: sends the rows of the table outbox to the topic orders.

The argument chooses whether a row is marked before or after it is sent.
"""

import sys
import time

from confluent_kafka import Producer

from database import connect
from topics import PRODUCER, send

if sys.argv[1:] not in (["before"], ["after"]):
    sys.exit("usage: relay.py before|after")
db = connect()
producer = Producer(PRODUCER)


def mark(row_id: int) -> None:
    db.execute("update outbox set sent = true where id = %s", (row_id,))
    db.commit()


while True:
    rows = db.execute(
        "select id, account, payload from outbox where not sent order by id limit 100"
    ).fetchall()
    db.commit()
    for row_id, account, payload in rows:
        if sys.argv[1] == "before":
            mark(row_id)
        send(producer, "orders", account, payload)
        if sys.argv[1] == "after":
            mark(row_id)
    if not rows:
        time.sleep(0.5)
