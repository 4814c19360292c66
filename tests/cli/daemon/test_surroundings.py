"""A client whose execution context differs from the daemon's falls back to the plain program."""

import subprocess
import sys
from collections.abc import Sequence

import pytest

from harness.parts import require

from .conftest import Ready

pytestmark = pytest.mark.external

# prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER) with one instruction, which allows everything
_FILTER = (
    "import ctypes as c; code = (c.c_uint64 * 1)(0x7FFF000000000006); "
    "program = (c.c_uint64 * 2)(1, c.addressof(code)); "
    "assert c.CDLL(None).prctl(22, 2, program) == 0"
)

# landlock_create_ruleset(2), which denies making block devices, and landlock_restrict_self(2); root may go without
# no_new_privs, so that only Landlock tells this process from others
_LANDLOCK = (
    "import ctypes as c, os; libc = c.CDLL(None); os.geteuid() and libc.prctl(38, 1, 0, 0, 0); "
    "rules = libc.syscall(444, c.byref(c.c_uint64(1 << 11)), c.c_size_t(8), 0); "
    "assert rules >= 0 and libc.syscall(446, rules, 0) == 0"
)


def _python(code: str) -> list[str]:
    become = "import os, sys; os.environ.pop('LC_CTYPE', 0); os.execvp(sys.argv[1], sys.argv[1:])"  # PEP 538 sets it
    return [sys.executable, "-c", f"{code}; {become}"]


ELSEWHERE = {
    "no new privileges": ["setpriv", "--no-new-privs"],
    "fewer capabilities": ["setpriv", "--bounding-set", "-sys_boot"],
    "another group": ["setpriv", "--groups", "12345"],
    "a mount namespace": ["unshare", "--mount"],
    "a network namespace": ["unshare", "--net"],
    "a filter for system calls": _python(_FILTER),
    "Landlock": _python(_LANDLOCK),
    "a limit": ["sh", "-c", 'ulimit -n 200; exec "$@"', "sh"],
}


@pytest.fixture
def ready(ready: Ready) -> Ready:
    """A server that has just answered, so that it does not give way to the next caller from elsewhere."""
    ready.served.fw("get token")
    return ready


@pytest.mark.parametrize("place", ELSEWHERE)
def test_client_in_another_execution_context_bypasses_the_daemon(ready: Ready, place: str) -> None:
    inside: Sequence[str] = ELSEWHERE[place]
    require(inside[0])
    if subprocess.run([*inside, "true"], capture_output=True, env=ready.env).returncode != 0:
        pytest.skip("this user may not make such an execution context")
    assert ready.refused.run_program(*inside, "fw", "get", "token").out == b"made-up-value\n"


@pytest.mark.parametrize("known", [True, False])
def test_daemon_rejects_a_client_without_the_right_access_proof(known: bool) -> None:
    """As the client does it: Landlock would prevent that."""
    code = (
        "import socket; from factorywager.cli.daemon.caller import read_context, adopt_client_context\n"
        "ours, theirs = socket.socketpair(); ours.sendall(b'proof fw'); ours.shutdown(1)\n"
        f"adopt_client_context(theirs, read_context('/proc/self'), {b'proof ' if known else b'guess '})"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert (done.returncode == 0) == known
    assert known or "PermissionError" in done.stderr


@pytest.mark.parametrize("name", ["LC_ALL", "LANG", "PYTHONHASHSEED", "MALLOC_ARENA_MAX", "LD_BIND_NOW"])
def test_different_locale_or_interpreter_variable_bypasses_the_daemon(ready: Ready, name: str) -> None:
    value = "C" if name.startswith("L") and name != "LD_BIND_NOW" else "1"
    assert ready.refused.fw("get token", env={name: value}).out == b"made-up-value\n"


def test_daemon_honours_each_clients_factorywager_service_variable(ready: Ready) -> None:
    """`FACTORYWAGER_SERVICE` changes the entry."""
    ready.plain.fw("set --service com.example.other token", stdin="another-value")
    assert ready.served.fw("get token", env={"FACTORYWAGER_SERVICE": "com.example.other"}).out == b"another-value\n"
    assert ready.served.fw("get token").out == b"made-up-value\n"


def test_no_daemon_starts_when_it_is_disabled(fresh: Ready) -> None:
    assert fresh.plain.fw("get token").out == b"made-up-value\n"
    assert fresh.servers == []


@pytest.mark.parametrize(
    "words", [("version",), ("get", "--help"), ("get", "token", "--copy"), ("get",), ("run", "--mask", "true")]
)
def test_unsupported_commands_bypass_the_daemon(ready: Ready, words: tuple[str, ...]) -> None:
    status = {("get",): 2, ("get", "token", "--copy"): 17}.get(words, 0)  # no name; no clipboard
    ready.plain.fw(*words, status=status)  # some notes appear once
    assert ready.plain.fw(*words, status=status) == ready.refused.fw(*words, status=status)


def test_run_bypasses_the_daemon_if_it_must_pass_npm_credentials_in_an_open_file(ready: Ready) -> None:
    """`run` gives npm its logins in a file that is open, if there are any."""
    npm = ready.directory / "npm"
    npm.write_text('#!/bin/sh\n[ "$1" = config ] && echo /no/npmrc || cat "${npm_config_globalconfig-/dev/null}"\n')
    npm.chmod(0o755)
    reference = {"TOKEN": "fw://com.factorywager.cli/token"}
    assert ready.plain.fw("run ./npm", env=reference).output == ""
    ready.served.fw("run ./npm", env=reference)
    login = {**reference, "npm_config_//registry.example/:_authToken": "made-up-token"}
    assert b"_authToken=" in ready.refused.fw("run ./npm", env=login).out


def test_git_helper_store_bypasses_the_daemon_only_if_it_has_something_to_write(ready: Ready) -> None:
    login = b"protocol=https\nhost=a.example\nusername=b\npassword=made-up"
    ready.refused.fw("helper git store", stdin=login)
    ready.served.fw("helper git store", stdin=login)  # nothing is left to write


def test_identity_file_in_dev_fd_bypasses_the_daemon(ready: Ready) -> None:
    ready.served.fw("get token")
    ready.refused.fw("get token", env={"FACTORYWAGER_TEAM_IDENTITY_FILE": "/dev/fd/5"})
