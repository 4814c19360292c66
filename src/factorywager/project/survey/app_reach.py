"""Tell whether an app's own code may lead to the loading of a file for tests, such as ``.env.test``.

A wrong no would give tests the development database, so whatever the app may read or start counts.
"""

import os
import re
from collections.abc import Sequence
from typing import Final

from .files import CODE_SUFFIXES, MAX_SOURCE_FILES, TASK_FILES, TEST_WORD, read_text, remove_comments
from .mode_files import chooses_by_mode, is_mentioned
from .packages import read_package, read_scripts
from .scripts.modes import is_test_path

# What starts another program in Node, Python, Go, Rust, Ruby and PHP, as a module or a function.
_STARTER: Final = (
    r"child_process|\b(?:[a-z]*exec(?:a|[lv]p?e?)|tinyexec|zx|shelljs|concurrently|npm-run-all|subprocess|pexpect"
    r"|plumbum|invoke|runpy|shell_exec|passthru|proc_open|Open3)\b|os/exec|process::Command|Deno\.Command"
    r"|(?i:spawn|popen)|\bsystem\(|(?<!\.)\bexec\(|\$`|\b(?:import|from) sh\b"
)
_TEST_IMPORT: Final = rf"\b(?:import|from|require|include|use|mod)(?:_\w+)?\b.*{TEST_WORD}"


def may_lead_to_tests(code: str, mode: str) -> bool:
    """Whether code names the file of a mode, imports tests, or starts other programs."""
    return is_mentioned(mode, code) or re.search(f"{_STARTER}|{_TEST_IMPORT}", code) is not None


def may_app_reach(mode: str, sources: Sequence[str], directory: str) -> bool:
    """Whether the code in a folder, without its tests and scripts, may load the file of a mode, or start what does.

    Args:
        sources: the result of `mode_files.list_sources`.
    """
    paths = [path for path in sources if not is_test_path(path, directory)]
    if len(paths) > MAX_SOURCE_FILES:
        return True

    # nodemon and Prisma have commands in package.json too, which no command line shows.
    settings = set(read_package(directory).scripts).difference(read_scripts(directory).values())
    if is_mentioned(mode, "\n".join(settings)):
        return True
    return any(_may_reach(path, mode) for path in paths)


def _may_reach(path: str, mode: str) -> bool:
    text = remove_comments(read_text(path))
    if chooses_by_mode(path, text):
        return True
    if path.endswith(CODE_SUFFIXES):
        return may_lead_to_tests(text, mode)
    # A script has to be started, but the code may read any other file.
    if os.path.basename(path) in TASK_FILES or path.endswith((".sh", ".bash")):
        return False
    return is_mentioned(mode, text)
