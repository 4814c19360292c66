"""Search what git is about to commit or push: staged files, a commit message, or pushed objects.

.. versionadded:: 1.4
"""

from __future__ import annotations

import io
import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from ..errors import ArgumentValueError, PlatformError
from ..flow.pieces import Steps
from .archives import Archives
from .exclusions import INDEX, CommittedRules
from .finding import ScanTarget
from .git_objects import staged
from .locator import FileLocator
from .names import Names
from .program_output import output_of
from .repository import Repository
from .unpacking import Bounds

if TYPE_CHECKING:
    from .finding import Findings
    from .scanner import Scanner

# `diff.relative` and `diff.orderFile` are a user's settings; the first would leave out what is in other folders.
_CHANGED: Final = (
    *("diff", "--cached", "--raw", "-z", "--no-abbrev", "--no-renames", "--no-ext-diff", "--no-textconv"),
    *("--no-relative", "-O/dev/null", "--ignore-submodules=none", "--diff-filter=d"),
)

# After this line `git commit --verbose` shows the change, and drops it (git-commit(1), --cleanup).
_SCISSORS: Final = re.compile(rb"^. -{24} >8 -{24}\r?$", re.MULTILINE)

_NONE: Final = re.compile("0{40,64}")  # in place of an object: the ref does not exist, or is deleted (githooks(5))
_GLOB: Final = frozenset("*?[")


class Staged(NamedTuple):
    """The object of each path that the index holds and the last commit does not."""

    objects: Mapping[str, str]


class Message(NamedTuple):
    """A commit's message, as the editor left it."""

    text: bytes


class Push(NamedTuple):
    """Objects that are about to be pushed.

    Attributes:
        remote: the name of the remote, or its URL; empty if it is not known.
        objects: the names of the objects that the refs will have.
        there: those of the objects that the remote's refs have.
    """

    remote: str
    objects: Sequence[str]
    there: Sequence[str] = ()


Stage = Staged | Message | Push


def staged_now() -> Steps[Staged]:
    """The staged files of the repository around the current directory.

    Raises:
        ArgumentValueError: there is no repository here.
    """
    yield
    try:
        return Staged(staged((yield from output_of(*_CHANGED))))
    except PlatformError as error:
        raise ArgumentValueError("cannot read the staged changes", hint=error.message) from None


def pushed(remote: str, lines: str) -> Push:
    """Parse a pre-push hook's standard input (githooks(5)): local ref and object, remote ref and object."""
    updates = [words for line in lines.splitlines() if len(words := line.split(" ")) == 4]
    return Push(
        remote,
        [words[1] for words in updates if not _NONE.fullmatch(words[1])],
        [words[3] for words in updates if not _NONE.fullmatch(words[3])],
    )


def search_stage(
    stage: Stage, scanner: Scanner, findings: Findings, exclude: Sequence[str] = (), *, fwignore: bool = True
) -> Steps[None]:
    """Search one of these changes.

    Args:
        exclude: patterns of the files to leave out, from the top of the work tree on.
        fwignore: whether to follow the `.fwignore` files that git is about to keep.

    Raises:
        PlatformError: git failed.
    """

    def rules(*commits: str) -> CommittedRules:
        return CommittedRules(commits, output_of, findings, exclude, fwignore=fwignore)

    archives = Archives(scanner, findings, Bounds())
    match stage:
        case Staged(objects):
            if objects:
                findings.searching = "staged changes"
                names = Names(sorted(objects), "staged")
                yield from scanner.stream(names, io.BytesIO(names.text).readinto)
                left_out = yield from rules(INDEX).by(list(objects))
                for by in left_out.values():
                    findings.leave_out(by, is_directory=False)
                paths = {name: names.shown(path) for path, name in objects.items() if path not in left_out}
                if paths:
                    yield from Repository(None, scanner, findings, archives).search_objects(paths)
        case Message(text):
            cut = _SCISSORS.search(text)
            findings.searching = "the commit message"
            target = ScanTarget("message", "commit message")
            yield from scanner.stream(FileLocator(target), io.BytesIO(text[: cut.start()] if cut else text).readinto)
            findings.searched["message"] += 1
        case Push(remote, objects, there):
            findings.searching = "the pushed commits"
            wanted = "".join([f"{name}\n" for name in objects] + [f"^{name}\n" for name in there]).encode()
            if remote and _GLOB & set(remote):
                known: tuple[str, ...] = ()
            else:
                known = ("--not", f"--remotes={remote}" if remote else "--remotes")
            if objects:
                repository = Repository(None, scanner, findings, archives, rules(*objects))
                yield from repository.search_listed(wanted, known)
