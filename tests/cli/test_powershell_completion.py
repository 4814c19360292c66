"""TAB in real PowerShell."""

import json
import os
import sys
from collections.abc import Iterable
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.platforms.powershell import run_powershell

pytestmark = pytest.mark.long

# `^` in a line marks the cursor.
_SETUP = """Set-StrictMode -Version Latest
$ErrorActionPreference = 'Stop'
[Console]::OutputEncoding = [Text.Encoding]::GetEncoding(437)
factorywager completion powershell | Out-String | Invoke-Expression
function Get-Offers($line) {
  $cursor = if ($line.Contains('^')) { $line.IndexOf('^') } else { $line.Length }
  (TabExpansion2 $line.Replace('^', '') $cursor).CompletionMatches
}
"""


def _run_script(command: CommandLine, script: str, **variables: str) -> str:
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    done = run_powershell(_SETUP + script, {**command.env, "PATH": path, **variables}, command.directory)
    assert done.returncode == 0
    assert done.stderr == ""
    return done.stdout


def _list_offers(command: CommandLine, lines: Iterable[str]) -> dict[str, set[str]]:
    script = """foreach ($line in ConvertFrom-Json $env:TYPED) {
  ConvertTo-Json -Compress -EscapeHandling EscapeNonAscii @(Get-Offers $line | ForEach-Object CompletionText)
}"""
    answers = _run_script(command, script, TYPED=json.dumps([*lines])).splitlines()
    return {line: set(json.loads(answer)) for line, answer in zip(lines, answers, strict=True)}


def test_commands_options_names_and_files_are_offered(command: CommandLine) -> None:
    command.fw("set mine --service", "my tool", stdin="made-up")
    (command.directory / "app.env").touch()
    wanted = {
        "fw st": {"store", "status"},
        "factorywager vault re": {"rekey", "repair", "restore"},
        "cd .;  fw help --": {"--all"},
        "fw get --store=v": {"--store=vault"},
        "fw get --sto^ mine": {"--store"},
        "fw get --service 'my t": {"'my tool'"},
        "fw get --service 'my tool' ": {"mine"},
        'fw get --service "my tool" ^ | Out-Null': {"mine"},
        "fw run --env-file ap": {"./app.env"},
        "fw set name ": {" "},  # a file name is no value
    }
    assert _list_offers(command, wanted) == wanted


def test_completed_names_reach_the_program_unchanged(command: CommandLine) -> None:
    names = ["a b", "it's", "it\u2019s", "$(exit 9)", "a,b", "@dev", "schlüssel", "0x10", "1kb", "a;b", "a`b", 'a"b']
    for number, name in enumerate(names):
        command.fw("set", name, stdin=f"value-{number}")
    script = "Get-Offers 'fw get ' | ForEach-Object { Invoke-Expression \"fw get $($_.CompletionText)\" }"
    assert set(_run_script(command, script).split()) == {f"value-{number}" for number in range(len(names))}


def test_completion_leaves_the_session_as_it_was(command: CommandLine) -> None:
    script = """sh -c 'exit 7'; (Get-Offers 'fw doct').ToolTip; $null = Get-Offers 'fw set name '
$LASTEXITCODE; @(Get-ChildItem Env:*COMP*LETE*).Count; $Error.Count"""
    summary, *state = _run_script(command, script).splitlines()
    assert summary in command.fw("help --all").text
    assert summary != "doctor"
    assert state == ["7", "0", "0"]
