"""What Windows Python prints for PowerShell. PowerShell itself does not run under Wine."""

from __future__ import annotations

import json

import pytest

from factorywager.model.powershell import HOOK_LINE
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long


def _complete(wine: Wine, *words: str) -> tuple[list[str], bool]:
    done = wine.factorywager(env={"_ARGCOMPLETE": "1", "_ARGCOMPLETE_WORDS": json.dumps(["fw", *words])})
    assert done.status == 0
    assert done.err == ""
    answer = json.loads(done.out)
    return [offer["code"] for offer in answer["offers"]], answer["files"]


def test_completion_needs_neither_bash_nor_extra_descriptors(wine: Wine) -> None:
    service = ("--service", "com.example.completion")
    assert wine.factorywager("set", "schlüssel 1", *service, stdin=b"made-up").status == 0
    assert _complete(wine, "get", *service, "") == (["'schlüssel 1'"], False)
    assert _complete(wine, "run", "--env-file", "C:\\") == ([], True)


def test_doctor_suggests_the_powershell_hook_only_if_it_is_not_loaded(wine: Wine) -> None:
    assert HOOK_LINE.encode() in wine.factorywager("doctor").out
    assert b"PowerShell" not in wine.factorywager("doctor", env={"FACTORYWAGER_POWERSHELL": "1"}).out


def test_integrate_node_suggests_the_powershell_hook_only_if_it_is_not_loaded(wine: Wine) -> None:
    for env in ({}, {"FACTORYWAGER_POWERSHELL": "1"}):
        done = wine.factorywager("integrate", "node", env=env)
        assert wine.factorywager("integrate", "node", "--undo").status == 0
        assert done.status == 0, done
        assert (HOOK_LINE in done.err) == (not env), done
