"""Choose which values to migrate, and the entry for each.

Some files belong to a tool that groups its secrets by service too.  Their values go to the service where that tool
looks them up.
"""

from collections.abc import Container, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import chain, count
from typing import Final, NamedTuple

from factorywager.detection.common_words import is_common_word
from factorywager.errors import (
    ArgumentValueError,
    BestPracticeWarning,
    ConflictError,
    CorruptError,
    NotFoundError,
    warn,
)
from factorywager.flow import Flow
from factorywager.formats.classification import PLACEHOLDER, Judgement, judge_found_value
from factorywager.formats.document import DUPLICATES_STAY_REMARK
from factorywager.formats.found import FoundValue, ValueOrigin
from factorywager.model import standard_names
from factorywager.model.op_references import OP_UNRESOLVED, has_op_reference
from factorywager.model.reference import is_reference, parse
from factorywager.model.shell import quote_argument
from factorywager.model.suggestions import suggest_name
from factorywager.operations import Operations
from factorywager.project import legacy_names
from factorywager.project.dotenv.syntax.file_names import is_example
from factorywager.project.value_files import ValueFile

from .earlier_entries import find_earlier_entries
from .init.declarable import is_declarable
from .unparsed import find_unparsed_secrets

_MIN_VALUE_LENGTH: Final = 8  # characters; a shorter value may occur in another one by chance
# The most values that are searched for in the others; a longer list is not a program's configuration.
_MAX_SEARCHED_VALUES: Final = 200
STRAY_SECRET: Final = "contains a secret in a comment, command, name or part of a value, which cannot be migrated"  # noqa: S105


class MigrationSelection(NamedTuple):
    """Which variables the user wants to migrate.

    Attributes:
        include_all: all of them.
        secrets: those that look like secrets; without it, and without the next two, only the seven standard variables.
        names: entry names for variables, which are taken too.
        only: just these and those in ``names``; ``None`` for no such limit.
        without: these stay.
        entries: the entries of variables that the project declares.
        references: whether to take references, too.
        by_label: whether a list element that has a name beside it is that variable, wherever it stands.
    """

    include_all: bool = False
    secrets: bool = False
    names: Mapping[str, str] = {}
    only: Sequence[str] | None = None
    without: Sequence[str] = ()
    entries: Mapping[str, str] = {}
    references: bool = False
    by_label: bool = False


class SkippedValue(NamedTuple):
    """One value that stays where it is.

    Attributes:
        secret_reason: the reason why it looks like a secret; ``None`` if it does not.
        skip_reason: the reason why it stays: ``configuration``, ``a reference of 1Password (op://)``, ``not taken``.
        must_stay: whether no option can migrate it, because the program that reads the file expands or ignores it.
    """

    source: ValueFile
    found: FoundValue
    secret_reason: str | None
    skip_reason: str
    must_stay: bool


class ChosenValue(NamedTuple):
    """One value to migrate, and the entry that it goes to."""

    source: ValueFile
    found: FoundValue
    name: str


def list_sources(chosen: Sequence[ChosenValue]) -> list[ValueFile]:
    """The files of these values, each once."""
    return list({id(value.source): value.source for value in chosen}.values())


def select_values(sources: Sequence[ValueFile], selection: MigrationSelection, service: str) -> list[ChosenValue]:
    """Return the values to migrate, with their entries in a service.

    Raises:
        NotFoundError: a variable that was named is not there.
        ConflictError: several variables, or one variable's values in several files, would go to one entry.
    """
    _check_names(sources, selection)
    chosen = [
        ChosenValue(source, found_value, name)
        for source in sources
        for found_value, name in _list_selected(source, selection, service)
    ]
    if selection.secrets and selection.only is None:
        chosen += _select_containing(sources, selection._replace(secrets=False), service, chosen)
    chosen = _separate_clashing_entries(chosen, {*selection.names, *selection.entries})

    owners: dict[str, ChosenValue] = {}
    clashes: dict[tuple[str, str], tuple[ChosenValue, ChosenValue]] = {}
    for value in chosen:
        first = owners.setdefault(value.name, value)
        if (first.found.key, first.found.value) != (value.found.key, value.found.value):
            clashes.setdefault((first.found.key, value.found.key), (first, value))
    if clashes:
        raise _build_clash_error(list(clashes.values()), declared=selection.references)
    return chosen


