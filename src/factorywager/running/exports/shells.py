"""Shell code that sets variables.  Nothing in a value is expanded, whatever it holds."""

from collections.abc import Iterable, Mapping
from typing import Final

from factorywager.model.powershell import quote_powershell

from .export import ExportFormat
from .quoting import join_lines, quote_fish, quote_nushell, quote_sh
from .reserved_names import ZSH_RESERVED


def _write_sh(values: Mapping[str, str]) -> str:
    return join_lines(f"{_guard_against_zsh(name)}export {name}={quote_sh(value)}" for name, value in values.items())


def _guard_against_zsh(name: str) -> str:
    return '[ -n "${ZSH_VERSION-}" ] || ' if name in ZSH_RESERVED else ""


def _write_fish(values: Mapping[str, str]) -> str:
    return join_lines(f"set -gx {name} {quote_fish(value)}" for name, value in values.items())


def _write_powershell(values: Mapping[str, str]) -> str:
    return join_lines(f"$env:{name} = {quote_powershell(value)}" for name, value in values.items())


def _write_nushell(values: Mapping[str, str]) -> str:
    return join_lines(f"$env.{name} = {quote_nushell(value)}" for name, value in values.items())


def _unset_sh(names: Iterable[str]) -> str:
    return join_lines(f"{_guard_against_zsh(name)}unset {name}" for name in names)


EXPORTS: Final = (
    ExportFormat("sh", "bash, zsh, dash and any other POSIX shell", _write_sh, _unset_sh),
    ExportFormat("fish", "fish", _write_fish, lambda names: join_lines(f"set -e {name}" for name in names)),
    ExportFormat(
        "powershell",
        "PowerShell",
        _write_powershell,
        lambda names: join_lines(f"$env:{name} = $null" for name in names),
        lambda value: None if value else "PowerShell before 7.5 unsets a variable that is assigned an empty string",
    ),
    ExportFormat(
        "nushell",
        "Nushell",
        _write_nushell,
        lambda names: join_lines(f"hide-env --ignore-errors {name}" for name in names),
    ),
)
