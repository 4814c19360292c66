"""Ask `TeamCheckout` through the middleware. Each function takes the operations on a team store."""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING, cast

from factorywager.model.operation import Verb
lazy from factorywager.stores.team.profiles import OutsiderError
lazy from factorywager.stores.team.rollback import MainBranches

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Ref, Secret
    from factorywager.operations import Operations
    from factorywager.stores.store import Store, Terms
    from factorywager.stores.team.advice import CheckoutAdvice
    from factorywager.stores.team.checkout import Purpose, Readers, TeamCheckout
    from factorywager.stores.team.rollback import BranchVersion
    from factorywager.stores.team.store import TeamStore


def read_lineages(team: Operations, refs: Collection[Ref]) -> Flow[dict[Ref, Sequence[str]]]:
    """See `TeamCheckout.read_lineages`."""
    return _ask_checkout(team, lambda checkout, terms: checkout.read_lineages(refs, terms))


def find_older_entries(team: Operations, refs: Collection[Ref]) -> Flow[dict[Ref, CheckoutAdvice]]:
    """See `TeamCheckout.find_older_entries`."""
    if not refs:
        return {}
    return (yield from _ask_checkout(team, lambda checkout, terms: checkout.find_older_entries(refs, terms)))


def find_replaced_values(
    team: Operations, values: Mapping[Ref, Secret | None], purpose: Purpose = "compare"
) -> Flow[dict[Ref, str]]:
    """See `TeamCheckout.find_replaced_values`."""
    if not values:
        return {}
    return (
        yield from _ask_checkout(team, lambda checkout, terms: checkout.find_replaced_values(values, purpose, terms))
    )


def find_superseded_entries(team: Operations, refs: Collection[Ref]) -> Flow[set[Ref]]:
    """See `MainBranches.find_superseded`."""
    return _ask_main_branches(team, lambda branches, terms: branches.find_superseded(refs, terms))


def find_branch_versions(team: Operations, entries: Mapping[str, Sequence[Ref]]) -> Flow[dict[str, BranchVersion]]:
    """See `MainBranches.find_versions`."""
    return _ask_main_branches(team, lambda branches, terms: branches.find_versions(entries, terms))


def find_exposed_values(team: Operations, values: Mapping[Ref, Secret | None]) -> Flow[set[Ref]]:
    """See `TeamCheckout.find_exposed_values`. A value that could not be read is left out."""
    readable = {ref: value for ref, value in values.items() if value is not None}
    if not readable:
        return set()
    return (yield from _ask_checkout(team, lambda checkout, terms: checkout.find_exposed_values(readable, terms)))


def find_exposed_entries(team: Operations, refs: Collection[Ref]) -> Flow[set[Ref]]:
    """See `TeamCheckout.find_exposed_entries`."""
    return _ask_checkout(team, lambda checkout, terms: checkout.find_exposed_entries(refs, terms))


def find_readers(team: Operations, service: str) -> Flow[Readers]:
    """See `TeamCheckout.find_readers`."""
    return _ask_checkout(team, lambda checkout, terms: checkout.find_readers(service, terms))


def is_outsider(team: Operations, service: str) -> Flow[bool]:
    """Whether a service is in a restricted profile, of which the user is no member."""
    if (yield from find_readers(team, service)).profile:
        try:
            yield from team.list(service)
        except OutsiderError:
            return True
    return False


def _ask_checkout[T](team: Operations, ask: Callable[[TeamCheckout, Terms], Flow[T]]) -> Flow[T]:
    operations = team.internally("compared with the team files seen before")
    return operations.administer(Verb.STATUS, lambda store, terms: ask(cast("TeamStore", store).checkout, terms))


def _ask_main_branches[T](team: Operations, ask: Callable[[MainBranches, Terms], Flow[T]]) -> Flow[T]:
    def ask_store(store: Store, terms: Terms) -> Flow[T]:
        return ask(cast("TeamStore", store).open_main_branches(MainBranches), terms)

    return team.internally("compared with the main branch").administer(Verb.STATUS, ask_store)
