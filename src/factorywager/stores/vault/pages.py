"""Read rows from a damaged SQLite database, which SQLite abandons at the first page that fails authentication. No I/O.

Each page has a Poly1305 tag. With the key, the tag's equation can be solved for the correction, so a short run of
corrupt bytes anywhere in a page is repaired. A page with more damage is read as it is: with ChaCha20 a corrupt byte
does not affect its neighbors, and each value is authenticated separately.

Sources: SQLite's file format (https://sqlite.org/fileformat2.html), RFC 8439, and ``src/cipher_chacha20.c`` of SQLite3
Multiple Ciphers: a page ends with a 16-byte nonce and a 16-byte tag.
"""

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, Final, NamedTuple

lazy from cryptography.hazmat.primitives.ciphers import Cipher
lazy from cryptography.hazmat.primitives.ciphers.algorithms import ChaCha20
lazy from cryptography.hazmat.primitives.poly1305 import Poly1305

if TYPE_CHECKING:
    from factorywager.model.locked import LockedBuffer

PAGE_SIZE: Final = 4096  # bytes; `VaultEngine` leaves SQLite its default
_BLOCK: Final = 16  # bytes of a nonce, of a tag, and of what Poly1305 takes at a time
_USABLE: Final = PAGE_SIZE - 2 * _BLOCK
_PLAINTEXT_BYTES: Final = 24  # bytes of the first page that are not encrypted

_PRIME: Final = (1 << 130) - 5
_CLAMP: Final = 0x0FFFFFFC0FFFFFFC0FFFFFFC0FFFFFFF
_BLOCK_MODULUS: Final = 1 << 8 * _BLOCK
_MAX_BURST_BYTES: Final = 6  # wrong bytes in a row that are repaired; a wrong solution has a chance of 2^-68

# The kinds of pages with rows: the leaves of an index and of a table, and the pages above them.
_INDEX_LEAF_PAGE, _TABLE_LEAF_PAGE, _INTERIOR_PAGE = (10, 13, 2)
# Once in this many pages, a page lists the kinds of those after it (``auto_vacuum``).
_POINTER_MAP_INTERVAL: Final = _USABLE // 5 + 1
_ROOT: Final = 1

type PageRow = tuple[Any, ...]


