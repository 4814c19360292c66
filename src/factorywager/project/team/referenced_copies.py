"""Find the ``fw://`` references that lead to an outdated copy of the team's value, which replaces it."""

from collections.abc import Collection
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.model.settings import Settings
from factorywager.project.ownership.guard import find_ownership
from factorywager.project.service_projects import find_owning_project

from .copies import TeamCopies

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Ref
    from factorywager.operations import Operations


def map_outdated_copies(own: Operations, team: Operations, refs: Collection[Ref]) -> Flow[dict[Ref, Ref]]:
    """Return the team's entry for each of these that is an outdated copy in the current folder's project."""
    outdated: dict[Ref, Ref] = {}
    for service in {ref.service for ref in refs}:
        with suppress(FactoryWagerError):  # whoever cannot read the team file works with values of their own
            project = find_owning_project(None, service)
            if project is None or not project.manifest.reads_team:
                continue
            # Another repository's team file must not decide what this service's references give.
            if find_ownership(project.root, service).relation == "foreign":
                continue

            copies = TeamCopies(project.manifest, own, team, Settings.current().named_store)
            declarations = [
                declaration
                for declaration in project.manifest.declarations.values()
                if any(pair.own in refs for pair in copies.list_pairs(declaration))
            ]
            differences = yield from copies.find_differences(declarations)
            outdated |= {copy.pair.own: copy.pair.team for copy in differences if copy.is_outdated}
    return outdated
