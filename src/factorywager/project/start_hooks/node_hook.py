"""The settings that `fw integrate node` records in its hook, and whether a shell can use it."""

import json
import os
import re
from collections.abc import Mapping
from typing import TYPE_CHECKING

from factorywager.model.home import state_directory
from factorywager.model.settings import POWERSHELL_PID

from .switches import format_node_option, is_node_hook_on, locate_node_hook

if TYPE_CHECKING:
    from factorywager.project.project import Project


def format_settings_line(settings: Mapping[str, object]) -> str:
    return f"const SETTINGS = {json.dumps(settings)};"


def read_node_hook() -> str:
    """Return the installed script; it is empty if the hook is off or cannot be read."""
    try:
        with open(locate_node_hook(), encoding="utf-8", errors="replace") as file:
            return file.read()
    except OSError:
        return ""


def read_node_program() -> str:
    """Return the `fw` that the hook calls; empty if the hook is off or damaged."""
    return _read_setting("program")


def has_node_shim() -> bool:
    """Whether the hook survives a package's script that overwrites ``NODE_OPTIONS``. Those before 2.0 do not."""
    shims = _read_setting("shims")
    return bool(shims) and os.access(os.path.join(shims, "node"), os.X_OK)


def _read_setting(name: str) -> str:
    line = re.search(r"^const SETTINGS = (.*);$", read_node_hook(), re.MULTILINE)
    try:
        return str(json.loads(line[1])[name]) if line else ""
    except ValueError, KeyError, TypeError:
        return ""


def is_node_hook_broken() -> bool:
    """Whether the hook is on, but the `fw` that it calls is gone. It starts no program."""
    return is_node_hook_on() and not os.access(read_node_program(), os.X_OK)


def has_node_package(project: Project) -> bool:
    """Whether a project, its monorepo or one of its apps has a package.json."""
    folders = (project.root, project.directory, *project.list_member_folders())
    return any(os.path.isfile(os.path.join(folder, "package.json")) for folder in folders)


def has_shell_hook(shell_pid: int) -> bool:
    """PowerShell's hook deletes its stamp. On Windows, Git Bash's is named after a launcher that has ended."""
    stamp = os.path.join(state_directory() or "", "hook", f"stamp-{shell_pid}")
    has_option = format_node_option() in os.environ.get("NODE_OPTIONS", "")
    return POWERSHELL_PID in os.environ or os.path.exists(stamp) or has_option