class DamagedDatabase:
    """Reads a database file page by page, repairing the pages that it can.

    Args:
        read: returns the bytes of a page, by number from 1; fewer, or none, beyond the end of the file.
        count: how many pages the file has.
        key: of the pages.

    Attributes:
        damaged: the numbers of pages that could not be repaired, or are missing; complete once `rows` has ended.
    """

    def __init__(self, read: Callable[[int], bytes], count: int, key: LockedBuffer) -> None:
        self._read = read
        self._key = key
        self.damaged: set[int] = set()
        first = self._page(1)
        # the header's own count shows what was cut off
        declared_count = int.from_bytes(first[28:32], "big") if 1 not in self.damaged else 0
        self.count = max(count, min(declared_count, 1 << 26))
        self._pages_in_file = count

    def rows(self) -> Iterator[PageRow]:
        """Every row that can be read, in no order; after a crash a row may come twice."""
        self.damaged.update(range(self._pages_in_file + 1, self.count + 1))
        for number in range(1, self._pages_in_file + 1):
            if (number - 2) % _POINTER_MAP_INTERVAL:
                yield from self._rows(self._page(number), 100 if number == 1 else 0)

    def may_lack_rows(self, root: int) -> bool:
        """Whether a damaged page belongs to the table that begins at this page, or may belong to it."""
        return any(self._root(number) in (root, None) for number in sorted(self.damaged))

    @property
    def lost_page_count(self) -> int:
        """The number of damaged pages with rows, or with parts of them."""
        return sum(bool((number - 2) % _POINTER_MAP_INTERVAL) for number in self.damaged)

    # --- pages --------------------------------------------------------------------------------

    def _page(self, number: int) -> bytes:
        raw = self._read(number)
        if len(raw) < PAGE_SIZE:
            self.damaged.add(number)
            raw += bytes(PAGE_SIZE - len(raw))
        repaired = repair_page(raw, number, self._key.view)
        if repaired is None:
            self.damaged.add(number)
        return _decrypt_page(repaired or raw, number, self._key.view)

    def _root(self, number: int) -> int | None:
        """The first page of the table that a page belongs to; ``None`` if that is not known."""
        for _ in range(self.count):
            map_page = (number - 2) // _POINTER_MAP_INTERVAL * _POINTER_MAP_INTERVAL + 2
            if number < 3 or map_page == number:
                return None
            offset = 5 * (number - map_page - 1)
            entry = self._page(map_page)[offset : offset + 5]
            if map_page in self.damaged:
                return None
            if entry[0] == _ROOT:
                return number
            number = int.from_bytes(entry[1:], "big")
        return None

    # --- rows ---------------------------------------------------------------------------------

    def _rows(self, page: bytes, start: int) -> Iterator[PageRow]:
        kind = page[start]
        if kind not in (_INDEX_LEAF_PAGE, _TABLE_LEAF_PAGE, _INTERIOR_PAGE):
            return
        first = start + (12 if kind == _INTERIOR_PAGE else 8)
        for offset in range(first, first + 2 * int.from_bytes(page[start + 3 : start + 5], "big"), 2):
            try:
                yield _parse_record(self._payload(page, int.from_bytes(page[offset : offset + 2], "big"), kind))
            except IndexError, ValueError, KeyError, OverflowError:  # damaged
                continue

    def _payload(self, page: bytes, offset: int, kind: int) -> bytes:
        """Return one row's bytes, including those in overflow pages."""
        size, offset = _read_varint(page, offset + (4 if kind == _INTERIOR_PAGE else 0))
        if kind == _TABLE_LEAF_PAGE:
            _, offset = _read_varint(page, offset)
        max_local = _USABLE - 35 if kind == _TABLE_LEAF_PAGE else (_USABLE - 12) * 64 // 255 - 23
        if size <= max_local:
            return _slice_page(page, offset, size)

        min_local = (_USABLE - 12) * 32 // 255 - 23
        local_size = min_local + (size - min_local) % (_USABLE - 4)
        if local_size > max_local:
            local_size = min_local
        if size > self.count * _USABLE:
            raise ValueError

        parts = [_slice_page(page, offset, local_size)]
        next_page = int.from_bytes(_slice_page(page, offset + local_size, 4), "big")
        left = size - local_size
        while left > 0:
            if not 2 < next_page <= self._pages_in_file:
                raise ValueError
            overflow = self._page(next_page)
            next_page = int.from_bytes(overflow[:4], "big")
            parts.append(overflow[4 : 4 + min(left, _USABLE - 4)])
            left -= len(parts[-1])
        return b"".join(parts)


def _slice_page(page: bytes, offset: int, size: int) -> bytes:
    if offset + size > _USABLE:
        raise ValueError
    return page[offset : offset + size]


def _read_varint(data: bytes, offset: int) -> tuple[int, int]:
    """A number of variable length, and where it ends."""
    number = 0
    for index in range(8):
        byte = data[offset + index]
        number = number << 7 | byte & 0x7F
        if byte < 0x80:
            return number, offset + index + 1
    return number << 8 | data[offset + 8], offset + 9


def _parse_record(data: bytes) -> PageRow:
    end, offset = _read_varint(data, 0)
    start = end
    row: list[Any] = []
    while offset < end:
        kind, offset = _read_varint(data, offset)
        if kind in (0, 8, 9):
            row.append(None if kind == 0 else kind - 8)
            continue

        size = (kind - 12) // 2 if kind >= 12 else {1: 1, 2: 2, 3: 3, 4: 4, 5: 6, 6: 8}[kind]
        raw = data[start : start + size]
        if len(raw) != size:
            raise ValueError
        start += size
        row.append(int.from_bytes(raw, "big", signed=True) if kind < 12 else raw.decode() if kind % 2 else raw)
    return tuple(row)


# --- the cipher ---------------------------------------------------------------------------------


