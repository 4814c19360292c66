"""The vault's formats: its header, its keys, and the encryption of one value into one row.  No I/O.

The header is text, so that a person can see which key opens the vault::

    factorywager-vault 1
    vault 6f0c…            identity; stays the same when the vault is rekeyed
    generation 9be1…       names the database file and its companions; new with every key
    mode passphrase        key-file, passphrase or sealed
    argon2id 65536 3 4 …   memory in KiB, passes, lanes, salt   (passphrase)
    key-file …             a name in the same directory, or an absolute path   (key-file)
    wrapped …              nonce and AES-256-GCM of the master key; AAD: every line above
    check …                SHA-256 of every line above, to distinguish damage from a wrong key

``vault-GENERATION.copy`` repeats it.  After the text it has what opens the wrapped master key if the key itself is
lost, and the SHA-256 of all that, as bytes.

HKDF-SHA256 (RFC 5869) derives two keys from one 32-byte master key.  The engine keeps the database's key in ordinary
memory; an attacker who finds it there still cannot open the values.
"""

import os
from enum import StrEnum

lazy from cryptography.exceptions import InvalidTag
lazy from cryptography.hazmat.primitives.hashes import SHA256, Hash
lazy from cryptography.hazmat.primitives.kdf.argon2 import Argon2id
lazy from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from factorywager.errors import CorruptError
from factorywager.model import Ref
from factorywager.model.locked import LockedBuffer
from factorywager.model.named_tuple import NamedTuple
from factorywager.stores.cipher import import_aesgcm
lazy from factorywager.model.stored_format import StoredFormat

STORE = "vault"  # as `--store` and errors spell it
FORMAT = 1  # of the header, and of how values are encrypted
KEY_BYTES = 32
# This ends the names of keys that a vault derives instead of storing: see `ValueCipher.derive_records_key`.
RECORDS_KEY_NAME = "records"
_NONCE_BYTES = 12
_TAG_BYTES = 16
_MAGIC = "factorywager-vault"
_CHECK_BYTES = 32
MAX_HEADER_SIZE = 16 * 1024  # bytes

# OpenSSL computes several lanes on a pool of threads: two derivations at once then deadlock (seen with OpenSSL 4.0 on
# two cores), and the pool does not survive a fork.
_LANES = 1

_FILE_EXTENSIONS = ("db", "db-journal", "key", "copy", "header")


class Mode(StrEnum):
    """Where the key that decrypts the master key comes from."""

    KEY_FILE = "key-file"
    PASSPHRASE = "passphrase"  # noqa: S105 - its name
    SEALED = "sealed"


class Argon2Cost(NamedTuple):
    """The cost of one guess at a passphrase: RFC 9106's second recommended choice, except for its lanes."""

    memory: int = 64 * 1024  # KiB
    passes: int = 3

    @property
    def is_acceptable(self) -> bool:
        """Whether a header may ask for it: at most eight times what this version writes, in memory and in work.

        A forged header must take neither all memory nor minutes.
        """
        written = Argon2Cost()
        return (
            8 <= self.memory <= 8 * written.memory
            and self.passes >= 1
            and self.memory * self.passes <= 8 * written.memory * written.passes
            and self.passes <= 8 * written.passes
        )


class VaultHeader(NamedTuple):
    """The contents of ``vault.header``.

    Attributes:
        vault, generation: 32 hexadecimal digits each.
        key_file: key-file mode: a name inside the vault's directory, or an absolute path.
        cost, salt: passphrase mode.
        wrapped: the master key, encrypted under the key that the mode provides.
    """

    vault: str
    generation: str
    mode: Mode
    key_file: str = ""
    cost: Argon2Cost = Argon2Cost()
    salt: bytes = b""
    wrapped: bytes = b""

    @property
    def database(self) -> str:
        """The database's file name."""
        return f"vault-{self.generation}.db"

    @property
    def key_entry_name(self) -> str:
        """The name of the sealed mode's entry in the OS store."""
        return f"{self.vault}-{self.generation}"


# --- the header -------------------------------------------------------------------------------


def encode_header(header: VaultHeader) -> bytes:
    """The header's file contents."""
    text = _build_associated_data(header) + f"wrapped {header.wrapped.hex()}\n".encode()
    return text + b"check " + _sha256(text).hex().encode() + b"\n"


def decode_header(data: bytes) -> VaultHeader:
    """The header in ``data``.

    Raises:
        CorruptError: it is damaged, or not a header.
        UnavailableError: a later version wrote it.
    """
    try:
        return _decode_header(data)
    except ValueError, KeyError, CorruptError:
        raise CorruptError(
            "the vault's header is damaged",
            hint="restore vault.header from a copy of the vault's directory; if you have none, run `fw store repair "
            "--start-anew` to set the old files aside and start an empty vault",
            store=STORE,
        ) from None


