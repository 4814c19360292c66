"""Replace references in the values of sources: once, and only with values that the project may reach."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from ...errors import CorruptError, FactoryWagerError, NotFoundError
from ...flow import Flow
from ...model import Ref, Secret
from ...model.reference import SCHEME, Reference
from ...model.references import references, replaced
from ...operations import Operations
from .bulk import ReadReferences, not_there, read_all
from .search import ChainWalk

_SCHEME: Final = SCHEME.encode()
_LONGEST: Final = 1 << 16  # bytes; a longer value is not a text that a person wrote with references in it


def replace_all(operations: Operations, walks: Iterable[ChainWalk], may_reach: Callable[[Ref], bool]) -> Flow[None]:
    """Replace the references in the values that were found.

    In texts that a person wrote (an environment, a file) they may stand anywhere; a value of a store or a program is a
    reference as a whole or not at all.  A value whose references cannot be replaced has failed.

    .. versionadded:: 1.4
    """
    texts: dict[ChainWalk, str] = {}
    wanted: dict[ChainWalk, list[Reference]] = {}
    for walk in walks:
        text = _text(walk)
        if text is not None:
            try:
                found = references(text)
            except CorruptError as failure:
                _fail(walk, failure)
                continue
            if found:
                texts[walk], wanted[walk] = text, found
    if not wanted:
        return
    read = yield from read_all(operations, [each for every in wanted.values() for each in every], may_reach)
    try:
        for walk, text in texts.items():
            error = yield from _error(operations, walk, wanted[walk], read)
            if error is not None:
                _fail(walk, error)
            else:
                _replace(walk, text, wanted[walk], read)
    finally:
        for value in read.values.values():
            value.wipe()


def list_referred(walks: Iterable[ChainWalk]) -> list[Ref]:
    """Return the entries that the values refer to."""
    return [each.ref for walk in walks for each in references(_text(walk) or "")]


def _text(walk: ChainWalk) -> str | None:
    """The text of a value that may hold references; no part of any other value leaves locked memory."""
    if walk.value is None or walk.source is None:
        return None
    with walk.value.bytes as view:
        if len(view) > _LONGEST:
            return None
        if not walk.source.is_text and view[: len(_SCHEME)] != _SCHEME:
            return None
        if walk.source.is_text and _SCHEME not in bytes(view):
            return None
    try:
        return walk.value.reveal()
    except CorruptError:
        return None


def _error(
    operations: Operations, walk: ChainWalk, wanted: list[Reference], read: ReadReferences
) -> Flow[FactoryWagerError | None]:
    for reference in wanted:
        if reference in read.failures:
            return read.failures[reference]
    missing = [each for each in wanted if each not in read.values]
    if missing:
        error: NotFoundError = yield from not_there(operations, {walk.declaration.variable: missing[0]})
        return error
    return None


def _replace(walk: ChainWalk, text: str, wanted: list[Reference], read: ReadReferences) -> None:
    assert walk.value is not None
    if text.startswith(SCHEME) and len(wanted) == 1 and "|" not in text and str(wanted[0]) == text:
        value = read.values[wanted[0]]
        with value.bytes as view:
            new = Secret(view)  # of any bytes
    else:
        try:
            new = Secret(replaced(text, {each: read.values[each].reveal() for each in wanted}))
        except CorruptError as error:
            _fail(walk, error)
            return
    walk.value.wipe()
    walk.value = new


def _fail(walk: ChainWalk, error: FactoryWagerError) -> None:
    if walk.value is not None:
        walk.value.wipe()
    walk.value, walk.failure = None, error
