"""Read a directory's manifest as text, and write or undo a change to it."""

import os
from collections.abc import Mapping
from contextlib import AbstractContextManager, closing, nullcontext, suppress
from typing import Any, Final, Literal
lazy from hashlib import blake2b

from factorywager.errors import AccessDeniedError, ConflictError, FactoryWagerError, NotFoundError, StorageFullError
from factorywager.flow import Deadline, Flow
from factorywager.formats.structured.toml_editing import (
    UneditableTomlError,
    get_value,
    insert_items,
    parse_document,
    set_value,
)
from factorywager.formats.structured.toml_writing import format_toml_value
from factorywager.model.home import state_directory
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import format_path, identify_path
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.exchange import FileDraft, read_if_exists
from factorywager.system.files.private import check_can_make_directory, make_private_directory, remove
from factorywager.system.files.reading import FileKind
lazy from factorywager.model import __version__
lazy from factorywager.system.files.lock import acquire

from .location import MANIFEST_NAME, PYPROJECT
from .manifest.tree import MAX_MANIFEST_BYTES, ManifestTree, parse_manifest
from .manifest.writing import add_declarations, set_keys
lazy from .project import load_project

_KIND: Final = FileKind(
    "a manifest",
    MAX_MANIFEST_BYTES,
    FileErrors(
        hints={
            AccessDeniedError: "check that you can write to the file and its directory; the file was not changed",
            ConflictError: "review the file, then try again",
            StorageFullError: "free up disk space and try again; the file was not changed",
        }
    ),
)
_MODE: Final = 0o644  # it holds names, and is committed


class ManifestChange(NamedTuple):
    """A planned write that creates or replaces a manifest or another small file, and can be undone.

    Attributes:
        path: absolute.
        before, after: its bytes; ``before`` is ``None`` if there is no file yet.
        private: whether it is this program's own file, in a private directory.  Nothing depends on it: a home that
            cannot be written to is no error, and no report names it.
    """

    path: str
    before: bytes | None
    after: bytes
    private: bool = False

    def write(self, *, dry_run: bool = False) -> None:
        """Write the file, unless that is done already; its permissions stay.

        Args:
            dry_run: only reject what cannot be written, as far as that can be known.

        Raises:
            ConflictError: another program has changed it since.
            AccessDeniedError, StorageFullError, PlatformError: it cannot be written.
        """
        if dry_run:
            self._check_writable()
        elif self.private:
            with suppress(FactoryWagerError):
                make_private_directory(os.path.dirname(self.path))
                self._write()
        else:
            self._write()

    def undo(self, *, dry_run: bool = False) -> Literal["restored", "removed", "kept", "untouched"]:
        """Undo `write`; a file that another program has changed since is kept."""
        current = read_if_exists(self.path, _KIND)
        if current is None or current == self.before:
            return "untouched"
        if current != self.after:
            return "kept"
        if self.before is None:
            if not dry_run:
                remove(self.path, _KIND.errors)
            return "removed"
        if not dry_run:
            draft = self._draft()
            draft.write(self.before)
            draft.swap(self.after)
        return "restored"

    def remove_draft(self) -> None:
        """Remove the draft that a killed process may have left beside the file."""
        self._draft().remove()

    def _check_writable(self) -> None:
        if self.private:
            return
        if self.before is None:
            check_can_make_directory(os.path.dirname(self.path), _KIND.errors, exists=True)
        else:
            self._draft().check_writable(self.after)

    def _write(self) -> None:
        if read_if_exists(self.path, _KIND) == self.after:
            return
        draft = self._draft()
        draft.remove()  # of a killed process
        if self.before is None:
            draft.write(self.after, 0o600 if self.private else _MODE)
            draft.move_into_place()
        else:
            draft.write(self.after)
            draft.swap(self.before)

    def _draft(self) -> FileDraft:
        """The draft of this change, with the same name in each process."""
        path = identify_path(self.path)
        name = blake2b(self.after, digest_size=8).hexdigest()
        return FileDraft(path, os.path.join(os.path.dirname(path), f".factorywager-{name}.new"), _KIND)