def _decode_header(data: bytes) -> VaultHeader:
    body, _, check = data.rpartition(b"check ")
    if check != _sha256(body).hex().encode() + b"\n":
        raise ValueError("check")
    lines = body.decode("utf-8", "surrogateescape").split("\n")
    fields = dict(line.split(" ", 1) for line in lines[:-1])
    number = int(fields[_MAGIC])
    if number != FORMAT:
        StoredFormat("vault.header", FORMAT).check_version(number, STORE)
    mode = Mode(fields.get("mode", ""))
    header = VaultHeader(fields.get("vault", ""), fields.get("generation", ""), mode)
    header = header._replace(wrapped=bytes.fromhex(fields.get("wrapped", "")))
    if mode is Mode.KEY_FILE:
        header = header._replace(key_file=fields.get("key-file", ""))
    elif mode is Mode.PASSPHRASE:
        memory, passes, _lanes, salt = fields.get("argon2id", "").split(" ")
        cost = Argon2Cost(int(memory), int(passes))
        header = header._replace(cost=cost, salt=bytes.fromhex(salt))
        if not cost.is_acceptable:
            raise ValueError("cost")
    if not (_is_identity(header.vault) and _is_identity(header.generation)):
        raise ValueError("identity")
    if len(header.wrapped) != _NONCE_BYTES + KEY_BYTES + _TAG_BYTES or encode_header(header) != data:
        raise ValueError("form")
    return header


def _build_associated_data(header: VaultHeader) -> bytes:
    """The lines that the wrapped master key is bound to."""
    lines = [
        f"{_MAGIC} {FORMAT}",
        f"vault {header.vault}",
        f"generation {header.generation}",
        f"mode {header.mode.value}",
    ]
    if header.mode is Mode.KEY_FILE:
        lines.append(f"key-file {header.key_file}")
    elif header.mode is Mode.PASSPHRASE:
        memory, passes = header.cost
        lines.append(f"argon2id {memory} {passes} {_LANES} {header.salt.hex()}")
    # surrogates: on Unix a path is bytes, in any encoding
    return "".join(f"{line}\n" for line in lines).encode("utf-8", "surrogateescape")


def fingerprint(header: VaultHeader) -> bytes:
    """The SHA-256 of a header, which changes with every line of it."""
    return _sha256(encode_header(header))


def _is_identity(text: str) -> bool:
    return len(text) == 32 and not text.strip("0123456789abcdef")


def new_identity() -> str:
    """A fresh `VaultHeader.vault` or `VaultHeader.generation`."""
    return os.urandom(16).hex()


def _sha256(data: bytes | memoryview) -> bytes:
    digest = Hash(SHA256())
    digest.update(data)
    return digest.finalize()


def encode_copy(header: VaultHeader, spare: memoryview) -> LockedBuffer:
    """The contents of the header's copy.

    Args:
        spare: what opens the wrapped master key besides its key: see `stores.vault.header_copies`.
    """
    text = encode_header(header)
    copy = LockedBuffer(len(text) + len(spare) + _CHECK_BYTES)
    end = len(copy.view) - _CHECK_BYTES
    copy.view[: len(text)] = text
    copy.view[len(text) : end] = spare
    copy.view[end:] = _sha256(copy.view[:end])
    return copy


def decode_copy(copy: LockedBuffer) -> VaultHeader:
    """The header in a copy; the buffer then has only what follows the header.

    Raises:
        CorruptError: it is damaged.
        UnavailableError: a later version wrote it.
    """
    view = copy.view
    end = len(view) - _CHECK_BYTES
    text = bytes(view[: min(end, MAX_HEADER_SIZE)]) if _sha256(view[:end]) == view[end:] else b""
    # no line has a line break in it, so this is the last one
    size = text.find(b"\n", text.find(b"\ncheck ") + 1) + 1
    header = decode_header(text[:size])
    copy.narrow(size, end)
    return header


# --- keys -------------------------------------------------------------------------------------


def random_key() -> LockedBuffer:
    """A new 32-byte key, made in locked memory."""
    key = LockedBuffer(KEY_BYTES)
    key.view[:] = os.urandom(KEY_BYTES)
    return key


def encode_hex_key(key: LockedBuffer) -> LockedBuffer:
    """A key as stores keep it: hexadecimal digits."""
    digits = LockedBuffer(2 * KEY_BYTES)
    for index, byte in enumerate(key.view):
        digits.view[2 * index : 2 * index + 2] = b"%02x" % byte
    return digits


def decode_hex_key(view: memoryview) -> LockedBuffer | None:
    """Decode a key from hexadecimal digits; return ``None`` if they are not a valid key."""
    key = LockedBuffer(KEY_BYTES)
    try:
        if len(view) != 2 * KEY_BYTES:
            raise ValueError
        for index in range(KEY_BYTES):
            key.view[index] = int(bytes(view[2 * index : 2 * index + 2]), 16)
    except ValueError:
        key.wipe()
        return None
    return key


def wrap(header: VaultHeader, key: LockedBuffer, master: LockedBuffer) -> VaultHeader:
    """``header`` with ``master`` encrypted under ``key``."""
    nonce = os.urandom(_NONCE_BYTES)
    return header._replace(
        wrapped=nonce + import_aesgcm()(key.view).encrypt(nonce, master.view, _build_associated_data(header))
    )


