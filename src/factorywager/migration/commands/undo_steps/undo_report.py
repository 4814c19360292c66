"""`UndoReport`: what `import --undo` has restored, and what remains."""

import os
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, cast

from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.entries.naming import find_variable
from factorywager.cli.output import STDOUT, adapt_program_name, fit_line
from factorywager.cli.results import Result
from factorywager.migration.merging_edits import list_commented
from factorywager.model import Ref
from factorywager.model.paths import format_path, identify_path
from factorywager.model.plurals import format_count, join_first
from factorywager.model.ref import escape_text
from factorywager.model.shell import quote_argument
from factorywager.project.location import MANIFEST_NAME
from factorywager.stores.team.file import STORE

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.documents import RemainingSecret, RevertedPart, UndoneImport
    from factorywager.migration.leaving.planning import DeletedSecrets
    from factorywager.migration.undo_entries import UndoneItem
    from factorywager.migration.write_back import FileWithPlaceholders, StoredEntry, WriteBack
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.journal import Journal

_EXIT_INCOMPLETE: Final = 20  # as when `import` leaves a secret in its file


class UndoReport:
    """The outcome of undoing these migrations, the latest first.

    Attributes:
        undone: the migrations that are undone so far, with their files and entries.
        writes: the files into which stored values were written so far.
        manifests: the folders in which ``--all`` may leave a manifest.
        commented: by file, the variables whose values come back as comments.
        invalid_manifests: the paths of those that cannot be loaded, so that ``--all`` may have missed values.
        outdated: the variables whose lines get an older value than `run` delivers.
        lost: by path, the settings that were deleted after the import, and do not come back.
        stored: the project's entries that ``--all`` leaves in the store.
        deleted: the variables for whose imported values ``--all`` keeps the imports' records.
    """

    def __init__(
        self, session: Session, chosen: Sequence[Journal[FileRecord]], *, dry_run: bool, is_all: bool = False
    ) -> None:
        self.undone: list[tuple[Journal[FileRecord], Sequence[UndoneItem]]] = []
        self.writes: list[WriteBack] = []
        self.manifests: Sequence[str] = ()
        self.commented: dict[str, list[str]] = {}
        self.unshared: Mapping[str, Sequence[str]] = {}
        self.invalid_manifests: Sequence[str] = ()
        self.outdated: Sequence[str] = ()
        self.lost: Mapping[str, Sequence[str]] = {}
        self.stored: Sequence[Ref] = ()
        self.deleted: Sequence[DeletedSecrets] = ()

        self._session = session
        self._is_all = is_all
        self._service = chosen[0].items[0].service if chosen else None
        self._dry_run = dry_run
        self._remaining: list[RemainingSecret] = []
        self._dangling: dict[str, list[str]] = {}  # by file, the variables whose entries are removed
        self._absent: dict[str, list[str]] = {}  # by file, the variables whose entries were gone already
        self._store_only: dict[Ref, str] = {}  # the variables of the entries that no file has
        self._stores: dict[Ref, str | None] = {}
        self._earlier = 0

    def add_undone(self, journal: Journal[FileRecord], items: Sequence[UndoneItem]) -> None:
        self.undone.append((journal, items))

    def list_changed(self) -> dict[Ref, str]:
        """The entries that were changed after their import, with the names that the user knows."""
        changed: dict[Ref, str] = {}
        for journal, items in self.undone:
            variables = {entry.name: entry.key for file in journal.items for entry in file.entries}
            names = [item.name for item in items if item.what == "entry" and item.reason == "changed"]
            changed |= {Ref(journal.items[0].service, name): variables[name] for name in names}
        return changed

    def add_commented(self, files: Sequence[FileWithPlaceholders], restored: Mapping[str, bytes | None]) -> None:
        """Note the values that come back into these files as comments."""
        imported = {
            (file.path, entry.key) for journal, _ in self.undone for file in journal.items for entry in file.entries
        }
        for file in (file for file in files if file.statements):
            names = list_commented(file.raw, restored[file.path] or b"")
            if names := [name for name in names if (file.path, name) in imported]:
                self.commented[format_path(file.path)] = names

    def add_remaining(
        self,
        files: Sequence[FileWithPlaceholders],
        writes: Sequence[WriteBack],
        removed: Container[Ref],
        absent: Container[StoredEntry],
        earlier: Sequence[Journal[FileRecord]],
    ) -> None:
        """Note the lines that still stand for stored values after these writes, and the imports that stay."""
        self._earlier = _count_imports(earlier)
        planned = {write.file.path: write for write in writes}
        files_by_path = {file.path: file for file in files} | {write.file.path: write.file for write in writes}
        for path, file in files_by_path.items():
            self._add_remaining_lines(file, planned.get(path), removed, absent)

    def _add_remaining_lines(
        self,
        file: FileWithPlaceholders,
        write: WriteBack | None,
        removed: Container[Ref],
        absent: Container[StoredEntry],
    ) -> None:
        path = format_path(file.path)
        written, problems = (set(), {}) if write is None else (set(write.written), write.problems)
        placeholders = {mark.variable: mark for mark in file.placeholders}

        for name, mark in placeholders.items():
            service = mark.entries[0].ref.service if mark.entries else None
            self._service = self._service or service
            is_removed = bool(mark.entries) and mark.entries[0].ref in removed

            if name in problems:
                # A value that could not be written is always listed, since that decides the exit status.
                self._remaining.append({"file": path, "name": name, "service": service, "problem": problems[name]})
                if is_removed:
                    self._dangling.setdefault(path, []).append(name)
            elif name in written:
                continue
            elif mark.entries and all(place in absent for place in mark.entries):
                self._absent.setdefault(path, []).append(name)
            elif is_removed:
                self._dangling.setdefault(path, []).append(name)
            else:
                self._remaining.append({"file": path, "name": name, "service": service, "problem": None})

        # Writing can also fail for a variable that has no placeholder in this file.
        for name, problem in problems.items():
            if name not in placeholders:
                self._remaining.append({"file": path, "name": name, "service": self._service, "problem": problem})

    def add_store_only_entries(self, refs: Sequence[Ref], store: str | None = None) -> None:
        """Note the entries for which no file has a line, and their store if it is not the one in use."""
        self._store_only |= {ref: find_variable(self._session, ref) or ref.name for ref in refs}
        self._stores |= dict.fromkeys(refs, store)
        self._remaining += [{"file": None, "name": ref.name, "service": ref.service, "problem": None} for ref in refs]

    def result(self, failure: BaseException | None = None) -> Result[UndoneImport]:
        """The command's result.

        Args:
            failure: the error that stopped it halfway.
        """
        lines = ["Dry run: nothing was changed. A real run would report:"] if self._dry_run else []
        lines += [*self._describe_done(), *self._describe_files()]
        lines += [*self._describe_kept_files(), *self._describe_kept_entries()]
        if failure is None:
            lines += [*self._describe_remaining(), *self._describe_store_only(), *self._describe_stored()]
        else:
            lines.append("Stopped early. Run the same command to continue.")
        text = "\n".join(fit_line(escape_text(adapt_program_name(line)), 2, STDOUT) for line in lines)
        is_incomplete = self.invalid_manifests or any(secret["problem"] for secret in self._remaining)
        status = _EXIT_INCOMPLETE if is_incomplete else 0
        return Result(self._build_document, text=text, status=status, failure=failure)

    def _build_document(self) -> UndoneImport:
        runs = [journal.identity for journal, _ in self.undone]
        written = [format_path(write.file.path) for write in self.writes]
        parts = [cast("RevertedPart", item._asdict()) for _, items in self.undone for item in items]
        parts += [
            {"what": "file", "name": path, "outcome": "restored", "reason": None, "needed_by": None}
            for path in written
            if not any(identify_path(part["name"]) == identify_path(path) for part in parts if part["what"] == "file")
        ]

        given = [file.given for journal, _ in self.undone for file in journal.items]
        return {
            "service": self._service or self._session.settings.service,
            "store": self._session.store,
            "run": runs[0] if runs else "",
            "runs": runs,
            "dry_run": self._dry_run,
            "outcome": "would-be-undone" if self._dry_run else "undone",
            "files": [*dict.fromkeys([*given, *written])],
            "undone": parts,
            "written": [name for write in self.writes for name in write.written],
            "earlier": self._earlier,
            "remaining": self._remaining,
        }

    def _list_items(self, kind: str) -> list[tuple[str, UndoneItem]]:
        """The last outcome for each file or entry, under the name that the user knows."""
        last: dict[tuple[str, str], tuple[str, UndoneItem]] = {}
        for journal, items in self.undone:
            variables = {entry.name: entry.key for file in journal.items for entry in file.entries}
            for item in items:
                key = (journal.items[0].service if kind == "entry" else "", item.name)
                if item.what == kind and (item.outcome != "untouched" or key not in last):
                    last[key] = variables[item.name] if kind == "entry" else item.name, item
        return list(last.values())

    def _list_names(self, kind: str, outcome: str) -> list[str]:
        """The files or entries whose last outcome is this one."""
        return [name for name, item in self._list_items(kind) if item.outcome == outcome]

    def _describe_done(self) -> Iterator[str]:
        if self.undone:
            actions = []
            for outcome in ("restored", "removed"):
                if files := self._list_names("file", outcome):
                    actions.append(f"{outcome} {_join(files)}")
            count = _count_imports(journal for journal, _ in self.undone)
            subject = "the import" if count == 1 else f"{count} imports"
            yield f"Undid {subject}: {'; '.join(actions) or 'no file to restore'}."

        if removed := self._list_names("entry", "removed"):
            secrets = format_count(len(removed), "secret")
            yield f"Removed {secrets} from the store (for every checkout of this project)."
        if restored := self._list_names("entry", "restored"):
            yield f"Restored the previous stored value of {_join(restored)}."

    def _describe_files(self) -> Iterator[str]:
        for write in self.writes:
            path = format_path(write.file.path)
            if write.written:
                yield f"Wrote {format_count(len(write.written), 'secret')} back into {path}."
            if write.shell_unsafe:
                yield f"Do not load {path} with `source`: a shell would misread {_join(write.shell_unsafe)}."

        for name, apps in self.unshared.items():
            yield f"Without `fw run`, {name} is not passed to {_join(apps)}. Copy its line to each app that needs it."
        for file, names in self.commented.items():
            yield (
                f"You have replaced or commented out {_join(names)} in {file}, so the imported value "
                "is now a comment there. Delete it if you no longer need it."
            )
        for path, lost in self.lost.items():
            if lost:
                yield f"Settings that are gone from {format_path(path)} since the import: {_join(lost)}."

    def _describe_kept_files(self) -> Iterator[str]:
        files = self._list_items("file")
        kept = [name for name, item in files if item.reason == "changed"]

        # `--all` also names each manifest that stays, unless another sentence says what happened to it.
        reported = {name for name, item in files if item.outcome != "kept" or item.reason is not None}
        for folder in self.manifests:
            path = format_path(os.path.join(folder, MANIFEST_NAME))
            if path not in reported and os.path.exists(path):
                kept.append(path)

        if kept:
            yield f"Kept {_join(kept)}, for anybody who still uses `fw run` here."
        if needed := [name for name, item in files if item.reason == "needed"]:
            yield (
                f"Kept {_join(needed)}: the rest of the import still needs it. "
                "To undo that too, run the command in its folder."
            )

    def _describe_kept_entries(self) -> Iterator[str]:
        # Only a plain undo brings old values back; `--all` writes the current ones.
        if not self._is_all:
            yield from self._describe_old_values()

        entries = self._list_items("entry")
        if needed := [name for name, item in entries if item.reason == "needed"]:
            users = [item.needed_by for _, item in entries if item.needed_by] or ["another file or checkout"]
            yield f"Kept {_join(needed)} in the store: still needed by {_join(users)}."

    def _describe_stored(self) -> Iterator[str]:
        """Advise deleting only if the files have every value."""
        if not self.stored:
            return
        kept = f"The store still has {format_count(len(self.stored), 'secret')} of this project."
        if self._remaining or self.invalid_manifests or self._dry_run or self._session.store == STORE:
            yield kept
            return
        yield f"{kept} Once no checkout needs the store, run:"
        hints = get_hint_builder(self._session)
        for service in dict.fromkeys(ref.service for ref in self.stored):
            yield f"  {hints.format_store_command('delete', '--all', '--service', service)}"

    def _describe_old_values(self) -> Iterator[str]:
        changed = self.list_changed()
        fact = "changed after the import: the file got the OLD value. The new value is still in"
        if outdated := [name for name in self.outdated if name not in changed.values()]:
            yield f"{_join(outdated)} {fact} the team file or the manifest's other source."

        # A line with the user's own value keeps it, and gets the imported one only as a comment.
        commented = {name for names in self.commented.values() for name in names}
        restored = {ref: name for ref, name in changed.items() if name not in commented}
        for names, command in self._group_by_service(restored):
            yield f"{names} {fact} the store: {command}"
        for names, command in self._group_by_service({ref: changed[ref] for ref in changed if ref not in restored}):
            yield f"{names} changed after the import. The new value is still in the store: {command}"

    def _describe_remaining(self) -> Iterator[str]:
        problems: dict[tuple[str | None, str], list[str]] = {}
        pending = []
        for secret in self._remaining:
            if secret["problem"] is not None:
                problems.setdefault((secret["file"], secret["problem"]), []).append(secret["name"])
            elif secret["file"] is not None:
                pending.append(secret["name"])

        for (file, problem), names in problems.items():
            yield f"Could not write {', '.join(names)} into {file}: {problem}."
        if problems:
            yield "Those lines are unchanged. If you need such a value, add it yourself, and run this command again."
        yield from self._describe_deleted()

        for path in self.invalid_manifests:
            yield (
                f"{format_path(path)} cannot be loaded, so secrets without a line were skipped. Fix what "
                "`fw check` reports, and run this command again."
            )
        for file, names in self._dangling.items():
            yield f"{file} still refers to removed secrets: {_join(names)}. Copy their values from the restored file."
        for file, names in self._absent.items():
            yield f"{file} refers to secrets that are not in the store: {_join(names)}."

        if pending:
            yield f"Still only in the store: {_join(pending)}."
        if pending or self._earlier:
            limit = " (the OLD values stay)" if not self._is_all and (self.outdated or self.list_changed()) else ""
            yield f"To restore the rest too{limit}: fw import --undo --all{self._session.store_option}"

    def _describe_deleted(self) -> Iterator[str]:
        for path, variables, can_merge in self.deleted:
            kept = f"Kept the undo record, which has the imported value of {_join(variables)}."
            arguments = f"{quote_argument(format_path(path))}{self._session.store_option}"
            if can_merge:
                yield f"{kept} To write it back, run this once for each import of the file:"
                yield f"  fw import --undo {arguments}"
            else:
                yield f"{kept} To get the original files back, save a copy of your changes, then run:"
                yield f"  fw import --undo --force {arguments}"

    def _describe_store_only(self) -> Iterator[str]:
        for names, command in self._group_by_service(self._store_only):
            yield f"No dotenv file has the stored value of {names}. To read it: {command}"

    def _group_by_service(self, variables: Mapping[Ref, str]) -> Iterator[tuple[str, str]]:
        """Yield the variables of each service, and the command that prints the first one."""
        by_service: dict[str, list[Ref]] = {}
        for ref in variables:
            by_service.setdefault(ref.service, []).append(ref)
        for refs in by_service.values():
            yield _join([variables[ref] for ref in refs]), self._format_get_command(refs[0])

    def _format_get_command(self, ref: Ref) -> str:
        """It names the service: the manifest may be gone, and the variable may now mean the file's value."""
        store = self._stores.get(ref)
        option = self._session.store_option if store is None else f" --store {quote_argument(store)}"
        return f"fw get {quote_argument(ref.name)} --service {quote_argument(ref.service)}{option}"


def _count_imports(journals: Iterable[Journal[FileRecord]]) -> int:
    return len({journal.items[0].batch or journal.identity for journal in journals})


def _join(names: Sequence[str]) -> str:
    return join_first([*dict.fromkeys(names)])
