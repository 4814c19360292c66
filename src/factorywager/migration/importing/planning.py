"""`plan_folder`: decide what happens to each secret of one folder.  It reads the store and changes nothing."""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from ...errors import ConflictError
from ...model import Ref
from ...model.paths import make_relative_path
from ...model.reference import format_reference, is_reference
from ...project.dotenv.defaults import find_files_with_defaults
from ...project.dotenv.file_names import is_example, parse_mode
from ...project.dotenv.forms import FormChoice, choose_form
from ...project.dotenv.guards import find_names_to_guard
from ...project.dotenv.layout import DotenvFile, DotenvLayout
from ...project.dotenv.lines import get_reference_variable, get_shadowed_entry_name, is_turbo_reference, make_reference
from ...project.dotenv.loaders import TURBO
from ...project.dotenv.modes import is_test_path
from ...project.dotenv.rewriting import replace_lines
from ...project.dotenv.values import DotenvExpander, collect_dependencies, unquote_template
from ...project.location import is_within
from ..plan import read_value_to_store
from .choosing import ImportCandidate, ImportSelection, list_candidates, list_waiting_lines
from .entry_names import UNREAD_VALUE, EntryNamer
from .obstacles import find_reason_to_stay
from .reading import DOCKER_LOADER, ImportFile, list_dependents
from .rewriting import replace_values

if TYPE_CHECKING:
    from ...flow import Flow
    from ...formats.found import FoundValue
    from ...operations import Operations
    from ...project.manifest.compiled import DotenvTable
    from .onepassword import OpValue
    from .targets import ImportTarget

_WORST_CASE_VALUE: Final = "a=$(b)$&\\\\\r\n"  # a value that every loader alters if it alters any


class SecretMove(NamedTuple):
    """One secret that is in the store afterwards.

    Attributes:
        found: with the text that is stored.
        replacement: what its line gets: ``fw://…`` for a comment, ``${…}`` for a reference; empty if it stays as it is.
        delivered_value: the value that programs get; `UNREAD_VALUE` if an earlier import moved it, and it cannot be
        read now.
        is_new: whether it leaves the file now; an earlier import moved it otherwise.
        is_displaced: whether an earlier secret goes to another entry now, because ``.env.local`` takes its own.
    """

    file: ImportFile
    found: FoundValue
    entry: str
    replacement: str
    delivered_value: str
    is_new: bool = True
    is_shadowed: bool = False
    reason: str | None = None
    is_displaced: bool = False

    def __repr__(self) -> str:
        return f"SecretMove({self.found.key!r}, {self.entry!r})"

    @property
    def is_reference(self) -> bool:
        """Whether its line becomes a reference now."""
        return self.replacement.startswith("$")

    @property
    def variable(self) -> str:
        """The variable in which `run` passes the value to its new line."""
        return get_reference_variable(self.replacement) if self.is_reference else self.found.key


class FolderPlan(NamedTuple):
    """The import of one folder.

    Attributes:
        table: its ``[dotenv]`` table from now on.
        skipped: the values that stay in their files, with the reasons.
        derived_variables: the variables that stay, and that are built from secrets.
        contents: the files' new bytes, by real path.
        replaceable_entries: entries whose value goes to another entry, so that they may be overwritten.
        cautions: the variables that will behave differently, by a clause that says how.
        waiting: the lines for which a folder without secrets gets its first manifest, so that `set` reaches the app.
    """

    target: ImportTarget
    files: Sequence[ImportFile]
    table: DotenvTable
    moves: Sequence[SecretMove]
    skipped: Sequence[ImportCandidate]
    derived_variables: Sequence[str]
    contents: Mapping[str, bytes]
    replaceable_entries: frozenset[str]
    cautions: Mapping[str, Sequence[str]]
    waiting: Sequence[ImportCandidate]

    def __repr__(self) -> str:
        return f"FolderPlan({self.target.folder!r}, {len(self.moves)} secrets)"


class ImportContext(NamedTuple):
    """The settings that all folders of an import share.

    Attributes:
        top: the root of the repository, or else of the import.
        dotenv_files: see `RepositorySurvey.list_loadable_files`.
        provider: the store that comments name; ``None`` for the usual one.
        profile: the profile for files without a mode, if the user chose one.
        forced: the variables that move even if they then override another file.
        op_values: the values with 1Password references; the last one for a line counts.
        loaded_mode_files: see `RepositorySurvey.list_loaded_mode_files`.
    """

    operations: Operations
    selection: ImportSelection
    top: str
    dotenv_files: Sequence[str]
    provider: str | None
    profile: str | None
    forced: Collection[str] = ()
    op_values: Sequence[OpValue] = ()
    loaded_mode_files: Collection[str] = ()


