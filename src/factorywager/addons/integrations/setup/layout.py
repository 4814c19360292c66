"""The layout of a file, recorded without any of its content, so that an undo can return it byte for byte.

A layout lists positions in a vocabulary: the lines and words of the file after `integrate`, and after the undo.  Only
someone who has that file and the stored credentials can rebuild the vocabulary.
"""

import re
from collections.abc import Sequence
from typing import Final
from urllib.parse import unquote

_SEPARATORS: Final = " \t\r\n\ufeff\"'{}[],:=/@"
_TOKEN: Final = re.compile(rf"[^{re.escape(_SEPARATORS)}]+|.", re.DOTALL)
# The store does not get the password of git's `https://TOKEN:x@host`. These come last, to keep recorded positions.
_FILLERS: Final = ("x", "X")
_ESCAPE: Final = re.compile(r"%[0-9A-F]{2}")


def record_layout(text: str, sources: Sequence[str | None]) -> list[int] | None:
    """Return the layout of a text, or ``None`` if it has a word that the sources lack."""
    positions = {part: position for position, part in enumerate(_list_vocabulary(sources))}
    parts = []
    for line in text.splitlines(keepends=True):
        if line in positions:
            parts.append(line)
        else:
            parts += _TOKEN.findall(line)
    return [positions[part] for part in parts] if positions.keys() >= {*parts} else None


def apply_layout(layout: Sequence[int], sources: Sequence[str | None]) -> str:
    """Rebuild the text that `record_layout` was given with the same sources."""
    vocabulary = _list_vocabulary(sources)
    return "".join(vocabulary[position] for position in layout)


def find_words(text: str | None) -> set[str]:
    """Return a text's content without its layout."""
    return {*_TOKEN.findall(unquote(text or ""))} - {*_SEPARATORS}


def _list_vocabulary(sources: Sequence[str | None]) -> list[str]:
    """The order is part of the journal's format.  In a URL, git writes ``%3a``, and people ``%3A`` or ``:``."""
    text = "\n".join(filter(None, sources))
    spellings = "\n".join((text, unquote(text), _ESCAPE.sub(lambda escape: escape[0].lower(), text)))
    return list(dict.fromkeys([*_SEPARATORS, *text.splitlines(keepends=True), *_TOKEN.findall(spellings), *_FILLERS]))
