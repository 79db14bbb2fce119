"""The process of a broker or of ``oncelog run``, which lives as long as the process that has started it."""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

# Seconds that the process may take to stop before it is killed.
_STOP_TIME = 30

_running: set[subprocess.Popen[bytes]] = set()


@contextmanager
def run(command: list[str], env: dict[str, str] | None = None) -> Iterator[subprocess.Popen[bytes]]:
    """Run oncelog until the block ends. Ctrl-C in the terminal does not reach it, because a test can handle that."""
    pipe = subprocess.PIPE
    if sys.platform == "win32":
        group = subprocess.CREATE_NEW_PROCESS_GROUP
        process = subprocess.Popen(command, stdin=pipe, stdout=pipe, env=env, creationflags=group)
    else:
        process = subprocess.Popen(command, stdin=pipe, stdout=pipe, env=env, start_new_session=True)
    with process:
        try:
            _running.add(process)
            yield process
        finally:
            _running.discard(process)
            _stop(process)


def _stop(process: subprocess.Popen[bytes]) -> None:
    """End the process, and kill it if it takes too long."""
    assert process.stdin
    process.stdin.close()
    if sys.platform != "win32":  # a fork in C code keeps the standard input open; on Windows, terminate would kill
        process.terminate()
    try:
        process.wait(_STOP_TIME)
    except subprocess.TimeoutExpired:
        process.kill()
        raise


def _release_all() -> None:
    """Close a forked worker's copies of the processes' standard input, which would let them outlive their owner."""
    while _running:
        if pipe := _running.pop().stdin:
            pipe.close()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_release_all)
