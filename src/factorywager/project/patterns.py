"""Match a value against a manifest's ``pattern`` within a time limit.

`re` backtracks, so ``^(a+)*$`` needs years for some short texts, and a match cannot be interrupted outside the main
thread.  Matches that are certain to be quick run here.  All others run in a child process that stops at the limit.
"""

import os
import re
from typing import Final
lazy import marshal

from factorywager.errors import DeadlineError, PlatformError
from factorywager.model.fields import InvalidValueError
lazy from factorywager.flow import Deadline
lazy from factorywager.system.processes import Command, RunProcess, python_argv

TIME_LIMIT: Final = 1  # seconds for one match; ordinary ones take microseconds

_QUICK_STEPS: Final = 20_000_000  # `re` takes a fraction of a second for them
_STARTUP: Final = 30.0  # seconds that a busy machine may need to start Python
_NEEDED_BY_PYTHON: Final = ("SYSTEMROOT", "LD_LIBRARY_PATH")
_UNBOUNDED: Final = re.compile(r"\)[*+{]|\(\?(?!:)")  # a repeated group; flags, comments and lookarounds
_REPETITION: Final = re.compile(r"[*+]|\{\d*,")

# faulthandler's watchdog is a C thread: it ends the process while `re` holds the GIL, even if the parent is gone.
_CHILD_SCRIPT: Final = f"""
import faulthandler, marshal, re, sys
pattern, text = marshal.loads(sys.stdin.buffer.read())
faulthandler.dump_traceback_later({TIME_LIMIT}, exit=True)
print(int(re.search(pattern, text) is not None), flush=True)
"""


def match_pattern(pattern: str, text: str) -> bool:
    """Whether the pattern matches anywhere in the text.

    Raises:
        InvalidValueError: there is no result within `TIME_LIMIT`.
    """
    if _is_quick(pattern, len(text)):
        return re.search(pattern, text) is not None
    try:
        output = _match_in_child(pattern, text)
    except (PlatformError, DeadlineError) as error:
        raise InvalidValueError(f"could not be checked against its pattern ({error})") from None
    if output not in (b"0", b"1"):
        raise InvalidValueError(
            f"could not be checked: matching its pattern took more than {TIME_LIMIT} s "
            "(avoid nested repetition such as `(a+)*`)"
        )
    return output == b"1"


def _is_quick(pattern: str, size: int) -> bool:
    """Whether an upper bound on the steps of a search is small.

    The start and each repetition have at most ``size + 1`` choices, and each ``|`` or ``?`` at most doubles them.
    Escaped characters are counted as if they were syntax, which only raises the bound.
    """
    if _UNBOUNDED.search(pattern):
        return False
    repetitions = min(len(_REPETITION.findall(pattern)), 64)
    branches = min(pattern.count("|") + pattern.count("?"), 64)
    return bool((size + 1) ** (repetitions + 1) * 2**branches * (size + len(pattern)) <= _QUICK_STEPS)


def _match_in_child(pattern: str, text: str) -> bytes:
    """The child's output; empty if it was stopped.  The value travels through a pipe."""
    environment = {name: os.environ[name] for name in _NEEDED_BY_PYTHON if name in os.environ}
    command = Command(python_argv("-S", "-c", _CHILD_SCRIPT), environment)
    return RunProcess(command, Deadline(_STARTUP), stdin_data=marshal.dumps((pattern, text))).perform().output.strip()
