"""Locate, read and atomically replace the configuration files of tools."""

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from factorywager.addons.integrations import registry
from factorywager.errors import ConflictError, UnavailableError
from factorywager.flow import Flow
from factorywager.model.home import user_home
from factorywager.model.paths import identify_path
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.exchange import FileDraft, Permissions, read_if_exists
from factorywager.system.files.private import make_public_directory, remove
from factorywager.system.files.reading import FileKind
from factorywager.system.files.writing import check_can_write

from .change import ToolChange, is_executable
from .difference import format_diff

if TYPE_CHECKING:
    from factorywager.addons.integrations.interfaces import FindsSetting, HasSetting, Integrable, LayeredIntegration

CONFIGURATION_FILE: Final = FileKind("a configuration file", 16 << 20, FileErrors(hints={ConflictError: "try again"}))


class ChangedFile(NamedTuple):
    """A file of a tool, before and after; ``None`` where there is none."""

    path: str
    before: bytes | None
    after: bytes | None

    def difference(self, *, back: bool = False, punctuate: bool = False) -> list[str]:
        """See `difference.format_diff`. For an undo, the restored values are hidden."""
        if is_executable(self.after or self.before):
            return [f"{'+' if self.after else '-'} (a copy of the FactoryWager launcher)"]
        before, after = ((text or b"").decode("utf-8", "replace") for text in (self.before, self.after))
        return (
            format_diff(after, before, "+-", punctuate=punctuate)
            if back
            else format_diff(before, after, punctuate=punctuate)
        )


def plan_change(
    module: Integrable,
    paths: Sequence[str],
    texts: Sequence[str | None],
    places: Sequence[str],
    program: str,
    environment: Mapping[str, str],
) -> Flow[ToolChange]:
    """The change of a tool's files, given its settings elsewhere if it has any."""
    if hasattr(module, "plan_change"):
        return (yield from cast("LayeredIntegration", module).plan_change(paths, texts, places, program, environment))
    return module.change(paths, texts, places, program)


def read_text(path: str) -> str | None:
    """Return a tool's file, or ``None`` if there is none."""
    raw = read_if_exists(path, CONFIGURATION_FILE)
    return None if raw is None else raw.decode("utf-8", "surrogateescape")


def list_changes(before: Mapping[str, str | None], after: Mapping[str, str | None]) -> list[ChangedFile]:
    """Return the files whose texts differ."""
    return [
        ChangedFile(
            path, *(None if text is None else text.encode("utf-8", "surrogateescape") for text in (before[path], new))
        )
        for path, new in after.items()
        if new != before[path]
    ]


def find_setting(tool: str, paths: Sequence[str], texts: Sequence[str | None]) -> str | None:
    """Return the first file that makes the tool use the store, also if it was set up by hand."""
    module = registry.integration(tool)
    if hasattr(module, "find_setting"):
        return cast("FindsSetting", module).find_setting(paths, texts)
    setting = cast("HasSetting", module).SETTING
    matching_paths = (
        path for path, text in zip(paths, texts, strict=True) if setting.search((text or "").lstrip("\ufeff"))
    )
    return next(matching_paths, None)


def make_draft(path: str) -> FileDraft:
    """The new version of a file, while it is written."""
    return FileDraft(path, f"{path}.factorywager", CONFIGURATION_FILE)


def check_writable(files: Sequence[ChangedFile]) -> None:
    """Raise the errors that `write_change` would raise, as far as that can be known."""
    for file in files:
        if file.before is not None:
            make_draft(file.path).check_writable(file.after or b"")
        elif file.after is not None:
            check_can_write(file.path, CONFIGURATION_FILE.errors, makes_directories=True)


def write_change(change: ChangedFile, *, is_private: bool = False) -> None:
    """Replace one version of a file with the other, atomically.

    Args:
        is_private: whether to take away the access of everyone but its owner.
    """
    path, before, after = change
    if before == after:
        return
    if after is None:
        remove(path, CONFIGURATION_FILE.errors)
        return
    draft = make_draft(path)
    if before is None:
        make_public_directory(os.path.dirname(path))
        draft.write(after, 0o700 if after.startswith(b"#!") else 0o600)
        draft.move_into_place()
    else:
        draft.write(after, max_permissions=Permissions(0o700) if is_private else None)
        draft.swap(before)


def tool_paths(tool: str, environment: Mapping[str, str] = os.environ, root: str | None = None) -> list[str]:
    """Return the tool's files with links resolved, so that writing does not replace a link.

    Args:
        root: the project's directory, for a tool that is set up for one project.
    """
    home = root or user_home()
    if home is None:
        raise UnavailableError("no home directory found")
    return [identify_path(path) for path in registry.integration(tool).paths(environment, home, os.path.lexists)]
