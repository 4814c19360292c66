"""The files that a sandboxed command needs in order to start."""

from __future__ import annotations

import os
from typing import Final

from ...transports.launch import NOT_EXECUTABLE, NOT_FOUND, NotStartedError, Program
from .mounts import Mounts, contains_path
from .system import SYSTEM_DIRECTORIES

# What known agents need: their login and settings, and their own program.
AGENT_FILES: Final = {
    "claude": ("~/.claude", "~/.claude.json", "~/.local/share/claude:ro", "~/.local/bin/claude:ro"),
    "codex": ("~/.codex", "~/.codex/packages:ro", "~/.local/bin/codex:ro"),
    "gemini": ("~/.gemini",),
}


def check_program(program: Program, mounts: Mounts) -> None:
    """Raise `NotStartedError` unless the program exists and is visible in the sandbox."""
    name = os.fsdecode(program.argv[0])
    places = [""] if "/" in name else os.fsdecode(program.environment.get(b"PATH", b"")).split(":")
    hidden = None
    for path in (os.path.join(place, name) for place in places):
        if os.path.isfile(path) and os.access(path, os.X_OK):
            real = os.path.realpath(path)
            if any(contains_path(top, real) for top in SYSTEM_DIRECTORIES) or mounts.find_mount(real) is not None:
                return
            hidden = hidden or real
    if hidden is None:
        raise NotStartedError(f"command not found: {name}", NOT_FOUND)
    raise NotStartedError(
        f"cannot run {name}: {hidden} is outside the sandbox",
        NOT_EXECUTABLE,
        'add its directory under [agents] in factorywager.toml: files = ["DIRECTORY:ro"]',
    )
