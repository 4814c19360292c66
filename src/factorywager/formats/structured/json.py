"""JSON files: every string and number, keyed by its path. Logins in a list also get titles.

Comments and trailing commas are accepted; see `json_text`.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple
lazy import json

from factorywager.formats.classification import judge_found_value
from factorywager.formats.document import (
    Document,
    KeyPath,
    describe_duplicates,
    drop_unsafe_slots,
    group_by_key,
    is_key_too_long,
    join_key_path,
    quote_json,
)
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
from factorywager.formats.password_managers.items import add_accounts_to_titles
from factorywager.formats.password_managers.json_items import (
    ExportItems,
    find_items,
    name_export_items,
    title_other_secrets,
)
from factorywager.formats.password_managers.nested_exports import ExportSecret, find_export_secrets, mark_export_secret

from . import kube_manifests, terraform_state
from .json_text import parse_json

name = "json"

_TOKEN: Final = re.compile(r'"(?:[^"\\]|\\.)*"|[][{},:]|[^][{},:"\s]+')


def recognizes(file: str) -> bool:
    """``.json``."""
    return file.lower().endswith(".json")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every text and number of the file; if members share a name, the last one counts, as in `json`.

    Raises:
        CorruptError: the file is not JSON, or nested deeper or larger than any file of credentials.
    """
    document = Document(raw, file)
    found_values = terraform_state.read(document, kube_manifests.read(read_leaves(document)))
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return kube_manifests.read_values(read_scalars(Document(raw, file)))


def read_leaves(document: Document, *, is_export: bool = False) -> list[FoundValue]:
    """Like `read`, but without `drop_unsafe_slots`; for formats that are JSON of a certain shape.

    Args:
        is_export: see `find_export_secrets`.
    """
    root, plain = parse_json(document)
    values = flatten_values(root, document)
    spans = group_by_key(_leaves(plain), lambda leaf: join_key_path(leaf.path))
    texts = {occurrences[-1].path: values.get(key, "") for key, occurrences in spans.items()}
    fields = find_field_labels(texts, find_true_paths(root))
    items = find_items(texts, fields)

    found_by_path = {}
    for key, occurrences in spans.items():
        if key not in values:
            continue
        last = occurrences[-1]
        places = tuple(
            document.make_slot(leaf.begin, leaf.end, make_assignment_writer(last.name, _write))
            for leaf in occurrences
            if document.text[leaf.begin : leaf.end] == document.text[last.begin : last.end]
        )

        field = fields.get(last.path, UNLABELLED_FIELD)
        line, beside = document.line_number_at(last.begin), last.name or field.name
        others = tuple(text for leaf in occurrences[:-1] if (text := _text(document, leaf)) != values[key])
        remarks = tuple(_remarks(document, occurrences))
        secret, title = last.path in items.secrets or field.secret, items.titles.get(last.path)
        found_by_path[last.path] = FoundValue(
            key=key,
            value=values[key],
            line=line,
            slots=places,
            remarks=remarks,
            secret=secret,
            label=beside,
            overridden_values=others,
            title=title,
        )

    secrets = find_export_secrets(texts, fields, is_export=is_export)
    found_by_path |= _mark_export(found_by_path, secrets, texts, items)
    item_names = name_export_items(texts, secrets)
    found_values = [
        found_value._replace(item=item_names[path]) if path in item_names else found_value
        for path, found_value in found_by_path.items()
    ]
    return add_accounts_to_titles(found_values, items.accounts)


def _mark_export(
    found_by_path: Mapping[KeyPath, FoundValue],
    secrets: Mapping[KeyPath, ExportSecret],
    texts: Mapping[KeyPath, str],
    items: ExportItems,
) -> dict[KeyPath, FoundValue]:
    """The secrets of an export, with titles."""
    # A value that is a secret in any JSON file keeps the name that it has there, because programs refer to it.
    others = {path: secret for path, secret in secrets.items() if not judge_found_value(found_by_path[path]).suspicion}
    titles = title_other_secrets(texts, items, {path: others[path] for path in others if path not in items.titles})

    marked = {}
    for path in secrets:
        found_value = found_by_path[path]
        marked[path] = mark_export_secret(found_value, path)._replace(title=titles.get(path, found_value.title))
    return marked


def _text(document: Document, leaf: _Leaf) -> str:
    written = document.text[leaf.begin : leaf.end]
    return str(json.loads(written)) if written.startswith('"') else written


def _remarks(document: Document, occurrences: list[_Leaf]) -> Iterator[str]:
    last = occurrences[-1]
    texts = {document.text[leaf.begin : leaf.end] for leaf in occurrences}
    yield from describe_duplicates(
        (document.line_number_at(leaf.begin) for leaf in occurrences),
        "the last one is used",
        same_value=len(texts) == 1,
    )
    if document.text[last.begin] != '"':
        yield "the value is a number, but a replacement will be written as a string"


def _write(text: str) -> bytes:
    return quote_json(text).encode()


def read_scalars(document: Document) -> dict[str, str]:
    """Every text and number of the document, by its path, as `json` reads it; numbers as the file has them.

    Raises:
        CorruptError: see `read`.
    """
    return flatten_values(parse_json(document)[0], document)


class _Leaf(NamedTuple):
    path: KeyPath
    begin: int
    end: int
    name: str | None  # of `"NAME=value"` in a list


def _leaves(text: str) -> Iterator[_Leaf]:
    """The span of each text and number.  The text is known to be JSON without comments, so its tokens suffice."""
    path: list[str | int] = []
    expects_name = False
    for token in _TOKEN.finditer(text):
        lexeme = token[0]
        if lexeme == "{":
            path.append("")
            expects_name = True
        elif lexeme == "[":
            path.append(0)
            expects_name = False
        elif lexeme in "]}":
            path.pop()
            expects_name = False
        elif lexeme == ",":
            last = path[-1]
            if isinstance(last, int):
                path[-1] = last + 1
            else:
                expects_name = True
        elif lexeme == ":":
            expects_name = False
        elif expects_name:
            path[-1] = json.loads(lexeme)
        elif lexeme not in ("true", "false", "null") and not is_key_too_long(path):
            is_candidate = lexeme.startswith('"') and is_list_element(path)
            pair = split_assignment(tuple(path), json.loads(lexeme)) if is_candidate else None
            yield _Leaf(tuple(path), *token.span(), None if pair is None else pair[0])
