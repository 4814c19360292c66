"""PowerShell support for the hook, completion and `doctor`. There, `fw` is a built-in alias of `Format-Wide`."""

import os
import re
import sys
from typing import Final

from .settings import POWERSHELL_PID

HOOK_LINE: Final = "factorywager hook powershell | Out-String | Invoke-Expression"

# Windows PowerShell 5.1 copies the alias into every scope (AllScope), and Remove-Item removes only the innermost copy.
REMOVE_ALIAS: Final = f"""\
& {{
  while (Get-Alias fw -ErrorAction Ignore | Where-Object Definition -eq Format-Wide) {{
    Remove-Item Alias:fw -Force -WhatIf:$false -Confirm:$false -ErrorAction Stop
  }}
}}
$env:{POWERSHELL_PID} = $PID
"""


def may_be_powershell() -> bool:
    """Whether PowerShell may have started this process. It exports PSModulePath, which Windows always has."""
    return sys.platform == "win32" or "PSModulePath" in os.environ


def quote_powershell(value: str) -> str:
    """A value in single quotes, in which a quote is doubled; only printable ASCII.

    PowerShell reads what a program prints in the console's code page, line by line, and would change anything else.
    """
    quoted = value.replace("'", "''")
    if value.isascii() and value.isprintable():
        return f"'{quoted}'"
    escaped = re.sub("[^ -~]", _escape_utf16, quoted.replace("\\", "\\\\"))
    return f"([Regex]::Unescape('{escaped}'))"


def _escape_utf16(match: re.Match[str]) -> str:
    units = match[0].encode("utf-16-be", "surrogatepass").hex()
    return "".join(f"\\u{units[start : start + 4]}" for start in range(0, len(units), 4))
