"""Runs the query in the argument, or the script on stdin, in the file of DATABASE_URL.

With it, the tests do not need the sqlite3 program.
"""

import os
import sqlite3
import sys

db = sqlite3.connect(os.environ["DATABASE_URL"].removeprefix("sqlite:"))
if len(sys.argv) == 1:
    db.executescript(sys.stdin.read())
else:
    for row in db.execute(sys.argv[1]):
        print(*row, sep="|")
