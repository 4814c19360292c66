"""`ACTIONS`: what each key does, as the words of a command of this program.

The screen runs exactly these words, so it can do nothing that the command line does not do.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from ..health.attention import AttentionReason
from ..model import Ref

if TYPE_CHECKING:
    from ..cli.options import CommonOptions
    from ..overview.overview import Overview

Way: TypeAlias = Literal["at once", "asks", "completed", "terminal"]
"""How a command runs: at once; after the user has read it; after the user has completed it; or with the terminal."""

_COMMAND: Final = re.compile(r"`fw ([^`]+)`")
_PERSON: Final = ("rule add", "vault unlock", "allow", "setup", "edit")  # these ask at a terminal


class Action(NamedTuple):
    """
    Attributes:
        label: for the line of keys.
        explanation: for the help.
        words: the command, without the program's name; ``None`` if it does not apply.
        of_entry: whether an entry must be selected.
    """

    key: str
    label: str
    explanation: str
    words: Callable[[Selection], str | None]
    way: Way = "asks"
    of_entry: bool = True


class Selection(NamedTuple):
    """What an action is about.

    Attributes:
        given: options of `fw ui` that its commands need too: ``--store vault``.
        has_named_service: whether the user has named a service for `fw ui`; then each command names one.
        ref: the selected entry.
    """

    overview: Overview
    given: Sequence[str] = ()
    has_named_service: bool = False
    ref: Ref | None = None

    def of(self, command: str, *options: str) -> str:
        """A command about the selected entry."""
        ref = self.ref or Ref("", "")
        words = [command]
        if self.has_named_service or ref.service not in self.overview.services[:1]:
            words.append(f"--service {shlex.quote(ref.service)}")
        words += [*self.given, *options]
        name = shlex.quote(ref.name)
        if ref.name.startswith("-"):
            return " ".join([*words, "--", name])
        return " ".join([command, name, *words[1:]])

    def alone(self, *words: str) -> str:
        """A command about no entry."""
        return " ".join([*words, *self.given])


def given(options: CommonOptions) -> list[str]:
    """The options of `fw ui` that its commands need too."""
    return [shlex.quote(word) for word in options.spelled(("store",))]


def mending(selection: Selection) -> str | None:
    """The command that a reason for a look at the entry names, or else suggests."""
    reasons = [each for each in selection.overview.needy if each.ref == selection.ref]
    for needy in reasons:
        if (named := command_in(needy.detail)) is not None:
            return " ".join([named, *selection.given])
    if not reasons or reasons[0].why is AttentionReason.DIFFERS:  # the user has to choose a side
        return None
    return selection.of("delete" if reasons[0].why is AttentionReason.UNUSED else "rotate")


def command_in(text: str) -> str | None:
    """The words of the first command that a sentence names."""
    found = _COMMAND.search(text)
    return None if found is None else found[1]


def needs_person(words: str) -> bool:
    """Whether a command asks its questions at a terminal."""
    return words.startswith(_PERSON)


def _rule(selection: Selection) -> str | None:
    for needy in selection.overview.needy:
        if needy.ref == selection.ref and needy.why is AttentionReason.REFUSED:
            return command_in(needy.detail)
    variable = selection.overview.variables.get(selection.ref or Ref("", ""))
    return None if variable is None else f"rule add {variable}"


ACTIONS: Final = (
    Action("m", "mend", "do what the reason names", mending),
    Action("c", "copy", "copy the value to the clipboard", lambda on: on.of("get", "--copy"), "at once"),
    Action("v", "view", "show the value for a few seconds", lambda on: on.of("get"), "at once"),
    Action("s", "set", "store a new value, which you type unseen", lambda on: on.of("set")),
    Action("g", "generate", "store a random value", lambda on: on.of("set", "--generate")),
    Action("r", "rotate", "replace the value, also in the system that accepts it", lambda on: on.of("rotate")),
    Action("b", "back", "make the previous value the current one again", lambda on: on.of("restore")),
    Action("n", "rename", "give it another name", lambda on: on.of("rename"), "completed"),
    Action("d", "delete", "delete the entry", lambda on: on.of("delete")),
    Action("a", "allow", "let a request carry the value", _rule, "terminal"),
    Action("k", "check", "check the project's values", lambda on: on.alone("check"), "asks", False),
    Action("x", "examine", "examine the stores, and what is in them", lambda on: on.alone("doctor"), "asks", False),
    Action(
        "f",
        "find copies",
        "search this directory for copies in plain text",
        lambda on: on.alone("scan . --json"),
        "asks",
        False,
    ),
    Action("+", "new", "store a new entry", lambda on: on.alone("set"), "completed", False),
)
