"""`count_command`: runs a command in this process and counts its work, which is the same on every machine.

`install_counters` changes the library for good, so use it in a process of its own.
``python -m harness.counted_commands FILE ARGUMENTS`` writes the counts of one command to a file.
"""

import cProfile
import functools
import inspect
import json
import math
import sys
from annotationlib import Format
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import patch

from factorywager.cli.main import main
from factorywager.cli.session import Session
from factorywager.stores import remote
from factorywager.stores.team import access, unlocked_file
from factorywager.stores.team.store import TeamStore
from factorywager.stores.vault.entries import VaultEntries
from factorywager.stores.vault.store import VaultStore
from harness.work import OURS

STORE_CALLS = "store calls"
ENTRIES = "entries returned"
DECRYPTIONS = "decryptions"
PARSES = "team file parses"

_work: Counter[str] = Counter()


def _count_calls(owner: object, name: str, label: str) -> None:
    function = getattr(owner, name)

    def counted(*args: Any) -> Any:
        _work[label] += 1
        return function(*args)

    setattr(owner, name, counted)


def _count_store_method(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def counted(*args: Any, **kwargs: Any) -> Any:
        _work[STORE_CALLS] += 1
        result = yield from method(*args, **kwargs)
        if isinstance(result, list | dict):
            _work[ENTRIES] += len(result)
        return result

    return counted


def install_counters() -> None:
    """Count the work of the vault and the team file from now on."""
    remote._PARALLEL_THRESHOLD = math.inf  # on a busy machine, requests would move to threads, which are not profiled
    for store in (VaultStore, TeamStore):
        for name, method in list(vars(store).items()):
            is_public = inspect.isfunction(method) and not name.startswith("_")
            if is_public and "terms" in inspect.signature(method, annotation_format=Format.STRING).parameters:
                setattr(store, name, _count_store_method(method))
    _count_calls(VaultEntries, "_decrypt", DECRYPTIONS)
    _count_calls(unlocked_file, "decrypt_line", DECRYPTIONS)
    _count_calls(access, "decode_team_file", PARSES)


def count_command(arguments: list[str]) -> dict[str, Any]:
    """Return the exit status, the counts that the constants above name, and the calls of each of our functions."""
    _work.clear()
    profile = cProfile.Profile(subcalls=False, builtins=False)
    try:
        with patch.object(Session, "exec_program", side_effect=SystemExit(0)):  # `run` has done its work by then
            status = profile.runcall(main, arguments)
    except SystemExit as stop:
        status = stop.code
    functions: Counter[str] = Counter()
    for entry in profile.getstats():
        code = entry.code
        if not isinstance(code, str) and code.co_filename.startswith(OURS):  # a built-in function has only a name
            path = code.co_filename[len(OURS) + 1 :]
            functions[f"{path}:{code.co_firstlineno} {code.co_qualname}"] += entry.callcount
    return {"status": status, "work": dict(_work), "functions": functions}


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(json.dumps(count_command(sys.argv[2:])))
