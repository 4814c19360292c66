"""Collect the project values that a scan searches for, besides those in the selected store."""

import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, closing, suppress
from typing import Final

from factorywager.errors import AccessDeniedError, ArgumentValueError, CanceledError, FactoryWagerError, NotFoundError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret, __version__
from factorywager.model.paths import identify_path
from factorywager.model.reference import SCHEME
from factorywager.model.settings import FORWARDED_STORE, Settings, is_behind_broker
from factorywager.operations import Operations
from factorywager.project.exclusions import ExclusionRules
from factorywager.project.inventory import Inventory, ValueLocation, take_inventory
from factorywager.project.location import LOCAL_MANIFEST_NAME, MANIFEST_NAME, PYPROJECT, may_have_project
from factorywager.project.project import Project, load_project
from factorywager.project.resolver import Resolver
from factorywager.project.sources.team_precedence import find_excluding_profile
from factorywager.project.survey.variable_usage import has_manifest
from factorywager.project.trust import Trust
from factorywager.stores.team import storage as team_place
from factorywager.stores.team.file import STORE
from factorywager.system.files.walking import walk_directory
from factorywager.system.repositories import list_search_path

from .files import list_virtual_devices
from .finding import Findings, UnsearchedPath
from .other_values import OtherStore, OtherValues, describe_failure
from .stored_values import FROM_COMMAND, PROTECTED, UNREADABLE, SkippedEntry, StoredValue

_SKIPPED_DIRECTORIES: Final = frozenset({".git", "node_modules", "site-packages"})
_SKIP_REASONS: Final = {"command": FROM_COMMAND, "prompt": "is typed at each run", "lease": "is a lease"}


def find_projects(paths: Iterable[str], exclude: Sequence[str], rule_files: Sequence[str]) -> Iterator[str]:
    """Yield the directories that may have a project: the nearest above each path, and all below it, unless excluded."""
    rules, virtual = ExclusionRules(exclude, rule_files, Findings()), list_virtual_devices()
    for path in filter(os.path.exists, paths):
        if (nearest := _find_above(identify_path(path), MANIFEST_NAME, LOCAL_MANIFEST_NAME, PYPROJECT)) is not None:
            yield os.path.dirname(nearest)  # many paths share it, and each directory's manifest is compiled again

        rules.set_root(path)
        for directory, subdirectories, files in walk_directory(path):
            rules.enter_directory(directory, set(files))
            if has_manifest(directory, set(files)):
                yield identify_path(directory)
            subdirectories[:] = [
                name
                for name in sorted(subdirectories)
                if name not in _SKIPPED_DIRECTORIES and not rules.check_excluded(os.path.join(directory, name), True)
            ]
            with suppress(OSError):
                if subdirectories and os.stat(directory).st_dev in virtual:
                    subdirectories.clear()


def _find_above(path: str, *names: str) -> str | None:
    """Return the nearest file with one of these names, up to the repository's root."""
    start = path if os.path.isdir(path) else os.path.dirname(path)
    files = (os.path.join(directory, name) for directory in list_search_path(start) for name in names)
    return next(filter(os.path.lexists, files), None)


def add_projects(
    others: OtherValues, directories: Iterable[str], operations: Operations, settings: Settings, opened: ExitStack
) -> Flow[None]:
    """Add the values of these directories' projects, and of the monorepos that they belong to.

    Args:
        opened: closes the projects' stores, which ``others`` refers to.
    """
    pending = list(dict.fromkeys(filter(may_have_project, directories)))
    seen: set[tuple[str, str]] = set()
    for directory in pending:
        try:
            project = _load_project(directory, settings.profiles)
        except NotFoundError:
            continue
        except FactoryWagerError as error:
            others.failures.append((None, UnsearchedPath(f"the project in {directory}", describe_failure(error))))
            continue

        team = team_place.format_store_name(project.directory)
        if (project.directory, team) in seen:
            continue

        resolver = Resolver(
            project,
            operations,
            environment=os.environ,
            timeout=operations.timeout,
            allowed=lambda project=project: Trust().is_allowed(project),  # type: ignore[misc]
            settings=settings,
        )
        opened.callback(resolver.close)

        inventory = opened.enter_context(closing((yield from take_inventory(resolver, follows_main="always"))))
        seen.update((member.project.directory, team) for member in inventory.resolvers)
        pending.append(project.root)
        for place in inventory.places:
            yield from _add_place(others, inventory, place, team)
            if place.replaced is not None:  # the old value may still be valid
                yield from _add_place(others, inventory, place.replaced, team)


