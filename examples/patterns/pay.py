"""Charges each order at a payment service, and retries until that succeeds.

The argument chooses the Idempotency-Key:
  none     no key, so every retry is a new charge
  process  a random key, which lasts for the retries but not for a restart
  order    the order's id
"""

import json
import logging
import os
import sys
import time
import uuid
from http.client import HTTPException
from urllib.request import Request, urlopen

from topics import Order, orders


def charge(order: Order, key: str | None) -> None:
    request = Request(
        os.environ["PAYMENTS_URL"] + "/charges",
        data=json.dumps({"order": order.id, "amount": order.amount}).encode(),
        headers={"Content-Type": "application/json"},
    )
    if key:
        request.add_header("Idempotency-Key", key)
    while True:
        try:
            with urlopen(request, timeout=10):
                return
        except (OSError, HTTPException) as error:
            logging.warning("cannot charge %s yet: %s", order.id, error)
            time.sleep(0.5)


if sys.argv[1:] not in (["none"], ["process"], ["order"]):
    sys.exit("usage: pay.py none|process|order")
for order in orders():
    keys = {"none": None, "process": str(uuid.uuid4()), "order": order.id}
    charge(order, keys[sys.argv[1]])
