"""`Renaming`: what `fw secret move` does for a variable. Every profile keeps its value, or nothing changes."""

from __future__ import annotations

from contextlib import closing, suppress
from typing import TYPE_CHECKING, NoReturn

from ....errors import ConflictError, FactoryWagerError
from ....model import Ref
from ....model.plurals import join_with_and
from ....model.settings import Settings
from ....project.dotenv.lines import get_shadowed_entry_name
from ....project.hints import HintBuilder
from ....project.inventory import take_inventory
from ....project.manifest.compiled import DEFAULT_PROFILE
from ....project.team.file import list_team_entries
from ....stores.team.file import STORE
from ...project import current
from ...project.declaration_removal import plan_removal, require_only_in
from ...project.unlinking import rename_links
from ..hints import get_hint_builder
from ..labels import label_secret
from ..remaining_values import advise_removal, is_place_of, make_reported_entries

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ....project.inventory import ValueLocation
    from ....project.project import Project
    from ....project.resolver import Resolver
    from ...session import Session
    from .declaring import PendingDeclaration


class Renaming:
    """The plan, made before any entry moves.

    If the new variable has a value already, the user is replacing that. Then only the selected profile's entry moves.

    Args:
        old, new: the variables, with their entries in the selected profile.

    Attributes:
        moves: the new entry for each old one, with the selected profile's last.
        profiles: those that have such an entry; none if a value is being replaced.

    Raises:
        ConflictError: a profile's value cannot move.
    """

    def __init__(self, session: Session, old: tuple[str, Ref], new: tuple[str, Ref]) -> None:
        self._session = session
        (self._old, source), (self._new, self._target) = old, new
        self.moves = {source: self._target}
        self.profiles: set[str] = set()
        self._shared: dict[Ref, Project] = {}  # the team's entries, which stay for now
        resolver = current.resolver(session)
        with closing(session.run(take_inventory(resolver, [self._old, self._new], callers_first=False))) as inventory:
            resolvers = [each for each in inventory.resolvers if _has_same_variable(each, resolver, self._old)]
            places = [each for each in inventory.places if each.kind != "env" and each.resolver in resolvers]
            old_places = [each for each in places if each.variable == self._old]
            self._remaining = [each for each in old_places if not is_place_of(session, each, source)]
            is_replacing = any(each.variable == self._new and each.ref for each in places)
            if not is_replacing and source.service == self._target.service:
                self._plan_profiles(resolver, old_places)
                moving = [each for each in old_places if each not in self._remaining]
                self._check_copies(resolvers, {each.ref.service for each in moving if each.ref})
                self._check_remaining()

    def finish(self, pending: PendingDeclaration | None) -> list[str]:
        """Once the entries have moved, give the old variable's lines and rules to the new one, and return the notes.

        Args:
            pending: the new variable's declaration, if it needs one.
        """
        session, old = self._session, self._old
        notes = []
        layout = current.resolver(session).dotenv.layout_by_variable.get(old)
        is_in_use = any(place.is_selected for place in self._remaining)  # `after_change` says so
        if layout is not None and not is_in_use:
            rename_links(session, layout, old, self._new, self._target.name, every_profile=not self._remaining)
        profiles = sorted({place.resolver.manifest.profiles[-1] for place in self._remaining})
        with suppress(FactoryWagerError):  # `after_change` says that it is still required
            if not self._remaining:
                removal = plan_removal(session, old, hint="")
                if session.can_prompt_at_terminal:
                    removal.apply(session)
                else:  # a script for an earlier release goes on to remove the declaration itself
                    notes.append(require_only_in(session, old, ()))
                rules = {key: setting for key, setting in removal.keys.items() if key != "name"}
                pending = pending and pending._replace(keys={**rules, **pending.keys})
            elif not is_in_use and DEFAULT_PROFILE not in profiles:
                notes.append(require_only_in(session, old, profiles))
        declared = [] if pending is None else pending.apply(session)
        return [*notes, *(() if self.profiles else declared), *self._advise_sharing()]

    def _advise_sharing(self) -> list[str]:
        session = self._session
        if session.store == STORE or not self._shared:
            return []
        session.get_cached(make_reported_entries).update((STORE, ref) for ref in self._shared)
        hints = get_hint_builder(session)
        steps = [hints.format_command("team push", self._new, project=project) for project in self._shared.values()]
        steps += [hints.format_exact_command("delete", ref, store=STORE) for ref in self._shared]
        return [f"To rename it for the team too, run {join_with_and([f'`{step}`' for step in steps])}."]

    def _plan_profiles(self, resolver: Resolver, places: Sequence[ValueLocation]) -> None:
        targets: dict[Ref, Ref] = {}
        for place in places:
            ref = place.ref
            is_inside = ref and f"{ref.service}/".startswith(f"{resolver.manifest.service}/")
            if ref and is_inside and is_place_of(self._session, place, ref):
                is_hidden = ref.name.endswith(get_shadowed_entry_name(""))
                name = get_shadowed_entry_name(self._target.name) if is_hidden else self._target.name
                targets.setdefault(Ref(ref.service, name), ref)
                self.profiles.add(place.resolver.manifest.find_profile(ref.service))
        self.moves = {old: new for new, old in targets.items() if new != self._target} | self.moves
        self._remaining = [
            each for each in places if not any(is_place_of(self._session, each, ref) for ref in self.moves)
        ]

    def _check_remaining(self) -> None:
        for place in (each for each in self._remaining if each.is_used):
            where = advise_removal(self._session, place)[0]
            self._reject(f"it also has a value at {where}", "store that value with `fw set` or `fw import` first")
        self._remaining = []

    def _check_copies(self, resolvers: Sequence[Resolver], services: Collection[str]) -> None:
        """Require that the entries in these services have all values of the other store: the team's, or the user's."""
        session = self._session
        if session.store != STORE and current.team_manifest(session) is None:
            return
        from ..team_changes import get_team_copy_updater

        updater = get_team_copy_updater(session)
        shared = {*list_team_entries()}
        for resolver in resolvers:
            manifest = resolver.manifest
            declaration = manifest.declarations[self._old]
            for ref in manifest.list_refs(declaration, "store"):
                if ref in shared and manifest.select_service(ref.service) == ref.service:
                    self._shared.setdefault(ref, resolver.project)
                is_own = updater is not None and session.run(updater.copies.own.exists(ref))
                if ref.service not in services and (ref in shared or is_own):
                    self._reject_missing(ref, in_team=ref in shared)
            copies = updater and updater.find_copies(manifest.services[0])
            for each in session.run(copies.find_differences([declaration])) if copies else ():
                if not (each.is_outdated and session.store == STORE):
                    self._reject(each.detail)

    def _reject_missing(self, ref: Ref, *, in_team: bool) -> NoReturn:
        session = self._session
        label = label_secret(session, ref)
        hints = HintBuilder(session.settings.under(store=Settings.current().store))
        if not in_team:
            push = hints.format_entry_command("team push", ref)
            self._reject(f"only your own store has {label}", f"run `{push}` first, or omit `--store team`")
        if session.store == STORE:
            self._reject(f"you cannot read {label}", "ask a member of that profile to rename it")
        pull = hints.format_entry_command("team pull", ref)
        self._reject(f"only the team has {label}", f"add `--store team` to rename it there, or run `{pull}` first")

    def _reject(self, problem: str, hint: str | None = None) -> NoReturn:
        raise ConflictError(f"{self._old} was not renamed: {problem}", hint=hint)


def _has_same_variable(other: Resolver, resolver: Resolver, name: str) -> bool:
    """An app of a monorepo may declare a variable of its own with the same name."""
    homes = (each.manifest.document["homes"].get(name) for each in (other, resolver))
    return len({*homes}) == 1
