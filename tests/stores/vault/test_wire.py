"""The vault's stored bytes, compared with ones that are built here from the description in wire.py.

A change that is made to both the writer and the reader passes every round trip, and locks users out of their vaults.
"""

import hmac
from hashlib import sha256

import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.argon2 import Argon2id

from factorywager.errors import CorruptError, SecretReleasedError
from factorywager.model import Ref
from factorywager.model.locked import LockedBuffer
from factorywager.stores.vault import wire
from factorywager.stores.vault.wire import Argon2Cost, Mode, ValueCipher, VaultHeader

VAULT, GENERATION = "0123456789abcdef" * 2, "f0" * 16
KEY, MASTER, SALT, NONCE = bytes(range(32)), bytes(range(224, 256)), b"s" * 16, b"n" * 12
REF = Ref("shop", "token")
START = f"factorywager-vault 1\nvault {VAULT}\ngeneration {GENERATION}\n"
HEADERS = {
    "mode sealed\n": VaultHeader(VAULT, GENERATION, Mode.SEALED),
    "mode key-file\nkey-file /a check b\n": VaultHeader(VAULT, GENERATION, Mode.KEY_FILE, "/a check b"),
    f"mode passphrase\nargon2id 16 2 1 {SALT.hex()}\n": VaultHeader(
        VAULT, GENERATION, Mode.PASSPHRASE, cost=Argon2Cost(16, 2), salt=SALT
    ),
}
SEALED = f"{START}mode sealed\nwrapped {'00' * 60}\n"


def lock(data: bytes) -> LockedBuffer:
    buffer = LockedBuffer(len(data))
    buffer.view[:] = data
    return buffer


def read(buffer: LockedBuffer | None) -> bytes | None:
    return buffer and bytes(buffer.view)


def add_check(text: str) -> bytes:
    return f"{text}check {sha256(text.encode()).hexdigest()}\n".encode()


def derive(key: bytes, purpose: bytes) -> bytes:
    """RFC 5869, without a salt, for one block."""
    return hmac.digest(hmac.digest(b"", key, "sha256"), b"factorywager vault 1: " + purpose + b"\x01", "sha256")


def join_with_lengths(*parts: str) -> bytes:
    return b"".join(len(part.encode()).to_bytes(8, "big") + part.encode() for part in parts)


@pytest.mark.parametrize("lines", HEADERS, ids=[header.mode for header in HEADERS.values()])
def test_a_header_has_the_documented_lines(lines: str) -> None:
    wrapped = NONCE + AESGCM(KEY).encrypt(NONCE, MASTER, f"{START}{lines}".encode())
    data = add_check(f"{START}{lines}wrapped {wrapped.hex()}\n")
    header = wire.decode_header(data)
    assert header == HEADERS[lines]._replace(wrapped=wrapped)
    assert (wire.encode_header(header), wire.fingerprint(header)) == (data, sha256(data).digest())
    assert (header.database, header.key_entry_name) == (f"vault-{GENERATION}.db", f"{VAULT}-{GENERATION}")
    assert read(wire.unwrap(header, lock(KEY))) == MASTER
    assert wire.unwrap(header, lock(MASTER)) is None
    assert wire.unwrap(header._replace(generation=VAULT), lock(KEY)) is None


def test_the_master_key_is_wrapped_with_a_new_nonce_each_time() -> None:
    first, second = (wire.wrap(HEADERS["mode sealed\n"], lock(KEY), lock(MASTER)).wrapped for _ in range(2))
    assert first[:12] != second[:12]
    assert AESGCM(KEY).decrypt(first[:12], first[12:], f"{START}mode sealed\n".encode()) == MASTER


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("factorywager-vault 1\n", ""),
        ("vault 1", "vault 0"),
        ("vault 1", "vault one"),
        (VAULT, VAULT[:-1]),
        (VAULT, f"{VAULT}0"),
        (VAULT, VAULT.upper()),
        (GENERATION, f"f/../../{GENERATION[8:]}"),
        ("sealed", "open"),
        ("sealed", "key-file"),
        ("sealed", "passphrase"),
        ("sealed", f"passphrase\nargon2id 16 2 4 {SALT.hex()}"),
        ("sealed", "sealed\nmode sealed"),
        ("sealed", "sealed\nunknown line"),
        ("wrapped 00", "wrapped "),
        ("wrapped 00", "wrapped 0000"),
    ],
)
def test_decode_header_rejects_malformed_fields_even_with_a_valid_checksum(old: str, new: str) -> None:
    assert wire.decode_header(add_check(SEALED)).mode is Mode.SEALED
    with pytest.raises(CorruptError, match="header is damaged") as raised:
        wire.decode_header(add_check(SEALED.replace(old, new)))
    assert "fw store repair" in raised.value.hint


def test_a_damaged_version_number_is_not_taken_for_a_newer_one() -> None:
    with pytest.raises(CorruptError):
        wire.decode_header(add_check(SEALED).replace(b"vault 1", b"vault 3"))


@pytest.mark.parametrize("spare", [b"", KEY, b"\ncheck 00\n"], ids=["nothing", "a key", "like a line"])
def test_encode_copy_writes_the_header_a_spare_key_and_their_checksum(spare: bytes) -> None:
    text = add_check(SEALED)
    header = wire.decode_header(text)
    copy = wire.encode_copy(header, memoryview(spare))
    assert read(copy) == text + spare + sha256(text + spare).digest()
    assert wire.decode_copy(copy) == header
    assert read(copy) == spare


