"""`Redactor`: replace secrets with ``[masked:NAME]`` in text and in arbitrary objects."""

import builtins
from collections.abc import Mapping, Sequence
from copy import copy
from threading import Lock
from typing import Any

from factorywager.errors import ArgumentTypeError
from factorywager.model import Secret
lazy from factorywager.flow import blocking
lazy from factorywager.matching.masked_forms import list_forms_of_pairs
lazy from factorywager.matching.masker import Masker, PurePythonFinder

lazy from .declared import read_secret_values
lazy from .objects import ObjectWalk, TextCollector


def project_values() -> Mapping[str, str]:
    """The secrets of the project, by their names.

    Raises:
        NotFoundError: there is no project.
        StoreError: the store failed.
    """
    values: dict[str, str] = {}
    for name, value in _read_project_secrets():
        values.setdefault(name, value)
    return values


def _read_project_secrets() -> Sequence[tuple[str, str]]:
    return blocking.run(read_secret_values())


class Redactor:
    """Mask secrets, their individual lines, and their common encodings: escaped, percent-encoded, hex and base64.

    Values shorter than 4 bytes are not masked, and values shorter than 8 bytes only where they form a whole word. A
    `Redactor` is thread-safe.

    Args:
        values: a mapping of names to values, such as the result of ``secrets.get_many("com.example.tool")``. The name
            appears in the mask. Defaults to the project's secrets.

    Raises:
        ArgumentTypeError: a value is not a string or a `Secret`.
        NotFoundError: no values were given, and no project was found.
        StoreError: the store failed.
    """

    def __init__(self, values: Mapping[str, str | Secret] | None = None) -> None:
        self._adding = Lock()
        self._values: dict[tuple[str, bytes], None] = {}  # an ordered set: a name keeps its earlier values
        self._add_or_read(values)

    def add(self, values: Mapping[str, str | Secret]) -> None:
        """Mask these values too. The earlier values of the same names stay masked."""
        self._add_or_read(values)

    def _add_or_read(self, values: Mapping[str, str | Secret] | None) -> None:
        """Mask these values, or else the project's secrets."""
        pairs = _read_project_secrets() if values is None else values.items()
        for name, value in pairs:
            if not isinstance(value, str | Secret):
                raise ArgumentTypeError(
                    f"Expected the value of {name!r} to be a string or a Secret, not {type(value).__name__}"
                )
        with self._adding:
            for name, value in pairs:
                text = value.reveal() if isinstance(value, Secret) else value
                self._values[name, text.encode("utf-8", "surrogatepass")] = None
            # A masker hides one text at a time, and a signal's handler may log while another text is being searched.
            # So each takes one that is free, or a copy, and none waits.
            # The engine of `scan` is not used, because it serves one thread at a time.
            masker = Masker(list_forms_of_pairs(self._values), PurePythonFinder)
            masker.mask_text(b"")  # makes the finder ready, which all share
            self._maskers: tuple[Masker, list[Masker]] = masker, []
            self.sources: dict[str, str] = {}  # names of files in tracebacks, as `errors` shows them

    def text(self, text: str) -> str:
        """Return the text with every secret masked."""
        data = text.encode("utf-8", "surrogatepass")
        clean = self.bytes(data)
        if clean == data:
            return text
        try:
            return clean.decode("utf-8", "surrogatepass")
        except UnicodeDecodeError:  # a value in UTF-16 began within a character
            return clean.decode("utf-8", "replace")

    def within(self, value: Any) -> Any:
        """Return the object with secrets masked in everything that a formatter could print. The original is unchanged.

        Dicts, lists, dataclasses and similar containers are copied. So are exceptions, including their causes and the
        local variables in their tracebacks. Any other object whose text contains a secret is replaced by that text,
        masked. An object that contains no secrets is returned as is.
        """
        collector = TextCollector(self)
        collector(value)
        return ObjectWalk(self)(value) if collector.must_copy or self.finds(collector.texts) else value

    def finds(self, texts: Sequence[str | builtins.bytes]) -> bool:
        """Return whether any of the texts contains a secret. Searching many at once costs little more than one."""
        try:
            data = "\n".join(texts).encode("utf-8", "surrogatepass")  # type: ignore[arg-type]
        except TypeError:
            data = b"\n".join(_to_bytes(text) for text in texts)
        if b"\x1b" in data:  # an escape sequence without an end could hide what follows
            return any(self.bytes(raw) != raw for raw in map(_to_bytes, texts))
        return self.bytes(data) != data

    def bytes(self, data: builtins.bytes) -> builtins.bytes:
        """Return the bytes with every secret masked."""
        first, free = self._maskers
        try:
            masker = free.pop()
        except IndexError:
            masker = copy(first)
        clean = masker.mask_text(data)
        free.append(masker)
        return clean


def _to_bytes(text: str | bytes) -> bytes:
    return text.encode("utf-8", "surrogatepass") if isinstance(text, str) else text
