"""TOML files: every string and number, keyed by its path.

`tomllib` parses the file but reports no offsets, so `toml_text` computes them.
"""

import re
from collections.abc import Mapping
from typing import Any, Final
lazy import tomllib

from factorywager.errors import CorruptError
from factorywager.formats.document import Document, KeyPath, drop_unsafe_slots, is_key_too_long, join_key_path
from factorywager.formats.found import FoundValue
from factorywager.formats.nested import (
    UNLABELLED_FIELD,
    find_field_labels,
    find_true_paths,
    flatten_values,
    is_list_element,
    make_assignment_writer,
    split_assignment,
)
from factorywager.formats.password_managers.json_items import name_export_items
from factorywager.formats.password_managers.nested_exports import find_export_secrets, mark_export_secret

from .toml_text import TomlWalk, describe_toml_error
from .toml_writing import format_toml_value

name = "toml"

# A key of more than 100 parts: paths that long take quadratic memory, and no file of credentials has one.
_LONG_KEY: Final = re.compile(r"(?<![A-Za-z0-9_-])(?:(?:[A-Za-z0-9_-]+|\"[^\"\n]*\"|'[^'\n]*')[ \t]*\.[ \t]*){100}")
_WHERE: Final = re.compile(r"\(at line ([0-9]+), column [0-9]+\)")


def recognizes(file: str) -> bool:
    """``.toml``."""
    return file.lower().endswith(".toml")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every text and number; numbers as Python writes them.

    Raises:
        CorruptError: the file is not TOML, or nested deeper or larger than any file of credentials.
    """
    document = Document(raw, file)
    root = parse_document(document)
    values = flatten_values(root, document)

    found_values = []
    leaves = [leaf for leaf in TomlWalk(document.text).leaves() if not is_key_too_long(leaf.path)]
    texts = {leaf.path: values.get(join_key_path(leaf.path), "") for leaf in leaves}
    fields = find_field_labels(texts, find_true_paths(root))
    exported = find_export_secrets(texts, fields)
    item_names = name_export_items(texts, exported)

    for leaf in leaves:
        key = join_key_path(leaf.path)
        if key in values:
            remarks = () if leaf.is_text else ("the value is a number, but a replacement will be written as a string",)
            is_candidate = leaf.is_text and is_list_element(leaf.path)  # few are, and reading one again takes long
            pair = split_assignment(leaf.path, _text(document.text[leaf.begin : leaf.end])) if is_candidate else None
            name = None if pair is None else pair[0]
            place = document.make_slot(leaf.begin, leaf.end, make_assignment_writer(name, _write))
            field = fields.get(leaf.path, UNLABELLED_FIELD)
            line = document.line_number_at(leaf.begin)
            label = name or field.name or _find_variable(leaf.path)
            found_value = FoundValue(
                key=key,
                value=values[key],
                line=line,
                slots=(place,),
                remarks=remarks,
                secret=field.secret,
                label=label,
                item=item_names.get(leaf.path),
            )
            found_values.append(mark_export_secret(found_value, leaf.path) if leaf.path in exported else found_value)

    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    document = Document(raw, file)
    return flatten_values(parse_document(document), document)


def _find_variable(path: KeyPath) -> str | None:
    """The variable that a key of the ``[env]`` table sets, as in the settings of mise and Cargo."""
    return str(path[1]) if len(path) == 2 and path[0] == "env" and isinstance(path[1], str) else None


def _text(written: str) -> str:
    return str(tomllib.loads(f"k={written}")["k"])


def _write(text: str) -> bytes:
    return format_toml_value(text).encode()


def parse_document(document: Document) -> dict[str, Any]:
    """The document's tables.  See `read` for the errors."""
    if _LONG_KEY.search(document.text):
        raise CorruptError(f"{document.file}: values are nested too deeply")
    try:
        return tomllib.loads(document.text)
    except RecursionError:
        raise CorruptError(f"{document.file}: values are nested too deeply") from None
    except ValueError as error:  # TOMLDecodeError, and Python's limit on the digits of an integer
        where = _WHERE.search(str(error))
        line = int(where[1]) if where else document.line_number_at(len(document.text))
        document.reject_cr_line_endings()
        document.reject_syntax(line, f"invalid TOML: {describe_toml_error(str(error))}", "fix the line and try again")
