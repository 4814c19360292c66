"""`ValueSetup`: ask for, generate and store the values that one project lacks."""

import os
import re
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.secrets.declaration_rules import find_path_problem, find_value_problem
from factorywager.cli.session import Session
from factorywager.cli.terminal.pasted_values import warn_of_pasted_extras
from factorywager.cli.terminal.secret_input import read_secret
from factorywager.errors import (
    AccessDeniedError,
    CanceledError,
    CorruptError,
    FactoryWagerError,
    InteractionNotAllowedError,
)
from factorywager.model.ref import describe_store
from factorywager.model.settings import FORWARDED_STORE
from factorywager.operations import checked
from factorywager.project.hints import format_project_command
from factorywager.project.kinds.registry import describe_type
from factorywager.project.outcome import ValueOutcome, ValueStatus, wipe_outcomes
from factorywager.project.requirement import describe_place
from factorywager.stores.provider import is_user_store
lazy from factorywager.project.server_hints import advise_sharing

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from factorywager.migration.commands.setup import Options
    from factorywager.model import Secret
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.resolver import Resolver

_MAX_ATTEMPTS: Final = 3
_SET_STATES: Final = ("resolved", "protected")
_PASSWORD_NAME: Final = re.compile(r"(?i)(?:pass(?:word|wd|phrase|code)?|pwd|pin)(?:_|\Z)")  # people type these


