"""Find the variables that a command line takes from its environment before any dotenv loader has run."""

import re
from typing import Final

_EXPANDED: Final = r"(?:\$env:|\$\{?|%(?=\w+%))(\w+)\b(?!:?[-+?=])"  # ${NAME:-default} expects that it may be unset
_COPIED_TO_CONTAINER: Final = r"(?: -e | --env[ =]| --build-arg[ =]|,env=)(\w+)"
_STARTS_CONTAINER: Final = r"\b(?:docker|podman)\b(?![ -]compose)"
_MAY_LOAD_FILE: Final = r"\.env\b|dotenv|env-cmd|\b(?:source|eval|bun|dx)\b|(?:^|[\s;&])\. "


def list_command_variables(text: str) -> list[str]:
    """Return the variables that a command line and its package scripts use, and do not set themselves."""
    names = []
    if re.search(_STARTS_CONTAINER, text):
        names += re.findall(_COPIED_TO_CONTAINER, text)
    if not re.search(_MAY_LOAD_FILE, text):
        names += re.findall(_EXPANDED, text)
    assigned = re.findall(r"(\w+)=", text)
    return [name for name in dict.fromkeys(names) if name not in assigned]