def plan_folder(
    context: ImportContext, target: ImportTarget, files: Sequence[ImportFile], siblings: Collection[str] | None
) -> Flow[FolderPlan]:
    """The plan for one folder.

    Args:
        siblings: the variables that the other apps of a monorepo set; ``None`` if there are no others.

    Raises:
        ConflictError: a secret of an earlier import can no longer be delivered.
    """
    planner = _FolderPlanner(context, target, files, siblings)
    # The stronger files come first: a weaker one's lines depend on what is left in them.
    for file in sorted(files, key=lambda each: (each.mode is None, not each.path.endswith(".local"))):
        yield from planner.plan_file(file)
    return planner.finish()


class _FolderPlanner:
    def __init__(
        self,
        context: ImportContext,
        target: ImportTarget,
        files: Sequence[ImportFile],
        siblings: Collection[str] | None,
    ) -> None:
        self._context = context
        self._target = target
        self._files = files
        self._siblings = siblings
        self._contents: dict[str, bytes] = {}
        self._moves: dict[tuple[str, str], SecretMove] = {}  # by path and variable
        self._left: list[ImportCandidate] = []
        self._replaces: set[str] = set()
        self._cautions: dict[str, list[str]] = {}
        self._table = _draft_table(context, target, files)
        self._original = self._layout = DotenvLayout(self._table, context.top)
        self._candidates = list_candidates(target, files, self._layout, context.selection, context.op_values)
        self._readings = {each.name: each.reading for each in self._candidates if each.reading.used_variables}
        self._parts = {part for reading in self._readings.values() for part in reading.used_variables}
        self._plain = {each.name: each.found.value for each in self._candidates if each.file.mode is None}
        self._entries = EntryNamer(context.operations, target)
        self._guarded = {
            file.path: find_names_to_guard(file.path, [*self._table.loaders, *(each.loader for each in file.readers)])
            for file in files
        }

    def plan_file(self, file: ImportFile) -> Flow[None]:
        """Plan the values of one file, and the lines that an earlier import left in it."""
        indexed = next(each for each in self._layout.imported if each.path == file.path)
        service = self._target.get_profile_service(file.mode or self._context.profile)
        file_candidates = [each for each in self._candidates if each.file is file]
        self._left += [each for each in file_candidates if not each.is_wanted]
        wanted = [each for each in file_candidates if each.is_wanted]
        yield from self._entries.assign_entries(service, [each.found for each in wanted], indexed)
        for candidate in wanted:
            if is_reference(candidate.found.value):
                value = yield from read_value_to_store(
                    self._context.operations, candidate.found, follows_references=True
                )
                if value is None:
                    self._left.append(
                        candidate._replace(
                            secret_reason=None, skip_reason="a reference", must_stay=True, is_wanted=False
                        )
                    )
                    continue
                text = value.reveal()
                candidate = candidate._replace(found=candidate.found._replace(value=text))  # noqa: PLW2901
            self._plan_value(candidate, indexed, service)
        for found, entry in (
            yield from self._entries.list_already_imported(file.mode or self._context.profile, indexed)
        ):
            self._plan_already_imported(file, indexed, found, entry, service)
        moves = [move for move in self._moves.values() if move.file is file and move.replacement]
        raw = replace_values(file.source.raw, [(move.found, move.replacement) for move in moves if move.is_new])
        if relinked := {move.found.key: move.replacement for move in moves if not move.is_new}:
            raw = replace_lines(raw, relinked)
        if raw != file.source.raw:
            self._contents[indexed.real_path] = raw
            self._layout = DotenvLayout(self._table, self._context.top, contents=self._contents)

    def finish(self) -> FolderPlan:
        """The plan, once all files are planned."""
        order = {file.path: index for index, file in enumerate(self._files)}
        moves = sorted(self._moves.values(), key=lambda move: (order[move.file.path], move.found.line or 0))
        stored = {
            move.found.key: move.delivered_value for move in moves if move.file.mode is None and not move.is_shadowed
        }
        layout = DotenvLayout(self._table._replace(variables=list(stored)), self._context.top, contents=self._contents)
        expander, dependents = (
            DotenvExpander(layout, {}, stored.get),
            list_dependents(self._readings, stored) - stored.keys(),
        )
        expands = not layout.loaders or any(each.expands for each in layout.loaders)
        built = [name for name in self._readings if expands and name in dependents and expander.read(name)]
        names = collect_dependencies(layout, [*(move.found.key for move in moves), *built])
        if not layout.loaders:  # `run` passes the settings on then, so their other files matter too
            names.update(name for file in layout.imported for name in file.lines)
        others = [
            make_relative_path(file.path, self._target.folder)
            for file in layout.files[len(layout.imported) :]
            if not names.isdisjoint(file.lines)
        ]
        others = [each for each in others if (each.count(os.sep) > 1 or is_example(each)) and each[:2] != os.pardir]
        others += self._list_nested_default_files(layout, stored)
        others = list(dict.fromkeys([*others, *self._list_missed_mode_files(layout)]))
        # the manifest is shared, so it names a file outside of the repository only if a reference needs that
        used = {move.file.path for move in moves if move.is_reference or is_within(move.file.path, self._context.top)}
        needs_setup = not moves and self._target.manifest_file is None
        waiting = list_waiting_lines(self._left, self._context.selection) if needs_setup else []
        used.update(each.file.path for each in waiting)
        table = self._table._replace(
            files=[
                each
                for each in self._table.files
                if each in self._target.dotenv_table.files or layout.resolve_path(each) in used
            ],
            others=[each.replace(os.sep, "/") for each in others],
        )
        replaces = frozenset(self._replaces)
        return FolderPlan(
            self._target,
            self._files,
            table,
            moves,
            self._left,
            built,
            self._contents,
            replaces,
            self._cautions,
            waiting,
        )

    def _list_missed_mode_files(self, layout: DotenvLayout) -> list[str]:
        """The files such as ``.env.production`` that the project loads, and that `run` would take for unread."""
        nearby = DotenvLayout(self._table._replace(others=[]), self._context.top, contents=self._contents)
        missed = [file for file in layout.files if not layout.is_unread(file) and nearby.is_unread(file)]
        return [make_relative_path(file.path, self._target.folder) for file in missed]

    def _list_nested_default_files(self, layout: DotenvLayout, secrets: Collection[str]) -> list[str]:
        """The files with defaults that `run` does not find by itself.  Tests get no settings from it anyway."""
        nearby, folder = DotenvLayout(self._table._replace(others=[]), self._context.top), self._target.folder
        paths = {
            path
            for name in {name for file in layout.imported for name in file.lines}
            for path in layout.find_default_setters(name)
            if (name in secrets or not is_test_path(path, folder)) and path not in nearby.find_default_setters(name)
        }
        return sorted(make_relative_path(path, folder) for path in paths)

    def _plan_value(self, candidate: ImportCandidate, indexed: DotenvFile, service: str) -> None:
        name, found, file = candidate.name, candidate.found, candidate.file
        stronger = self._moves.get((file.path + ".local", name))
        value: str | None = found.value
        if candidate.is_template:
            template = unquote_template(candidate.reading.raw_text)
            value = template and DotenvExpander(self._original, {}, self._plain.get).read(name)
            found = found._replace(value=template or "")
        entry, is_shadowed = self._entries.get_name(name), stronger is not None and stronger.delivered_value != value
        stay_reason = find_reason_to_stay(
            candidate, self._target, self._layout, self._files, is_part=name in self._parts, is_shadowed=is_shadowed
        )
        if stay_reason is None and not is_shadowed:
            stay_reason = self._entries.claim(service, entry, found.value, file.display_path)
        if stay_reason is None and not value:
            stay_reason = "it mixes a secret with other variables; move the secret to a separate variable"
        if stay_reason is None and value:
            choice = self._choose_form(indexed, name, value)
            if choice.form == "value":
                choice = self._override_other_files(indexed, name, value, choice)
            stay_reason = choice.reason if choice.form == "value" else None
        if stay_reason is not None or not value:
            self._left.append(candidate._replace(skip_reason=stay_reason or "", must_stay=True))
            return
        if choice.reason:
            self._cautions.setdefault(choice.reason, []).append(name)
        entry = get_shadowed_entry_name(entry) if is_shadowed else entry
        text = self._format_line_text(file, choice.form, name, Ref(service, entry), is_shadowed=is_shadowed)
        self._moves[file.path, name] = SecretMove(
            file, found, entry, text, value, True, is_shadowed, candidate.secret_reason
        )

    def _plan_already_imported(
        self, file: ImportFile, indexed: DotenvFile, found: FoundValue, entry: str, service: str
    ) -> None:
        """Adjust the line of a secret that is in the store already, as new files or loaders require."""
        name, line = found.key, indexed.lines[found.key]
        stronger = self._moves.get((file.path + ".local", name))
        is_displaced = not line.is_shadowed and stronger is not None and stronger.found.value != found.value
        if is_displaced and found.value == UNREAD_VALUE and name in self._entries.protected:
            raise ConflictError(
                f"{name} is protected, and {file.display_path}.local sets it too; nothing was imported",
                hint=f"store that value with `fw set {name}`, and remove it from the file",
            )
        is_displaced = is_displaced and found.value != UNREAD_VALUE
        if is_displaced:  # .env.local takes the entry
            self._replaces.add(entry)
            entry = get_shadowed_entry_name(entry)
        # Without the value, a line changes only if that is safe for any value, or if `run` would fail otherwise.
        choice = self._choose_form(indexed, name, _WORST_CASE_VALUE if found.value == UNREAD_VALUE else found.value)
        if choice.form == "value" and found.value == UNREAD_VALUE:
            choice = self._choose_form(indexed, name, UNREAD_VALUE)
        if choice.form == "value":
            raise ConflictError(
                f"`fw run` can no longer provide {name} from {file.display_path} as before: {choice.reason}",
                hint="remove the variable from the other file, add that file to `hides` under [dotenv] in "
                "factorywager.toml, or put the secrets back with `fw import --undo --all`",
            )
        is_reference_ = line.form == "reference"
        is_outdated = is_reference_ and TURBO in self._table.loaders and not is_turbo_reference(line.text)
        is_outdated = is_outdated or line.is_guarded != (name in self._guarded[file.path])
        is_shadowed, text = line.is_shadowed or is_displaced, ""
        if is_displaced or is_outdated or (choice.form == "reference" and not is_reference_):
            form = "reference" if is_reference_ and not line.is_guarded else choice.form
            text = self._format_line_text(file, form, name, Ref(service, entry), is_shadowed=is_shadowed)
        self._moves[file.path, name] = SecretMove(
            file, found, entry, text, found.value, False, is_shadowed, is_displaced=is_displaced
        )

    def _choose_form(self, file: DotenvFile, name: str, value: str, layout: DotenvLayout | None = None) -> FormChoice:
        is_shared = self._siblings is not None and name in self._siblings
        is_wanted = self._siblings is not None or name in self._parts
        return choose_form(layout or self._layout, file, name, value, is_wanted=is_wanted, is_shared=is_shared)

    def _override_other_files(self, file: DotenvFile, name: str, value: str, choice: FormChoice) -> FormChoice:
        """For a secret that only other files keep in place: `--only` moves it, and lets it override those."""
        other_files = [
            make_relative_path(each.path, self._target.folder) for each in self._layout.find_rivals(name, file)
        ]
        hides = dict.fromkeys([*self._table.hides, *(each.replace(os.sep, "/") for each in other_files)])
        table = self._table._replace(hides=list(hides))
        layout = DotenvLayout(table, self._context.top, contents=self._contents)
        forced = self._choose_form(file, name, value, layout)
        if forced.form == "value":
            return choice
        if name not in self._context.forced:
            return choice._replace(reason=f"{choice.reason}; if your app does not load that file, use `--only NAME`")
        self._table, self._layout = table, layout
        return forced._replace(reason=f"the stored value now overrides {', '.join(other_files)}")

    def _format_line_text(self, file: ImportFile, form: str, name: str, ref: Ref, *, is_shadowed: bool) -> str:
        is_guarded = name in self._guarded[file.path]
        if form == "comment" and not is_guarded:
            return format_reference(ref, self._context.provider)
        return make_reference(name, turbo=TURBO in self._table.loaders, shadowed=is_shadowed, guarded=is_guarded)


def _draft_table(context: ImportContext, target: ImportTarget, files: Sequence[ImportFile]) -> DotenvTable:
    """Draft the table with these files, their loaders, and every file below that may set the same variables."""
    before, folder = target.dotenv_table, target.folder
    found = [reader.loader for file in files for reader in file.readers if reader.loader != DOCKER_LOADER]
    paths = [make_relative_path(file.path, folder).replace(os.sep, "/") for file in files]
    names = {*before.variables, *(found.key for file in files for found in file.source.values)}
    own_folders = {os.path.dirname(file.path) for file in files}
    others = [
        path
        for path in context.dotenv_files
        if path.startswith(folder + os.sep)
        if path in context.loaded_mode_files
        or os.path.dirname(path) not in own_folders
        or parse_mode(os.path.basename(path)) is None
    ]
    others += find_files_with_defaults(folder, names, [file.path for file in files])
    return before._replace(
        files=list(dict.fromkeys([*before.files, *paths])),
        loaders=list(dict.fromkeys([*before.loaders, *found])),
        others=[make_relative_path(path, folder) for path in others],
    )
