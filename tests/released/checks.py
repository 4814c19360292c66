"""`Check`: commands in a released home, and what the released program answered to each.

`fill.py` records them with the program that has made the home; `test_homes.py` gives the same commands to today's.  An
answer of today's may say more than the recorded one, but not less, and nothing else.
"""

import base64
import hashlib
import json
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from harness.runner import Result

BUS = "the session bus"  # in a line's environment: the address of one with the home's own GNOME Keyring

KEYRING = {"FACTORYWAGER_STORE": "secret-service", "DBUS_SESSION_BUS_ADDRESS": BUS}
VALUES = ("list", "--show", "--json")
DATES = ("created", "modified")

_LONGEST = 1_000  # bytes of an answer that is kept; of a longer one its digest is


class Line(NamedTuple):
    """One command line.

    Attributes:
        words: its arguments.
        at: the folder in which it runs, below the mount.
        env: variables that it has besides the usual ones.
        stdin: what it reads.
        without: keys of its JSON document, or beginnings of its output's lines, that differ from one run to the next;
            None if all of its output does.
        program: what runs in place of ``factorywager``, whose interpreter is in the variable ``PYTHON``.
    """

    words: Sequence[str]
    at: str = "home"
    env: Mapping[str, str] = {}
    stdin: str = ""
    without: Sequence[str] | None = ()
    program: str = ""

    def variables(self, bus: str) -> dict[str, str]:
        """Its environment, with that bus."""
        return {name: bus if value == BUS else value for name, value in self.env.items()}


class Check(NamedTuple):
    """
    Attributes:
        lines: run one after the other.
        files: whose content counts afterwards, below the mount; of a folder, the names in it.
    """

    lines: Sequence[Line]
    files: Sequence[str] = ()

    @property
    def needs_keyring(self) -> bool:
        return any(BUS in line.env.values() for line in self.lines)


Run = Callable[[Line], Result]


def read_check(document: Mapping[str, Any]) -> Check:
    """The one that `Filling.save` has written."""
    return Check([Line(**line) for line in document["lines"]], document["files"])


def answers(check: Check, run: Run, home: Path) -> list[Any]:
    """What the program behind ``run`` answers, and the files that are there then, as a JSON document can hold it."""
    told = [_answer(line, run(line)) for line in check.lines]
    return told + [{"file": name, **_content(_bytes(home / name))} for name in check.files]


def _answer(line: Line, done: Result) -> dict[str, Any]:
    answer: dict[str, Any] = {"line": " ".join(line.words), "status": done.status}
    if line.without is None:
        return answer
    if "--json" in line.words and done.out:
        return answer | {"json": _pruned(json.loads(done.out), line.without)}
    varying = tuple(each.encode() for each in line.without)
    return answer | _content(b"".join(each for each in done.out.splitlines(True) if not each.startswith(varying)))


def _content(data: bytes | None) -> dict[str, Any]:
    if data is None:
        return {"content": None}
    if len(data) > _LONGEST:
        return {"bytes": len(data), "sha256": hashlib.sha256(data).hexdigest()}
    try:
        return {"content": data.decode()}
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(data).decode()}


def _bytes(path: Path) -> bytes | None:
    if path.is_dir():
        return "\n".join(sorted(each.name for each in path.iterdir())).encode()
    return path.read_bytes() if path.exists() else None


def _pruned(document: Any, keys: Sequence[str]) -> Any:
    if isinstance(document, dict):
        return {name: _pruned(value, keys) for name, value in document.items() if name not in keys}
    if isinstance(document, str) and len(document) > _LONGEST:
        return _content(document.encode())
    return [_pruned(each, keys) for each in document] if isinstance(document, list) else document


def differences(wanted: Any, said: Any, at: str = "") -> list[str]:
    """Where an answer lacks something of the recorded one, or has something else in its place."""
    if isinstance(wanted, dict) and isinstance(said, dict):
        missing = [f"{at}.{name} is missing" for name in wanted if name not in said]
        return missing + [
            each for name in wanted if name in said for each in differences(wanted[name], said[name], f"{at}.{name}")
        ]
    if isinstance(wanted, list) and isinstance(said, list) and len(wanted) == len(said):
        return [
            each for n, pair in enumerate(zip(wanted, said, strict=True)) for each in differences(*pair, f"{at}[{n}]")
        ]
    return [] if wanted == said else [f"{at} is {said!r}, and was {wanted!r}"]
