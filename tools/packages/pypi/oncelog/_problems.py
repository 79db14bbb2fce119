"""The running brokers of this process, and the problems that they have found."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from oncelog.api import ask

# Seconds that a broker may take to list its problems.
_TIMEOUT = 5


@dataclass(eq=False)
class Source:
    """A broker that can explain a failed test."""

    bootstrap: str
    console: str
    flags: tuple[str, ...] = ()
    fixture: str | None = None
    """The name of the pytest fixture that has started it."""

    def problems(self, since: float | None = None) -> str:
        """Return the problems since a Unix time as text, or one line that says why they are not available."""
        milliseconds = None if since is None else int(since * 1000)
        try:
            text = ask(self.console, "GET", "/api/problems", socket_timeout=_TIMEOUT, format="text", since=milliseconds)
            return text.decode().rstrip()
        except Exception as error:  # no error may hide the failure of the test, which may even have mocked sockets
            return "could not get the broker's list of problems: " + " ".join(str(error).split())


running: list[Source] = []
# These functions are called before a broker stops because its block has raised an exception.
on_error: list[Callable[[Source, BaseException], None]] = []
# These functions are called before a broker is reset or cleared.
on_reset: list[Callable[[Source], None]] = []


def before_reset(console: str) -> None:
    """Let a test that has failed keep the problems of a broker, because a reset or clear destroys the evidence."""
    for source in [source for source in running if source.console == console]:
        for callback in on_reset:
            callback(source)


@contextmanager
def of_broker(bootstrap: str, console: str, flags: tuple[str, ...]) -> Iterator[None]:
    """List a broker as running until the block ends, unless it has no HTTP API."""
    if not console:
        yield
        return
    source = Source(bootstrap, console, flags)
    running.append(source)
    try:
        yield
    except BaseException as error:
        for callback in on_error:
            callback(source, error)
        raise
    finally:
        running.remove(source)
