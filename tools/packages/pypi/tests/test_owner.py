"""Tests that a broker lives as long as the process that has started it, and no longer."""

import os
import signal
import subprocess
import sys

import pytest

INTERRUPTED = """
import os, signal, sys, oncelog

with oncelog.start(*sys.argv[1:]) as kafka:
    kafka.send("orders", "a")
    try:
        os.killpg(os.getpid(), signal.SIGINT)  # as a terminal does
        signal.pause()
    except KeyboardInterrupt:
        kafka.send("orders", "b")
    assert len(kafka.records("orders")) == 2
    assert os.getpgid(kafka.pid) != os.getpgid(0)  # so it was not just slow to end
"""


@pytest.mark.parametrize("flags", [[], ["--brokers", "3", "--processes"]])
def test_a_broker_outlives_ctrl_c(flags):
    handler = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler)"  # a shell can ignore it
    subprocess.run([sys.executable, "-c", handler + INTERRUPTED, *flags], start_new_session=True, check=True)


FORKS = """
import os, signal, oncelog

with oncelog.start() as kafka:
    if os.fork() == 0:
        os.close(1)
        os.close(2)
        os.read(0, 1)  # the worker lives until the test ends
        os._exit(0)
    os.kill(os.getpid(), signal.SIGKILL)
"""


def test_a_broker_ends_with_its_killed_owner_although_a_forked_worker_lives():
    reader, writer = os.pipe()
    with os.fdopen(reader), os.fdopen(writer, "w"):
        # The broker inherits the standard error, so the call returns only when the broker has ended.
        owner = subprocess.run(
            [sys.executable, "-c", FORKS], stdin=reader, capture_output=True, timeout=60, check=False
        )
    assert owner.returncode == -signal.SIGKILL, owner.stderr
