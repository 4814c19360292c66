"""Hooks that git no longer runs, and hooks that are committed; with real git and husky, and a mock of lefthook."""

import os
import subprocess
import sys

import pytest

from factorywager.addons.scan.hook import STAGES
from harness.parts import require
from harness.writers import peer

from .hooked_repository import VALUE, Repository

pytestmark = pytest.mark.long

_STOPPED = "git no longer runs the hooks"


def _report(repository: Repository) -> str:
    """What `status` says about the hooks, which `doctor` must say too."""
    status, doctor = (repository.fw(name, "--json").json() for name in ("status", "doctor"))
    found = [f"{each['detail']}; {each['hint']}" for each in doctor["sections"].get("project", ())]
    assert found == status["warnings"]
    return "\n".join(found)


def test_hooks_displaced_by_husky_are_reported_and_the_suggested_line_works(hooked: Repository) -> None:
    assert _report(hooked) == ""
    husky = [*require("node"), peer("husky") / "bin.js"]
    subprocess.run(husky, cwd=hooked.directory, env=hooked.env, check=True)
    assert _STOPPED in _report(hooked)
    done = hooked.install(status=12)
    assert os.listdir(hooked.directory / ".husky") == ["_"]
    line = done.err[done.err.index("if command") :]
    assert sys.prefix not in line
    for stage in STAGES:
        hooked.write(f".husky/{stage}", line)
    assert _report(hooked) == ""
    hooked.install()
    path = f"{os.path.dirname(sys.executable)}:{os.defpath}"
    hooked.write("f", VALUE)
    hooked.commit(env={"PATH": path}, status=1)
    hooked.write("f", "fine")
    hooked.commit(VALUE, env={"PATH": path}, status=1)
    hooked.commit(env={"PATH": path})
    hooked.write("f", "a teammate's")
    done = hooked.commit(env={"PATH": os.defpath})
    assert "not scanned" in done.err


@pytest.mark.parametrize("change", ["git config core.hooksPath /dev/null", "chmod -x .git/hooks/pre-push"])
def test_hooks_that_are_turned_off_are_reported(hooked: Repository, change: str) -> None:
    hooked.shell(change)
    assert _STOPPED in _report(hooked)


def test_lefthook_is_accepted_once_its_configuration_runs_the_scan(hooked: Repository) -> None:
    hook = hooked.directory / ".git/hooks/pre-commit"
    hook.rename(f"{hook}.old")
    hook.write_text('#!/bin/sh\ncall_lefthook run "pre-commit" "$@"\n')
    hook.chmod(0o755)
    configuration = "pre-commit:\n  commands:\n    secrets:\n      {}run: fw scan --hook pre-commit\n"
    hooked.write("lefthook.yml", configuration.format("# "))
    assert f"{_STOPPED} that scan for secrets (pre-commit)" in _report(hooked)
    hooked.write("lefthook.yml", configuration.format(""))
    assert _report(hooked) == ""
    hooked.install()


@pytest.mark.parametrize(
    "setup",
    ["git config core.hooksPath tools/hooks", "mkdir -p tools/hooks; rm -rf .git/hooks; ln -s ../tools/hooks .git"],
)
def test_install_hook_writes_nothing_into_a_tracked_directory(repository: Repository, setup: str) -> None:
    repository.shell(setup)
    done = repository.install(status=12)
    assert "add this line" in done.err
    assert not list(repository.directory.glob("tools/hooks/*"))


def test_hooks_with_machine_paths_in_a_shared_folder_are_reported(hooked: Repository) -> None:
    (hooked.directory / ".git/hooks").rename(hooked.directory / ".githooks")
    hooked.git("config core.hooksPath .githooks")
    assert "this machine's paths" in _report(hooked)
