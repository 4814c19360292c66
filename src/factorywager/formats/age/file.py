"""The age file format: a header with the file key encrypted to each recipient, then the payload in 64 KiB chunks."""

import hmac
import io
import os
import re
from collections.abc import Callable, Iterator, Sequence
from typing import Final

lazy from cryptography.exceptions import InvalidTag
lazy from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from factorywager.errors import ArgumentValueError, AuthenticationError, CorruptError, LockedError, UnavailableError

from .keys import KEY_BYTES, Identity, PluginUnwrapper, Recipient, Stanza, decode_base64, derive_key, encode_base64

MAX_HEADER_SIZE: Final = 1 << 20  # bytes; a recipient takes 100, or 400 to 2,800 if it is an RSA key
VERSION_LINE: Final = "age-encryption.org/v1"

_ARGUMENTS: Final = {"X25519": 2, "scrypt": 3, "ssh-ed25519": 3, "ssh-rsa": 2}  # the first one is the type
_COLUMNS: Final = 64
_NONCE_BYTES: Final = 16
_CHUNK: Final = 1 << 16
_TAG: Final = 16


class AgeEncryptor:
    """Encrypts an age file as a stream.

    Attributes:
        header: the beginning of the file.
        key: the file key, which decrypts the file without any recipient's private key.
    """

    def __init__(self, recipients: Sequence[Recipient]) -> None:
        self.key = os.urandom(KEY_BYTES)
        nonce = os.urandom(_NONCE_BYTES)
        stanzas: list[Stanza] = []
        for recipient in recipients:
            wrapped = recipient.wrap(self.key)
            if isinstance(wrapped, list):
                stanzas.extend(wrapped)
            else:
                stanzas.append(wrapped)
        self.header = _encode_header(stanzas, self.key) + nonce
        if len(self.header) > MAX_HEADER_SIZE:
            raise ArgumentValueError(f"too many recipients: {len(recipients):,}", hint="encrypt to fewer keys")
        self._chunks = _ChunkCipher(self.key, nonce)
        self._pending = bytearray()

    def update(self, data: bytes) -> Iterator[bytes]:
        """The next pieces of the file; they may lag behind by a chunk, because the last one is marked."""
        view, offset = memoryview(data), _CHUNK - len(self._pending)
        if len(data) <= offset:
            self._pending += data
            return
        yield self._chunks.seal(self._pending + view[:offset])
        while len(data) - offset > _CHUNK:
            yield self._chunks.seal(view[offset : offset + _CHUNK])
            offset += _CHUNK
        self._pending = bytearray(view[offset:])

    def finalize(self) -> bytes:
        """The last chunk."""
        return self._chunks.seal(self._pending, last=True)


def parse_header(data: bytes) -> tuple[list[Stanza], int]:
    """The stanzas at a file's beginning, and where the rest of the file begins.

    Raises:
        CorruptError: it does not begin like a file of age, or its header is damaged.
    """
    lines = data.split(b"\n--- ", 1)[0].split(b"\n")
    mac_line_start = sum(len(line) + 1 for line in lines)
    stanzas: list[Stanza] = []
    try:
        mark, mac = data[mac_line_start : mac_line_start + 4], data[mac_line_start + 4 : mac_line_start + 47].decode()
        if (
            lines[0].decode() != VERSION_LINE
            or mark != b"--- "
            or data[mac_line_start + 47 : mac_line_start + 48] != b"\n"
        ):
            raise ValueError("form")
        decode_base64(mac, 32)
        rest = iter([line.decode() for line in lines[1:]])
        for line in rest:
            _, *arguments = line.split(" ")
            body = ""
            while len(part := next(rest)) == _COLUMNS:
                body += part
            if not re.fullmatch(r"->( [!-~]+)+", line) or len(part) > _COLUMNS:
                raise ValueError("stanza")
            stanzas.append(Stanza(tuple(arguments), decode_base64(body + part)))
        if not stanzas:
            raise ValueError("recipients")
    except ValueError, StopIteration:
        raise CorruptError("not an age-encrypted file") from None

    for kind, *others in (stanza.arguments for stanza in stanzas):
        if _ARGUMENTS.get(kind) not in (None, 1 + len(others)):
            raise CorruptError(f"the header is damaged: invalid {kind} recipient")
        if kind == "scrypt" and len(stanzas) > 1:
            raise CorruptError("the header is damaged: a passphrase must be the only recipient")
    return stanzas, mac_line_start + 48