def unwrap(header: VaultHeader, key: LockedBuffer) -> LockedBuffer | None:
    """The master key, or ``None`` if ``key`` does not open it."""
    nonce, ciphertext = header.wrapped[:_NONCE_BYTES], header.wrapped[_NONCE_BYTES:]
    master = LockedBuffer(KEY_BYTES)
    try:
        import_aesgcm()(key.view).decrypt_into(nonce, ciphertext, _build_associated_data(header), master.view)
    except InvalidTag:
        master.wipe()
        return None
    return master


def stretch_passphrase(passphrase: memoryview, header: VaultHeader) -> LockedBuffer:
    """The key derived from a passphrase: Argon2id (RFC 9106) at the header's cost."""
    memory, passes = header.cost
    key = LockedBuffer(KEY_BYTES)
    kdf = Argon2id(salt=header.salt, length=KEY_BYTES, iterations=passes, lanes=_LANES, memory_cost=memory)
    kdf.derive_into(passphrase, key.view)  # type: ignore[arg-type]  # takes any buffer, as HKDF's stub says
    return key


def _derive(master: LockedBuffer, purpose: bytes) -> LockedBuffer:
    """A key derived from the master key, written straight into locked memory.

    `hmac` would load faster, and would leave the key in Python's memory, which nothing zeroes.
    """
    key = LockedBuffer(KEY_BYTES)
    HKDF(SHA256(), KEY_BYTES, None, b"factorywager vault 1: " + purpose).derive_into(master.view, key.view)
    return key


def derive_database_key(master: LockedBuffer) -> LockedBuffer:
    """The key of the database's pages."""
    return _derive(master, b"database")


# --- values -----------------------------------------------------------------------------------


class ValueCipher:
    """Encrypts and decrypts values with AES-256-GCM, binding each to its row.

    Nonces are 96 random bits: enough for 2³² values under one key (NIST SP 800-38D §8.3).  A rekey starts over.
    """

    __slots__ = ("_cipher", "_damaged", "_key", "_vault", "_view")

    def __init__(self, vault: str, master: LockedBuffer) -> None:
        self._damaged = InvalidTag  # kept, because a `__del__` may read when Python imports nothing any more
        self._key = _derive(master, b"values")
        self._view = self._key.view
        # OpenSSL keeps a cipher's key in ordinary memory until the cipher ends: each value has its own, 3 microseconds
        self._cipher = import_aesgcm()
        self._vault = _prefix_length(vault)

    def encrypt(self, ref: Ref, revision: int, value: memoryview) -> bytes:
        nonce = os.urandom(_NONCE_BYTES)
        return nonce + self._cipher(self._view).encrypt(nonce, value, self._build_row_binding(ref, revision))

    def decrypt(self, ref: Ref, revision: int, ciphertext: bytes) -> LockedBuffer:
        """The value, decrypted straight into locked memory: this process has no other copy of it.

        Raises:
            CorruptError: the row is damaged, or was encrypted for another entry, revision or vault.
        """
        size = len(ciphertext) - _NONCE_BYTES - _TAG_BYTES
        value = LockedBuffer(max(size, 0))
        try:
            if size < 0:
                raise self._damaged
            rest = memoryview(ciphertext)[_NONCE_BYTES:]
            self._cipher(self._view).decrypt_into(
                ciphertext[:_NONCE_BYTES], rest, self._build_row_binding(ref, revision), value.view
            )
        except self._damaged:
            value.wipe()
            raise CorruptError(
                "the stored value is damaged or belongs to a different secret",
                hint="set it again, or run `fw store restore FILE` to restore it from a backup",
                store=STORE,
                service=ref.service,
                name=ref.name,
            ) from None
        return value

    def derive_records_key(self, ref: Ref) -> LockedBuffer:
        """A key derived from the vault's own, as 64 hexadecimal digits: every backup of the vault has it."""
        key = _derive(self._key, b"".join((b"key ", *map(_prefix_length, ref))))
        try:
            return encode_hex_key(key)
        finally:
            key.wipe()

    def _build_row_binding(self, ref: Ref, revision: int) -> bytes:
        """The place that a value is bound to; each part has its length in front, so that no two places encode alike."""
        return b"".join((self._vault, *map(_prefix_length, ref), _prefix_length(str(revision))))


def _prefix_length(text: str) -> bytes:
    part = text.encode()
    return len(part).to_bytes(8, "big") + part


def parse_generation(name: str) -> str | None:
    """The generation whose file has this name; ``None`` for a name that this program gives to no file.

    Programs that synchronize folders, and people, keep copies of a database under similar names.
    """
    begin, _, rest = name.partition(".")
    kind, _, draft = rest.partition(".")  # a draft's name ends with 16 digits (`create_atomically`)
    is_own = begin.startswith("vault-") and len(begin) == 38 and kind in _FILE_EXTENSIONS and len(draft) in (0, 16)
    return begin[6:] if is_own else None
