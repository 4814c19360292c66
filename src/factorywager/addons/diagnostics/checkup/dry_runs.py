"""Dry runs of `import`, `secret migrate` and `integrate` without the store, to see what each leaves in a file."""

import os
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from typing import Final, NamedTuple

from factorywager.addons.integrations import registry
from factorywager.addons.integrations.setup import npm
from factorywager.addons.integrations.setup.files import CONFIGURATION_FILE, plan_change, tool_paths
from factorywager.errors import ConflictError, PlatformError
from factorywager.flow import Deadline, Flow
from factorywager.migration.importing.batch import ImportBatch, plan_batch
from factorywager.migration.importing.choosing import ImportSelection
from factorywager.migration.importing.finding import locate_file
from factorywager.migration.importing.gathering import gather_input
from factorywager.migration.importing.planning import FolderPlan, ImportContext
from factorywager.migration.importing.targets import ServiceDefaults
from factorywager.migration.mcp.configs import parse_config
from factorywager.migration.mcp.names import choose_mcp_service
from factorywager.migration.mcp.planning import plan_mcp_import
from factorywager.migration.mcp.tokens import find_tokens
from factorywager.migration.mcp.wrapping import McpLauncher
from factorywager.migration.migrations import MigrationJob
from factorywager.migration.selection import MigrationSelection, select_values
from factorywager.model.home import shorten_path
from factorywager.model.paths import identify_path
from factorywager.model.ref import HELPERS_SERVICE, Ref
from factorywager.model.reference import Reference
from factorywager.model.settings import DEFAULT_SERVICE
from factorywager.model.standard_names import NAME_OF_VARIABLE
from factorywager.operations import Operations
from factorywager.project import value_files
from factorywager.stores.memory import MemoryStore
from factorywager.system.files.exchange import read_if_exists
from factorywager.system.processes import Command, RunProcess, find_program, require_in_path
from factorywager.system.repositories import find_worktree_root, resolve_git_file

from .findings import Exposure
from .locations import CredentialFile, list_locations
from .reading import examine_file

_OLDEST_PIP: Final = (23, 1)  # see `addons.integrations.setup.pip`


class FixPreview(NamedTuple):
    """What a command would do about an exposure.

    Attributes:
        moves: whether it would move any of its secrets.
        notes: sentences about those that it would leave.
        options: arguments without which it would fail, or move too much.
        clashing: dotenv files that cannot be imported with the others, because they disagree on a variable.
        has_steps: whether the notes already say what to do.
        protected: the variables whose entries are protected, which `fw import` overwrites only with ``--force``.
    """

    moves: bool
    notes: tuple[str, ...] = ()
    options: tuple[str, ...] = ()
    clashing: tuple[str, ...] = ()
    has_steps: bool = False
    protected: tuple[str, ...] = ()


