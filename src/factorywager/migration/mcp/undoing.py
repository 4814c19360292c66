"""Put tokens back into an MCP configuration file that has changed since its import, or whose record has expired."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from ...errors import ConflictError, CorruptError, FactoryWagerError
from ...model.reference import parse
from .. import drafts
from ..write_back import DotenvFile, Mark, Place, WriteBack
from .configs import is_mcp_file, list_project_configs, parse_config
from .planning import name_service
from .wrapping import get_value, list_references, read_wrapper, restore_values

if TYPE_CHECKING:
    from ...model import Secret
    from ..checkout import Checkout
    from ..notes import FileNote


def revert_import(file: FileNote, before: bytes, after: bytes, now: bytes) -> bytes:
    """The file's present bytes with the values that an import took out.  Agents rewrite these files as they run.

    Raises:
        ConflictError: a reference is gone, so its value would be lost.
        CorruptError: the file is no longer valid.
    """
    old, new, present = (parse_config(raw, file.title, is_toml=file.format == "toml") for raw in (before, after, now))
    servers, values = {server.path: server for server in old.servers}, {}
    for each in list_references(new):
        server, path = servers[each.server.path], each.path
        if isinstance(path[-1], int):
            path = (*path[:-1], path[-1] - len(read_wrapper(each.server) or ()) + len(read_wrapper(server) or ()))
        was, written = str(get_value(old, path)), str(get_value(new, each.path))
        if was != written:
            values[each.text] = was[len(written) - len(each.text) :]
    if values.keys() - {each.text for each in list_references(present)}:
        raise ConflictError(
            f"{file.title} no longer refers to every imported secret; nothing was undone",
            hint="run `fw migrate --forget FILE`, then `fw import --undo --all FILE` to write back the remaining ones",
        )
    return restore_values(present, values).encode(now)


def read_mcp_files(checkout: Checkout, named: Sequence[str], contents: Mapping[str, bytes | None]) -> list[DotenvFile]:
    """The named MCP configuration files, or else the project's, with a mark for each reference and no statements.

    Args:
        contents: by path, the bytes to assume instead of a file's own.
    """
    files = []
    paths = (
        filter(is_mcp_file, named) if named else (path for each in checkout.own for path in list_project_configs(each))
    )
    for path, given in {os.path.realpath(path): path for path in paths}.items():
        with suppress(CorruptError):  # it must not stand in the way of undoing other files
            raw = contents.get(path) or drafts.read(path) or b""
            config, marks = parse_config(raw, given), []
            for number, each in enumerate(list_references(config)):
                ref, store, _, _ = parse(each.text)
                # A cloned file can refer to any secret.
                is_foreign = config.project is not None and ref.service != name_service(config.project)
                marks.append(Mark(number, f"{each.name} ({each.server.name})", [Place(store, ref)], is_foreign))
            files.append(DotenvFile(path, raw, (), marks, None))
    return files


def plan_mcp_write_back(file: DotenvFile, stored: Mapping[Place, Secret]) -> WriteBack:
    """A file from `read_mcp_files`, with the stored values in place of its references."""
    config = parse_config(file.raw, file.path)
    references, values, problems = list(list_references(config)), {}, {}
    for mark in file.marks:
        place = mark.places[0]
        if mark.is_foreign:
            problems[mark.variable] = (
                f"the secret belongs to another project (to use it anyway, add --service {place.ref.service})"
            )
            continue
        try:
            values[references[mark.number].text] = bytes(stored[place].bytes).decode()
        except KeyError:
            problems[mark.variable] = "not found in the store"
        except (UnicodeDecodeError, FactoryWagerError):
            problems[mark.variable] = "the value is not text"
    written = [mark.variable for mark in file.marks if mark.variable not in problems]
    return WriteBack(file, restore_values(config, values).encode(file.raw), written, problems)
