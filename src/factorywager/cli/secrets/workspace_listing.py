"""What `fw list` adds at a workspace's root: each secret's app, its state in the team, and notes."""

from typing import TYPE_CHECKING

from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.entries.hints import format_command
from factorywager.errors import FactoryWagerError, join_hint
from factorywager.model.paths import format_path
from factorywager.model.plurals import format_count, join_first, join_with_and
from factorywager.project.team.share_states import ShareStates
from factorywager.project.workspace import find_copy_error

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from factorywager.cli.session import Session
    from factorywager.model import Ref
    from factorywager.project.inventory import Inventory
    from factorywager.project.project import Project
    from factorywager.project.resolver import Resolver
    from factorywager.project.team.share_states import ShareState


class WorkspaceListing:
    """The details of a list that covers apps.

    Args:
        names_profiles: whether the notes name the other profiles that have values, which columns do otherwise.

    Attributes:
        states: empty without a team.
    """

    def __init__(self, session: Session, inventory: Inventory, *, names_profiles: bool) -> None:
        self._session = session
        self._inventory = inventory
        self._root = inventory.resolvers[0]
        self.states = self._find_states()

        selected = {self._root, *inventory.apps}
        self._other_profiles: dict[tuple[str, str], dict[str, None]] = {}  # by folder and variable
        for place in inventory.places:
            if names_profiles and place.ref is not None and place.resolver not in selected:
                key = (place.resolver.project.directory, place.variable)
                self._other_profiles.setdefault(key, {})[place.resolver.manifest.profiles[-1]] = None

    def describe_secret(self, app: Resolver | None, variable: str | None, service: str) -> str:
        """Return the note of one row; ``app`` is ``None`` for the root's."""
        resolver = app or self._root
        manifest = resolver.manifest
        notes = []
        if service in manifest.services and manifest.find_profile(service) != self._root.manifest.profiles[-1]:
            notes.append(f"from {manifest.find_profile(service)}")
        if app is not None and variable in self._root.manifest.declarations:
            notes.append("replaces the root's")
        if profiles := self._other_profiles.get((resolver.project.directory, variable or "")):
            notes.append(f"also {', '.join(profiles)}")
        return "; ".join(notes)

    def list_notes(self, listed: Collection[tuple[Resolver | None, str | None]], refs: Collection[Ref]) -> list[str]:
        """Return the lines below the table, given the app and the variable of each row, and the rows' entries."""
        notes = [*self._describe_shared_services()]

        shown = {((app or self._root).project.directory, variable) for app, variable in listed}
        hidden = (profiles for key, profiles in self._other_profiles.items() if key not in shown)
        if unlisted := dict.fromkeys(f"the profile {profile}" for profiles in hidden for profile in profiles):
            notes.append(f"Not listed: the secrets of {', '.join(unlisted)}.")

        if count := sum(self.states.get(ref) in ("changed", "not shared") for ref in refs):
            are = "is not shared as it is" if count == 1 else "are not shared as they are"
            notes.append(f"{format_count(count, 'secret')} {are}; run `{format_command(self._session, 'team push')}`.")
        return notes

    def _find_states(self) -> dict[Ref, ShareState]:
        session = self._session
        updater = get_team_copy_updater(session)
        if updater is None or updater.in_team:
            return {}
        states = ShareStates(self._inventory, session.operations, updater.operations, session.settings.named_store)
        try:
            return session.run(states.find_all())
        except FactoryWagerError as error:
            session.output.warning(f"cannot compare your secrets with the team's: {join_hint(error)}")
            return {}

    def _describe_shared_services(self) -> Iterator[str]:
        by_service: dict[str, list[Project]] = {}
        for app in self._inventory.apps:
            by_service.setdefault(app.manifest.service, []).append(app.project)

        for service, apps in by_service.items():
            if len(apps) == 1 or service == self._root.manifest.service:
                continue
            errors = [error for error in map(find_copy_error, apps) if error is not None]
            for error in errors:
                self._session.output.warning(join_hint(error))
            if not errors:
                folders = [format_path(app.directory) for app in apps]
                names = join_with_and(folders) if len(folders) == 2 else join_first(folders)
                yield f"{names} share the service {service}, so a change in one reaches all of them."
