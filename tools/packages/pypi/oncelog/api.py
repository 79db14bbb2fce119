"""Requests to the broker's HTTP API, which docs/reference/api.md describes."""

import json
import math
import re
import traceback
import warnings
from base64 import b64decode
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import datetime
from http.client import HTTPConnection
from typing import Any
from urllib.parse import parse_qs, urlencode, urlsplit
lazy import asyncio  # importing it would slow down each start


@dataclass(frozen=True)
class Record:
    """A record of a topic."""

    topic: str
    partition: int
    offset: int
    timestamp: datetime | None
    """None if the year is outside the range of ``datetime``."""
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]


# The pages whose latest request has timed out.
_unresponsive: set[str] = set()
# What ends each running service, and the console of its broker. That broker prolongs a wait by the service's starts.
_services: dict[ExitStack, str] = {}


def _cleanup_timeout(console: str) -> float | None:
    """Return a short timeout if the broker hangs, so that it does not hold back the failure of a test."""
    return 1 if console in _unresponsive else None


def require_console(console: str) -> None:
    """Raise a RuntimeError if a broker has no HTTP API."""
    __tracebackhide__ = True
    if not console:
        raise RuntimeError("sends, waits, resets and faults need the web console: start the broker without --headless")


def ask(
    console: str,
    method: str,
    path: str,
    body: bytes = b"",
    *,
    timeout: float = 60,
    socket_timeout: float | None = None,
    **query: object,
) -> bytes:
    """Send a request to the console of a broker, and return the response.

    The broker ends a wait after ``timeout`` seconds. With ``socket_timeout``, this process ends the request instead,
    unless that is infinite.
    """
    __tracebackhide__ = True
    require_console(console)
    page = urlsplit(console)
    query = {name: _parameter(name, value) for name, value in query.items() if value is not None}
    if method == "GET" and socket_timeout is None:
        query["timeout"] = f"{timeout:f}s"
    token = parse_qs(page.query).get("token")  # if clients must log in
    headers = {"Authorization": f"Bearer {token[0]}"} if token else {}
    is_unlimited = socket_timeout == math.inf or (path in _WAITS and console in _services.values())
    connection = HTTPConnection(page.netloc, timeout=None if is_unlimited else socket_timeout or timeout + 10)
    try:
        connection.request(method, f"{path}?{urlencode(query)}", body, headers)
        response = connection.getresponse()
        answer = response.read()
    except TimeoutError:
        _unresponsive.add(console)
        raise
    finally:
        connection.close()
    _unresponsive.discard(console)
    for note in response.headers.get_all("Oncelog-Note", []):
        # With -W error, tests rely on the notes about members that do not fetch.
        _warn(note, may_fail=bool(query.get("members")))
    if response.status < 300:
        return answer
    reason = answer.decode().strip()
    if response.getheader("Content-Type") == "application/json":
        reason = json.loads(reason)["error"]
    raise TimeoutError(_blocked_loop(path) + reason) if response.status == 504 else RuntimeError(reason)


def _parameter(name: str, value: object) -> object:
    """Return the value for a parameter of a request. The text of a list would name a topic that does not exist."""
    if isinstance(value, list | tuple | set | frozenset | dict | re.Pattern):
        raise TypeError(f"{name} must be a single value, not {value!r}")
    return value.encode() if isinstance(value, str) else value  # str() returns the name of an enum's member


_WAITS = {
    "/api/wait/idle": "wait_until_idle",
    "/api/wait/group": "wait_for",
    "/api/wait/transaction": "wait_for_transaction",
    "/api/wait/hit": "wait_for_hit",
    "/api/wait/records": "records",
}


def _blocked_loop(path: str) -> str:
    """Return the first line for the timeout of a wait if this thread runs an event loop, and otherwise ""."""
    if path not in _WAITS:
        return ""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return ""
    return (
        "this call has blocked the event loop of its thread, so no task of that loop could run. "
        f"If your service is such a task, use await asyncio.to_thread(kafka.{_WAITS[path]}, ...)\n"
    )


def _warn(note: str, *, may_fail: bool) -> None:
    """Show a note as a warning. Unless it may fail, show it also if a filter turns warnings into errors."""
    level = 4  # the line of the test
    try:
        warnings.warn(f"oncelog: {note}", RuntimeWarning, stacklevel=level)
    except RuntimeWarning as warning:
        if may_fail:
            raise
        caller = traceback.extract_stack(limit=level)[0]
        warnings.showwarning(warning, RuntimeWarning, caller.filename, caller.lineno or 0)  # pytest collects this too


def records_of(answer: bytes) -> list[Record]:
    """Parse the response of /api/wait/records."""
    return [_record_of(line) for line in json.loads(answer)]


def _record_of(line: dict[str, Any]) -> Record:
    headers: list[tuple[str, bytes | None]] = [
        (name, value.encode()) for name, value in line.get("headers", {}).items()
    ]
    if "headers_base64" in line:
        headers = [_header_of(header) for header in line["headers_base64"]]
    return Record(
        line["topic"],
        line["partition"],
        line["offset"],
        datetime.fromisoformat(line["timestamp"]) if line.get("timestamp") else None,
        _text_of(line, "key"),
        _text_of(line, "value"),
        headers,
    )


def _text_of(line: dict[str, Any], name: str) -> bytes | None:
    if f"{name}_base64" in line:
        return b64decode(line[f"{name}_base64"])
    text = line[name]
    return None if text is None else text.encode()


def _header_of(header: dict[str, str | None]) -> tuple[str, bytes | None]:
    name, value = header["key"], header["value"]
    return b64decode(name or "").decode(errors="replace"), None if value is None else b64decode(value)
