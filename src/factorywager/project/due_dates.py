"""The due dates of a project's values, from the dates that their stores keep."""

from collections.abc import Mapping

from factorywager.errors import FactoryWagerError
from factorywager.flow import Flow
from factorywager.model import Info

from .manifest.policy import DueDate, compute_due_date, has_policy
from .outcome import ValueOutcome
from .sources.sources import ProjectSources
from .sources.store_source import StoreSource


def find_due_dates(outcomes: Mapping[str, ValueOutcome], sources: ProjectSources) -> Flow[dict[str, DueDate]]:
    """Return the due date of each existing value that has a policy.  Each service is listed once."""
    due_dates: dict[str, DueDate] = {}
    listed: dict[tuple[str, str], Mapping[str, Info]] = {}
    for name, outcome in outcomes.items():
        declaration = outcome.declaration
        if not outcome.is_present or not has_policy(declaration):
            continue
        info = yield from find_entry_info(outcome, sources, listed)
        due = compute_due_date(declaration, info and (info.modified or info.created), info and info.expires)
        if due is not None:
            due_dates[name] = due
    return due_dates


def find_entry_info(
    outcome: ValueOutcome, sources: ProjectSources, listed: dict[tuple[str, str], Mapping[str, Info]]
) -> Flow[Info | None]:
    """Return the metadata of the entry that holds the value; ``None`` if no store has any.

    Args:
        listed: the services that were listed before; this adds to them.
    """
    declaration = outcome.declaration
    destination = sources.find_writable_store(declaration)
    if destination is not None and outcome.source == destination.describe_location(declaration):
        for ref in destination.list_refs(declaration):
            if (destination.name, ref.service) not in listed:
                listed[destination.name, ref.service] = yield from _list_entries(destination, ref.service)
            info = listed[destination.name, ref.service].get(ref.name)
            if info is not None:
                return info
    return None


def _list_entries(source: StoreSource, service: str) -> Flow[Mapping[str, Info]]:
    """The entries of a service by name; none if the store lists nothing."""
    try:
        return {info.name: info for info in (yield from source.operations.list(service))}
    except FactoryWagerError:  # the values were read, and this only adds dates to them
        return {}
