"""Write the commands in hints as the guides do: ``fw rotate STRIPE_KEY --leaked --profile production``.

A command must reach the same secret when it is pasted into the shell that printed it. So it repeats ``--store``, undoes
``FACTORYWAGER_PROFILE`` where that selects another profile, and changes to the folder of a monorepo's app. A stored
name with ``--service`` is used only for an entry that no name leads to.
"""

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.model import Ref, __version__
from factorywager.model.paths import format_path, get_current_directory
from factorywager.model.ref import variable_to_entry_name
from factorywager.model.reference import format_entry_arguments
from factorywager.model.settings import SERVICE, Settings
from factorywager.model.shell import chain_commands, join_arguments, quote_argument

from .folder_services import find_folder_service
from .location import may_have_project
from .manifest.compiled import DEFAULT_PROFILE, Manifest
from .project import Project, load_project

if TYPE_CHECKING:
    from .resolver import Resolver


class EntryName(NamedTuple):
    """A name that leads to an entry without ``--service``.

    Attributes:
        project: the folder and the profiles in which it does; ``None`` outside a project.
        is_variable: whether the manifest declares it.
    """

    name: str
    project: Project | None
    is_variable: bool


class HintBuilder:
    """Formats commands for hints. It reads each manifest once, so use one builder for all hints of a report.

    Args:
        settings: those of the running command, with its options.
        has_entry: whether an entry exists, given its store as `format_entry_command` got it. It is asked only about
            entries that would take precedence over the one in a hint, such as an app's own value of a shared variable.
        may_change_folder: whether an entry's command may start with ``cd``; it may not if `fw` is to run it.
    """

    def __init__(
        self,
        settings: Settings,
        has_entry: Callable[[str | None, Ref], bool] = lambda *_: False,
        *,
        may_change_folder: bool = True,
    ) -> None:
        self._may_change_folder = may_change_folder
        self._settings = settings
        self._has_entry = has_entry
        self._shell_settings = Settings.current()
        self._has_service_variable = self._shell_settings.find(SERVICE)[1] != "default"  # which turns projects off
        self._projects: dict[tuple[str | None, tuple[str, ...]], Project | None] = {}
        self._searches: dict[str | None, tuple[Iterator[Project], dict[str, list[Project]]]] = {}
        self._variables: dict[tuple[str, str, str | None], dict[Ref, tuple[str, list[Ref]]]] = {}

    def format_entry_command(self, command: str, ref: Ref, *arguments: str, store: str | None = None) -> str:
        """Format a command that works on exactly this entry.

        Args:
            command: as `fw help` lists it, such as ``secret revoke``.
            arguments: what follows the name.
            store: as ``--store`` names it, if the entry is not in the running command's store.
        """
        if (entry_name := self.find_name(ref, store)) is not None:
            return self.format_command(command, entry_name.name, *arguments, project=entry_name.project, store=store)
        return self.format_exact_command(command, ref, *arguments, store=store)

    def format_exact_command(self, command: str, ref: Ref, *arguments: str, store: str | None = None) -> str:
        """Format a command with an entry's stored name and service, as for one of two spellings of a name."""
        words = (format_entry_arguments(*ref), *map(quote_argument, (*arguments, *self._list_store_option(store))))
        return f"fw {command} {' '.join(words)}"

    def format_command(
        self, command: str, *arguments: str, project: Project | None = None, store: str | None = None
    ) -> str:
        """Format a command for a project's folder and profiles; by default, for those of the running command."""
        options = (*self._list_profile_option(project), *self._list_store_option(store))
        line = f"fw {command} {join_arguments((*arguments, *options))}".rstrip()
        here = self._here.directory if self._here else get_current_directory()
        if project is None or project.directory in ("", here):
            return line
        return chain_commands(line, directory=quote_argument(format_path(project.directory)))

    def format_store_command(self, command: str, *arguments: str) -> str:
        """Format a command that takes no profile, such as ``import``, for the running command's store."""
        return f"fw {command} {join_arguments((*arguments, *self._list_store_option(None)))}".rstrip()

    def find_name(self, ref: Ref, store: str | None = None) -> EntryName | None:
        """Find the variable or plain name that means exactly this entry, in the nearest folder and profile."""
        if ref.name.startswith("-"):  # it would be read as an option
            return None
        if self._here is None or self._has_service_variable:
            return EntryName(ref.name, None, is_variable=False) if ref.service == self._plain_service else None
        for project in self._iterate_candidates(ref.service, store):
            variable, stronger = self._map_variables(project, store).get(ref, (None, []))
            if variable is not None and not any(self._has_entry(store, other) for other in stronger):
                return EntryName(variable, project, is_variable=True)
            if ref.service == project.manifest.services[0]:
                is_taken = variable is not None or _is_declared(project.manifest, ref.name)
                return None if is_taken else EntryName(ref.name, project, is_variable=False)
        return None

    def _list_profile_option(self, project: Project | None) -> tuple[str, ...]:
        """A profile other than the default one is always named: the variable may have been set for one command."""
        selected = self._settings.profiles
        if self._has_service_variable or (project or self._here) is None:
            return ()
        if project is not None and selected[-1:] != project.manifest.profiles[-1:]:
            selected = [profile for profile in project.manifest.profiles if profile != DEFAULT_PROFILE]
        if selected in ([], [DEFAULT_PROFILE]):
            return ("--profile", DEFAULT_PROFILE) if self._shell_settings.profiles else ()
        return ("--profile", ",".join(selected))

    def _list_store_option(self, store: str | None) -> tuple[str, ...]:
        store = store or self._settings.store
        return () if store == self._shell_settings.store else ("--store", store)

    @cached_property
    def _here(self) -> Project | None:
        """The current folder's project, in the running command's profiles if it has them."""
        with suppress(FactoryWagerError):
            if may_have_project(get_current_directory()):
                return self._load_project(None, self._settings.profiles) or self._load_project(None, ())
        return None

    @cached_property
    def _plain_service(self) -> str | None:
        """The service of a name without ``--service``, where no manifest decides it; ``None`` if that is unknown."""
        if self._has_service_variable:
            return self._shell_settings.service
        with suppress(FactoryWagerError):
            directory = get_current_directory()
            if may_have_project(directory):
                with suppress(NotFoundError):
                    load_project(None, (), os.environ, __version__)  # raises if the manifest is invalid
            return find_folder_service(directory) or self._shell_settings.service
        return None

    def _iterate_candidates(self, service: str, store: str | None) -> Iterator[Project]:
        """Yield those of `_iterate_projects` in which a name may lead to a service. Each is examined only once."""
        unread, by_service = self._searches.setdefault(store, (self._iterate_projects(), {}))
        yield from by_service.get(service, ())
        for project in unread:
            services = {project.manifest.services[0], *(ref.service for ref in self._map_variables(project, store))}
            for reached in services:
                by_service.setdefault(reached, []).append(project)
            if service in services:
                yield project

    def _iterate_projects(self) -> Iterator[Project]:
        """Yield this folder's project in each profile, then those of the folders above it and of their apps."""
        assert self._here is not None
        above = (table.directory for table in reversed(self._here.manifest.dotenvs))
        directories: list[str | None] = [None, *above, self._here.root]
        for directory in directories:
            if (default := self._load_project(directory, ())) is None:
                continue
            selections = [self._settings.profiles, [], *([profile] for profile in default.profiles)]
            yield from filter(None, (self._load_project(directory, selection) for selection in selections))
            if not self._may_change_folder:
                return
            # Every app has the same apps, unless it lists more of its own.
            members = default.list_apps() if directory is None else default.list_member_folders()
            directories += [member for member in members if member not in directories]

    def _load_project(self, directory: str | None, profiles: Sequence[str]) -> Project | None:
        key = (directory, tuple(profiles))
        if key not in self._projects:
            self._projects[key] = None
            with suppress(FactoryWagerError):  # an app need not have the profile, and a manifest may be broken
                self._projects[key] = load_project(directory, profiles, os.environ, __version__)
        return self._projects[key]

    def _map_variables(self, project: Project, store: str | None) -> dict[Ref, tuple[str, list[Ref]]]:
        """For each entry that a variable can change there: the variable, and the entries that it would change first."""
        key = (project.directory, project.digest, store)
        if key not in self._variables:
            manifest = project.manifest
            kinds = ("store", (store or self._settings.store).partition("://")[0])

            by_entry = self._variables[key] = {}
            for variable, declaration in manifest.declarations.items():
                refs = dict.fromkeys(
                    ref
                    for source in manifest.list_writable_sources(declaration)
                    if manifest.sources[source]["kind"] in kinds
                    for ref in manifest.list_refs(declaration, source, manifest.sources[source].get("service"))
                    if manifest.select_service(ref.service) == ref.service
                )
                for index, ref in enumerate(refs):
                    by_entry.setdefault(ref, (variable, list(refs)[:index]))
        return self._variables[key]


def format_project_command(resolver: Resolver, command: str, *arguments: str) -> str:
    """Format a command for a resolver's folder, profiles and store: ``fw setup API_KEY --profile staging``."""
    return HintBuilder(resolver.settings).format_command(command, *arguments, project=resolver.project)


def _is_declared(manifest: Manifest, name: str) -> bool:
    """Whether a command would take a name for a declared variable."""
    usual = variable_to_entry_name(name)
    return any(
        usual in (declaration.entry, variable_to_entry_name(declaration.variable))
        for declaration in manifest.declarations.values()
    )


def offer_root_value(resolver: Resolver, names: Sequence[str]) -> str:
    """Return a clause for the hint about a missing value, if an app's declaration hides the root's."""
    project = resolver.project
    manifest = project.manifest
    # Another profile's missing value is no reason to give up the app's own in all of them.
    if len(names) != 1 or manifest.has_selected_profile or not manifest.members:
        return ""
    root = None if project.directory == project.root else project.load_folder(project.root)
    if root is None or names[0] not in root.manifest.declarations or not manifest.is_home_of(names[0]):
        return ""
    return f", or `{format_project_command(resolver, 'delete', names[0], '--undeclare')}` to use the root's value"
