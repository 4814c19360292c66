"""What Windows Python prints for PowerShell. PowerShell itself does not run under Wine."""

import json

import pytest

from factorywager.model.powershell import HOOK_LINE
from harness.platforms.windows_project import WindowsCommandLine

pytestmark = pytest.mark.long


def _complete(windows: WindowsCommandLine, *words: str) -> tuple[list[str], bool]:
    done = windows.fw(env={"_ARGCOMPLETE": "1", "_ARGCOMPLETE_WORDS": json.dumps(["fw", *words])})
    assert done.err == ""
    answer = done.json()
    return [offer["code"] for offer in answer["offers"]], answer["files"]


def test_completion_needs_neither_bash_nor_extra_descriptors(windows: WindowsCommandLine) -> None:
    service = ("--service", "com.example.completion")
    windows.fw("set", "schlüssel 1", *service, stdin="made-up")
    assert _complete(windows, "get", *service, "") == (["'schlüssel 1'"], False)
    assert _complete(windows, "run", "--env-file", "C:\\") == ([], True)


def test_doctor_suggests_the_powershell_hook_only_if_it_is_not_loaded(windows: WindowsCommandLine) -> None:
    assert HOOK_LINE.encode() in windows.fw("doctor").out
    assert b"PowerShell" not in windows.fw("doctor", env={"FACTORYWAGER_POWERSHELL": "1"}).out


def test_integrate_node_suggests_the_powershell_hook_only_if_it_is_not_loaded(windows: WindowsCommandLine) -> None:
    for env in ({}, {"FACTORYWAGER_POWERSHELL": "1"}):
        done = windows.fw("integrate node", env=env)
        windows.fw("integrate node --undo")
        assert (HOOK_LINE in done.err) == (not env), done
