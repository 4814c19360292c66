"""The variables that turn the start hooks on and off."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Final

from ...model.home import start_hooks_directory

# `OFF`, or the variables that a hook has loaded and an installer must not inherit, each as NAME or NAME:TAG (see
# `sealing`). Turborepo passes on only TURBO_*.
MARK: Final = "TURBO_FW_STARTED"
OFF: Final = "off"


def locate_node_hook() -> str:
    """Return the path of the script that Node preloads. It is empty, but never deleted, after an undo."""
    return os.path.join(start_hooks_directory(), "start.cjs")


def is_node_hook_on() -> bool:
    try:
        return bool(start_hooks_directory()) and os.stat(locate_node_hook()).st_size > 0
    except OSError:
        return False


def format_node_option() -> str:
    """Return the hook's part of ``NODE_OPTIONS``, in which a backslash escapes inside double quotes."""
    quoted = locate_node_hook().replace("\\", "\\\\").replace('"', '\\"')
    return f'--require "{quoted}"'


def add_node_option(options: str) -> str:
    """Return ``NODE_OPTIONS`` with the hook first, so that it runs before ``--require dotenv/config``."""
    return f"{format_node_option()} {remove_node_option(options)}".rstrip()


def remove_node_option(options: str) -> str:
    option = format_node_option()
    return options.replace(f"{option} ", "").replace(f" {option}", "").replace(option, "")


def turn_off_hooks(environment: Mapping[bytes, bytes]) -> dict[bytes, bytes]:
    """Return a command's environment, in which no hook adds to what the command was given."""
    variables = {**environment, MARK.encode(): OFF.encode()}
    before = os.fsdecode(variables.get(b"NODE_OPTIONS", b""))
    after = remove_node_option(before)  # a sandbox could not read the script
    if after:
        variables[b"NODE_OPTIONS"] = os.fsencode(after)
    elif before:
        del variables[b"NODE_OPTIONS"]
    return variables
