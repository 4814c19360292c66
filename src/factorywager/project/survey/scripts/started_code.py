"""Collect the text of the package scripts, recipes and shell scripts that a command starts."""

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.model.paths import identify_path
from factorywager.project.survey.files import read_text, remove_comments
lazy from factorywager.project.survey.tasks.make_recipes import list_certain_lines, read_makefile

from .package_scripts import find_scripts
from .programs import find_runtime

SHELL: Final = r"(?:ba|da|k|z)?sh"

_PROGRAM: Final = rf"(?m)(?:^|[;&|]|\b(?:exec|then|source|{SHELL}(?: -\w+)*) |(?<!\S)\. )(?=[ \t]*([\w./-]+))"
_MAX_SCRIPTS: Final = 20


def read_started_code(argv: Sequence[str], directory: str) -> str:
    """Return the command line, with that text; nothing if it starts the app itself."""
    if not argv or find_runtime(os.path.basename(argv[0])):
        return ""
    texts = ["\n".join(argv) if "-c" in argv else " ".join(argv), *find_scripts(argv, directory)]
    if os.path.basename(argv[0]) == "make":
        texts += list_certain_lines(argv[1:], read_makefile(directory))

    for text in texts:  # the list grows
        for script in map(read_shell_script, re.findall(_PROGRAM, text)):
            if script not in texts and len(texts) < _MAX_SCRIPTS:
                texts.append(script)
    return "\n".join(texts)


def read_shell_script(path: str) -> str:
    """Return a shell script without its comments; nothing for any other file."""
    text = read_text(identify_path(path))
    is_shell = path.endswith((".sh", ".bash")) or re.match(rf"#!.*\b{SHELL}\b", text)
    return remove_comments(text) if is_shell else ""
