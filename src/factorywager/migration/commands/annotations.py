"""GitHub Actions annotations: "workflow commands" that show a message beside a line of a file."""

import os
import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from factorywager.model.paths import identify_path, make_relative_path

_LOCATION: Final = re.compile(r"(.+?):([0-9]+)(?::([0-9]+))?")
_PROBLEM: Final = re.compile(r"(?m)^ *(\S.*?:[0-9]+:[0-9]+): (.+)$")


class Annotation(NamedTuple):
    """One message.

    Attributes:
        level: ``error`` or ``warning``.
        place: ``FILE:LINE`` or ``FILE:LINE:COLUMN``, from the current directory; ``None`` for none.
    """

    level: str
    place: str | None
    message: str

    def __str__(self) -> str:
        location = _LOCATION.fullmatch(self.place or "")
        properties = ""
        if location is not None:
            parts = {"file": _relative_to_workspace(location[1]), "line": location[2], "col": location[3]}
            properties = " " + ",".join(f"{name}={_escape_property(value)}" for name, value in parts.items() if value)
        return f"::{self.level}{properties}::{_escape_data(self.message)}"


def is_github_actions() -> bool:
    """Whether GitHub Actions reads what this process prints."""
    return os.environ.get("GITHUB_ACTIONS") == "true"


def annotate_manifest_problems(message: str) -> Iterator[Annotation]:
    """Yield an annotation for each problem in an invalid manifest's error, which has one on each line."""
    for problem in _PROBLEM.finditer(message.partition(":\n")[2] or message.partition(": ")[2] or message):
        yield Annotation("error", problem[1], problem[2])


def _relative_to_workspace(file: str) -> str:
    """Return a path relative to the checkout, which is how GitHub identifies files."""
    base = os.environ.get("GITHUB_WORKSPACE")
    path = identify_path(file)
    base = identify_path(base) if base else None
    return make_relative_path(path, base) if base is not None and path.startswith(base + os.sep) else file


def _escape_data(text: str) -> str:
    return text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")


def _escape_property(text: str) -> str:
    return _escape_data(text).replace(":", "%3A").replace(",", "%2C")
