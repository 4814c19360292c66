"""`Task`: a task of a Taskfile or a recipe of a justfile, as far as it decides which value tests get."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from fnmatch import fnmatchcase
from typing import Final

from factorywager.model.named_tuple import NamedTuple

ALL_TASKS: Final = ""  # the name of a `Task` that has the values which a file gives to all of its tasks


class Task(NamedTuple):
    """One task, with the file that defines it.

    Attributes:
        names: its name, then its aliases.
        commands: its command lines. A dependency is the command that would start it, such as ``task lint``.
        variables: those that it gives a value of its own, which loses to the environment.
        has_dotenv: whether it loads dotenv files of its own.
    """

    path: str
    names: Sequence[str]
    commands: Sequence[str] = ()
    variables: Collection[str] = ()
    has_dotenv: bool = False

    def has_name(self, word: str) -> bool:
        """Whether a word of a command selects this task. A name may have wildcards, as ``test:*`` does."""
        return any(fnmatchcase(word, name) for name in self.names)
