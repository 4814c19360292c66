"""Undo the import of an MCP configuration file when its backup cannot simply be restored.

`revert_import` handles a file that was edited after the import.  `plan_mcp_write_back` takes the tokens from the store,
so it also works after the import's journal has expired.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import ConflictError, CorruptError, FactoryWagerError
from factorywager.migration import drafts
from factorywager.migration.write_back import (
    FileWithPlaceholders,
    Placeholder,
    StoredEntry,
    WriteBack,
    describe_foreign_placeholder,
)
from factorywager.model.paths import identify_path
from factorywager.model.reference import parse

from .configs import McpConfig, is_mcp_file, list_project_configs, parse_config
from .names import choose_mcp_service
from .wrapping import WrappedReference, get_value, list_references, read_wrapper, restore_values, unwrap_servers

if TYPE_CHECKING:
    from factorywager.formats.document import KeyPath
    from factorywager.migration.checkout import Checkout
    from factorywager.model import Secret
    from factorywager.project.migrated.file_records import FileRecord


def revert_import(file: FileRecord, before: bytes, after: bytes, now: bytes) -> bytes:
    """The file's current bytes with the values that an import took out.  Agents rewrite these files as they run.

    Raises:
        ConflictError: a reference is gone, so its value would be lost.
        CorruptError: the file is no longer valid.
    """
    old, new, current = (parse_config(raw, file.title, is_toml=file.format == "toml") for raw in (before, after, now))
    values = {reference.text: value for reference, _, value in _find_originals(new, old) if value != reference.text}
    if values.keys() - {reference.text for reference in list_references(current)}:
        raise ConflictError(
            f"{file.title} no longer refers to every imported secret; nothing was undone",
            hint="run `fw import --undo --all FILE` to write back the remaining ones",
        )
    return restore_values(current, values).encode(now)


def _find_originals(imported: McpConfig, original: McpConfig) -> Iterator[tuple[WrappedReference, KeyPath, str]]:
    """Each reference of a file, with the path and the text that it has without the import."""
    servers = {server.path: server for server in original.servers}
    for reference in list_references(imported):
        server, path = servers[reference.server.path], reference.path
        if isinstance(path[-1], int):
            path = (*path[:-1], path[-1] - len(read_wrapper(reference.server) or ()) + len(read_wrapper(server) or ()))
        yield (
            reference,
            path,
            str(get_value(original, path))[len(str(get_value(imported, reference.path))) - len(reference.text) :],
        )


def remove_idle_wrappers(path: str, raw: bytes, imported: Sequence[bytes]) -> bytes:
    """Unwrap the servers that an import has wrapped, and whose references were replaced with new tokens since.

    Args:
        imported: the file as each of its imports has left it.
    """
    try:
        config = parse_config(raw, path)
        versions = [parse_config(version, path) for version in imported]
    except CorruptError:  # it must not stand in the way of undoing other files
        return raw

    wrapped = {reference.server.path for version in versions for reference in list_references(version)}
    wrapped &= {server.path for server in config.servers if read_wrapper(server) is not None}
    idle = wrapped - {reference.server.path for reference in list_references(config)}
    return unwrap_servers(config, idle).encode(raw) if idle else raw


def read_mcp_files(
    checkout: Checkout, named: Sequence[str], contents: Mapping[str, bytes | None], known: Sequence[str] = ()
) -> list[FileWithPlaceholders]:
    """The named MCP configuration files, or else the project's, with a mark for each reference and no statements.

    Args:
        contents, known: see `read_dotenvs`.
    """
    files = []
    paths = [] if named else [path for folder in checkout.own_folders for path in list_project_configs(folder)]
    paths[:0] = filter(is_mcp_file, named or known)
    for path, filename in {identify_path(path): path for path in paths}.items():
        with suppress(CorruptError):  # it must not stand in the way of undoing other files
            raw = contents.get(path) or drafts.read(path) or b""
            config, marks = parse_config(raw, filename), []
            for number, reference in enumerate(list_references(config)):
                place = _locate_entry(reference)
                # A cloned file can refer to any secret.
                is_foreign = config.project is not None and place.ref.service != choose_mcp_service(config.project)
                marks.append(Placeholder(number, f"{reference.name} ({reference.server.name})", [place], is_foreign))
            files.append(FileWithPlaceholders(path, raw, (), marks, None))
    return files


def plan_mcp_write_back(file: FileWithPlaceholders, stored: Mapping[StoredEntry, Secret]) -> WriteBack:
    """A file from `read_mcp_files`, with the stored values in place of its references."""
    config, values, problems = parse_config(file.raw, file.path), {}, {}
    for mark in file.placeholders:
        place = mark.entries[0]
        if mark.is_foreign:
            problems[mark.variable] = describe_foreign_placeholder(mark)
            continue
        try:
            values[place] = bytes(stored[place].bytes).decode()
        except KeyError:
            problems[mark.variable] = "not found in the store"
        except UnicodeDecodeError, FactoryWagerError:
            problems[mark.variable] = "the value is not text"

    texts = {
        reference.text: values[place]
        for reference in list_references(config)
        if (place := _locate_entry(reference)) in values
    }
    written = dict.fromkeys(mark.variable for mark in file.placeholders if mark.variable not in problems)
    return WriteBack(file, restore_values(config, texts).encode(file.raw), [*written], problems)


def _locate_entry(reference: WrappedReference) -> StoredEntry:
    ref, store, _, _ = parse(reference.text)
    return StoredEntry(store, ref)
