"""The settings that `fw integrate node` records in its hook."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping

from .switches import is_node_hook_on, locate_node_hook


def format_settings_line(settings: Mapping[str, object]) -> str:
    return f"const SETTINGS = {json.dumps(settings)};"


def read_node_hook() -> str:
    """Return the installed script; it is empty if the hook is off or cannot be read."""
    try:
        with open(locate_node_hook(), encoding="utf-8", errors="replace") as file:
            return file.read()
    except OSError:
        return ""


def is_node_hook_broken() -> bool:
    """Whether the hook is on, but the `fw` that it calls is gone. It starts no program."""
    if not is_node_hook_on():
        return False
    line = re.search(r"^const SETTINGS = (.*);$", read_node_hook(), re.MULTILINE)
    try:
        return line is None or not os.access(json.loads(line[1])["program"], os.X_OK)
    except (ValueError, KeyError, TypeError):
        return True
