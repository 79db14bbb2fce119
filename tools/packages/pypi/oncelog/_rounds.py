"""The calls of the test's own functions in ``each_fault``. The broker makes all decisions."""

import json
import re
import traceback
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine, Generator

from oncelog import _runners

__tracebackhide__ = True

_MAX_ERROR_LENGTH = 4000
_COLOR = re.compile(r"\x1b\[[0-9;]*m")  # on a terminal, pytest colors the message of an assertion


def call(name: str, function: Callable[[int], object], number: int) -> BaseException | None:
    """Call ``send`` or ``check``, and return its failure. Raise a TypeError if it has no way to fail."""
    try:
        result = function(number)
    except BaseException as error:
        if not _runners.is_failure(error):
            raise
        return error
    if isinstance(result, Coroutine):
        result.close()
    if isinstance(result, Awaitable | Generator | AsyncGenerator):
        raise TypeError(f"{name} must be a plain function without async or yield, because its body would never run")
    if name == "check" and result is not None and not result:
        raise TypeError(f"check({number}) has returned {result!r}: it must assert its condition instead")
    return None


def outcome_of(failure: BaseException | None) -> bytes:
    """Return the body of the request that follows a call."""
    if failure is None:
        return b"{}"
    text = _COLOR.sub("", "".join(traceback.format_exception_only(failure)))
    return json.dumps({"error": text[:_MAX_ERROR_LENGTH]}).encode()
