r"""``.env`` files.  Their readers agree on most values, and no form fits all of them for the others.

- python-dotenv replaces ``${NAME}`` whatever the quotes, and has no escape for it.
- Next, Vite and Bun replace ``$NAME`` too, after they have taken the quotes away; for them a dollar is written ``\$``,
  which every other reader takes for two characters.  Next and Vite do so with npm's ``dotenv-expand``.
- Only python-dotenv has an escape within single quotes; only shells and systemd have one outside of quotes.
"""

import re
from collections.abc import Mapping
from typing import Final

from .export import ExportFormat, build_export_error
from .quoting import join_lines

_BARE: Final = re.compile(r"[A-Za-z0-9_./:@%+,-]+")  # what every reader leaves unchanged
_PATH: Final = re.compile(r"[A-Za-z0-9_./:@%+,\\-]+")  # and this, but for shells and systemd
_PYTHON_DOTENV_EXPANSION: Final = re.compile(r"\$\{[^}:]*(?::-[^}]*)?\}")  # by python-dotenv (its `variables.py`)
_JS_DOTENV_EXPANSION: Final = re.compile(r"\$[\w{]|\\\$", re.ASCII)  # by Next, Vite or Bun

_USE_EXPAND_FORMAT: Final = "use `--format dotenv-expand`"
_USE_RUN: Final = "use `fw run` to pass it unchanged"


def _write_dotenv(values: Mapping[str, str]) -> str:
    return join_lines(f"{name}={_quote_value(name, value)}" for name, value in values.items())


def _quote_value(name: str, value: str) -> str:
    if "\r" in value or "\0" in value:
        raise build_export_error(name, "a carriage return", "a .env file")
    if _PYTHON_DOTENV_EXPANSION.search(value):
        hint = f"{_USE_RUN}; for Next.js, Vite and Bun, {_USE_EXPAND_FORMAT}"
        raise build_export_error(name, "${…}, which python-dotenv would expand", "a .env file", hint)
    quote = _choose_quote(value)
    if quote is None:
        value, quote = value.replace("\\", "\\\\").replace("'", "\\'"), "'"
    return f"{quote}{value}{quote}"


def _choose_quote(value: str) -> str | None:
    r"""The quotes in which readers agree on a value: none, else single ones, else double ones.

    ``None`` if they need escapes; ``\'`` is python-dotenv's.
    """
    if _BARE.fullmatch(value):
        return ""
    if "'" not in value and not value.endswith("\\") and "\\\\" not in value:
        return "'"
    if _PATH.fullmatch(value):  # such as \\server\share
        return ""
    return None if re.search(r'["\\$`\n]', value) else '"'


def find_quoting_caveat(value: str) -> str | None:
    """Say which readers misread a value's quotes or backslashes."""
    quote = _choose_quote(value)
    if quote is None:
        return f"only python-dotenv will read this value correctly; {_USE_RUN}"
    if not quote and "\\" in value:
        return f"shells and systemd will misread this value; {_USE_RUN}"
    return None


def _find_caveat(value: str) -> str | None:
    if caveat := find_quoting_caveat(value):
        return caveat
    if _JS_DOTENV_EXPANSION.search(value):
        return (
            "Next.js, Vite and Bun will expand the $ in this value; "
            f"{_USE_EXPAND_FORMAT} only if no other loader needs it"
        )
    return None


# --- for what expands -----------------------------------------------------------------------

_UNQUOTED: Final = re.compile(r"[^\s'\"`#\ufeff](?:[^#\r\n]*[^\s#\ufeff])?")
_NEWLINE_ESCAPE: Final = re.compile(r"\\[nr]")  # a line break, in double quotes


def _write_expanding(values: Mapping[str, str]) -> str:
    return join_lines(f"{name}={_escape_value(name, value)}" for name, value in values.items())


def _escape_value(name: str, value: str) -> str:
    """The value in quotes that it does not contain; a backslash at its end would make the last one a character."""
    form = "a .env file for Next.js, Vite and Bun"
    if "\r" in value or "\0" in value:
        raise build_export_error(name, "a carriage return", form)
    written = value.replace("$", "\\$")
    if _BARE.fullmatch(value):
        return value
    for quote in "'`\"":
        if quote not in value and not value.endswith("\\") and not (quote == '"' and _NEWLINE_ESCAPE.search(value)):
            return f"{quote}{written}{quote}"
    if not _UNQUOTED.fullmatch(value):
        raise build_export_error(name, "this combination of quotes and backslashes", form)
    return written


EXPORTS: Final = (
    ExportFormat("dotenv", "a .env file", _write_dotenv, find_caveat=_find_caveat),
    ExportFormat("dotenv-expand", "a .env file for Next.js, Vite and Bun, which expand `$NAME`", _write_expanding),
)
