"""Shell code that sets variables.  Nothing in a value is expanded, whatever it holds."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from ...model.powershell import powershell_quoted
from .export import Export
from .kept_names import OF_ZSH
from .quoting import fish_quoted, lines, nushell_quoted, sh_quoted


def _sh(values: Mapping[str, str]) -> str:
    return lines(f"{_but_in_zsh(name)}export {name}={sh_quoted(value)}" for name, value in values.items())


def _but_in_zsh(name: str) -> str:
    return '[ -n "${ZSH_VERSION-}" ] || ' if name in OF_ZSH else ""


def _fish(values: Mapping[str, str]) -> str:
    return lines(f"set -gx {name} {fish_quoted(value)}" for name, value in values.items())


def _powershell(values: Mapping[str, str]) -> str:
    return lines(f"$env:{name} = {powershell_quoted(value)}" for name, value in values.items())


def _nushell(values: Mapping[str, str]) -> str:
    return lines(f"$env.{name} = {nushell_quoted(value)}" for name, value in values.items())


def _unset_sh(names: Iterable[str]) -> str:
    return lines(f"{_but_in_zsh(name)}unset {name}" for name in names)


EXPORTS: Final = (
    Export("sh", "bash, zsh, dash and any other POSIX shell", _sh, _unset_sh),
    Export("fish", "fish", _fish, lambda names: lines(f"set -e {name}" for name in names)),
    Export(
        "powershell",
        "PowerShell",
        _powershell,
        lambda names: lines(f"$env:{name} = $null" for name in names),
        lambda value: None if value else "PowerShell before 7.5 unsets a variable that is assigned an empty string",
    ),
    Export("nushell", "Nushell", _nushell, lambda names: lines(f"hide-env --ignore-errors {name}" for name in names)),
)
