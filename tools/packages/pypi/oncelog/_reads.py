"""The topics that the current test has read or waited for."""

from http.client import HTTPException

from oncelog.api import _cleanup_timeout, _warn, ask

_topics: dict[str, set[str]] = {}  # by the address of the broker's page


def add(console: str, topic: str) -> None:
    """Record that the test has read a topic, or has waited for it. "" stands for a wait until idle."""
    _topics.setdefault(console, set()).add(topic)


def end(console: str | None = None) -> None:
    """Show a note for each topic that has got records since it was read, on one broker or on all."""
    for page in list(_topics) if console is None else [console]:
        for topic in sorted(_topics.pop(page, ())):
            try:
                ask(page, "GET", "/api/wait/unread", timeout=2, socket_timeout=_cleanup_timeout(page), topic=topic)
            except (RuntimeError, OSError, HTTPException) as error:
                subject = f"whether {topic} has grown since it was read" if topic else "for late records"
                _warn(f"could not check {subject}: {error}", may_fail=False)