def reuse_earlier_entries(
    operations: Operations, service: str, chosen: Sequence[ChosenValue], named: Container[str]
) -> Flow[list[ChosenValue]]:
    """Return the values, reusing any entry name under which an earlier migration stored one.

    Args:
        named: the variables whose entries the user has named.
    """
    variables = []
    titled = {}
    for value in chosen:
        if value.found.key in named:
            continue
        if value.found.title:
            titled[value.name] = value.found
        elif not value.found.owner:  # a value with an owner must stay where its tool looks it up
            variables.append(value.found.key)

    legacy_by_variable = yield from legacy_names.find_legacy_names(operations, service, variables)
    earlier_by_entry = yield from find_earlier_entries(operations, service, titled, {value.name for value in chosen})
    renamed = [value._replace(name=earlier_by_entry.get(value.name, value.name)) for value in chosen]

    # A variable does not get its legacy entry if another value goes there, because one of the two would be lost.
    taken = {value.name for value in renamed}
    free_by_variable = {variable: name for variable, name in legacy_by_variable.items() if name not in taken}
    return [value._replace(name=free_by_variable.get(value.found.key, value.name)) for value in renamed]


def list_skipped_values(sources: Sequence[ValueFile], chosen: Sequence[ChosenValue]) -> list[SkippedValue]:
    """Return the values that are not migrated, and why some look like secrets, so that the user can decide."""
    taken = {(id(value.source), value.found.key) for value in chosen}
    distinct = _list_distinctive_values(chosen)

    skipped: list[SkippedValue] = []
    for source in sources:
        for value in source.values:
            is_selected = (id(source), value.key) in taken
            if value.value and not is_selected and not is_reference(value.value):
                skipped.append(_describe_skipped(source, value, distinct))
            if value.overridden_values:
                skipped += _describe_duplicates(source, value, is_selected=is_selected)

        if not is_example(source.given_path or ""):
            for line, reason in find_unparsed_secrets(source):
                place = FoundValue(f"line {line}", "", line)
                skipped.append(SkippedValue(source, place, reason, STRAY_SECRET, must_stay=True))
    return skipped


def _describe_duplicates(source: ValueFile, found_value: FoundValue, *, is_selected: bool) -> list[SkippedValue]:
    """Return at most one report of the lines that a variable's value overrides, which stay in the file."""
    for text in found_value.overridden_values:
        if reason := find_secret_reason(source, found_value._replace(value=text)):
            return [SkippedValue(source, found_value, reason, DUPLICATES_STAY_REMARK, must_stay=True)]

    # `KEY=old` above `KEY=fw://shop/key` is reported even if `old` does not look like a secret.
    if is_reference(found_value.value) and not is_selected:
        return [SkippedValue(source, found_value, None, DUPLICATES_STAY_REMARK, must_stay=True)]
    return []


def find_secret_reason(source: ValueFile, found_value: FoundValue) -> str | None:
    """The reason why a value looks like a secret; ``None`` if it does not."""
    suspicion = classify_value(source, found_value).suspicion
    return None if suspicion is None else suspicion.reason


def classify_value(source: ValueFile, found_value: FoundValue) -> Judgement:
    """The classification of a file's value."""
    # In a dotenv file, only varlock evaluates calls, and `read_value_file` has marked those.
    is_dotenv = source.format is not None and source.format.name == "dotenv"
    judgement = judge_found_value(found_value, example=is_example(source.given_path or ""), may_be_call=not is_dotenv)
    is_variable = source.format is None or source.format.name in ("dotenv", "shell", "fish")
    # `op run` also resolves a reference within a longer text.
    if is_variable and not judgement.must_stay and has_op_reference(found_value.value):
        return Judgement(judgement.suspicion, OP_UNRESOLVED, must_stay=True)
    return judgement


