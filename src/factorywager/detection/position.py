"""`CredentialPosition`: a place in code, a command or a document where a credential is expected.

`KUBERNETES_SECRETS` are the values of a Kubernetes Secret, which are secret by definition, whatever their names are.
"""

import re
from base64 import b64decode
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cached_property
from typing import Final

from .heuristics import Appearance, classify_value
from .tokens import identify_token

_MAX_CONTEXT: Final = 900  # bytes on each side of a mark

# A value in quotation marks, which may be escaped, or without them.
QUOTED: Final = (
    r"(?:\\{0,3}\"(?P<double>[^\s\"\\]{4,200})\\{0,3}\"|\\{0,3}'(?P<single>[^\s'\\]{4,200})\\{0,3}'"
    r"|`(?P<back>[^\s`\\]{4,200})`)"
)
VALUE: Final = rf"(?:{QUOTED}|(?P<bare>[^\s\"'|;&<>()`\\]{{4,200}}))"
_GROUPS: Final = ("double", "single", "back", "bare")
_ARGUMENTS: Final = re.compile(rb"[\"']([^\s\"']{6,200})[\"']")


class CredentialPosition:
    """A pattern for a position where a credential is expected.

    Args:
        what: the position's description in reports.
        marks: literals, one of which occurs at every such position.
        rest: a regular expression for the text after the marker. It captures the value in a group named ``double``,
            ``single``, ``back`` or ``bare``, or several values in ``arguments``. All repetitions are bounded.
        before: a regular expression for the text that ends with the marker. It may capture the value instead.
        min_appearance: how secret-like a value must look to be reported.
    """

    def __init__(
        self,
        what: str,
        marks: tuple[str, ...],
        rest: str,
        *,
        before: str = "",
        min_appearance: Appearance = Appearance.PASSWORD,
    ) -> None:
        self.description = what
        self.marks = marks
        self._after_pattern = rest
        self._before_pattern = before
        self._min_appearance = min_appearance

    @cached_property
    def _expressions(self) -> tuple[re.Pattern[bytes], re.Pattern[bytes] | None]:
        before = re.compile(rf"(?:{self._before_pattern})\Z".encode()) if self._before_pattern else None
        return re.compile(self._after_pattern.encode()), before

    def find_secret_spans(self, data: bytes, end: int) -> Iterator[tuple[int, int]]:
        """The spans of the credentials that belong to the mark that ends at a position."""
        for offset, value in self.iter_candidates(data, end):
            if classify_value(value.decode("utf-8", "replace")) >= self._min_appearance:
                yield offset, offset + len(value)
                return

    def iter_candidates(self, data: bytes, end: int) -> Iterator[tuple[int, bytes]]:
        """Each text that may be the credential, and its position."""
        rest, before = self._expressions
        match = rest.match(data, end, end + _MAX_CONTEXT)
        if match is None:
            return

        if before is not None:
            start = before.search(data, max(0, end - _MAX_CONTEXT), end)
            if start is None:
                return
            match = start if before.groupindex else match

        if "arguments" in match.re.groupindex:
            for argument in _ARGUMENTS.finditer(match["arguments"]):
                yield match.start("arguments") + argument.start(1), argument[1]
            return
        group = next(name for name in _GROUPS if name in match.re.groupindex and match[name] is not None)
        yield match.start(group), match[group].rstrip(b".,:") if group == "bare" else match[group]


def find_mark_ends(marks: Iterable[str], data: bytes) -> Iterator[int]:
    """The end of each occurrence of one of the texts."""
    for mark in marks:
        text = mark.encode()
        offset = data.find(text)
        while offset >= 0:
            yield offset + len(text)
            offset = data.find(text, offset + 1)


_MAX_MANIFEST_CONTEXT: Final = 12_000  # bytes of a document on each side of its kind
_DOCUMENTS: Final = re.compile(rb"(?m)^---")
_DATA: Final = re.compile(rb"(?m)^([ \t]{0,12})[\"']?(?:data|stringData)[\"']?[ \t]{0,3}:[ \t]{0,3}\{?[ \t]{0,3}\r?$")
_MEMBER: Final = re.compile(
    rb"[ \t]{1,24}[\"']?[\w.-]{1,253}[\"']?[ \t]{0,3}:[ \t]{0,3}(?:[|>]-?[ \t]{0,3}\r?\n[ \t]{1,24})?"
    rb"[\"']?([^\s\"',]{6,20000})"
)


class _KubernetesSecret(CredentialPosition):
    def find_secret_spans(self, data: bytes, end: int) -> Iterator[tuple[int, int]]:
        """The values of the manifest whose kind ends at a position."""
        if data[end : end + 1].isalnum():
            return
        first, last = max(0, end - _MAX_MANIFEST_CONTEXT), min(len(data), end + _MAX_MANIFEST_CONTEXT)
        boundaries = [first, last, *(separator.start() for separator in _DOCUMENTS.finditer(data, first, last))]
        first = max(border for border in boundaries if border < end)
        last = min(border for border in boundaries if border >= end)
        for part in _DATA.finditer(data, first, last):
            yield from _values(data, part, last)


def _values(data: bytes, part: re.Match[bytes], last: int) -> Iterator[tuple[int, int]]:
    """Yield the spans of the secret values below ``data:``."""
    offset = part.end() + 1
    while offset < last:
        stop = data.find(b"\n", offset, last) + 1 or last
        line = data[offset:stop]
        if line.strip() and len(line) - len(line.lstrip()) <= len(part[1]):
            return
        member = _MEMBER.match(data, offset, last)
        if member is not None:
            stop = max(stop, member.end())
            if _is_secret(member[1].decode("latin-1")):
                yield member.span(1)
        offset = stop


def _is_secret(text: str) -> bool:
    """Whether a value, which may be in base64, is more than a word or a setting."""
    with suppress(ValueError):  # not base64, not ASCII, or no text within
        text = b64decode(text, validate=True).decode().strip()
    if identify_token(text) is not None:
        return True
    return not any(character.isspace() for character in text) and classify_value(text) >= Appearance.PASSWORD


_KINDS: Final = ("kind: Secret", 'kind: "Secret"', "kind: 'Secret'", '"kind": "Secret"', '"kind":"Secret"')

KUBERNETES_SECRETS: Final = (_KubernetesSecret("value of a Kubernetes Secret", _KINDS, ""),)
