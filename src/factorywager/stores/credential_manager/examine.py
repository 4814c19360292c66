"""The `fw doctor` checks for Windows Credential Manager."""

import ctypes

from factorywager.errors import FactoryWagerError
from factorywager.flow import Flow
from factorywager.model import Info
from factorywager.model.plurals import format_count
from factorywager.stores.abilities import Diagnosis

from . import advapi


def examine(session: Flow[str], entries: Flow[list[Info]]) -> Flow[list[Diagnosis]]:
    """Check what this logon session can store, and count its secrets. Errors become findings."""
    findings: list[Diagnosis] = []
    try:
        findings.append(Diagnosis("ok", "logon session", (yield from session)))
        count = len((yield from entries))
        findings.append(Diagnosis("ok", "contents", f"{format_count(count, 'secret')} stored by FactoryWager or Bun"))
        findings.append(
            Diagnosis(
                "ok", "limits", f"values are limited to {advapi.MAX_BLOB_SIZE:,} bytes; use the vault for longer ones"
            )
        )

        if _is_wine():
            findings.append(
                Diagnosis(
                    "note",
                    "Wine",
                    "running under Wine, which stores credentials in its registry "
                    "along with the key that obfuscates them",
                    "use the vault for real secrets (FACTORYWAGER_STORE=vault)",
                )
            )
    except FactoryWagerError as error:
        findings.append(Diagnosis("problem", "Credential Manager", error.message, error.hint))
    return findings


def _is_wine() -> bool:
    return hasattr(ctypes.WinDLL("ntdll"), "wine_get_version")  # type: ignore[attr-defined, unused-ignore]
