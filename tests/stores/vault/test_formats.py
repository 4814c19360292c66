"""The header and the sealed rows: every byte counts."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.errors import CorruptError, UnavailableError
from factorywager.model import Ref
from factorywager.model.locked import LockedBuffer
from factorywager.stores.vault import wire as formats
from factorywager.stores.vault.wire import Argon2Cost, Mode, ValueCipher, VaultHeader

identities = st.binary(min_size=16, max_size=16).map(bytes.hex)
wrapped = st.binary(min_size=60, max_size=60)
# a Unix path is any bytes but NUL, and the header is lines
paths = st.binary(min_size=1).filter(lambda raw: b"\0" not in raw and b"\n" not in raw)
MEMORY, PASSES = Argon2Cost()  # what is written; a header may ask for eight times the memory, and the work
costs = st.integers(1, 8 * PASSES).flatmap(
    lambda passes: st.builds(
        Argon2Cost, st.integers(8, min(8 * MEMORY, 8 * MEMORY * PASSES // passes)), st.just(passes)
    )
)
free = {"key_file": st.just(""), "cost": st.just(Argon2Cost()), "salt": st.just(b""), "wrapped": wrapped}
key_files = paths.map(lambda raw: raw.decode("utf-8", "surrogateescape"))
salts = st.binary(min_size=16, max_size=16)
headers = st.one_of(
    st.builds(VaultHeader, identities, identities, st.just(Mode.SEALED), **free),
    st.builds(VaultHeader, identities, identities, st.just(Mode.KEY_FILE), **{**free, "key_file": key_files}),
    st.builds(VaultHeader, identities, identities, st.just(Mode.PASSPHRASE), **{**free, "cost": costs, "salt": salts}),
)
names = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0"), min_size=1)
refs = st.builds(Ref, names, names)


def key(byte: int) -> LockedBuffer:
    buffer = LockedBuffer(32)
    buffer.view[:] = bytes([byte]) * 32
    return buffer


@given(headers)
def test_header_round_trips_through_encode_and_decode(header: VaultHeader) -> None:
    assert formats.decode_header(formats.encode_header(header)) == header


@given(headers, st.data())
def test_decode_header_raises_corrupt_error_for_any_flipped_bit(header: VaultHeader, data: st.DataObject) -> None:
    encoded = bytearray(formats.encode_header(header))
    encoded[data.draw(st.integers(0, len(encoded) - 1))] ^= 1 << data.draw(st.integers(0, 7))
    with pytest.raises(CorruptError):
        formats.decode_header(bytes(encoded))


@pytest.mark.long
@given(headers, st.data())
def test_decode_header_raises_corrupt_error_for_a_truncated_header(header: VaultHeader, data: st.DataObject) -> None:
    encoded = formats.encode_header(header)
    with pytest.raises(CorruptError):
        formats.decode_header(encoded[: data.draw(st.integers(0, len(encoded) - 1))])


@given(st.binary())
def test_decode_header_rejects_arbitrary_bytes(data: bytes) -> None:
    with pytest.raises(CorruptError):
        formats.decode_header(data)


def test_decode_header_raises_unavailable_for_a_newer_format_version() -> None:
    text = b"factorywager-vault 2\nnews of the future\n"
    with pytest.raises(UnavailableError, match="format 2"):
        formats.decode_header(text + b"check " + formats._sha256(text).hex().encode() + b"\n")


def _asking(cost: Argon2Cost) -> VaultHeader:
    return VaultHeader("0" * 32, "1" * 32, Mode.PASSPHRASE, cost=cost, salt=b"s" * 16, wrapped=b"w" * 60)


def test_a_new_passphrase_has_the_documented_cost() -> None:
    """docs/adr/0002-vault-engine.md promises 64 MiB and 3 passes, as RFC 9106 recommends."""
    assert Argon2Cost() == Argon2Cost(memory=64 * 1024, passes=3)


@pytest.mark.parametrize("cost", [(8, 1), (8 * MEMORY, PASSES), (MEMORY, 8 * PASSES)])
def test_header_accepts_the_minimum_and_maximum_argon2_cost(cost: tuple[int, int]) -> None:
    header = _asking(Argon2Cost(*cost))
    assert formats.decode_header(formats.encode_header(header)) == header


@pytest.mark.parametrize(
    "cost",
    [
        (1 << 40, PASSES),
        (8 * MEMORY + 1, 1),
        (8, 8 * PASSES + 1),
        (8 * MEMORY, PASSES + 1),
        (MEMORY + 1, 8 * PASSES),
        (7, 1),
        (8, 0),
    ],
)
def test_decode_header_rejects_an_argon2_cost_outside_the_allowed_range(cost: tuple[int, int]) -> None:
    with pytest.raises(CorruptError):
        formats.decode_header(formats.encode_header(_asking(Argon2Cost(*cost))))


@pytest.mark.long
@given(headers, headers)
def test_master_key_unwraps_only_with_the_original_header_and_wrapping_key(
    header: VaultHeader, other: VaultHeader
) -> None:
    sealed = formats.wrap(header, key(1), key(2))
    opened = formats.unwrap(sealed, key(1))
    assert opened is not None
    assert opened.view == key(2).view.tobytes()
    assert formats.unwrap(sealed, key(3)) is None
    if other._replace(wrapped=b"") != header._replace(wrapped=b""):
        assert formats.unwrap(other._replace(wrapped=sealed.wrapped), key(1)) is None


@given(refs, st.integers(0, 1 << 62), st.binary())
def test_value_decrypts_with_its_own_ref_and_revision(ref: Ref, revision: int, value: bytes) -> None:
    sealer = ValueCipher("a" * 32, key(1))
    sealed = sealer.encrypt(ref, revision, memoryview(value))
    assert value not in sealed or len(value) < 4
    opened = sealer.decrypt(ref, revision, sealed)
    assert opened.view.tobytes() == value


@given(refs, refs, st.integers(0, 9), st.integers(0, 9))
def test_value_does_not_decrypt_with_another_ref_revision_vault_or_key(
    ref: Ref, other: Ref, revision: int, later: int
) -> None:
    sealer = ValueCipher("a" * 32, key(1))
    sealed = sealer.encrypt(ref, revision, memoryview(b"made-up"))
    if (ref, revision) != (other, later):
        with pytest.raises(CorruptError):
            sealer.decrypt(other, later, sealed)
    for stranger in (ValueCipher("b" * 32, key(1)), ValueCipher("a" * 32, key(2))):
        with pytest.raises(CorruptError):
            stranger.decrypt(ref, revision, sealed)


def test_each_encryption_has_a_new_nonce() -> None:
    ciphers = [ValueCipher("a" * 32, key(1)) for _ in range(2)]  # as in two processes
    rows = [cipher.encrypt(Ref("shop", "key"), 1, memoryview(b"made-up")) for cipher in ciphers for _ in range(50)]
    assert len({row[:12] for row in rows}) == 100


def test_ciphertext_is_bound_to_the_split_between_service_and_name() -> None:
    sealer = ValueCipher("a" * 32, key(1))
    sealed = sealer.encrypt(Ref("ab", "c"), 1, memoryview(b"made-up"))
    with pytest.raises(CorruptError):
        sealer.decrypt(Ref("a", "bc"), 1, sealed)


@pytest.mark.parametrize("size", [0, 1, 11, 12, 27])
def test_decrypt_raises_corrupt_error_for_ciphertext_shorter_than_nonce_and_tag(size: int) -> None:
    with pytest.raises(CorruptError):
        ValueCipher("a" * 32, key(1)).decrypt(Ref("a", "b"), 1, b"x" * size)
