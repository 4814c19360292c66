"""`doctor`'s check that `fw` starts this program in PowerShell."""

import os
from contextlib import suppress

from factorywager.model.powershell import HOOK_LINE, may_be_powershell
from factorywager.model.settings import POWERSHELL_PID
from factorywager.stores.abilities import Diagnosis
from factorywager.system.files.reading import read_regular_file


def check_powershell() -> list[Diagnosis]:
    """Report whether the hook has removed PowerShell's alias; nothing where PowerShell is not in use."""
    if not may_be_powershell():
        return []
    if _has_hook_run():
        return [Diagnosis("ok", "PowerShell", "the built-in `fw` alias has been removed")]
    detail = "in PowerShell, `fw` is an alias for Format-Wide, so commands like `fw import` silently do nothing"
    return [Diagnosis("problem", "PowerShell", detail, f"add this line to $PROFILE: `{HOOK_LINE}`")]


def _has_hook_run() -> bool:
    """A nested PowerShell inherits the variable but has the alias again; only Linux lets us see that cheaply."""
    parent = os.getppid()
    with suppress(OSError):
        if read_regular_file(f"/proc/{parent}/comm", 64).strip() == b"pwsh":
            return os.environ.get(POWERSHELL_PID) == str(parent)
    return POWERSHELL_PID in os.environ
