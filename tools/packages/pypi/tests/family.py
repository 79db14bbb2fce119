"""A service that has a child and lists its processes, and the functions with which tests start it and look for them."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path


def start(kafka, name):
    """Run the service, and return when it has written the file with that name."""
    kafka.run(sys.executable, __file__, name)
    until(Path(name).exists)
    assert len(alive(name)) == 4  # the wrapper, its guard, the service, and its child


def alive(name):
    """Return those processes of a service that still run."""
    listed = subprocess.run(["ps", "-o", "stat=,args=", "-p", Path(name).read_text()], capture_output=True, text=True)
    return [line for line in listed.stdout.splitlines() if not line.startswith("Z")]


def until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


if __name__ == "__main__":
    child = subprocess.Popen(["sleep", "600"])
    wrapper = os.getppid()
    children = subprocess.check_output(["pgrep", "-P", str(wrapper)], text=True).split()
    Path(f"{sys.argv[1]}.new").write_text(",".join([str(wrapper), *children, str(child.pid)]))
    Path(f"{sys.argv[1]}.new").rename(sys.argv[1])
    signal.pause()
