"""Holds a broker until the test runner is killed."""

import os
import signal
from pathlib import Path

import oncelog


def test_waits(kafka: oncelog.Broker) -> None:
    """Write the broker's process id, then wait."""
    Path(os.environ["PID_FILE"]).write_text(f"{kafka.pid}\n")
    signal.pause()
