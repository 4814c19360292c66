"""`describe_process`: describe this process for the audit log. Each segment has one such record per process.

None of it is verified: a process can change its own name and environment.  The arguments of a command are left out,
because they may hold secrets.
"""

import os
import sys
from collections.abc import Mapping
from typing import Any, Final

from factorywager.stores.host_environment import detect_host_environments
from factorywager.system.files.reading import read_file_text
from factorywager.system.proc_stat import ProcStat, read_proc_stat

_MAX_PARENTS: Final = 8
_MAX_READ: Final = 4096  # bytes of a file of /proc
_UNSET_LOGIN_UID: Final = 2**32 - 1  # proc(5): the login user of a process that no login has started

# Which run of which CI system this is, in the variables that GitHub, GitLab and Jenkins document.
_CI: Final = ("GITHUB_REPOSITORY", "GITHUB_RUN_ID", "GITHUB_ACTOR", "CI_PROJECT_PATH", "CI_JOB_ID", "BUILD_TAG")


def describe_process(environment: Mapping[str, str] = os.environ) -> dict[str, Any]:
    """The known facts about this process; unknown ones are left out."""
    pid = os.getpid()
    process = _process(pid)
    facts: dict[str, Any] = {
        "pid": pid,
        "started": process and process.started,
        "program": sys.argv[0] if sys.argv else None,
        "python": sys.executable,
        "parents": _parents(process),
        "uid": os.getuid() if hasattr(os, "getuid") else None,
        "login": _login(),
        "terminal": _terminal(),
        "ssh": environment.get("SSH_CONNECTION", "").partition(" ")[0],
        "in": [host.name for host in detect_host_environments()],
        "ci": {name: environment[name] for name in _CI if environment.get(name)},
    }
    return {name: value for name, value in facts.items() if value not in (None, "", [], {})}


def _parents(process: ProcStat | None) -> list[str]:
    """The names of the programs above this one, up to the one that leads the session."""
    names: list[str] = []
    while process is not None and process.parent > 0 and len(names) < _MAX_PARENTS:
        leader = process.session
        pid = process.parent
        process = _process(pid)
        if process is not None:
            names.append(process.name)
        if pid == leader:
            break
    return names


def _process(pid: int) -> ProcStat | None:
    try:
        return read_proc_stat(pid)
    except OSError:
        return None


def _login() -> int | None:
    """The user who logged in, who stays the same through su and sudo."""
    text = read_file_text("/proc/self/loginuid", _MAX_READ).strip()
    return int(text) if text.isdigit() and int(text) != _UNSET_LOGIN_UID else None


def _terminal() -> str | None:
    if sys.platform == "win32":
        return None
    for descriptor in (0, 2, 1):
        try:
            return os.ttyname(descriptor)
        except OSError:  # it is none
            continue
    return None