class ValueSetup:
    """The prompts and results of `fw setup` for one project.

    Attributes:
        stored: the variables that were stored, with their places.
        skipped: the variables that are still missing.
        example_only: the undeclared variables that only an example file has.
        secrets: by variable, whether a secret has a value.
    """

    def __init__(self, session: Session, options: Options, resolver: Resolver, names: Sequence[str] | None) -> None:
        self._session = session
        self._options = options
        self._resolver = resolver
        self._names = names
        self.stored: list[tuple[str, str]] = []
        self.skipped: list[str] = []
        self.example_only: list[str] = []
        self.secrets: dict[str, bool] = {}

    def select_missing(self, outcomes: Iterable[ValueOutcome]) -> Iterator[ValueOutcome]:
        """The values to ask for, in the order of the files."""
        statuses = {ValueStatus.MISSING_REQUIRED, ValueStatus.WOULD_GENERATE, ValueStatus.INVALID}
        if self._options.optional or self._options.names:
            statuses.add(ValueStatus.MISSING_OPTIONAL)
        for outcome in outcomes:
            declaration = outcome.declaration
            if outcome.status is ValueStatus.WOULD_ASK and _can_store(self._resolver, declaration):
                yield outcome  # once it is stored, runs do not prompt
            elif outcome.status in statuses and declaration.compose is None:
                yield outcome

    def record_secrets(self, outcomes: Mapping[str, ValueOutcome]) -> None:
        """Remember for the summary which secrets have a value before any prompt."""
        for name, outcome in outcomes.items():
            if outcome.declaration.secret:
                self.secrets[name] = outcome.state in _SET_STATES

    def ask_for_values(self, missing: Sequence[ValueOutcome]) -> None:
        for number, outcome in enumerate(missing, 1):
            try:
                self.set_up_variable(outcome, f"{number} of {len(missing)}")
            except InteractionNotAllowedError:
                self._reject_deployment(missing[number - 1 :])
                raise

    def _reject_deployment(self, missing: Sequence[ValueOutcome]) -> None:
        """Give a job or a server the error of `fw run`, whose hint says how the team shares a value."""
        if advise_sharing(self._resolver, [outcome.name for outcome in missing]):
            self._resolver.require({outcome.name: outcome for outcome in missing}, is_for_run=False)

    def ask_for_groups(self, outcomes: Mapping[str, ValueOutcome]) -> None:
        """Ask for the values that group rules require: each member in turn, until the rule holds."""
        present = {name for name, outcome in outcomes.items() if outcome.is_present}
        present.update(dict(self.stored))

        for group in self._resolver.manifest.find_violated_groups(present, list(outcomes)):
            # If only one of API_KEY and API_TOKEN may be set and both are, another value cannot help.
            has_too_many_values = group.rule == "at_most_one" or (group.rule == "exactly_one" and group.present)
            if has_too_many_values:
                continue

            self._session.output.note(str(group))
            missing = [name for name in group.members if name not in present and name not in self.skipped]
            self._ask_for_members(missing, outcomes, is_one_enough=group.rule != "all_or_none")

    def _ask_for_members(
        self, missing: Sequence[str], outcomes: Mapping[str, ValueOutcome], *, is_one_enough: bool
    ) -> None:
        for number, name in enumerate(missing, 1):
            self.set_up_variable(outcomes[name], f"{number} of {len(missing)}")
            if is_one_enough and name in dict(self.stored):
                return

    def list_skipped_required(self, missing: Sequence[ValueOutcome]) -> list[str]:
        """The required variables that the user has skipped, although this machine could store them."""
        names = []
        for outcome in missing:
            if outcome.name not in self.skipped or outcome.status is not ValueStatus.MISSING_REQUIRED:
                continue
            if _can_store(self._resolver, outcome.declaration):
                names.append(outcome.name)
        return names

    def report_already_set(self, outcomes: Mapping[str, ValueOutcome]) -> None:
        """Print the commands that replace values that were named and exist: `setup` does not ask for them."""
        for outcome in outcomes.values():
            if outcome.state not in _SET_STATES:
                continue
            destination = self._resolver.find_writable_store(outcome.declaration)
            if destination is not None:
                ref = self._session.run(destination.choose_replacement_ref(outcome.declaration))
                store = destination.operations.name
                words = format_entry_command(self._session, "set", ref, store=store)
                self._session.output.note(f"{outcome.name} is already set. To replace it, run `{words}`.")

    def set_up_variable(self, outcome: ValueOutcome, number: str) -> None:
        """Explain a value and its destination, ask for it, check it, store it."""
        declaration = outcome.declaration
        note = self._session.output.note
        note(f"{outcome.name} ({number}){': ' + declaration.about if declaration.about else ''}")
        for line in _describe_declaration(declaration):
            note(f"  {line}")
        if outcome.status is ValueStatus.INVALID:
            note(f"  The current value is invalid: {outcome.problem}")

        destination = self._resolver.find_writable_store(declaration)
        if destination is None:
            note(
                f"  This variable is not read from a store. Set it in "
                f"{' or '.join(map(describe_place, self._resolver.describe_sources(declaration)))}."
            )
            self.skipped.append(outcome.name)
            return
        if not _can_store(self._resolver, declaration):
            note("  Forwarded secrets are read-only. Set it on the machine that forwards them, then forward again.")
            self.skipped.append(outcome.name)
            return
        if outcome.status is ValueStatus.WOULD_GENERATE:
            self._generate(outcome)
            return

        exists = outcome.status is ValueStatus.INVALID
        replaces = exists or outcome.is_kept_from_profile
        ref = self._session.run(
            destination.choose_replacement_ref(declaration) if replaces else destination.choose_new_ref(declaration)
        )
        store, label = destination.operations.name, label_secret(self._session, ref)
        if self._options.dry_run or label != outcome.name or not is_user_store(store):
            note(f"  {label} {self._options.past_or_would('will be', 'be')} stored in {describe_store(store)}.")

        value = None if self._options.dry_run else self._ask_for_value(declaration)
        if value is None:
            self.skipped.append(outcome.name)
            return
        try:
            # The entry was missing a moment ago, so keep a value that another program has stored since.
            write = checked.overwrite if exists else checked.create
            self._session.run(write(destination.operations, ref, value))
        finally:
            value.wipe()
        self._add_stored(outcome.name, f"{destination.name} ({store}: {ref})")

    def _add_stored(self, name: str, place: str) -> None:
        self.stored.append((name, place))
        self.secrets[name] = True

    def _generate(self, outcome: ValueOutcome) -> None:
        if self._options.dry_run:
            self._session.output.note("  Would generate a value.")
            return
        generated = self._session.run(self._resolver.resolve_all([outcome.name], mint=True))
        wipe_outcomes(generated)
        self._resolver.require(generated)
        self._add_stored(outcome.name, generated[outcome.name].source or "")
        self._session.output.note("  Generated a value.")

    def _ask_for_value(self, declaration: Declaration) -> Secret | None:
        """A valid value; ``None`` if the user skipped it."""
        if len(self._options.names) == 1 and not self._session.can_prompt_at_terminal and not os.isatty(0):
            value = read_secret(self._session, "-", declaration.variable)
            problem = find_path_problem(declaration, value) or find_value_problem(declaration, value)
            if problem is not None:
                value.wipe()
                raise CorruptError(f"{declaration.variable} {problem}; nothing was stored")
            return value

        for _ in range(_MAX_ATTEMPTS):
            try:
                value = self._prompt(declaration)
            except CanceledError:
                self._session.output.note("  Skipped.")
                return None
            except InteractionNotAllowedError as error:
                setup = format_project_command(self._resolver, "setup", declaration.variable)
                error.hint = f"{error.hint}, or pipe one value at a time into `{setup}`"
                raise
            problem = find_path_problem(declaration, value) or find_value_problem(declaration, value)
            if problem is None:
                warn_of_pasted_extras(self._session.output, declaration.variable, value)
                return value
            value.wipe()
            self._session.output.note(f"  Not stored: {declaration.variable} {problem}.")
        return None

    def _prompt(self, declaration: Declaration) -> Secret:
        prompts = self._session.prompts
        question = f"Value for {declaration.variable}"
        if not declaration.secret:
            return prompts.read_setting(question)
        if _PASSWORD_NAME.search(declaration.variable):
            return prompts.new_secret(question, "value")
        return prompts.secret(question)

    def find_failure(self) -> FactoryWagerError | None:
        """The error that `run` would report now; a variable that the user has named must have a value."""
        if self._options.dry_run:
            return None
        outcomes = self._session.run(
            self._resolver.resolve_all(self._names, files_first=not self._options.names, is_start=True)
        )
        if not self._options.names:  # as `run` does, leave a line to the loader that only it can read
            outcomes = {name: self._resolver.dotenv.prefer_file(outcome) for name, outcome in outcomes.items()}
        wipe_outcomes(outcomes)

        try:
            self._resolver.require(outcomes, is_for_run=False)
        except FactoryWagerError as error:
            if not isinstance(error, AccessDeniedError):
                error.hint = f"run `{format_project_command(self._resolver, 'setup')}` to try again"
            return error
        return None


def _can_store(resolver: Resolver, declaration: Declaration) -> bool:
    """Whether this machine can store the variable's value."""
    destination = resolver.find_writable_store(declaration)
    return destination is not None and destination.operations.name != FORWARDED_STORE


def _describe_declaration(declaration: Declaration) -> Sequence[str]:
    labeled = [("Docs:", declaration.docs), ("Example:", declaration.example), ("Owner:", declaration.owner)]
    lines = [f"{word} {text}" for word, text in labeled if text]
    if declaration.type != "string":
        lines.append(f"Expected {describe_type(declaration.type)}")
    if declaration.deprecated:
        lines.append(f"Deprecated: {declaration.deprecated}")
    return lines
