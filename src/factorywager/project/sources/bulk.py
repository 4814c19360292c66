"""The values of many references at once: one request for each service of each store."""

import os
from collections.abc import Callable, Iterable, Mapping

from factorywager.errors import AccessDeniedError, FactoryWagerError, NotFoundError, make_untrusted_error
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.ref import HELPERS_SERVICE, format_list_hint, is_reserved
from factorywager.model.reference import Reference
from factorywager.operations import Operations
lazy from factorywager.model.paths import get_current_directory
lazy from factorywager.model.suggestions import suggest_name
lazy from factorywager.operations.follow import select_field
lazy from factorywager.project.team.referenced_copies import map_outdated_copies
lazy from factorywager.stores.registry import open_store_by_name
lazy from factorywager.system.repositories import list_search_path


class ReferenceResults(NamedTuple):
    """The results for several references. A reference that is in neither mapping was not found.

    Attributes:
        values: the values; the caller wipes them.
        failures: the errors for entries that could not be read, or that the caller may not access.
    """

    values: dict[Reference, Secret]
    failures: dict[Reference, FactoryWagerError]


def allow_any_entry(ref: Ref) -> bool:
    """Allow every entry, for references that the user wrote."""
    return True


def read_references(
    operations: Operations, references: Iterable[Reference], may_reach: Callable[[Ref], bool] = allow_any_entry
) -> Flow[ReferenceResults]:
    """Read the values of references.  A reference is followed once: a value that looks like one stays as it is.

    Args:
        may_reach: whether the author of the references may have an entry's value; the program's own entries are always
            rejected.
    """
    results = ReferenceResults({}, {})
    stores: dict[str | None, dict[str, list[Reference]]] = {}
    for reference in dict.fromkeys(references):
        service = reference.ref.service
        if is_reserved(service):
            results.failures[reference] = AccessDeniedError(
                f"the service {service} is reserved for FactoryWager's own data"
            )
        elif not may_reach(reference.ref):
            results.failures[reference] = make_untrusted_error(
                f"the reference to {reference.ref} points outside this project"
            )
        else:
            stores.setdefault(reference.provider, {}).setdefault(service, []).append(reference)

    operations.unlocker.expect_refs(
        lambda: [reference.ref for services in stores.values() for group in services.values() for reference in group]
    )
    try:
        for provider, services in stores.items():
            if provider is None:
                yield from _read_from_team(operations, services, results)
                yield from _read(operations, _omit_answered(services, results), results)
            else:
                yield from _read_from_provider(operations, provider, services, results)
    except BaseException:
        for value in results.values.values():
            value.wipe()
        raise
    return results


def _read_from_team(
    operations: Operations, services: Mapping[str, list[Reference]], results: ReferenceResults
) -> Flow[None]:
    """Answer the references to outdated copies with the team's values, as the resolver does for a variable."""
    # npm's logins are references too, but no team has them.
    groups = (group for service, group in services.items() if service != HELPERS_SERVICE)
    current = [reference for group in groups for reference in group if reference.version is None]
    if not current or not _has_team_file() or operations.name == "team":
        return
    team = operations.on(open_store_by_name("team"))
    try:
        outdated = yield from map_outdated_copies(operations, team, {reference.ref for reference in current})
        for reference in current:
            if (ref := outdated.get(reference.ref)) is None:
                continue
            try:
                if (value := (yield from team.get(ref))) is not None:
                    _add_result(team, reference, value, results)
            except FactoryWagerError as error:
                results.failures[reference] = error
    finally:
        team.close()


def _has_team_file() -> bool:
    """Only a project with a team pays for importing that store."""
    folders = list_search_path(get_current_directory())
    return any(os.path.lexists(os.path.join(folder, "factorywager.team")) for folder in folders)


def _omit_answered(services: Mapping[str, list[Reference]], results: ReferenceResults) -> dict[str, list[Reference]]:
    answered = {*results.values, *results.failures}
    return {service: [wanted for wanted in group if wanted not in answered] for service, group in services.items()}


def _read_from_provider(
    operations: Operations, provider: str, services: Mapping[str, list[Reference]], results: ReferenceResults
) -> Flow[None]:
    try:
        other = operations.on(open_store_by_name(provider))
    except FactoryWagerError as error:
        results.failures.update(dict.fromkeys((reference for group in services.values() for reference in group), error))
        return
    try:
        yield from _read(other, services, results)
    finally:
        other.close()


def _read(operations: Operations, services: Mapping[str, list[Reference]], results: ReferenceResults) -> Flow[None]:
    for service, references in services.items():
        current = [reference for reference in references if reference.version is None]
        try:
            if current:
                names = list(dict.fromkeys(reference.ref.name for reference in current))
                values = yield from operations.get_readable(service, names)
                for reference in current:
                    name = reference.ref.name
                    if name in values.unreadable:
                        results.failures[reference] = values.unreadable[name]
                    elif name in values:
                        _add_result(operations, reference, Secret(values[name].bytes), results)
                for value in values.values():
                    value.wipe()

            for reference in references:
                if reference.version is not None:
                    previous = yield from operations.get_version(reference.ref, reference.version)
                    if previous is not None:
                        _add_result(operations, reference, previous, results)
        except FactoryWagerError as error:
            rest = [
                reference
                for reference in references
                if reference not in results.values and reference not in results.failures
            ]
            results.failures.update(dict.fromkeys(rest, error))


def _add_result(operations: Operations, reference: Reference, value: Secret, results: ReferenceResults) -> None:
    if reference.field is not None:
        try:
            value = select_field(operations, reference.ref, value, reference.field)
        except FactoryWagerError as error:
            results.failures[reference] = error
            return
    results.values[reference] = value


def build_not_found_error(operations: Operations, missing: Mapping[str, Reference]) -> Flow[NotFoundError]:
    """One error for all references that lead to no entry, with the entries that have a similar name.

    Args:
        missing: each by the name of its place in messages: a variable, a line of a file.
    """
    messages, listed = [], {}
    for reference in dict.fromkeys(missing.values()):
        users = ", ".join(name for name, target in missing.items() if target == reference)
        service, suggestion = reference.ref.service, None
        if reference.provider is None and reference.version is None:
            if service not in listed:
                listed[service] = yield from _list_names(operations, service)
            suggestion = suggest_name(reference.ref.name, listed[service])
        version = "" if reference.version is None else f" at version {reference.version}"
        messages.append(
            f"{users} refers to {reference.ref}{version}" + (f" (did you mean {suggestion}?)" if suggestion else "")
        )
    summary = "secret not found" if len(messages) == 1 else f"{len(messages)} secrets not found"
    return NotFoundError(
        f"{summary}: {'; '.join(messages)}",
        hint=format_list_hint(operations.name, next(iter(missing.values())).ref),
        store=operations.name,
    )


def _list_names(operations: Operations, service: str) -> Flow[list[str]]:
    try:
        return [info.name for info in (yield from operations.list(service))]
    except FactoryWagerError:  # the store cannot list, and the error is about something else
        return []
