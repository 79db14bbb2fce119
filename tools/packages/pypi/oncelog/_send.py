"""Records in the form that /api/send takes, which is that of fixtures."""

import json
from base64 import b64encode
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from uuid import uuid4

Headers = Mapping[str, str | bytes | None] | Iterable[tuple[str, str | bytes | None]]


@dataclass(frozen=True)
class JSON:
    """Marks a key or value for ``send`` as JSON. Use it to encode a string with the topic's schema."""

    content: object


def fields_of(name: str, content: object) -> dict[str, object]:
    """Return the field of a fixture's line for a key or a value."""
    if content is None or isinstance(content, str):
        return {name: content}
    if isinstance(content, bytes | bytearray | memoryview):
        return {f"{name}_base64": b64encode(content).decode()}
    return {f"{name}_json": content.content if isinstance(content, JSON) else content}


def headers_of(headers: Headers) -> list[dict[str, str | None]]:
    """Return the field headers_base64, which keeps the order of the headers."""
    pairs = headers.items() if isinstance(headers, Mapping) else headers
    return [{"key": _base64(name), "value": _base64(value)} for name, value in pairs]


def timestamp_of(timestamp: datetime | int | None) -> dict[str, object]:
    """Return the field for a timestamp. The broker refuses a number that looks like seconds."""
    if isinstance(timestamp, datetime):
        return {"timestamp_ms": round(timestamp.timestamp() * 1000)}
    return {"timestamp": timestamp}


def body_of(shared: dict[str, object], values: Iterable[object]) -> bytes:
    """Return one line for each value, with the shared fields."""
    lines = (shared | fields_of("value", value) for value in values)
    mark = uuid4().hex  # json cannot write a number from its digits, so the quotes around them are removed afterwards

    def marked(content: object) -> str:
        if not isinstance(content, Decimal):
            raise TypeError(f"Object of type {type(content).__name__} is not JSON serializable")
        if not content.is_finite():
            raise ValueError(f"JSON has no number for {content!r}")
        return f"{mark}{content}{mark}"

    text = "\n".join(json.dumps(line, ensure_ascii=False, allow_nan=False, default=marked) for line in lines)
    return text.replace(f'"{mark}', "").replace(f'{mark}"', "").encode()


def _base64(text: str | bytes | None) -> str | None:
    if text is None:
        return None
    return b64encode(text.encode() if isinstance(text, str) else text).decode()
