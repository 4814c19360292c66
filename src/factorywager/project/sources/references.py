"""Replace references in the values of sources: once, and only with values that the project may reach."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from ...errors import CorruptError, FactoryWagerError, NotFoundError
from ...flow import Flow
from ...model import Ref, Secret
from ...model.embedded_references import find_references, replace_references
from ...model.reference import SCHEME, Reference
from ...operations import Operations
from .bulk import ReferenceResults, build_not_found_error, read_references
from .search import ChainLookup

_SCHEME: Final = SCHEME.encode()
_MAX_BYTES: Final = 1 << 16  # bytes; a longer value is not a text that a person wrote with references in it


def expand_references(
    operations: Operations, walks: Iterable[ChainLookup], may_reach: Callable[[Ref], bool]
) -> Flow[None]:
    """Replace the references in the values that were found.

    In texts that a person wrote (an environment, a file) they may stand anywhere; a value of a store or a program is a
    reference as a whole or not at all.  A value whose references cannot be replaced has failed.

    .. versionadded:: 1.4
    """
    texts: dict[ChainLookup, str] = {}
    wanted: dict[ChainLookup, list[Reference]] = {}
    for walk in walks:
        text = _read_text(walk)
        if text is not None:
            try:
                found = find_references(text)
            except CorruptError as failure:
                _fail(walk, failure)
                continue
            if found:
                texts[walk], wanted[walk] = text, found
    if not wanted:
        return
    read = yield from read_references(operations, [each for every in wanted.values() for each in every], may_reach)
    try:
        for walk, text in texts.items():
            error = yield from _find_error(operations, walk, wanted[walk], read)
            if error is not None:
                _fail(walk, error)
            else:
                _replace(walk, text, wanted[walk], read)
    finally:
        for value in read.values.values():
            value.wipe()


def list_referred(walks: Iterable[ChainLookup]) -> list[Ref]:
    """Return the entries that the values refer to."""
    return [each.ref for walk in walks for each in find_references(_read_text(walk) or "")]


def _read_text(walk: ChainLookup) -> str | None:
    """The text of a value that may hold references; no part of any other value leaves locked memory."""
    if walk.value is None or walk.source is None:
        return None
    with walk.value.bytes as view:
        if len(view) > _MAX_BYTES:
            return None
        if not walk.source.is_text and view[: len(_SCHEME)] != _SCHEME:
            return None
        if walk.source.is_text and _SCHEME not in bytes(view):
            return None
    try:
        return walk.value.reveal()
    except CorruptError:
        return None


def _find_error(
    operations: Operations, walk: ChainLookup, wanted: list[Reference], read: ReferenceResults
) -> Flow[FactoryWagerError | None]:
    for reference in wanted:
        if reference in read.failures:
            return read.failures[reference]
    missing = [each for each in wanted if each not in read.values]
    if missing:
        error: NotFoundError = yield from build_not_found_error(operations, {walk.declaration.variable: missing[0]})
        return error
    return None


def _replace(walk: ChainLookup, text: str, wanted: list[Reference], read: ReferenceResults) -> None:
    assert walk.value is not None
    if text.startswith(SCHEME) and len(wanted) == 1 and "|" not in text and str(wanted[0]) == text:
        value = read.values[wanted[0]]
        with value.bytes as view:
            new = Secret(view)  # of any bytes
    else:
        try:
            new = Secret(replace_references(text, {each: read.values[each].reveal() for each in wanted}))
        except CorruptError as error:
            _fail(walk, error)
            return
    walk.value.wipe()
    walk.value = new


def _fail(walk: ChainLookup, error: FactoryWagerError) -> None:
    if walk.value is not None:
        walk.value.wipe()
    walk.value, walk.failure = None, error
