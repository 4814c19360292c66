"""Expand the references in sources' values. Expansion is not recursive, and is limited to entries that the project may
read.
"""

from collections.abc import Callable, Iterable
from typing import Final

from factorywager.errors import CorruptError, FactoryWagerError, NotFoundError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.embedded_references import find_references, replace_references
from factorywager.model.reference import SCHEME, Reference
from factorywager.operations import Operations

from .bulk import ReferenceResults, build_not_found_error, read_references
from .search import ChainLookup

_SCHEME: Final = SCHEME.encode()
_MAX_BYTES: Final = 1 << 16  # bytes; a longer value is not a text that a person wrote with references in it


def expand_references(
    operations: Operations, lookups: Iterable[ChainLookup], may_reach: Callable[[Ref], bool]
) -> Flow[None]:
    """Replace the references in the values that were found.

    In texts that a person wrote (an environment, a file) they may stand anywhere; a value of a store or a program is a
    reference as a whole or not at all.  A value whose references cannot be replaced has failed.
    """
    texts: dict[ChainLookup, str] = {}
    wanted: dict[ChainLookup, list[Reference]] = {}
    for lookup in lookups:
        text = _read_text(lookup)
        if text is not None:
            try:
                references = find_references(text)
            except CorruptError as failure:
                _fail(lookup, failure)
                continue
            if references:
                texts[lookup], wanted[lookup] = text, references
    if not wanted:
        return

    results = yield from read_references(
        operations, [reference for group in wanted.values() for reference in group], may_reach
    )
    try:
        for lookup, text in texts.items():
            error = yield from _find_error(operations, lookup, wanted[lookup], results)
            if error is not None:
                _fail(lookup, error)
            else:
                _replace(lookup, text, wanted[lookup], results)
    finally:
        for value in results.values.values():
            value.wipe()


def list_referenced_refs(lookups: Iterable[ChainLookup]) -> list[Ref]:
    """Return the entries that the values refer to."""
    return [reference.ref for lookup in lookups for reference in find_references(_read_text(lookup) or "")]


def _read_text(lookup: ChainLookup) -> str | None:
    """The text of a value that may hold references; no part of any other value leaves locked memory."""
    if lookup.value is None or lookup.source is None:
        return None
    with lookup.value.bytes as view:
        if len(view) > _MAX_BYTES:
            return None
        if not lookup.source.is_text and view[: len(_SCHEME)] != _SCHEME:
            return None
        if lookup.source.is_text and _SCHEME not in bytes(view):
            return None
    try:
        return lookup.value.reveal()
    except CorruptError:
        return None


def _find_error(
    operations: Operations, lookup: ChainLookup, wanted: list[Reference], results: ReferenceResults
) -> Flow[FactoryWagerError | None]:
    for reference in wanted:
        if reference in results.failures:
            return results.failures[reference]
    missing = [reference for reference in wanted if reference not in results.values]
    if missing:
        error: NotFoundError = yield from build_not_found_error(operations, {lookup.declaration.variable: missing[0]})
        return error
    return None


def _replace(lookup: ChainLookup, text: str, wanted: list[Reference], results: ReferenceResults) -> None:
    assert lookup.value is not None
    if text.startswith(SCHEME) and len(wanted) == 1 and "|" not in text and str(wanted[0]) == text:
        value = results.values[wanted[0]]
        with value.bytes as view:
            new = Secret(view)  # of any bytes
    else:
        try:
            new = Secret(
                replace_references(text, {reference: results.values[reference].reveal() for reference in wanted})
            )
        except CorruptError as error:
            _fail(lookup, error)
            return
    lookup.value.wipe()
    lookup.value = new


def _fail(lookup: ChainLookup, error: FactoryWagerError) -> None:
    if lookup.value is not None:
        lookup.value.wipe()
    lookup.value, lookup.failure = None, error
