"""Prompts for the values that this project still needs, and stores each one if it is valid.

Before each prompt it says what the value is for and where it will be stored.  Press Enter to skip a value.  Values
that the project's file can generate are generated.  With NAMES, it asks for those values, even if they are optional
or there already.  With one NAME and no terminal, the value is read from standard input.

In an imported project, it first copies `.env.example` to a missing `.env`, and asks only for the secrets.
"""

from __future__ import annotations

import os
import re
from contextlib import ExitStack
from typing import TYPE_CHECKING, Final, cast

from ...cli.options import ReadingOptions, RehearsedOptions, flag, remaining
from ...cli.results import Result
from ...cli.session import Session
from ...cli.terminal.secret_input import read_secret
from ...errors import CanceledError, CorruptError, FactoryWagerError
from ...model.shell import quote_argument
from ...operations import checked
from .. import current
from ..demands import problem_of
from ..kinds.registry import described
from ..outcome import ValueOutcome, ValueStatus, wipe

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ...model import Secret
    from ..manifest.compiled import Declaration
    from ..resolver import Resolver
    from .documents import SetUp

_TRIES: Final = 3
_TYPED: Final = re.compile(r"(?i)(?:pass(?:word|wd|phrase|code)?|pwd|pin)(?:_|\Z)")  # people type these


class Options(RehearsedOptions, ReadingOptions):
    names: tuple[str, ...] = remaining("NAMES", "the variables (default: all that are missing and required)")
    optional: bool = flag("--optional", help="also ask for optional values")


def run(session: Session, options: Options) -> Result[SetUp]:
    resolver = current.resolver(session)
    setups = [_set_up(session, options, resolver)]
    with ExitStack() as stack:
        for member in () if options.names else resolver.open_members():
            stack.callback(member.close)
            session.output.note(f"In {os.path.relpath(member.project.directory)}:")
            setups.append(_set_up(session, options, member, only=member.dotenv.layouts[-1].table.variables))
        failures = [setup.find_failure() for setup in setups]
    stored = [{"name": name, "place": place} for setup in setups for name, place in setup.stored]
    left = [name for setup in setups for name in setup.left]
    failure = next(filter(None, failures), None)
    document = {"schema_version": 1, "stored": stored, "left_out": left, "dry_run": options.dry_run}
    note = "nothing is missing" if not left and not stored and failure is None else ()
    return Result(lambda: cast("SetUp", document), note=note, failure=failure)


def _set_up(session: Session, options: Options, resolver: Resolver, only: Sequence[str] | None = None) -> _Setup:
    """Ask for the values of one project.

    Args:
        only: a member's own variables; the project above it has asked for the others.
    """
    has_files = bool(resolver.manifest.dotenvs)
    if has_files:
        from .setup_files import copy_examples, heed_lines, link_lines

        copy_examples(session, resolver)
    names = resolver.inputs_of(options.names) or only
    outcomes = session.run(resolver.resolve_all(names, mint=False, ask=False))
    wipe(outcomes)
    setup = _Setup(session, options, resolver, options.names or only)
    for outcome in outcomes.values():
        if outcome.status is ValueStatus.FAILED and outcome.error is not None:
            resolver.require({outcome.name: outcome})  # raises: whether there is a value is not known
    wanted = list(setup.wanted((heed_lines(resolver, outcomes) if has_files else outcomes).values()))
    if wanted:
        from .team_advice import team_advice

        advice = team_advice(session, [outcome.name for outcome in wanted])
        if advice is not None:
            session.output.note(advice)
    try:
        for number, outcome in enumerate(wanted, 1):
            setup.one(outcome, f"{number} of {len(wanted)}")
        setup.groups(outcomes)
    finally:
        if has_files and not options.dry_run:
            link_lines(session, resolver)
    if options.names:
        asked = {outcome.name for outcome in wanted}
        setup.leave(
            [each for each in outcomes.values() if each.status is ValueStatus.RESOLVED and each.name not in asked]
        )
    return setup


