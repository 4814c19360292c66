"""Encode and decode the lines of the audit log.

::

    {"n":17,"t":1766215703123456,"op":"get","who":"5be0c1d2","store":"vault","end":"ok","us":21,"of":"q3Jt…","code":"…"}

``of`` names the entries and is encrypted: like the vault, the log's files reveal no names. With ``--clear-names``, it
is a plain object. ``code`` is a keyed BLAKE2b over the file's bytes from the previous record's code up to this member,
so each record authenticates all earlier ones.
"""

from binascii import Error, a2b_base64, b2a_base64
from collections.abc import Mapping, Sequence
from hashlib import blake2b, shake_256
from json import JSONEncoder, loads
from typing import Any, Final

from factorywager.model.named_tuple import NamedTuple

from .ratchet import KEY_BYTES, RatchetStep, derive_key_batch

MAC_HEX_LENGTH: Final = 32  # of its hexadecimal digits: 128 bits, as a code of GCM or Poly1305
INITIAL_MAC: Final = b"0" * MAC_HEX_LENGTH  # precedes record 0

BEFORE_MAC: Final = b',"code":"'
AFTER_MAC: Final = b'"}'
DIGEST_BYTES: Final = MAC_HEX_LENGTH // 2

MAC_SLICE: Final = slice(-MAC_HEX_LENGTH - len(AFTER_MAC), -len(AFTER_MAC))  # where a line has it
_HEAD_END: Final = MAC_SLICE.start - len(BEFORE_MAC)

_json: Final = JSONEncoder(separators=(",", ":")).encode

_BLOCK: Final = 32  # bytes: an encrypted text has a multiple of them, so that its length says little about a name


class RecordDraft(NamedTuple):
    """The contents of a new record, as JSON; see `draft_record`.

    Attributes:
        op: the operation: a verb of the library, or something that is done to the log itself.
        members: the record's other JSON members, each preceded by a comma.
        subject: an object with the names of the entries, and other members that may name them; encrypted.
    """

    op: str
    members: str = ""
    subject: str | None = None


def draft_record(op: str, members: Mapping[str, Any], of: Mapping[str, Any] | None = None) -> RecordDraft:
    """A draft of texts, numbers, and lists and mappings of these."""
    text = _json(members)[1:-1]
    return RecordDraft(op, f",{text}" if text else "", None if of is None else _json(of))


class LogRecord(NamedTuple):
    """The contents of a record.

    Attributes:
        number: its position in the log.
        time: microseconds since 1970, by the writer's clock.
        op: see `RecordDraft`.
        members: all of its members; ``of`` is in the clear, or missing if it cannot be decrypted.
    """

    number: int
    time: int
    op: str
    members: Mapping[str, Any]


def encode_record(draft: RecordDraft, step: RatchetStep, previous_mac: bytes, time: int, *, clear_names: bool) -> bytes:
    """A record's line, without its line break.

    Args:
        previous_mac: the code of the record before.
        time: microseconds since 1970.
        clear_names: do not encrypt ``of``.
    """
    number, _, keys = step
    key = keys[:KEY_BYTES]
    op, members, subject = draft
    if subject is None:
        subject_member = ""
    elif clear_names:
        subject_member = f',"of":{subject}'
    else:
        subject_member = f',"of":"{_encrypt_names(subject, key, time)}"'
    head = f'{{"n":{number},"t":{time},"op":"{op}"{members}{subject_member}'.encode()
    return head + BEFORE_MAC + _compute_mac(key, previous_mac, head) + AFTER_MAC


def _compute_mac(key: bytes, previous_mac: bytes, head: bytes) -> bytes:
    """The code of a record.

    Args:
        previous_mac: the code of the record before it.
        head: the line up to the code.
    """
    between = previous_mac + AFTER_MAC + b"\n"
    return blake2b(between + head, key=key, digest_size=DIGEST_BYTES).hexdigest().encode()


def verify_lines(
    lines: Sequence[bytes], start: int, step: RatchetStep, previous_mac: bytes
) -> tuple[int, RatchetStep, bytes]:
    """Find the first line, from ``start`` on, that is not the record that must be there.

    Args:
        lines: without their line breaks.
        step: the keys of the record at ``start``.
        previous_mac: the code of the record before it.

    Returns:
        Its index, or the number of lines; the keys of that record; the code of the record before it.
    """
    number, seed, keys = step
    index = start
    remaining_lines = lines[start:] if start else lines
    for line in remaining_lines:
        code = _compute_mac(keys[:KEY_BYTES], previous_mac, line[:_HEAD_END])
        if line[_HEAD_END:] != BEFORE_MAC + code + AFTER_MAC:
            break
        previous_mac = code
        index += 1
        keys = keys[KEY_BYTES:]
        if not keys:
            seed, keys = derive_key_batch(seed)
    return index, RatchetStep(number + index - start, seed, keys), previous_mac


def peek_number(line: bytes) -> int | None:
    """The number that a line claims, without reading the rest."""
    digits = line[5 : line.find(b",", 5, 26)] if line.startswith(b'{"n":') else b""
    return int(digits) if digits.isdigit() else None


def peek_time(line: bytes) -> int:
    """The time that a line claims, in microseconds since 1970, without reading the rest; 0 if it has none."""
    start = line.find(b',"t":', 5, 31) + 5
    digits = line[start : line.find(b",", start, start + 20)]
    return int(digits) if digits.isdigit() else 0


def decode_record(line: bytes, step: RatchetStep | None) -> LogRecord | None:
    """The record in a line; ``None`` if it is not one.

    Args:
        step: the keys of its number; without them, what is encrypted is left out.
    """
    try:
        members = loads(line)
        number, time, op = members["n"], members["t"], members["op"]
    except ValueError, TypeError, KeyError, RecursionError:
        return None
    if type(number) is not int or type(time) is not int or not isinstance(op, str):
        return None

    encrypted = members.get("of")
    if isinstance(encrypted, str):
        subject = None if step is None else _decrypt_names(encrypted, step.key, time)
        if subject is None:
            del members["of"]
        else:
            members["of"] = subject
    return LogRecord(number, time, op, members)


def _encrypt_names(text: str, key: bytes, time: int) -> str:
    """Encrypt under a record's own key, which encrypts nothing else.

    The time is in it because a writer that was killed in the middle of a line leaves its key to the next one.
    """
    raw = text.encode()
    raw = raw.ljust(-len(raw) % _BLOCK + len(raw))  # JSON allows white space at its end
    return b2a_base64(_xor_keystream(raw, key, time), newline=False).decode()


def _decrypt_names(encrypted: str, key: bytes, time: int) -> Mapping[str, Any] | None:
    try:
        subject = loads(_xor_keystream(a2b_base64(encrypted, strict_mode=True), key, time))
    except Error, ValueError, OverflowError, RecursionError:  # OverflowError: no writer has such a time
        return None
    return subject if isinstance(subject, dict) else None


def _xor_keystream(data: bytes, key: bytes, time: int) -> bytes:
    """Add the key stream of SHAKE256 (FIPS 202) over the key and the time, which is 8 bytes, so that none is two."""
    stream = shake_256(b"names" + key + time.to_bytes(8)).digest(len(data))
    return (int.from_bytes(data) ^ int.from_bytes(stream)).to_bytes(len(data))
