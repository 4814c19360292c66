"""Remember the service of each folder that has migrated secrets but no manifest.

`migrate` records the service here, so that every command finds the entries even after the migration's journal has
expired.  The records mirror the folders' paths: ``folders/home+/alice+/shop+/service``.  A record is three lines (the
format version, the service, and the CRC-32 of both), written twice in case one copy is damaged.

``set-up/`` has records of the same kind for the other folders in which the user has run `setup`, `import` or
`integrate python`. They let the start hooks work, also on a server, and give no profile development's secrets. The
hooks do not count a record that was written under `fw agent run`, which has one more line.
"""

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final
lazy from zlib import crc32

from factorywager.errors import ArgumentTypeError, ArgumentValueError, NotFoundError
from factorywager.model.home import state_directory
from factorywager.model.paths import get_current_directory, get_unresolved_directory
from factorywager.model.ref import validate_name
from factorywager.model.stored_format import StoredFormat
lazy from factorywager.model.settings import is_behind_broker
lazy from factorywager.system.files.reading import read_trusted_file
lazy from factorywager.system.repositories import list_search_path

from .location import may_have_project
lazy from .manifest_file import ManifestChange

if TYPE_CHECKING:
    from .project import Project

FORMAT: Final = StoredFormat("the record of a directory's service", 1)

MIGRATED: Final = "folders"
SET_UP: Final = "set-up"

_AGENT_MARK: Final = b"agent\n"
_MAX_BYTES: Final = 4096  # bytes of one record
_RECORD_FILE: Final = "service"  # cannot clash with a mirrored folder, whose name ends with a plus sign


def list_current_services(load: Callable[[], Project]) -> Sequence[str]:
    """The services of the project that governs the current directory, the strongest first; none outside of one.

    Args:
        load: returns the project, or raises `NotFoundError`.

    Raises:
        ArgumentValueError: the manifest is not valid.
    """
    if may_have_project(get_current_directory()):
        with suppress(NotFoundError):
            return load().manifest.services
    service = find_folder_service(get_current_directory())
    return () if service is None else (service,)


def find_folder_service(folder: str, *, above: bool = True, kind: str = MIGRATED, own: bool = False) -> str | None:
    """The service of a folder; ``None`` if there is no record.

    Args:
        folder: absolute, free of symbolic links.
        above: whether the nearest folder above it in its repository counts too.
        own: whether to ignore the records that an agent has made.
    """
    if not (root := _find_records_root(kind)) or not os.path.isdir(root):
        return None
    folders = list_search_path(folder) if above else [folder]
    unresolved = get_unresolved_directory()
    if above and folder != unresolved and folder == get_current_directory():
        folders += list_search_path(unresolved)  # on Windows, a folder that was moved and left a junction behind
    for candidate in folders:
        raw = read_trusted_file(_locate_record(root, candidate), _MAX_BYTES)
        if raw is not None and not (own and raw.endswith(_AGENT_MARK)):
            with suppress(ArgumentTypeError, ArgumentValueError):
                return validate_name(_decode_record(raw))
    return None


def plan_service_record(folder: str, service: str, kind: str = MIGRATED) -> ManifestChange | None:
    """The change that records a folder's service; ``None`` if it is on record, or the user has no home directory."""
    root = _find_records_root(kind)
    is_agent = is_behind_broker()
    if root is None or find_folder_service(folder, above=False, kind=kind, own=not is_agent) == service:
        return None
    path = _locate_record(root, folder)
    record = 2 * _encode_record(str(FORMAT.number), service) + (_AGENT_MARK if is_agent else b"")
    return ManifestChange(path, read_trusted_file(path, _MAX_BYTES), record, private=True)


def list_damaged_records() -> list[str]:
    """The paths of records that cannot be read."""
    root = _find_records_root()
    paths = [os.path.join(folder, _RECORD_FILE) for folder, _, names in os.walk(root or "") if _RECORD_FILE in names]
    return [path for path in sorted(paths) if not _decode_record(read_trusted_file(path, _MAX_BYTES) or b"")]


def _encode_record(number: str, service: str) -> bytes:
    text = f"{number}\n{service}\n".encode()
    return text + b"%08x\n" % crc32(text)


def _decode_record(raw: bytes) -> str:
    """The service in a record; empty if both of its halves are damaged.

    Raises:
        UnavailableError: a later version wrote it.
    """
    lines = raw.decode("utf-8", "replace").split("\n")
    for start in (0, 3):
        number, service = (*lines[start : start + 2], "", "")[:2]
        half = _encode_record(number, service)
        if half in raw:
            FORMAT.check_version(number)
            return service
    return ""


def list_folder_services(within: str = "", kind: str = MIGRATED, *, own: bool = False) -> Iterator[tuple[str, str]]:
    """Every folder that has a record, and its service.

    Args:
        within: limits the search to this folder and those below it.
        own: as for `find_folder_service`.
    """
    root = _find_records_root(kind)
    if root is None:
        return
    for directory, _, files in os.walk(os.path.dirname(_locate_record(root, within))):
        if _RECORD_FILE in files:
            first, *others = [part.removesuffix("+") for part in directory[len(root) + 1 :].split(os.sep)]
            folder = os.sep.join((_restore_anchor(first), *others))
            if (service := find_folder_service(folder, above=False, kind=kind, own=own)) is not None:
                yield folder, service


def has_folder_records() -> bool:
    """Whether any folder may have a record."""
    return os.path.isdir(_find_records_root() or "")


def list_folders_by_age(accepts: Callable[[str], bool]) -> list[str]:
    """The folders whose service is accepted, starting with the one that was recorded first."""
    root = _find_records_root() or ""
    folders = [folder for folder, service in list_folder_services() if accepts(service)]
    return sorted(folders, key=lambda folder: os.stat(_locate_record(root, folder)).st_mtime_ns)


def _restore_anchor(name: str) -> str:
    """The beginning of a path, from its first mirrored folder: on Windows a drive, or the server of a UNC path."""
    if os.name != "nt":
        return f"{os.sep}{name}"
    return f"{name}:" if len(name) == 1 else f"{os.sep}{os.sep}{name}"


def _find_records_root(kind: str = MIGRATED) -> str | None:
    state = state_directory()
    return state and f"{state}{os.sep}{kind}"


def _locate_record(root: str, folder: str) -> str:
    parts = [f"{name}+" for name in folder.replace(":", "").split(os.sep) if name]
    return os.sep.join((root, *parts, _RECORD_FILE))