class ManifestFile(NamedTuple):
    """One directory's manifest.

    Attributes:
        path: absolute.
        parent_tables: the tables above its own: none, or ``tool.factorywager`` of ``pyproject.toml``.
        raw: its bytes.
    """

    path: str
    parent_tables: tuple[str, ...]
    raw: bytes

    @property
    def directory(self) -> str:
        return os.path.dirname(self.path)

    @property
    def display_path(self) -> str:
        """The path for errors and notes."""
        return format_path(self.path)

    @property
    def text(self) -> str:
        return self.raw.decode("utf-8-sig")

    def plan_change(self, text: str) -> ManifestChange:
        """The change to a new text."""
        return ManifestChange(self.path, self.raw, text.encode())

    def plan_declarations(self, declarations: Mapping[str, Mapping[str, Any]]) -> ManifestChange:
        """The change that adds declarations.

        Args:
            declarations: keys of the grammar, by variable.

        Raises:
            ConflictError: nothing can be added to it as it is written.
        """
        try:
            return self.plan_change(add_declarations(self.text, declarations, self.parent_tables))
        except UneditableTomlError as error:
            hint = f"add a [secrets.{next(iter(declarations))}] table manually"
            raise ConflictError(f"{self.display_path}: {error}", hint=hint) from None

    def plan_variable(self, variable: str, keys: Mapping[str, Any]) -> ManifestChange:
        """Like `plan_declarations` for one variable, which ``[dotenv]`` then governs too."""
        change = self.plan_declarations({variable: keys})
        table = (*self.parent_tables, "dotenv")
        if "variables" not in get_value(parse_document(self.text), table):  # it then governs every variable
            return change
        try:
            return self.plan_change(insert_items(change.after.decode(), (*table, "variables"), [variable]))
        except UneditableTomlError as error:
            hint = f"declare {variable} manually, and add it to `variables` under [dotenv]"
            raise ConflictError(f"{self.display_path}: {error}", hint=hint) from None

    def plan_keys(self, variable: str, keys: Mapping[str, Any]) -> ManifestChange:
        """The change that sets keys of an existing declaration; raises as `plan_declarations`."""
        try:
            return self.plan_change(set_keys(self.text, (*self.parent_tables, "secrets", variable), keys))
        except UneditableTomlError as error:
            raise ConflictError(f"{self.display_path}: {error}", hint=f"edit [secrets.{variable}] manually") from None

    def plan_request_rule(self, variable: str, request: str, position: str = "") -> ManifestChange:
        """The change that lets one more request carry a variable's value.

        Args:
            position: the line and column of the variable's `requests` in this file; empty if it has none.

        Raises:
            ConflictError: nothing can be added to it as it is written.
        """
        tree = parse_manifest(self.raw, self.path)
        assert isinstance(tree, ManifestTree)  # it is part of a project that was compiled
        table = (*self.parent_tables, "secrets", variable)
        lists = [path for path, place in tree.places.items() if f"{place.line}:{place.column}" == position]
        try:
            if lists:
                return self.plan_change(insert_items(self.text, lists[0], [request]))
            if table in tree.places:
                return self.plan_change(set_value(self.text, (*table, "requests"), [request]))
            return self.plan_declarations({variable: {"requests": [request]}})
        except UneditableTomlError as error:
            hint = f"add {format_toml_value(request)} to `requests` under [secrets.{variable}] manually"
            raise ConflictError(f"{self.display_path}: {error}", hint=hint) from None


def lock_project_files(deadline: Deadline, *, dry_run: bool = False) -> Flow[AbstractContextManager[object]]:
    """Wait until this user's other commands have changed their manifests and dotenv files. Ask nothing meanwhile.

    Without a home that can be written to there is no lock; `ManifestChange.write` still overwrites no change.
    """
    if not dry_run and (state := state_directory()) is not None:
        with suppress(FactoryWagerError):
            make_private_directory(state)
            lock = yield from acquire(os.path.join(state, "dotenv.lock"), deadline, busy_message="busy", hint="")
            return closing(lock)
    return nullcontext()


def find_manifest_in(directory: str) -> ManifestFile | None:
    """The manifest of one directory; ``None`` if it has none."""
    path = os.path.join(directory, MANIFEST_NAME)
    raw = _read(path)
    if raw is not None:
        return ManifestFile(path, (), raw)
    path = os.path.join(directory, PYPROJECT)
    raw = _read(path)
    if raw is not None and b"factorywager" in raw:
        tree = parse_manifest(raw, path)
        tool: Any = tree.values.get("tool") if isinstance(tree, ManifestTree) else None
        if isinstance(tool, dict) and "factorywager" in tool:
            return ManifestFile(path, ("tool", "factorywager"), raw)
    return None


def read_manifest_file(path: str) -> ManifestFile:
    """A file of a project by its path: also one for a profile, or for this machine.

    Raises:
        NotFoundError: there is no such file.
    """
    raw = _read(path)
    if raw is None:
        raise NotFoundError(f"file not found: {path}")
    return ManifestFile(path, ("tool", "factorywager") if os.path.basename(path) == PYPROJECT else (), raw)


def find_nearest_manifest(start: str, root: str) -> ManifestFile:
    """The manifest that is nearest to a directory, from there up to the project's root.

    Raises:
        NotFoundError: there are only local files.
        ConflictError: it is on another branch.
    """
    reject_other_branch(start)
    directory = start
    while True:
        manifest = find_manifest_in(directory)
        if manifest is not None:
            return manifest
        if directory in (root, os.path.dirname(directory)):
            raise NotFoundError(
                f"no {MANIFEST_NAME} found in {start} or its parent directories up to {root}",
                hint="run `fw import` to create one from a .env file, or `fw project init`",
            )
        directory = os.path.dirname(directory)


def reject_other_branch(directory: str) -> None:
    """Raise if the project's manifest is on another branch; see `Project.require_checked_out`."""
    try:
        project = load_project(directory, (), os.environ, __version__)
    except FactoryWagerError:
        return
    project.require_checked_out()


def _read(path: str) -> bytes | None:
    return read_if_exists(path, _KIND) if os.path.isfile(path) else None
