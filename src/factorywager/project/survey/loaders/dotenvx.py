"""Recognize what is new in dotenvx 3: it can be told not to expand variables, and its program is also called `dx`."""

import os
import re
from typing import Final

from factorywager.project.survey.files import read_text
from factorywager.project.survey.packages import read_package

# In the order of precedence: an option of the command or of the call, and then the variable.
_SWITCHES: Final = (r"--(?:no-)?expand\b|\bexpand *: *(?:true|false)\b", r"\bDOTENV_EXPAND=(?:true|false)\b")
_SETTINGS_FILE: Final = "Dotenv.toml"  # it is read only in the current folder
_SHORT_NAME: Final = r"(?<![\w.-])dx(?= +run\b)"


def identify_dotenvx(folder: str, options: str = "") -> str:
    """Return the name of the row for a dotenvx that runs in a folder.

    Args:
        options: its command up to the program that it starts, or the arguments of its call.
    """
    return "dotenvx" if _expands(folder, options) else "dotenvx-unexpanded"


def _expands(folder: str, options: str) -> bool:
    for pattern in _SWITCHES:
        if switch := re.search(pattern, options):
            return not switch[0].endswith(("--no-expand", "false"))

    # In a table, the key would be another setting.
    settings = read_text(os.path.join(folder, _SETTINGS_FILE))
    before_tables = re.split(r"(?m)^[ \t]*\[", settings)[0]
    return re.search(r"(?m)^[ \t]*expand *= *false\b", before_tables) is None


def spell_out_dx(command: str, project: str) -> str:
    """Return a command with `dotenvx run` for `dx run`, if its project has dotenvx. Dioxus has a `dx` too."""
    if not re.search(_SHORT_NAME, command):
        return command
    has_settings = os.path.isfile(os.path.join(project, _SETTINGS_FILE))
    if has_settings or "@dotenvx/dotenvx" in read_package(project).dependencies:
        return re.sub(_SHORT_NAME, "dotenvx", command)
    return command