def _load_project(directory: str, profiles: Sequence[str]) -> Project:
    try:
        return load_project(directory, profiles, os.environ, __version__)
    except ArgumentValueError:  # the selected profile may be another project's
        return load_project(directory, (), os.environ, __version__)


def _add_place(others: OtherValues, inventory: Inventory, place: ValueLocation, team: str) -> Flow[None]:
    """Add a place's store entry or value to the search, or the reason why it is not searched for."""
    if place.kind == "manifest" and place.error is not None:
        others.failures.append((None, UnsearchedPath(place.description, describe_failure(place.error))))
        return

    manifest, operations = place.resolver.manifest, place.operations
    ref = place.ref or Ref(manifest.find_home_service(place.variable), place.declaration.entry)
    others.variables.setdefault(ref, place.variable)

    if not place.declaration.secret:
        return
    # A value that lives in .env would be reported as a copy of itself.
    if place.kind == "dotenv":
        return
    # Behind the broker, the variable holds a placeholder, and a copy of that is no leak.
    if place.kind == "env" and is_behind_broker():
        return

    if operations is not None and place.info is not None and place.source is not None:
        # All entries of the selected store are searched for anyway.
        if operations.store is place.resolver.operations.store:
            return
        # A store's name does not identify a source that has its own address, or a branch's team file.
        has_address = not manifest.sources[place.source.name].keys().isdisjoint(("address", "path", "auth"))
        if operations.name == STORE:
            name = team
        elif has_address:
            name = "remote"
        else:
            name = operations.name
        key = operations.store if has_address or place.branch else name
        others.stores.setdefault(key, OtherStore(name, operations, {})).add_entry(ref, place.info)
        return

    # A scan does not run a command, prompt or take a lease to get a value.
    if place.kind in _SKIP_REASONS:
        if place.is_used:
            others.left_out.append(SkippedEntry(ref, _SKIP_REASONS[place.kind], is_secret=place.kind == "command"))
        return

    yield from _add_value(others, inventory, place, ref)


def _add_value(others: OtherValues, inventory: Inventory, place: ValueLocation, ref: Ref) -> Flow[None]:
    """Add a value that is not an entry of a store, or the reason why it cannot be read."""
    try:
        value = yield from _read_secret(inventory, place)
    except CanceledError:
        raise
    except FactoryWagerError as error:
        reason = describe_failure(error)
        if error.is_protected or _is_out_of_reach(inventory, place, error):
            reason = PROTECTED if error.is_protected else f"{UNREADABLE}: {reason}"
            # such as a CI job that gets its values from the environment: it has no other ones that it could leak
            is_unneeded = _is_outsider(error) and not (place.is_used and place.is_selected and _is_required(place))
            others.left_out.append(SkippedEntry(ref, reason, is_secret=not is_unneeded))
        else:
            name = place.description if place.source is None else f"the source {place.source.name}"
            others.failures.append((ref, UnsearchedPath(name, reason)))
        return

    if value is not None:
        file = None if place.source is None else place.resolver.project.locate_source_file(place.source.name)
        source = "remote" if place.kind == "store" else place.kind
        others.values.append(StoredValue((ref,), value, sources=(source,), file=file))


def _read_secret(inventory: Inventory, place: ValueLocation) -> Flow[Secret | None]:
    """Read a value, unless it only repeats what the project's own files say, as `run` delivers it to a shell."""
    value = yield from inventory.read_value(place)
    if value is not None and SCHEME in value.reveal():
        outcomes = (yield from place.resolver.resolve_all([place.variable])) if place.is_used else {}
        value = outcomes[place.variable].value if outcomes else None
    public = [Secret(""), Secret(place.declaration.default or "")]
    for line in inventory.list_places(place.variable):
        if line.kind == "dotenv" and (text := (yield from inventory.read_value(line))) is not None:
            public.append(text)
    return None if value in public else value


def _is_out_of_reach(inventory: Inventory, place: ValueLocation, error: FactoryWagerError) -> bool:
    """Return whether a user can work without this place, so that its failure must not stop their commits."""
    first = inventory.resolvers[0]
    is_other_profile = not set(place.resolver.manifest.profiles) <= set(first.manifest.profiles)
    is_single = place.declaration.foreign_entry is not None
    return _is_outsider(error) or is_other_profile or is_single or first.operations.name == FORWARDED_STORE


def _is_required(place: ValueLocation) -> bool:
    return place.resolver.manifest.requires(place.declaration)


def _is_outsider(error: FactoryWagerError) -> bool:
    """Whether the user has no team key, or is not a member of the team or of a restricted profile."""
    if find_excluding_profile(error) is not None:
        return True
    return isinstance(error, AccessDeniedError | NotFoundError) and "`fw team add`" in (error.hint or "")