class FixPlanner:
    """Plans one command after another, and remembers the entries that each would store.

    Args:
        stored: references to the unprotected entries that the store has now.
        protected: its other entries.
    """

    def __init__(self, stored: Iterable[str], protected: Collection[Ref]) -> None:
        self._stored = set(stored)
        self._protected = protected
        self._claimed: dict[Ref, int] = {}  # the hash of each value

    def plan_import(self, exposure: Exposure, folder: str, deadline: Deadline) -> Flow[FixPreview]:
        """Plan `fw import` of an exposure's dotenv files in a folder."""
        value_files_read = []
        for file in exposure.files:
            value_files_read.append((yield from value_files.read_value_file(file, "dotenv", deadline)))
        gathered = yield from gather_input(
            value_files_read, ServiceDefaults(DEFAULT_SERVICE, False, ()), deadline, folder
        )
        with closing(Operations(MemoryStore())) as operations:
            survey = gathered.survey
            context = ImportContext(
                operations=operations,
                selection=ImportSelection(),
                survey=survey,
                dotenv_files=survey.list_loadable_files(),
                provider=None,
                profile=None,
            )
            try:
                batch = yield from plan_batch(context, gathered, DEFAULT_SERVICE)
            except ConflictError:
                # With a manifest, the conflict depends on what is stored, and this dry run has an empty store.
                if any(target.manifest_file for target, _ in gathered.folders):
                    return FixPreview(True)
                raise

        clashing_paths = {path for plan in batch.plans for path in self._find_clashing(plan)}
        if clashing := tuple(file for file in exposure.files if locate_file(file) in clashing_paths):
            return FixPreview(False, clashing=clashing)

        entries = _list_entries(batch.jobs)
        if batch.root.manifest_file is None:
            options = self._claim_project_service(entries, batch.root.service, folder)
            return self._preview_import(batch, exposure.names, options)
        # The manifest sets the service, so all checkouts of the project write to the same entries.
        if not self._claim_entries(entries):
            return FixPreview(False, ("Another checkout of this project has different values.",))
        return self._preview_import(batch, exposure.names, options=())

    def plan_mcp_import(self, path: str, deadline: Deadline) -> Flow[FixPreview]:
        """Plan `fw import` of an MCP file.  The servers that it cannot fix have a row of their own."""
        raw = yield from value_files.read_raw(path, deadline)
        config = parse_config(raw, path)
        tokens = find_tokens(config, only_servers=True)
        plan = plan_mcp_import(config, raw, tokens, choose_mcp_service(config.project), McpLauncher("fw"), "", set())
        options = self._choose_service(_list_entries([plan.job] if plan.job else []), plan.service, path)
        others = {token.server for token in plan.skipped} - {"", *(token.server for token in plan.moved)}
        return FixPreview(bool(plan.moved), options=(*options, *_exclude_names(others)))

    def plan_migration(self, exposure: Exposure, form: str, deadline: Deadline) -> Flow[FixPreview]:
        """Plan `fw secret migrate --replace --secrets` of an exposure's files."""
        moved = set[str]()
        for file in exposure.files:
            source = yield from value_files.read_value_file(file, form, deadline)
            chosen = select_values([source], MigrationSelection(secrets=True), DEFAULT_SERVICE)
            moved.update(value.found.key for value in chosen if value.found.slots)
        left = [name for name in exposure.names if name not in moved]
        notes = (f"`fw secret migrate` leaves {', '.join(left)}, which the shell computes.",) if left else ()
        settings = moved.intersection(NAME_OF_VARIABLE).difference(exposure.names)  # such as DATABASE_HOST
        return FixPreview(len(left) < len(exposure.names), notes, _exclude_names(settings))

    def plan_integration(
        self, exposure: Exposure, environment: Mapping[str, str], deadline: Deadline
    ) -> Flow[FixPreview]:
        """Plan `fw integrate` of an exposure's tool."""
        tool, path = exposure.tool or "", identify_path(exposure.files[0])
        paths = tool_paths(tool, environment)
        if path not in paths:
            return FixPreview(False, (f"`fw integrate {tool}` does not read this file.",))

        module = registry.integration(tool)
        program = require_in_path(module.PROGRAM, environment)
        raws = [read_if_exists(tool_path, CONFIGURATION_FILE) for tool_path in paths]
        texts = [None if raw is None else raw.decode("utf-8", "surrogateescape") for raw in raws]
        change = yield from plan_change(module, paths, texts, (), program, environment)

        # The command helps only if the checkup would find fewer secrets in the file afterwards.
        after = (change.texts[paths.index(path)] or "").encode("utf-8", "surrogateescape")
        left = _list_exposed_names(CredentialFile(path, tool, _find_format(exposure, environment)), after)
        notes = (f"`fw integrate {tool}` leaves {', '.join(left)}.",) if left else ()
        if len(left) >= len(exposure.names):
            return FixPreview(False, notes)
        if tool == "pip" and (yield from _is_pip_outdated(environment, deadline)):
            raise PlatformError("pip before 23.1 cannot use the store", hint="update pip, then run `fw integrate pip`")

        entries = {Ref(HELPERS_SERVICE, name): value for name, value in change.values.items()}
        entries |= {Ref(*account): password for account, password in change.passwords.items()}
        # A project's .npmrc may name a registry whose credentials an earlier `fw integrate npm` has stored.
        is_registry_taken = not exposure.is_in_use and _has_moved_registry(texts)
        if is_registry_taken or not self._claim_entries(entries):
            return FixPreview(False, ("Another file has credentials for the same server.",))
        return FixPreview(True, notes)

    def _claim_project_service(self, entries: Mapping[Ref, str], service: str, folder: str) -> tuple[str, ...]:
        """Reserve the entries of a project that has no manifest yet, or return the option for a separate service."""
        # `import` keeps local folders apart, but clones of one remote share a service.
        if service.startswith("local."):
            return ()
        # A second worktree is the same project, and a separate service would split its secrets.
        if _is_linked_worktree(folder) and self._claim_entries(entries):
            return ()
        return self._choose_service(entries, service, folder)

    def _preview_import(self, batch: ImportBatch, exposed: Collection[str], options: tuple[str, ...]) -> FixPreview:
        """Return what an import does about the exposed variables. ``options`` selects a separate service, if any."""
        moves = any(move.is_new and move.found.key in exposed for plan in batch.plans for move in plan.moves)
        notes = _describe_skipped(batch, exposed)

        # An import into a separate service does not touch the protected entries of the usual one.
        if options:
            return FixPreview(moves, notes, options)

        variables = {Ref(job.service, value.name): value.found.key for job in batch.jobs for value in job.chosen}
        protected = tuple(variable for ref, variable in variables.items() if ref in self._protected)
        return FixPreview(moves, notes, protected=protected)

    def _is_stored(self, ref: Ref) -> bool:
        return ref in self._protected or str(Reference(ref)) in self._stored

    def _claim_entries(self, entries: Mapping[Ref, str]) -> bool:
        """Reserve all these entries, unless an earlier command stores another value in one."""
        if any(self._claimed.get(ref, hash(value)) != hash(value) for ref, value in entries.items()):
            return False
        self._claimed |= {ref: hash(value) for ref, value in entries.items()}
        return True

    def _choose_service(self, entries: Mapping[Ref, str], service: str, path: str) -> tuple[str, ...]:
        """The option for a separate service, if the usual one may have other values under these names."""
        if not any(map(self._is_stored, entries)) and self._claim_entries(entries):
            return ()
        return ("--service", f"{service}.{slugify_path(path)}")

    def _find_clashing(self, plan: FolderPlan) -> Iterator[str]:
        """The files whose value would go to the entry of another file, of this import or an earlier one."""
        # This import stores another file's value, as when .env and tests/.env disagree on API_TOKEN.
        values = {(move.found.key, move.file.mode): move.found.value for move in plan.moves if move.is_new}
        for skipped in plan.skipped:
            if not skipped.is_wanted or os.path.basename(skipped.file.path) == ".env.local":
                continue
            value_to_store = values.get((skipped.name, skipped.file.mode), skipped.found.value)
            if value_to_store != skipped.found.value:
                yield skipped.file.path

        # An earlier import of other files has already stored the entry.
        target = plan.target
        imported = {os.path.normpath(os.path.join(target.folder, file)) for file in target.dotenv_table.files}
        if not imported:
            return
        for move in plan.moves:
            if move.file.path in imported or move.file.path.endswith(".local"):
                continue
            if move.is_new and self._is_stored(Ref(target.get_profile_service(move.file.mode), move.entry)):
                yield move.file.path


