"""Write stored values back in place of the references that `migrate --replace` left in a file of any format."""

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.formats.found import rewrite_values
from factorywager.model.paths import identify_path
from factorywager.model.reference import is_reference
from factorywager.project import value_files
from factorywager.project.dotenv.syntax.file_names import is_dotenv_name

from . import drafts
from .checkout import load_project
from .write_back import (
    FileWithPlaceholders,
    Placeholder,
    StoredEntry,
    WriteBack,
    describe_foreign_placeholder,
    is_foreign_service,
    list_referenced_entries,
)

if TYPE_CHECKING:
    from factorywager.model import Secret


def read_config_files(paths: Sequence[str], contents: Mapping[str, bytes | None]) -> list[FileWithPlaceholders]:
    """Those of these files that have another format than dotenv, with a mark for each reference and no statements.

    Args:
        contents: by path, the bytes to assume instead of a file's own.
    """
    files = []
    for path in dict.fromkeys(identify_path(file) for file in paths if not is_dotenv_name(os.path.basename(file))):
        with suppress(FactoryWagerError):  # it must not stand in the way of undoing other files
            source = value_files.parse_value_file(contents.get(path) or drafts.read(path) or b"", path, {})
            if source.format is not None and source.format.name != "dotenv":
                references = [value for value in source.values if is_reference(value.value)]
                marks = [_make_placeholder(path, reference.key, reference.value) for reference in references]
                files.append(FileWithPlaceholders(path, source.raw, (), marks, None))
    return files


def plan_config_write_back(file: FileWithPlaceholders, stored: Mapping[StoredEntry, Secret]) -> WriteBack:
    """A file from `read_config_files`, with the stored values in place of its references."""
    values_by_key, changes, problems = value_files.parse_value_file(file.raw, file.path, {}).by_key(), [], {}
    for mark in file.placeholders:
        if mark.is_foreign:
            problems[mark.variable] = describe_foreign_placeholder(mark)
        elif not mark.entries or mark.entries[0] not in stored:
            problems[mark.variable] = "not found in the store" if mark.entries else "it is not a whole, current secret"
        else:
            try:
                change = values_by_key[mark.variable], bytes(stored[mark.entries[0]].bytes).decode()
                is_written = bool([place.write(change[1]) for place in change[0].slots])
            except KeyError, UnicodeDecodeError, FactoryWagerError:
                is_written = False
            if is_written:
                changes.append(change)
            else:
                problems[mark.variable] = "the file's format cannot hold the value"
    return WriteBack(file, rewrite_values(file.raw, changes), [value.key for value, _ in changes], problems)


def _make_placeholder(path: str, key: str, text: str) -> Placeholder:
    places, folder = list_referenced_entries(text), os.path.dirname(path)
    return Placeholder(
        0, key, places, any(is_foreign_service(load_project(folder), place.ref.service) for place in places)
    )
