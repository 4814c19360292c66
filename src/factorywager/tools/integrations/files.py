"""Locate, read and atomically replace the configuration files of tools."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from ...errors import ConflictError, PlatformError, UnavailableError
from ...flow import Flow
from ...model.home import user_home
from ...transports.files.descriptor import Failures
from ...transports.files.exchange import FileDraft, read_if_there
from ...transports.files.private import make_public_directory, remove
from ...transports.files.reading import FileKind
from ...transports.files.writing import rehearse_over
from ...transports.processes import find
from .. import registry
from .change import ToolChange, is_executable
from .difference import shown

if TYPE_CHECKING:
    from ..interfaces import FindsSetting, HasSetting, Integrable, Layered

CONFIGURATION: Final = FileKind("a configuration file", 16 << 20, Failures(hints={ConflictError: "try again"}))


class Changed(NamedTuple):
    """A file of a tool, before and after; ``None`` where there is none."""

    path: str
    before: bytes | None
    after: bytes | None

    def difference(self, *, back: bool = False) -> list[str]:
        """See `difference.shown`; of a change that is taken ``back``, the values that return are hidden."""
        if is_executable(self.after or self.before):
            return [f"{'+' if self.after else '-'} (a copy of the FactoryWager launcher)"]
        before, after = ((text or b"").decode("utf-8", "replace") for text in (self.before, self.after))
        return shown(after, before, "+-") if back else shown(before, after)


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
        return (yield from cast("Layered", module).plan_change(paths, texts, places, program, environment))
    return module.change(paths, texts, places, program)


def read_text(path: str) -> str | None:
    """Return a tool's file, or ``None`` if there is none."""
    raw = read_if_there(path, CONFIGURATION)
    return None if raw is None else raw.decode("utf-8", "surrogateescape")


def list_changes(before: Mapping[str, str | None], after: Mapping[str, str | None]) -> list[Changed]:
    """Return the files whose texts differ."""
    return [
        Changed(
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
    found = (path for path, text in zip(paths, texts, strict=True) if setting.search((text or "").lstrip("\ufeff")))
    return next(found, None)


def draft_of(path: str) -> FileDraft:
    """The new version of a file, while it is written."""
    return FileDraft(path, f"{path}.factorywager", CONFIGURATION)


def rehearse(files: Sequence[Changed]) -> None:
    """Refuse what `put` would refuse, as far as that can be known."""
    for each in files:
        if each.before is not None:
            draft_of(each.path).rehearse(each.after or b"")
        elif each.after is not None:
            rehearse_over(each.path, CONFIGURATION.failures, makes_directories=True)


def put(change: Changed) -> None:
    """Put one version of a file in the other's place, in one step."""
    path, before, after = change
    if before == after:
        return
    if after is None:
        remove(path, CONFIGURATION.failures)
        return
    draft = draft_of(path)
    if before is None:
        make_public_directory(os.path.dirname(path))
        draft.write(after, 0o700 if after.startswith(b"#!") else 0o600)
        draft.place()
    else:
        draft.write(after)
        draft.swap(before)


def startable(program: str, environment: Mapping[str, str]) -> str:
    """The path of one of our programs, as other programs find it.

    Raises:
        PlatformError: they would not.
    """
    try:
        return find(program, environment)
    except PlatformError:
        from ...model.installation import for_every_program

        raise PlatformError(
            f"{program} is not in PATH, so other tools cannot start it",
            hint=f"{for_every_program()}; then try again",
        ) from None


def tool_paths(tool: str, environment: Mapping[str, str] = os.environ, root: str | None = None) -> list[str]:
    """The tool's files; of links, what they lead to, so that a link stays one.

    Args:
        root: the project's directory, for a tool that is set up for one project.
    """
    home = root or user_home()
    if home is None:
        raise UnavailableError("no home directory found")
    return [os.path.realpath(path) for path in registry.integration(tool).paths(environment, home, os.path.lexists)]