def _describe_skipped(source: ValueFile, found_value: FoundValue, distinct: Sequence[str]) -> SkippedValue:
    judgement = classify_value(source, found_value)
    reason = None if judgement.suspicion is None else judgement.suspicion.reason
    if reason is None and _contains_secret(found_value, distinct):
        reason = "another secret in it"
    return SkippedValue(source, found_value, reason, judgement.exclusion_reason or "not taken", judgement.must_stay)


def _check_names(sources: Sequence[ValueFile], selection: MigrationSelection) -> None:
    """Reject selected variables that are not in the files, and warn of excluded ones that are not."""
    known_names = {value.key for source in sources for value in source.values}
    if selection.by_label:
        known_names.update(*(_find_list_labels(source).values() for source in sources))
    only = selection.only or ()

    for variable in dict.fromkeys(selection.without):
        if variable not in known_names:
            warn(f"excluded variable not found: {variable}", BestPracticeWarning)
    absent = [variable for variable in dict.fromkeys((*only, *selection.names)) if variable not in known_names]
    if absent:
        suggestion = suggest_name(absent[0], sorted(known_names))
        raise NotFoundError(
            f"variable not found: {', '.join(absent)}; nothing was migrated",
            hint=f"did you mean {suggestion}?"
            if suggestion
            else "run `fw secret migrate --dry-run --all` to see the names in the file",
        )

    for variable in dict.fromkeys(selection.without):
        if variable in only or variable in selection.names:
            warn(f"{variable} is both selected and excluded; skipping it", BestPracticeWarning)


def _list_selected(source: ValueFile, selection: MigrationSelection, service: str) -> Iterator[tuple[FoundValue, str]]:
    """Yield each value of a file that is to be migrated, with the name of its entry."""
    labels = _find_list_labels(source) if selection.by_label else {}
    for key, value in source.by_key().items():
        # A list element such as `[0].value` can also be excluded by the name beside it.
        if key in selection.without or (labels and value.label in selection.without):
            continue

        judgement = classify_value(source, value)
        if judgement.must_stay:
            continue

        variable = labels.get(key, key)
        if _is_selected(selection, value, variable, judgement):
            yield value, _choose_entry_name(selection, value, variable, service)


def _is_selected(selection: MigrationSelection, found_value: FoundValue, variable: str, judgement: Judgement) -> bool:
    """Return whether the user's options ask for a value."""
    if found_value.key in selection.names:
        return True
    if selection.only is not None:
        return found_value.key in selection.only or variable in selection.only
    if selection.include_all:
        return True
    if selection.secrets and judgement.suspicion is not None:
        return True

    # A standard variable needs no option, unless it only has a placeholder for a value.
    is_standard = found_value.key in standard_names.NAME_OF_VARIABLE
    if is_reference(found_value.value):
        return is_standard or selection.references
    return is_standard and judgement.exclusion_reason != PLACEHOLDER


def _choose_entry_name(selection: MigrationSelection, found_value: FoundValue, variable: str, service: str) -> str:
    """Return the entry that the user, the manifest, a reference or the file's tool names, or else a derived one."""
    if given_name := selection.names.get(found_value.key):
        return given_name
    if declared_name := selection.entries.get(variable):
        return declared_name
    if referred_name := _find_referred_entry(found_value.value, service):
        return referred_name
    if found_value.owner and found_value.owner.name:
        return found_value.owner.name
    return standard_names.name_for_variable(service, found_value.title or variable)


def _find_list_labels(source: ValueFile) -> dict[str, str]:
    """Return the variable for each key with a position, such as ``[0].value``. Only its first element gets it."""
    elements = [value for value in source.values if "[" in value.key and not value.title]
    first_keys = {element.label: element.key for element in reversed(elements)}
    return {key: label for label, key in first_keys.items() if label and is_declarable(label)}


def _list_distinctive_values(chosen: Sequence[ChosenValue]) -> list[str]:
    """Return the texts of these values, except those that may occur in another value by chance."""
    texts = {value.found.value for value in chosen} if len(chosen) <= _MAX_SEARCHED_VALUES else ()
    return [
        text
        for text in texts
        if len(text) >= _MIN_VALUE_LENGTH and not (is_reference(text) or is_common_word(text, ()))
    ]


