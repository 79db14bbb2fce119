"""The processes of ``oncelog run``, each of which owns one service."""

import json
import os
from collections.abc import Mapping, Sequence
from contextlib import ExitStack

from oncelog import _process, _runners
from oncelog.api import _services, require_console

type Word = str | os.PathLike[str]

__tracebackhide__ = True


def run(program: Word, console: str, command: Sequence[Word], env: Mapping[str, Word], cwd: Word | None) -> None:
    """Start a service with the given program of oncelog, until the current test, fixture or broker ends."""
    require_console(console)
    if not command:
        raise TypeError('run needs a program, as in run(sys.executable, "service.py")')
    for word in [*command, *env.values()]:
        if not isinstance(word, str | os.PathLike):
            raise TypeError(f"each word of the command and each value of env must be a string or a path, not {word!r}")
    # The process list must show neither the values nor the console's token, which the command finds by itself.
    flags = [f"--console={console.partition('?')[0]}", f"--dir={os.fspath(cwd or '')}"]
    flags += [f"--env={name}" for name in env]
    variables = os.environ | {name: os.fspath(value) for name, value in env.items()}
    wrapper = [program, "run", "--until-eof", "-o", "json", *flags, "--", *command]
    at_end = _runners.find_cleanup()
    with ExitStack() as starting:
        process = starting.enter_context(_process.run([os.fspath(word) for word in wrapper], variables))
        assert process.stdout
        line = process.stdout.readline()
        if not line:
            raise RuntimeError(f"oncelog run has failed (exit code {process.wait()}); see its standard error")
        if error := json.loads(line).get("error"):
            raise RuntimeError(error)
        service = starting.pop_all()
    _services[service] = console
    service.callback(_services.pop, service)
    at_end(service.close)


def end(console: str) -> None:
    """End the services of a broker, the newest first."""
    with ExitStack() as ending:
        for service, its_console in list(_services.items()):
            if its_console == console:
                ending.push(service)
