"""Compare a test's differences from a release with those that ``changes.toml`` registers."""

import json
import re
import tomllib
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Final

CHANGES: Final = tomllib.loads(Path(__file__).with_name("changes.toml").read_text(encoding="utf-8"))["change"]


def list_patterns(subject: str) -> list[str]:
    """The differences that are registered for a subject."""
    return [pattern for change in CHANGES for pattern in change["differences"].get(subject, ())]


def check_differences(subject: str, differences: Collection[str], messages: Iterable[str] = ()) -> None:
    """Fail for a difference that is not registered, and for a registered one that no longer occurs.

    Args:
        messages: what the program printed, to explain a failure.
    """
    __tracebackhide__ = True
    patterns = list_patterns(subject)
    unregistered = [line for line in differences if not any(_matches(pattern, line) for pattern in patterns)]
    outdated = [pattern for pattern in patterns if not any(_matches(pattern, line) for line in differences)]

    entry = f"{json.dumps(subject)} = {json.dumps(unregistered, indent=4, ensure_ascii=False)}"
    assert not unregistered, "\n".join(["Fix these, or register them in changes.toml:", entry, *messages])
    assert not outdated, f"Remove these from {subject!r} in changes.toml: {outdated}"


def _matches(pattern: str, line: str) -> bool:
    return re.fullmatch(".*".join(map(re.escape, pattern.split("…"))), line, re.DOTALL) is not None
