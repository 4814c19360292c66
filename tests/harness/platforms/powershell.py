"""Real PowerShell from conda-forge: `PowerShell` is an interactive session, and `run_powershell` runs a script."""

import os
import re
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from ..parts import require
from ..shell import PROMPT, SIZE, Question, Shell, Shown
from ..terminal import Terminal
from .windows_python import kept, run

VERSION: Final = "7.6.6"

_OFFLINE: Final = {
    "POWERSHELL_TELEMETRY_OPTOUT": "1",
    "POWERSHELL_UPDATECHECK": "Off",
    "DOTNET_CLI_TELEMETRY_OPTOUT": "1",
    "DOTNET_EnableDiagnostics": "0",
}

# Replaces PSReadLine, which redraws the line at every key, and leaves `prompt` to the profile and the test.
# Like PSReadLine, it reads lines until the statement is complete.
_LINE_READER: Final = f"""
Remove-Module PSReadLine -ErrorAction Ignore
function global:PSConsoleHostReadLine {{
  $status = if ($?) {{ 0 }}
    elseif ((Test-Path Variable:LASTEXITCODE) -and $LASTEXITCODE) {{ $LASTEXITCODE }} else {{ 1 }}
  [Console]::Write("{PROMPT}$status`a`$ ")
  $lines = @()
  do {{
    $lines += [Console]::ReadLine()
    $problems = $null
    $null = [Management.Automation.Language.Parser]::ParseInput($lines -join "`n", [ref]$null, [ref]$problems)
  }} while ($problems | Where-Object IncompleteInput)
  $lines -join "`n"
}}
"""
_DEFAULT_PROMPT: Final = re.compile(r"PS [^\n]*> \Z")
_CURSOR_QUERY: Final = "\x1b[6n"


def install_powershell() -> Path:
    """Return the path of ``pwsh``, which is installed at the first call."""
    require("micromamba")
    return kept("powershell", [f"powershell={VERSION}"], _install) / "env" / "powershell" / "pwsh"


def _install(directory: Path, recipe: list[str]) -> None:
    run(["micromamba", "create", "-y", "-q", "-p", str(directory / "env"), "-c", "conda-forge", *recipe])


def locate_profile(env: Mapping[str, str]) -> Path:
    """Return ``$PROFILE`` for this environment, and create its folder."""
    folder = Path(env.get("XDG_CONFIG_HOME") or Path(env["HOME"]) / ".config") / "powershell"
    folder.mkdir(parents=True, exist_ok=True)
    return folder / "Microsoft.PowerShell_profile.ps1"


def run_powershell(
    script: str, env: Mapping[str, str], directory: Path, timeout: float = 120
) -> subprocess.CompletedProcess[str]:
    """Run a script without a terminal and without the profile."""
    return subprocess.run(
        [install_powershell(), "-NoProfile", "-NonInteractive", "-Command", script],
        env={**env, **_OFFLINE},
        cwd=directory,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        timeout=timeout,
        check=False,
    )


class PowerShell(Shell):
    """Interactive ``pwsh`` that has loaded the user's profile (`locate_profile`).

    The status of a line is 0 if ``$?`` is true, and otherwise ``$LASTEXITCODE`` or 1. PowerShell's default prompt is
    removed from the text; a custom prompt stays at its end.
    """

    def type(self, line: str, questions: Sequence[Question] = (), *, until: str | None = None) -> Shown:
        text, status = super().type(line, questions, until=until)
        return Shown(_DEFAULT_PROMPT.sub("", text), status)

    def _start_shell(self, env: Mapping[str, str], directory: Path) -> Terminal:
        argv = [os.fspath(install_powershell()), "-NoLogo", "-NoExit", "-Command", _LINE_READER]
        return _CursorTerminal(argv, env={**env, **_OFFLINE}, directory=directory, size=SIZE)


class _CursorTerminal(Terminal):
    """A terminal that reports the cursor's position, which .NET waits for."""

    _answered = 0

    def _read(self, give_up: float) -> bool:
        is_open = super()._read(give_up)
        while is_open and self._answered < self.screen.count(_CURSOR_QUERY):
            self._answered += 1
            self.type("\x1b[1;1R")
        return is_open
