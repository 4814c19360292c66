"""Detect a command that only builds with Next.js or Vite, and whether their code opens another mode's file."""

import os
import re
from collections.abc import Sequence
from itertools import islice
from typing import Final

from factorywager.model.paths import make_relative_path
from factorywager.project.survey.files import NEARBY, read_text, remove_comments
from factorywager.project.survey.mode_files import is_mentioned, list_sources

from .next_dev import find_only_command, has_only_options

_SUFFIXES: Final = (".js", ".cjs", ".mjs", ".jsx", ".ts", ".cts", ".mts", ".tsx")
_TEST_SUFFIXES: Final = (*_SUFFIXES, ".py", ".ini", ".toml", ".php", ".rb", ".go", ".rs", ".cs", ".exs")
_SCRIPT_FOLDERS: Final = ("scripts", "bin")
# A development server puts `development` into such a name.
_OWN_MODE: Final = r"\.env\.\$\{(?:process\.env\.NODE_ENV|mode)\}"


def starts_only_build(argv: Sequence[str], directory: str) -> bool:
    """Whether a command starts only ``next build``, ``next start`` or ``vite build``, in its default mode."""
    words = find_only_command(argv, directory)
    return words[:2] in (["next", "build"], ["next", "start"], ["vite", "build"]) and has_only_options(words[2:])


def read_app_code(directory: str, top: str, *, for_tests: bool = False) -> str:
    """Return the JavaScript that the framework may run, as far as it mentions dotenv files. Scripts do not count.

    Args:
        for_tests: whether to add the other languages, and the settings of their test runners.
    """
    suffixes = _TEST_SUFFIXES if for_tests else _SUFFIXES
    paths = [path for path in list_sources(directory, top) if path.endswith(suffixes)]
    configuration = "\n".join(read_text(path) for path in paths if ".config." in os.path.basename(path))

    texts = []
    for path in islice(paths, NEARBY.folder_entries):
        folder = make_relative_path(path, directory).split(os.sep)[0]
        if folder in _SCRIPT_FOLDERS and f"{folder}/" not in configuration:
            continue
        text = read_text(path)
        if ".env" in text.replace("process.env", "") or "loadEnv(" in text:
            texts.append(remove_comments(text))
    return "\n".join(texts)


def may_open_in_development(mode: str, code: str) -> bool:
    """Whether the result of `read_app_code` may make a development server open the file of another mode."""
    chooses_mode = re.search(r"\bloadEnv\((?!\s*(?:\w+\.)?mode\b)", code) is not None
    return chooses_mode or is_mentioned(mode, re.sub(_OWN_MODE, "", code))