def unwrap_file_key(data: bytes, identities: Sequence[Identity | PluginUnwrapper]) -> bytes:
    """The file's key.

    Args:
        data: the file's beginning, at most `MAX_HEADER_SIZE` bytes.

    Raises:
        AuthenticationError: none of the identities decrypts the file.
        CorruptError: the header is damaged.
        UnavailableError, LockedError: no identity decrypts it, and a plugin could not be tried.
    """
    stanzas, end = parse_header(data)

    failures: list[Exception] = []
    for identity in sorted(identities, key=lambda candidate: isinstance(candidate, PluginUnwrapper)):
        if isinstance(identity, PluginUnwrapper):
            try:
                key = identity.unwrap_any(stanzas)
            except (UnavailableError, LockedError) as error:  # another device may be at hand
                failures.append(error)
                continue
        else:
            key = next(filter(None, map(identity.unwrap, stanzas)), None)

        if key is not None:
            if _encode_header(stanzas, key) != data[:end]:
                raise CorruptError("the header is damaged")
            return key
    raise next(iter(failures), AuthenticationError("the file is encrypted to a different key"))


def encrypt(data: bytes, recipients: Sequence[Recipient]) -> bytes:
    """Return a small file with these contents."""
    encryptor = AgeEncryptor(recipients)
    return b"".join([encryptor.header, *encryptor.update(data), encryptor.finalize()])


def decrypt(data: bytes, identities: Sequence[Identity | PluginUnwrapper]) -> bytes:
    """Return the contents of a small file; raises what `unwrap_file_key` and `decrypt_chunks` do."""
    return b"".join(decrypt_chunks(io.BytesIO(data[parse_header(data)[1] :]).read, unwrap_file_key(data, identities)))


def decrypt_chunks(read: Callable[[int], bytes], key: bytes) -> Iterator[bytes]:
    """The contents of a file, piece by piece.

    Args:
        read: returns the next bytes after the header, as many as asked for, or fewer at the file's end.
        key: the file key.

    Raises:
        CorruptError: a piece is damaged, or the end is missing; what came before it was right.
    """
    nonce = read(_NONCE_BYTES)
    if len(nonce) != _NONCE_BYTES:
        raise CorruptError("the file is truncated")
    chunks = _ChunkCipher(key, nonce)
    chunk, is_first = read(_CHUNK + _TAG), True
    while True:
        following = read(_CHUNK + _TAG)
        text = chunks.open(chunk, last=not following)
        if not text and not is_first:
            raise CorruptError("the file's last chunk is empty")
        yield text
        if not following:
            return
        chunk, is_first = following, False


class _ChunkCipher:
    """Encrypts or decrypts the chunks of one file, in order."""

    def __init__(self, key: bytes, nonce: bytes) -> None:
        self._cipher = ChaCha20Poly1305(derive_key(key, nonce, b"payload"))
        self._number = 0

    def seal(self, text: bytes | bytearray | memoryview, *, last: bool = False) -> bytes:
        return self._cipher.encrypt(self._nonce(last), text, None)

    def open(self, ciphertext: bytes, *, last: bool) -> bytes:
        try:
            return self._cipher.decrypt(self._nonce(last), ciphertext, None)
        except InvalidTag:
            raise CorruptError("the file is damaged or truncated") from None

    def _nonce(self, last: bool) -> bytes:
        number, self._number = self._number, self._number + 1
        return number.to_bytes(11) + bytes([last])


def encode_stanza(stanza: Stanza) -> str:
    """Return the lines of a stanza, as in a header or a message to a plugin."""
    body = encode_base64(stanza.body)
    lines = [body[offset : offset + _COLUMNS] for offset in range(0, len(body) + 1, _COLUMNS)]
    return "\n".join([" ".join(("->", *stanza.arguments)), *lines, ""])


def _encode_header(stanzas: Sequence[Stanza], key: bytes) -> bytes:
    text = f"{VERSION_LINE}\n{''.join(map(encode_stanza, stanzas))}---".encode()
    return text + b" " + encode_base64(hmac.digest(derive_key(key, b"", b"header"), text, "sha256")).encode() + b"\n"
