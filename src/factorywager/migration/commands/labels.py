"""Human-readable text for the labels that `--json` prints as ``looks_like`` and ``why``, and for a dry run."""

from typing import Final

DRY_RUN_HEADING: Final = "Dry run: nothing was changed. A real run would report:"

_KINDS: Final = {
    None: "setting",
    "name": "name suggests a secret",
    "random": "looks random",
    "declared": "declared as a secret",
    "the file's format": "password field",
    "option of a command": "command with a password",
    "JSON with a login": "JSON with credentials",
    "a secret in it": "contains a secret",
    "another secret in it": "contains another secret",
}
_SKIPS: Final = {
    "public": "a public key or certificate",
    "public: it becomes part of web pages": "public (exposed to the browser)",
    "made of a variable": "built from another variable",
    "made of a template": "a template",
    "a variable": "refers to another variable",
    "an instruction": "a directive for another tool",
    "like a function call of varlock": "once stored, it would pass for a call of varlock; choose another password",
    "encrypted, or to be": "marked for encryption",
    "a reference of vals (ref+)": "a vals reference (ref+)",
}


def describe_kind(reason: str | None) -> str:
    """Why a value looks like a secret; `None` is a setting."""
    return _KINDS.get(reason) or reason or ""


def describe_skip(label: str) -> str:
    """Why a value stays in its file."""
    return _SKIPS.get(label) or label.replace("a reference of ", "a reference to ", 1)