class _PageKeys(NamedTuple):
    """The keys of one page."""

    tag: bytes
    stream: bytes
    nonce: bytes


def _derive_page_keys(nonce: bytes, number: int, key: bytes | memoryview) -> _PageKeys:
    counter = int.from_bytes(nonce[12:], "little") ^ number
    keystream = _stream(key, counter, nonce, bytes(64))
    return _PageKeys(keystream[:32], keystream[32:], (counter + 1 & 0xFFFFFFFF).to_bytes(4, "little") + nonce[:12])


def _stream(key: bytes | memoryview, counter: int, nonce: bytes, data: bytes) -> bytes:
    return Cipher(ChaCha20(bytes(key), counter.to_bytes(4, "little") + nonce[:12]), None).encryptor().update(data)


def _decrypt_page(raw: bytes, number: int, key: memoryview) -> bytes:
    keys = _derive_page_keys(raw[_USABLE:-_BLOCK], number, key)
    start = _PLAINTEXT_BYTES if number == 1 else 0
    counter = int.from_bytes(keys.nonce[:4], "little")
    return raw[:start] + _stream(keys.stream, counter, keys.nonce[4:], raw[start:_USABLE])


def repair_page(raw: bytes, number: int, key: memoryview, *, guess_nonce: bool = True) -> bytes | None:
    """A page as it was written; ``None`` if more is wrong than can be repaired.

    Args:
        number: the page's, from 1.
        key: of all pages.
        guess_nonce: whether to try the 4,096 nonces that differ in one byte, which takes far longer than all the rest.
    """
    text, tag = raw[:-_BLOCK], int.from_bytes(raw[-_BLOCK:], "little")
    keys = _derive_page_keys(text[_USABLE:], number, key)
    if Poly1305.generate_tag(keys.tag, text) == raw[-_BLOCK:]:
        return raw
    factor = int.from_bytes(keys.tag[:_BLOCK], "little") & _CLAMP
    added = int.from_bytes(keys.tag[_BLOCK:], "little")
    blocks = [
        int.from_bytes(text[offset : offset + _BLOCK], "little") + _BLOCK_MODULUS
        for offset in range(0, len(text), _BLOCK)
    ]
    total = 0
    for block in blocks:
        total = (total + block) * factor % _PRIME
    expected_tag = (total + added) % _BLOCK_MODULUS
    if _is_burst(expected_tag ^ tag):
        return text + expected_tag.to_bytes(_BLOCK, "little")
    inverse = pow(factor, -1, _PRIME)
    for wanted in range((tag - added) % _BLOCK_MODULUS, _PRIME, _BLOCK_MODULUS):  # a tag has lost the highest bits
        change = (wanted - total) % _PRIME
        for offset in range(len(blocks) - 1, -1, -1):
            change = change * inverse % _PRIME
            block = (blocks[offset] + change) % _PRIME
            if block >> 8 * _BLOCK == 1 and _is_burst(block ^ blocks[offset]):
                repaired = (block - _BLOCK_MODULUS).to_bytes(_BLOCK, "little")
                return raw[: offset * _BLOCK] + repaired + raw[(offset + 1) * _BLOCK :]
    return _guess_nonce(text, raw[-_BLOCK:], number, key) if guess_nonce else None


def _is_burst(change: int) -> bool:
    """Return whether all changed bits are within `_MAX_BURST_BYTES` consecutive bytes."""
    lowest = (change & -change).bit_length() - 1
    return change.bit_length() - 1 >> 3 < (lowest >> 3) + _MAX_BURST_BYTES


def _guess_nonce(text: bytes, tag: bytes, number: int, key: memoryview) -> bytes | None:
    """Repair one wrong byte in a page's nonce by trying every value, because everything else depends on the nonce."""
    if not any(tag):  # never written, or cut off
        return None
    for offset in range(_USABLE, len(text)):
        for byte in range(256):
            candidate = text[:offset] + bytes((byte,)) + text[offset + 1 :]
            if Poly1305.generate_tag(_derive_page_keys(candidate[_USABLE:], number, key).tag, candidate) == tag:
                return candidate + tag
    return None
