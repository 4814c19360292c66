"""Find the text of a Taskfile that a call may reach, without a YAML parser.

Parsing would nearly double the instructions of ``fw run -- task dev``. A word that is not in this text is in none of
the tasks that `task_runners` would find.
"""

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.project.survey.files import read_text, remove_comments

from .make_recipes import read_makefile
from .taskfile import locate_taskfile

# The entries under `tasks`, and their indentation.
_TASKS: Final = r"(?m)^tasks: *\n+(( +)\S(?s:.*?))(?=^\S|\Z)"
# Another file or runner, an alias of YAML, or a call with a computed name or an option.
_LEADS_ELSEWHERE: Final = r"includes|just|\*\w|TASK_EXE|task\b.*(?:\{\{| -)"


def read_reachable_text(argv: Sequence[str], directory: str) -> str | None:
    """Return a Taskfile without the tasks that ``task NAME`` cannot start; ``None`` if that takes a parser."""
    command = " ".join(argv)
    if not re.fullmatch(r"task(?: \w[\w:-]*)*", command):
        return None
    text = remove_comments(read_text(locate_taskfile(directory)))
    tasks = re.search(_TASKS, text)
    # A package script or a makefile may call the runners too.
    callers = read_text(os.path.join(directory, "package.json")) + read_makefile(directory)
    if tasks is None or "task" in callers or "just" in callers:
        return None

    reached = "\n".join([*argv[1:], "default", text[: tasks.start()], text[tasks.end() :]])
    pending = re.split(rf"\n(?={tasks[2]}\S)", tasks[1])
    while entry := next((entry for entry in pending if _may_be_named(entry, reached)), None):
        pending.remove(entry)
        reached += f"\n{entry}"
    return None if re.search(_LEADS_ELSEWHERE, reached) else reached


def _may_be_named(entry: str, text: str) -> bool:
    """Whether a text may name the task of an entry. One with a wildcard or aliases has other names too."""
    key = re.match(r" *([\w:-]+):\s", entry)
    return key is None or key[1] in text or re.search(r"aliases|<<|: +\*", entry) is not None