@pytest.mark.parametrize("kept", [0, 1, 31, 32, 33, -33, -1])
def test_decode_copy_raises_corrupt_error_for_a_truncated_header_copy(kept: int) -> None:
    data = add_check(SEALED) + KEY
    with pytest.raises(CorruptError):
        wire.decode_copy(lock((data + sha256(data).digest())[:kept]))


def test_decode_copy_raises_corrupt_error_if_the_spare_key_was_changed() -> None:
    text = add_check(SEALED)
    with pytest.raises(CorruptError):
        wire.decode_copy(lock(text + MASTER + sha256(text + KEY).digest()))


def test_random_key_and_new_identity_return_distinct_values_of_32_and_16_bytes() -> None:
    assert len({read(wire.random_key()) for _ in range(3)}) == 3
    assert len({wire.new_identity() for _ in range(3)}) == 3
    assert (len(read(wire.random_key())), len(bytes.fromhex(wire.new_identity()))) == (32, 16)


@pytest.mark.parametrize("key", [KEY, MASTER], ids=["low", "high"])
def test_a_key_is_stored_as_64_hexadecimal_digits(key: bytes) -> None:
    assert read(wire.encode_hex_key(lock(key))) == key.hex().encode()
    assert read(wire.decode_hex_key(memoryview(key.hex().encode()))) == key


@pytest.mark.parametrize("digits", ["", "a" * 63, "a" * 65, "a" * 66, "a" * 63 + "g"])
def test_decode_hex_key_returns_none_unless_given_64_hex_digits(digits: str) -> None:
    assert wire.decode_hex_key(memoryview(digits.encode())) is None


def test_stretch_passphrase_uses_argon2id_with_the_cost_and_salt_from_the_header() -> None:
    header = VaultHeader(VAULT, GENERATION, Mode.PASSPHRASE, cost=Argon2Cost(16, 2), salt=SALT)
    expected = Argon2id(salt=SALT, length=32, iterations=2, lanes=1, memory_cost=16).derive(b"made up")
    assert read(wire.stretch_passphrase(memoryview(b"made up"), header)) == expected


def test_database_key_and_records_key_are_derived_separately_from_the_master_key() -> None:
    ref = Ref("café", "records")
    records_key = derive(derive(MASTER, b"values"), b"key " + join_with_lengths(*ref))
    assert read(wire.derive_database_key(lock(MASTER))) == derive(MASTER, b"database")
    assert read(ValueCipher(VAULT, lock(MASTER)).derive_records_key(ref)) == records_key.hex().encode()


@pytest.mark.parametrize("value", [b"", b"made-up"])
def test_value_encryption_authenticates_the_vault_id_entry_name_and_revision(value: bytes) -> None:
    ref, cipher = Ref("café", "token"), ValueCipher(VAULT, lock(MASTER))
    reference, binding = AESGCM(derive(MASTER, b"values")), join_with_lengths(VAULT, *ref, "17")
    row = cipher.encrypt(ref, 17, memoryview(value))
    assert reference.decrypt(row[:12], row[12:], binding) == value
    assert read(cipher.decrypt(ref, 17, NONCE + reference.encrypt(NONCE, value, binding))) == value
    with pytest.raises(CorruptError) as raised:
        cipher.decrypt(ref, 18, row)
    assert (raised.value.store, raised.value.service, raised.value.name) == ("vault", *ref)


def test_values_open_if_cryptography_moves_its_private_module(monkeypatch: pytest.MonkeyPatch) -> None:
    row = ValueCipher(VAULT, lock(MASTER)).encrypt(REF, 1, memoryview(b"made-up"))
    monkeypatch.delattr("cryptography.hazmat.bindings._rust.openssl.aead")
    assert read(ValueCipher(VAULT, lock(MASTER)).decrypt(REF, 1, row)) == b"made-up"


def test_failed_decryption_or_decoding_wipes_its_plaintext_buffers(monkeypatch: pytest.MonkeyPatch) -> None:
    """AES-GCM writes the plaintext before it checks the tag, and a traceback keeps the buffer alive."""
    buffers: list[LockedBuffer] = []

    def allocate(size: int) -> LockedBuffer:
        buffers.append(LockedBuffer(size))
        return buffers[-1]

    cipher = ValueCipher(VAULT, lock(MASTER))
    header = wire.wrap(HEADERS["mode sealed\n"], lock(KEY), lock(MASTER))
    monkeypatch.setattr(wire, "LockedBuffer", allocate)
    with pytest.raises(CorruptError):
        cipher.decrypt(REF, 2, cipher.encrypt(REF, 1, memoryview(b"made-up")))
    wire.unwrap(header._replace(generation=VAULT), lock(KEY))
    wire.decode_hex_key(memoryview(b"a" * 63 + b"g"))
    buffers.remove(cipher.derive_records_key(REF))
    assert buffers
    for buffer in buffers:
        with pytest.raises(SecretReleasedError):
            read(buffer)


@pytest.mark.parametrize("ending", ["db", "db-journal", "key", "copy", "header", f"copy.{'0' * 16}"])
def test_parse_generation_returns_the_id_in_each_kind_of_vault_file_name(ending: str) -> None:
    assert wire.parse_generation(f"vault-{GENERATION}.{ending}") == GENERATION


@pytest.mark.parametrize(
    "name",
    [
        "vault.header",
        f"other-{GENERATION}.db",
        f"vault-{GENERATION}",
        f"vault-{GENERATION[1:]}.db",
        f"vault-{GENERATION}2.db",
        f"vault-{GENERATION}.txt",
        *(f"vault-{GENERATION}.db.{'1' * length}" for length in (1, 15, 17)),
    ],
)
def test_parse_generation_returns_none_for_names_that_only_resemble_vault_files(name: str) -> None:
    assert wire.parse_generation(name) is None
