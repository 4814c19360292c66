"""`advise`: the fix for each kind of exposure."""

from __future__ import annotations

import os
import sys
from typing import Final

from ...migration.importing.finding import USUAL
from ...model.shell import quote_argument
from .findings import Exposure, Fix, shorten_path

_INTEGRATED: Final = frozenset({"npm", "aws", "git", "docker", "cargo", "kubectl", "terraform", "pip"})


def advise(exposure: Exposure, store_option: str = "") -> Fix:  # noqa: PLR0911 - one for each kind
    """The fix for one row.

    Args:
        store_option: `` --store NAME`` if the user has selected a store on the command line.
    """
    file = quote_path(exposure.files[0]) if exposure.files else ""
    match exposure.kind:
        case "dotenv" if exposure.is_in_use:
            return Fix(_format_import(exposure) + store_option)
        case "dotenv":
            return Fix(None, ("Delete this old copy if you no longer need it.",))
        case "mcp":
            return Fix(None, (exposure.obstacle,)) if exposure.obstacle else Fix(f"fw import {file}{store_option}")
        case "login" if exposure.is_in_use and exposure.tool in _INTEGRATED:
            return Fix(f"fw integrate {exposure.tool}{store_option}")
        case "shell" if exposure.tool == "sh":
            return Fix(f"fw migrate --replace --secrets {file}{store_option}")
        case "ssh-key":
            return Fix(f"ssh-keygen -p -f {file}")
        case "environment":
            return Fix(None, ("Stop exporting them, open a new shell, and pass them with `fw run` instead.",))
        case "store":
            return Fix(None, (f"Run `fw protect NAME{store_option}` for the secrets that would do the most harm.",))
        case _:
            return Fix(None, ("Store each secret with `fw set NAME`, then remove it from the file.",))


def quote_path(path: str) -> str:
    """A path as one argument for the user's shell, starting with ``~/`` if it is in the home directory."""
    if sys.platform == "win32":
        return quote_argument(path)
    short = shorten_path(path) if os.path.isabs(path) else os.path.join(".", path) if path.startswith("-") else path
    if short == path:
        return _quote_word(path)
    return "~" if short == "~" else f"~/{_quote_word(short[2:])}" if short.startswith("~/") else _quote_word(short)


def _quote_word(word: str) -> str:
    """Control characters and undecodable bytes are written as escapes, so that the command can be shown and pasted."""
    if word.isprintable():
        return quote_argument(word)
    escaped = (chr(byte) if 32 <= byte < 127 and byte not in b"'\\" else f"\\{byte:03o}" for byte in os.fsencode(word))
    return f"$'{''.join(escaped)}'"


def _format_import(exposure: Exposure) -> str:
    folder = exposure.project or os.path.dirname(exposure.files[0])
    files = [os.path.relpath(file, folder) for file in exposure.files]
    named = [] if set(files) <= set(USUAL) else map(quote_path, files)
    return " ".join([f"cd {quote_path(folder)} && fw import", *named])
