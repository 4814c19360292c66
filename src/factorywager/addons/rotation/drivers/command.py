"""Rotation by a program that the user names.  It is started once for each verb, as ``PROGRAM … VERB``.

The protocol (docs/reference/rotation.md): the program reads one JSON document from its standard input, and its exit
status answers.  Values are never on its command line.

==========  ===============================  ========================================================================
verb        standard input                   answer
==========  ===============================  ========================================================================
describe    ``{"service", "name"}``          prints ``{"verbs": […]}``, and the `Facts` that differ from the defaults
mint        and ``rotation``, ``old``        prints the new value; without this verb a random one is made
install     and ``new``, ``old``             0: done · 1: refused, and nothing was changed
verify      and ``value``                    0: accepted · 1: refused
drain       and ``old``                      0: it is no longer in use · 1: it still is
revoke      and ``value``, ``valid``,        0: done
            ``sessions``
==========  ===============================  ========================================================================

Any other status means that the outcome is not known: the rotation stays where it is.  Each verb may be repeated.
"""

import json
from collections.abc import Mapping
from typing import Any, Final

from factorywager.addons.rotation.driver import Facts, Means
from factorywager.errors import ArgumentValueError, ConflictError, CorruptError, PlatformError
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.system.programs import ProjectCommandRunner

from .generated import OPTIONS as RECIPE
from .generated import Generated

OPTIONS: Final = {"command": "command to run, with its arguments", **RECIPE}

_VERBS: Final = {"mint", "install", "verify", "drain", "revoke"}
_FACTS: Final = {"overlap": bool, "mints": bool, "patience": int, "settling": int}


def make(means: Means) -> Flow[CommandDriver]:
    """Create the driver, and ask the program which verbs it supports.

    Raises:
        ArgumentValueError: no program is named.
        PlatformError: it cannot be started, or fails.
        CorruptError: it does not print its verbs.
    """
    configured = means.options.get("command")
    argv = [configured] if isinstance(configured, str) else list(configured or ())
    if not argv:
        raise ArgumentValueError(
            "the `command` driver needs a command to run", hint="specify the command (options=command=PROGRAM)"
        )
    command = CommandDriver(means, argv)
    yield from command.describe()
    return command


class CommandDriver(Generated):
    """Runs the user's program for each step of a rotation."""

    def __init__(self, means: Means, argv: list[str]) -> None:
        super().__init__({name: value for name, value in means.options.items() if name in RECIPE})
        # the user has typed the command, or allowed the manifest
        self._programs = ProjectCommandRunner(means.directory, means.environment, lambda: True)
        self._means = means
        self._argv = argv
        self._verbs: frozenset[str] = frozenset()

    def describe(self) -> Flow[None]:
        status, printed = yield from self._run("describe", {})
        if status:
            raise self._unknown_state_error("describe", status)

        try:
            description = json.loads(printed)
            facts = {name: kind(description[name]) for name, kind in _FACTS.items() if name in description}
            self._verbs = frozenset(description["verbs"])
        except ValueError, TypeError, KeyError:
            raise CorruptError(
                f"`{self._argv[0]} describe` did not print a JSON object with a list of `verbs`", hint=_PROTOCOL_HINT
            ) from None

        if not self._verbs <= _VERBS or "install" not in self._verbs:
            raise CorruptError(
                f"`{self._argv[0]} describe` lists an unknown verb, or omits the required verb `install`",
                hint=_PROTOCOL_HINT,
            )
        self.facts = Facts(answers="verify" in self._verbs, **facts)

    def check(self, old: Secret) -> Flow[None]:
        yield from ()
        if "mint" not in self._verbs:
            self.check_recipe(old)
        elif self._given:
            raise ArgumentValueError(
                f"`{self._argv[0]}` creates the values itself, so it cannot follow `{min(self._given)}`",
                hint="remove that option",
            )

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        if "mint" not in self._verbs:
            return (yield from super().mint(old, identity))
        status, printed = yield from self._run("mint", {"rotation": identity, "old": old})
        if status or not printed:
            raise self._unknown_state_error("mint", status)
        return Secret(printed)

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        if not (yield from self._run_predicate("install", {"new": new, "old": old})):
            raise ConflictError("the target rejected the new value; nothing was changed")

    def verify(self, value: Secret) -> Flow[bool]:
        return (yield from self._run_predicate("verify", {"value": value}))

    def drain(self, old: Secret) -> Flow[bool]:
        return "drain" not in self._verbs or (yield from self._run_predicate("drain", {"old": old}))

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        inputs = {"value": value, "valid": valid, "sessions": sessions}
        if "revoke" in self._verbs and not (yield from self._run_predicate("revoke", inputs)):
            raise self._unknown_state_error("revoke", 1)

    def _run_predicate(self, verb: str, inputs: Mapping[str, Any]) -> Flow[bool]:
        status, _ = yield from self._run(verb, inputs)
        if status not in (0, 1):
            raise self._unknown_state_error(verb, status)
        return status == 0

    def _run(self, verb: str, given: Mapping[str, Any]) -> Flow[tuple[int, bytes]]:
        service, name = self._means.ref
        document = {"service": service, "name": name} | {
            key: Secret(value.bytes).reveal() if isinstance(value, Secret) else value for key, value in given.items()
        }
        deadline = Deadline(self._means.operations.timeout)
        finished = yield from self._programs.run(
            [*self._argv, verb], deadline, stdin_data=json.dumps(document).encode()
        )
        return finished.status, finished.output.removesuffix(b"\n").removesuffix(b"\r")

    def _unknown_state_error(self, verb: str, status: int) -> PlatformError:
        return PlatformError(
            f"`{self._argv[0]} {verb}` exited with status {status}; the state of the target is unknown"
        )


_PROTOCOL_HINT: Final = "see the protocol in docs/reference/rotation.md"
