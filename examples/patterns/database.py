"""Connects to PostgreSQL or, if DATABASE_URL is sqlite:FILE, to SQLite."""

import os
import sqlite3
from typing import Any


class SQLite(sqlite3.Connection):
    """A connection that accepts psycopg's placeholders."""

    def execute(self, sql: str, parameters: Any = (), /) -> sqlite3.Cursor:
        return super().execute(sql.replace("%s", "?"), parameters)


def connect() -> Any:
    """Return a connection whose changes take effect together, at commit()."""
    url = os.environ["DATABASE_URL"]
    if url.startswith("sqlite:"):
        return sqlite3.connect(url.removeprefix("sqlite:"), factory=SQLite)
    import psycopg

    return psycopg.connect(url)
