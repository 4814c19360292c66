"""Replaces values that a server repeats in a response with their placeholders, even across chunks."""

import json
import re
from collections.abc import Mapping
from typing import Final
from urllib.parse import quote

from factorywager.addons.broker.credential import BrokerCredential
from factorywager.addons.broker.placeholders.parts import PATH, USER
from factorywager.addons.broker.placeholders.substitution import list_substitutions
from factorywager.matching.escaped_keys import list_readings

_MIN_SECRET_BYTES: Final = 8  # a shorter value appears in many responses by chance
_MIN_ID_BYTES: Final = 16  # bytes; a shorter user name or path segment is likely an ordinary word


def build_replacements(credential: BrokerCredential) -> dict[bytes, bytes]:
    """Map the forms in which a server may echo a value (raw, URL-encoded, JSON) to the placeholder."""
    replacements: dict[bytes, bytes] = {}
    for substitution in list_substitutions(credential.placeholder):
        value = substitution.read_value(credential) or b""
        if substitution.place != USER or len(value) >= _MIN_ID_BYTES:
            for reading in list_readings(value):
                replacements |= _list_encodings(reading, substitution.text)
        if substitution.place == PATH:  # Discord's answers have a webhook's token as a field of its own
            pairs = [*zip(value.split(b"/"), substitution.text.split(b"/"), strict=False)]
            for segment, other in [pair for pair in pairs if len(pair[0]) >= _MIN_ID_BYTES] or pairs[-1:]:
                replacements |= _list_encodings(segment, other)
    return replacements


def _list_encodings(value: bytes, placeholder: bytes) -> dict[bytes, bytes]:
    if len(value) < _MIN_SECRET_BYTES:
        return {}
    return {
        _escape_json(value): _escape_json(placeholder),
        (in_url := quote(value, safe="").encode()): _escape_url(placeholder, len(in_url)),
        value: placeholder,
    }


def _escape_url(text: bytes, length: int) -> bytes:
    """URL-encode a text, escaping extra characters if that reaches the required length."""
    split = len(text) - max(length - len(quote(text, safe="")), 0) // 2
    return quote(text[:split], safe="").encode() + b"".join(b"%%%02X" % byte for byte in text[split:])


def _escape_json(text: bytes) -> bytes:
    return json.dumps(text.decode(errors="surrogateescape"), ensure_ascii=False)[1:-1].encode(errors="surrogateescape")


class ResponseMasker:
    """Replaces secret values with placeholders in a streamed response.

    Trailing bytes that could be the start of a value are held until more data arrives, except for a prefix that the
    value shares with its placeholder, such as the issuer's.

    Args:
        sent: maps each text to its replacement.

    Attributes:
        keeps_length: whether the response keeps its length.
    """

    def __init__(self, sent: Mapping[bytes, bytes]) -> None:
        self._replacements = sent
        self._texts = sorted(sent, key=len, reverse=True)
        self._any = re.compile(b"|".join(map(re.escape, self._texts)))
        self._held = b""
        self._written = 0  # of the held bytes
        self.keeps_length = all(len(text) == len(other) for text, other in sent.items())

    def mask(self, text: bytes) -> bytes:
        """Mask a complete text."""
        return self._any.sub(lambda match: self._replacements[match[0]], text)

    def feed(self, data: bytes) -> bytes:
        """Take the next bytes of the response body, and return those that are safe to forward."""
        data = self._held + data
        pieces: list[bytes] = []
        offset = 0
        while True:
            partial_start = self._find_partial_match(data, offset)
            match = self._any.search(data, offset) if any(text in data for text in self._texts) else None
            if match is None or match.start() >= partial_start:
                break
            pieces += data[offset : match.start()], self._replacements[match[0]]
            offset = match.end()

        self._held = data[partial_start:]
        certain = self._count_safe_bytes()
        passed = b"".join((*pieces, data[offset:partial_start], self._held[:certain]))[self._written :]
        self._written = certain
        return passed

    def end(self) -> bytes:
        """The rest of the body."""
        rest = self.mask(self._held)[self._written :]
        self._held, self._written = b"", 0
        return rest

    def _find_partial_match(self, data: bytes, since: int) -> int:
        """Return the first position from which the rest of the data is a proper prefix of a masked text."""
        first = len(data)
        for text in self._texts:
            start = max(since, len(data) - len(text) + 1)
            while (start := data.find(text[:1], start, first)) >= 0:
                if text.startswith(data[start:]):
                    first = start
                    break
                start += 1
        return first

    def _count_safe_bytes(self) -> int:
        """Return how many buffered bytes can be forwarded, whatever follows."""
        buffered, certain, offset = self._held, len(self._held), 0
        while offset < certain:
            for text in self._texts:
                if text.startswith(buffered[offset:]) or buffered.startswith(text, offset):
                    certain = min(certain, offset + _count_common_prefix(text, self._replacements[text]))
            offset += 1
        return certain


class GrpcResponseMasker(ResponseMasker):
    """A masker for gRPC, whose messages are length-prefixed, so the end of one is not held back for the next."""

    _BEFORE: Final = 5  # bytes: whether it is compressed, and its length

    def __init__(self, sent: Mapping[bytes, bytes]) -> None:
        super().__init__(sent)
        self._before = b""
        self._left = 0  # bytes of a message

    def feed(self, data: bytes) -> bytes:
        pieces: list[bytes] = []
        offset = 0
        while offset < len(data):
            if self._left:
                part = data[offset : offset + self._left]
                self._left -= len(part)
                pieces.append(super().feed(part))
                if not self._left:
                    pieces.append(super().end())
            else:
                part = data[offset : offset + self._BEFORE - len(self._before)]
                self._before += part
                pieces.append(part)
                if len(self._before) == self._BEFORE:
                    self._left = int.from_bytes(self._before[1:])
                    self._before = b""
            offset += len(part)
        return b"".join(pieces)


def _count_common_prefix(one: bytes, other: bytes) -> int:
    """Return the length of the common prefix."""
    return next(
        (index for index, (a, b) in enumerate(zip(one, other, strict=False)) if a != b), min(len(one), len(other))
    )
