"""`ACTIONS`: the `fw` command behind each key.

The terminal UI runs exactly these commands, so it can do nothing that the command line cannot.
"""

import re
import shlex
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from factorywager.addons.diagnostics.attention import AttentionItem, AttentionReason, FixableDetail
from factorywager.model import Ref

if TYPE_CHECKING:
    from factorywager.addons.diagnostics.overview.overview import Overview
    from factorywager.cli.options import CommonOptions

type RunMode = Literal["at once", "asks", "completed", "terminal"]
"""How a command runs: at once; once confirmed; once completed and confirmed; or, once confirmed, with the terminal."""

_COMMAND: Final = re.compile(r"`fw ([^`]+)`")
_INTERACTIVE_COMMANDS: Final = ("rule add", "vault unlock", "allow", "setup", "edit")  # these ask at a terminal


class KeyAction(NamedTuple):
    """A key and the command that it runs.

    Attributes:
        label: for the key bar.
        explanation: for the help, and as the confirmation question.
        words: builds the command line, without the program's name; returns ``None`` if it does not apply.
        way: how the command is confirmed and run; see `RunMode`.
        of_entry: whether an entry must be selected.
    """

    key: str
    label: str
    explanation: str
    words: Callable[[ActionContext], str | None]
    way: RunMode = "asks"
    of_entry: bool = True


class ActionContext(NamedTuple):
    """The overview, options and selected entry from which an action builds its command.

    Attributes:
        given: options of `fw ui` that its commands need too: ``--store vault``.
        has_named_service: whether the user has named a service for `fw ui`; then each command names one.
        ref: the selected entry.
    """

    overview: Overview
    given: Sequence[str] = ()
    has_named_service: bool = False
    ref: Ref | None = None

    def format_entry_command(self, command: str, *options: str) -> str | None:
        """A command about the selected entry, in its own store; ``None`` if no command reaches it there."""
        ref = self.ref or Ref("", "")
        origin = self.overview.origins.get(ref)

        # A value that is in no store, such as one from the environment, can only be read through its variable.
        if origin is not None and origin.store is None:
            if command == "get" and origin.is_used:
                return self.format_command(command, self.overview.get_name(ref), *options)
            return None

        if self.has_named_service or ref.service not in self.overview.services[:1]:
            # A service such as shop/staging already names the profile, so --profile is omitted.
            service_options = [f"--service {shlex.quote(ref.service)}"]
            name = shlex.quote(ref.name)
        else:
            service_options = [option for option in self.given if "--profile=" in option]
            name = shlex.quote(self.overview.get_argument(ref))

        # A row from the team file gets `--store team`, whichever store `fw ui` was started with.
        if origin is None:
            store_options = [option for option in self.given if "--profile=" not in option]
        else:
            store_options = [f"--store {origin.store}"]

        all_options = [*service_options, *store_options, *options]
        if ref.name.startswith("-"):  # it would be taken for an option
            return " ".join([command, *all_options, "--", name])
        return " ".join([command, name, *all_options])

    def format_command(self, *words: str) -> str:
        """Format a command that takes no entry."""
        return " ".join([*words, *self.given])


def list_forwarded_options(options: CommonOptions) -> list[str]:
    """The options of `fw ui` that its commands need too."""
    return [shlex.quote(word) for word in options.to_arguments(("store", "profile"))]


def suggest_fix(selection: ActionContext) -> str | None:
    """Return the command that fixes, or is suggested for, the reason why the entry needs attention."""
    reasons = [item for item in selection.overview.needing_attention if item.ref == selection.ref]
    for item in reasons:
        if (command := split_fix(item)[1]) is not None:
            return command
    if not reasons or reasons[0].why is AttentionReason.DIFFERS:  # the user has to choose a side
        return None
    return selection.format_entry_command("delete" if reasons[0].why is AttentionReason.UNUSED else "rotate")


def split_fix(item: AttentionItem) -> tuple[str, str | None]:
    """The reason, and the command that fixes it, without the program's name."""
    if isinstance(item.detail, FixableDetail):
        return item.detail.reason, item.detail.command.removeprefix("fw ")
    return item.detail, None


def find_suggested_command(text: str) -> str | None:
    """The words of the first command that a sentence names."""
    match = _COMMAND.search(text)
    return None if match is None else match[1]


def is_interactive(command: str) -> bool:
    """Whether a command asks its questions at a terminal."""
    return command in _INTERACTIVE_COMMANDS


def _suggest_rule_command(selection: ActionContext) -> str | None:
    for item in selection.overview.needing_attention:
        if item.ref == selection.ref and item.why is AttentionReason.REFUSED:
            return split_fix(item)[1]
    variable = selection.overview.variables.get(selection.ref or Ref("", ""))
    return None if variable is None else f"agent rule add {variable}"


# No key here moves in k9s, lazygit or vim's lists (h, j, k, l, g, G, n, N), or answers a question (y, n, o).
ACTIONS: Final = (
    KeyAction("f", "fix", "run the suggested fix", suggest_fix),
    KeyAction(
        "c", "copy", "copy the value to the clipboard", lambda on: on.format_entry_command("get", "--copy"), "at once"
    ),
    KeyAction("v", "view", "show the value for 10 seconds", lambda on: on.format_entry_command("get"), "at once"),
    KeyAction("s", "set", "enter a new value", lambda on: on.format_entry_command("set")),
    KeyAction("r", "rotate", "rotate the secret", lambda on: on.format_entry_command("rotate")),
    KeyAction("d", "delete", "delete the secret", lambda on: on.format_entry_command("delete")),
    KeyAction(
        key="+",
        label="add",
        explanation="add a secret",
        words=lambda on: on.format_command("set"),
        way="completed",
        of_entry=False,
    ),
    KeyAction("m", "rename", "rename the secret", lambda on: on.format_entry_command("secret move"), "completed"),
    KeyAction("z", "restore", "restore the previous version", lambda on: on.format_entry_command("secret restore")),
    KeyAction(
        "R", "random", "replace the value with a random one", lambda on: on.format_entry_command("set", "--generate")
    ),
    KeyAction("a", "allow", "allow a request through the broker", _suggest_rule_command, "terminal"),
    KeyAction(
        key="C",
        label="check",
        explanation="check the project's variables",
        words=lambda on: on.format_command("check"),
        way="asks",
        of_entry=False,
    ),
    KeyAction(
        key="S",
        label="scan",
        explanation="scan this directory for plaintext copies",
        words=lambda on: on.format_command("scan . --json"),
        way="asks",
        of_entry=False,
    ),
    KeyAction(
        key="P",
        label="checkup",
        explanation="find this computer's plaintext credentials",
        words=lambda on: on.format_command("checkup"),
        way="asks",
        of_entry=False,
    ),
    KeyAction(
        key="x",
        label="doctor",
        explanation="diagnose problems with your setup",
        words=lambda on: on.format_command("doctor"),
        way="asks",
        of_entry=False,
    ),
)
