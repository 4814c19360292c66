"""`Task`: a task of a Taskfile or a recipe of a justfile, as far as it decides which value tests get."""

import re
from collections.abc import Collection, Sequence
from fnmatch import fnmatchcase
from typing import Final

from factorywager.model.named_tuple import NamedTuple

ALL_TASKS: Final = ""  # the name of a `Task` that has the values which a file gives to all of its tasks
_ONLY_CALL: Final = r"(?:timeout \w+ )?(?:task|just)(?: [^;&|\n]*)?"


class Task(NamedTuple):
    """One task, with the file that defines it.

    Attributes:
        names: its name, then its aliases.
        commands: its command lines. A dependency is the command that would start it, such as ``task lint``.
        dependencies: those of them that Task starts by itself, and not through a shell.
        variables: those that it gives a value of its own, which loses to the environment.
        assigned: those that its commands get with such a value, from the task or from its whole file.
        computed: those of its own whose value is no literal, and so may be the same as the stored one.
        has_dotenv: whether it loads dotenv files of its own.
        exported_files: the paths of the dotenv files that its runner puts into the environment of every task.
    """

    path: str
    names: Sequence[str]
    commands: Sequence[str] = ()
    variables: Collection[str] = ()
    assigned: Collection[str] = ()
    computed: Collection[str] = ()
    has_dotenv: bool = False
    exported_files: Collection[str] = ()
    dependencies: Collection[str] = ()

    def has_name(self, word: str) -> bool:
        """Whether a word of a command selects this task. A name may have wildcards, as ``test:*`` does."""
        return any(fnmatchcase(word, name) for name in self.names)

    def list_own_commands(self) -> list[str]:
        """Return the commands that do more than to start another task."""
        return [command for command in self.commands if command and not is_only_call(command)]


def is_only_call(command: str) -> bool:
    """Whether a command line starts Task or just, and nothing else."""
    return re.fullmatch(_ONLY_CALL, command) is not None
