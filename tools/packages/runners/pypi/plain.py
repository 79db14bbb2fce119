"""Without a test runner, a rule is judged when its broker ends."""

import oncelog

with oncelog.start() as kafka:
    kafka.fault("drop api=Produce topic=orders")
