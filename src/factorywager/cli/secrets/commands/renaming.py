"""Rename a variable in the manifest and the dotenv files, once `fw secret move` has moved its value."""

from __future__ import annotations

from contextlib import closing, suppress
from typing import TYPE_CHECKING

from ....errors import FactoryWagerError
from ....project.inventory import take_inventory
from ....project.manifest.compiled import DEFAULT_PROFILE
from ...project import current
from ...project.declaration_removal import plan_removal, require_only_in
from ...project.unlinking import rename_links
from ..remaining_values import is_place_of

if TYPE_CHECKING:
    from ....model import Ref
    from ...session import Session
    from .declaring import PendingDeclaration


def rename_variable(
    session: Session, old: tuple[str, Ref], new: tuple[str, Ref], pending: PendingDeclaration | None
) -> list[str]:
    """Give the old variable's line and rules to the new one, and return the notes.

    While the selected profile has another value for the old variable, that stays as it is, and `after_change` says so.

    Args:
        old, new: the variables, with their entries.
        pending: the new variable's declaration, if it needs one.
    """
    variable, ref = old
    resolver = current.resolver(session)
    with closing(session.run(take_inventory(resolver, [variable]))) as inventory:
        places = [each for each in inventory.places if each.kind != "env" and not is_place_of(session, each, ref)]
    places = [place for place in places if place.resolver.project.directory == resolver.project.directory]
    notes: list[str] = []
    if not any(place.is_selected for place in places):
        layout = resolver.dotenv.layout_by_variable.get(variable)
        if layout is not None:
            notes += rename_links(session, layout, variable, new[0], new[1].name)
        profiles = sorted({place.resolver.manifest.profiles[-1] for place in places})
        with suppress(FactoryWagerError):  # `after_change` says that it is still required
            if not places:
                removal = plan_removal(session, variable, hint="")
                # A script for an earlier release goes on to remove the declaration itself.
                notes += (
                    removal.apply(session)
                    if session.can_prompt_at_terminal
                    else [require_only_in(session, variable, ())]
                )
                rules = {key: setting for key, setting in removal.keys.items() if key != "name"}
                pending = pending and pending._replace(keys={**rules, **pending.keys})
            elif DEFAULT_PROFILE not in profiles:
                notes.append(require_only_in(session, variable, profiles))
    return notes if pending is None else [*notes, *pending.apply(session)]