def _contains_secret(found_value: FoundValue, distinct: Sequence[str]) -> bool:
    """Whether one of these texts is in a variable's value."""
    return found_value.owner is None and any(text in found_value.value for text in distinct)


def _select_containing(
    sources: Sequence[ValueFile], selection: MigrationSelection, service: str, chosen: Sequence[ChosenValue]
) -> list[ChosenValue]:
    """Select the values that contain a chosen one, which would otherwise stay in the file."""
    distinct = _list_distinctive_values(chosen)
    taken = {(id(value.source), value.found.key) for value in chosen}
    results = []
    for source in sources:
        containing_keys = [
            key
            for key, value in source.by_key().items()
            if (id(source), key) not in taken and _contains_secret(value, distinct)
        ]
        if containing_keys:
            selected = _list_selected(source, selection._replace(only=containing_keys, names={}), service)
            results += [ChosenValue(source, value, name) for value, name in selected]
    return results


def _find_referred_entry(text: str, service: str) -> str | None:
    """The name of the entry to which a text refers, if it is one of this service."""
    with suppress(CorruptError):
        if is_reference(text) and (ref := parse(text).ref).service == service:
            return ref.name
    return None


def _separate_clashing_entries(chosen: Sequence[ChosenValue], named: Container[str]) -> list[ChosenValue]:
    """Return the values; if two variables map to the same entry, the second gets its own.

    Args:
        named: the variables whose entries are given.
    """
    owners = {value.name: value.found.key for value in reversed(chosen)}
    separated = []
    for value in chosen:
        key = value.found.key
        if owners[value.name] == key or key in named or value.found.label in named:
            separated.append(value)
            continue

        # An item's fields may be called `Code` and `code`, and the key of the second is then the entry of the first.
        name = key
        if value.found.is_exported:
            candidates = chain([key], (f"{key}[{number}]" for number in count(1)))
            name = next(candidate for candidate in candidates if owners.setdefault(candidate, key) == key)
        separated.append(value._replace(name=name))
    return separated


def _build_clash_error(clashes: Sequence[tuple[ChosenValue, ChosenValue]], *, declared: bool) -> ConflictError:
    """The error for values that would go to one entry: except for equal values of one variable, one would be lost.

    Args:
        declared: whether a manifest is written, by which the values of ``.env.production`` are apart already.
    """
    messages: list[str] = []
    for first, second in clashes:
        if first.found.key == second.found.key:
            messages.append(
                f"{first.found.key} has different values in {first.source.given_path} and {second.source.given_path}"
            )
        else:
            messages.append(f"{first.found.key} and {second.found.key} would both be stored as {second.name}")

    first, second = clashes[0]
    key = second.found.key
    if first.found.key == key:
        suffix = "" if declared else ", each to its own service (service=)"
        hint = f"migrate the files one at a time{suffix}"
    else:
        hint = (
            f"store one under another name (names={quote_argument(key)}=NAME), or skip it "
            f"(without={quote_argument(key)})"
        )
    return ConflictError(f"{'; '.join(messages)}; nothing was migrated", hint=hint)


def find_tool_service(sources: Sequence[ValueFile]) -> str | None:
    """The service in which the files' own tools look for these values; ``None`` if they have no services.

    Raises:
        ArgumentValueError: they belong to several.
    """
    owners = (value.owner for source in sources for value in source.values)
    services = list(dict.fromkeys(owner.service for owner in owners if owner is not None))
    if len(services) > 1:
        raise ArgumentValueError(
            f"the file contains passwords for several services: {', '.join(services)}",
            hint=f"migrate one service at a time (service={services[0]})",
        )
    return services[0] if services else None


def limit_to_service(source: ValueFile, service: str) -> ValueFile:
    """The same file, limited to the values for this service: its tool looks for the others in theirs."""
    values = [
        value
        if value.owner is None or value.owner.service == service
        else value._replace(origin=ValueOrigin(f"it belongs to the service {value.owner.service}", is_external=True))
        for value in source.values
    ]
    return source._replace(values=values)