def slugify_path(path: str) -> str:
    """A path as a part of a service's name."""
    return re.sub(r"[^a-z0-9]+", "-", shorten_path(path).lower())[-60:].strip("-")


def _list_entries(jobs: Iterable[MigrationJob]) -> dict[Ref, str]:
    return {Ref(job.service, value.name): value.found.value for job in jobs for value in job.chosen}


def _describe_skipped(batch: ImportBatch, exposed: Collection[str]) -> tuple[str, ...]:
    """Return a note for each exposed secret that an import leaves in its file."""
    notes = []
    for plan in batch.plans:
        for skipped in plan.skipped:
            if skipped.name in exposed and skipped.secret_reason:
                notes.append(f"`fw import` leaves {skipped.name}: {skipped.skip_reason}.")
    return tuple(dict.fromkeys(notes))


def _list_exposed_names(source: CredentialFile, raw: bytes) -> list[str]:
    return [name for row in examine_file(source, raw) if isinstance(row, Exposure) for name in row.names]


def _exclude_names(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(word for name in sorted(names) for word in ("--except", name))


def _find_format(exposure: Exposure, environment: Mapping[str, str]) -> str:
    """The format in which the checkup has read a tool's file."""
    forms = {
        identify_path(os.path.join(base, source.path)): source.form
        for base, source in list_locations(os.path.expanduser("~"), environment)
    }
    return forms.get(identify_path(exposure.files[0]), "text")


def _has_moved_registry(texts: Sequence[str | None]) -> bool:
    """Whether the store already has a login for one of the registries in a project's ``.npmrc``."""
    listed, text = texts
    return any(
        re.search(rf"(?m)^//{re.escape(place)}/?:_", text or "") for place in npm.list_moved_registries(listed or "")
    )


def _is_pip_outdated(environment: Mapping[str, str], deadline: Deadline) -> Flow[bool]:
    try:
        # a pip.py in the current directory must not run
        argv = [
            find_program("python3", environment),
            "-Bc",
            "import sys; del sys.path[0]; import pip; print(pip.__version__)",
        ]
        done = yield RunProcess(Command(argv, environment), deadline)
    except PlatformError:
        return False
    version = tuple(map(int, re.findall(rb"\d+", done.output)[:2]))
    return done.status == 0 and version < _OLDEST_PIP


def _is_linked_worktree(folder: str) -> bool:
    try:
        repository = resolve_git_file(os.path.join(find_worktree_root(folder) or folder, ".git"))
    except OSError:  # it is missing, or a directory
        return False
    return repository is not None and os.path.isdir(os.path.join(repository, "worktrees"))
