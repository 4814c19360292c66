"""The process that erases a login from `git credential-store`, which writes it only after our helper has exited.

`git_plaintext` runs this file as a script, without our package: its arguments are git and the helper's setting, and its
standard input is the login. Only git reads and writes the helper's file.
"""

import os
import subprocess
import sys
import time

_GIVE_UP = 60.0  # seconds; a helper between ours and that one may be slow
_LINGER = 2.0  # seconds; the login may have been a parallel fetch's, and git waits one second for the file's lock
_MIN_PAUSE = 0.002  # seconds
_TIMEOUT = 30.0  # seconds for git
_NO_PROMPT = {"GIT_TERMINAL_PROMPT": "0", "GIT_ASKPASS": ""}


def has_login(git: str, helper: str, login: bytes) -> bool:
    """Whether a helper answers with this login, whose last line is the password."""
    request, _, password = login.partition(b"\npassword=")
    return b"\npassword=" + password in _run_git(git, helper, "fill", request + b"\n")


def read_helpers(git: str) -> bytes:
    """Return git's settings for credential helpers."""
    return _run([git, "config", "--get-regexp", r"^credential\.(.*\.)?helper$"], b"")


def erase_when_written(git: str, helper: str, login: bytes, helpers: bytes) -> None:
    """Erase the login whenever it appears, until git has had the time to write it.

    Args:
        helpers: what `read_helpers` returned while git was waiting for our helper.
    """
    start = time.monotonic()
    end = start + _GIVE_UP
    while True:
        now = time.monotonic()
        if has_login(git, helper, login):
            # `fw integrate git --undo` has put the login back, and git needs it there.
            if read_helpers(git) != helpers:
                return
            _run_git(git, helper, "reject", login)
            end = min(end, time.monotonic() + _LINGER)
        if now >= end:
            return
        # Git nearly always writes at once, so the pauses start short, and grow.
        time.sleep(min(max(_MIN_PAUSE, (now - start) / 2), end - now))


def _run_git(git: str, helper: str, action: str, request: bytes) -> bytes:
    return _run([git, "-c", "credential.helper=", "-c", f"credential.helper={helper}", "credential", action], request)


def _run(argv: list[str], request: bytes) -> bytes:
    try:
        done = subprocess.run(  # noqa: S603
            argv,
            input=request,
            capture_output=True,
            env=os.environ | _NO_PROMPT,
            timeout=_TIMEOUT,
            check=False,
            creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
        )
    except OSError, subprocess.TimeoutExpired:
        return b""
    return done.stdout


if __name__ == "__main__":
    request = sys.stdin.buffer.read()
    # Our helper waits until standard output is closed. Standard error is the null device.
    settings = read_helpers(sys.argv[1])
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    erase_when_written(sys.argv[1], sys.argv[2], request, settings)