class _Setup:
    """One run.

    Attributes:
        stored: the variables that were stored, with their places.
        left: the variables that are still missing.
    """

    def __init__(self, session: Session, options: Options, resolver: Resolver, names: Sequence[str] | None) -> None:
        self._session = session
        self._options = options
        self._resolver = resolver
        self._names = names
        self.stored: list[tuple[str, str]] = []
        self.left: list[str] = []

    def wanted(self, outcomes: Iterable[ValueOutcome]) -> Iterator[ValueOutcome]:
        """The values to ask for, in the order of the files."""
        statuses = {ValueStatus.MISSING_REQUIRED, ValueStatus.WOULD_GENERATE, ValueStatus.INVALID}
        if self._options.optional or self._options.names:
            statuses.add(ValueStatus.MISSING_OPTIONAL)
        for outcome in outcomes:
            declaration = outcome.declaration
            if outcome.status is ValueStatus.WOULD_ASK and self._resolver.destination(declaration) is not None:
                yield outcome  # once it is stored, runs do not prompt
            elif outcome.status in statuses and declaration.compose is None:
                yield outcome

    def groups(self, outcomes: Mapping[str, ValueOutcome]) -> None:
        """Ask for the values that the rules of groups demand: each member in turn, until the rule holds."""
        manifest = self._resolver.manifest
        there = {name for name, each in outcomes.items() if each.value is not None} | {name for name, _ in self.stored}
        for group in manifest.broken_groups(there, list(outcomes)):
            if group.rule == "at_most_one" or (group.rule == "exactly_one" and group.present):
                continue  # there is too much, and nothing to ask for
            self._session.output.note(str(group))
            asked = [name for name in group.members if name not in there and name not in self.left]
            for number, name in enumerate(asked, 1):
                self.one(outcomes[name], f"{number} of {len(asked)}")
                if group.rule != "all_or_none" and any(name == stored for stored, _ in self.stored):
                    break

    def leave(self, there: Sequence[ValueOutcome]) -> None:
        """Print the commands that replace values that were named and exist: `setup` does not ask for them."""
        for outcome in there:
            destination = self._resolver.destination(outcome.declaration)
            if destination is not None:
                ref = self._session.run(destination.other(outcome.declaration))
                words = f"factorywager set --service {quote_argument(ref.service)} {quote_argument(ref.name)}"
                self._session.output.note(f"{outcome.name} has a value already; `{words}` stores a new one")

    def one(self, outcome: ValueOutcome, number: str) -> None:
        """Explain a value and its destination, ask for it, check it, store it."""
        declaration = outcome.declaration
        say = self._session.output.note
        say(f"{outcome.name} ({number}){': ' + declaration.about if declaration.about else ''}")
        for line in _hints(declaration):
            say(f"  {line}")
        if outcome.status is ValueStatus.INVALID:
            say(f"  now: {outcome.problem}")
        destination = self._resolver.destination(declaration)
        if destination is None:
            say(f"  it is not kept in a store: set it in {' or '.join(self._resolver.places(declaration))}")
            self.left.append(outcome.name)
            return
        if outcome.status is ValueStatus.WOULD_GENERATE:
            self._generate(outcome)
            return
        is_there = outcome.status is ValueStatus.INVALID
        ref = self._session.run(destination.other(declaration)) if is_there else destination.new(declaration)
        place = f"{destination.name} ({destination.operations.name}: {ref})"
        say(f"  {self._options.done('it goes', 'go')} to {place}")
        if self._options.dry_run:
            self.left.append(outcome.name)
            return
        value = self._asked(declaration)
        if value is None:
            self.left.append(outcome.name)
            return
        try:
            # the entry was missing a moment ago: a value that another program has stored since stays
            write = checked.overwrite if is_there else checked.create
            self._session.run(write(destination.operations, ref, value))
        finally:
            value.wipe()
        self.stored.append((outcome.name, place))
        say(f"  stored {ref} in the {destination.operations.name} store")

    def _generate(self, outcome: ValueOutcome) -> None:
        if self._options.dry_run:
            self._session.output.note("  this would generate it")
            return
        made = self._session.run(self._resolver.resolve_all([outcome.name], mint=True))
        wipe(made)
        self._resolver.require(made)
        place = made[outcome.name].source or ""
        self.stored.append((outcome.name, place))
        self._session.output.note(f"  generated and stored: {place}")

    def _asked(self, declaration: Declaration) -> Secret | None:
        """A valid value; ``None`` if the user skipped it."""
        if len(self._options.names) == 1 and not self._session.at_terminal and not os.isatty(0):
            value = read_secret(self._session, "-", declaration.variable)
            problem = problem_of(declaration, value)
            if problem is not None:
                value.wipe()
                raise CorruptError(f"{declaration.variable}: it {problem}: nothing was stored")
            return value
        for _ in range(_TRIES):
            try:
                value = self._typed(declaration)
            except CanceledError:
                self._session.output.note("  left out")
                return None
            problem = problem_of(declaration, value)
            if problem is None:
                return value
            value.wipe()
            self._session.output.note(f"  it {problem}; nothing was stored")
        return None

    def _typed(self, declaration: Declaration) -> Secret:
        prompts = self._session.prompts
        question = f"Value of {declaration.variable}"
        if not declaration.secret:
            from ...model import Secret

            return Secret(prompts.line(question))
        return prompts.new_secret(question) if _TYPED.search(declaration.variable) else prompts.secret(question)

    def find_failure(self) -> FactoryWagerError | None:
        """The error that `run` would report now."""
        if self._options.dry_run:
            return None
        outcomes = self._session.run(self._resolver.resolve_all(self._names, mint=False, ask=False))
        wipe(outcomes)
        try:
            self._resolver.require(outcomes, at_run=False)
        except FactoryWagerError as error:
            error.hint = "`fw setup` asks again; `fw explain NAME` shows where each is looked for"
            return error
        return None


def _hints(declaration: Declaration) -> Sequence[str]:
    said = [("see", declaration.docs), ("for example", declaration.example), ("ask", declaration.owner)]
    lines = [f"{word} {text}" for word, text in said if text]
    if declaration.type != "string":
        lines.append(f"it must be {described(declaration.type)}")
    if declaration.deprecated:
        lines.append(f"deprecated: {declaration.deprecated}")
    return lines
