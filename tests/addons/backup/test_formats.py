"""A backup is an age file, and a recovery sheet is SLIP-0039: other programs can open both."""

import os
import random
import subprocess
from pathlib import Path

import pyrage
import pytest

from factorywager.cli.protect import sheets
from factorywager.cli.protect.sheet_text import find_sheets
from factorywager.errors import ArgumentValueError, AuthenticationError, CorruptError
from factorywager.formats.age import file, keys
from factorywager.formats.age.identities import read_identities
from factorywager.formats.age.recipients import parse_recipient
from harness.parts import require

SIZES = [0, 1, (1 << 16) - 1, 1 << 16, (1 << 16) + 1, 200_000]  # a chunk has 64 KiB


def sealed(text: bytes, recipient: keys.Recipient) -> bytes:
    sealing = file.AgeEncryptor([recipient])
    pieces = [piece for at in range(0, len(text), 7777) for piece in sealing.update(text[at : at + 7777])]
    return b"".join([sealing.header, *pieces, sealing.finalize()])


def unsealed(data: bytes, identity: keys.Identity) -> bytes:
    return file.decrypt(data, [identity])


def read_sheet(text: str) -> sheets.Sheet:
    (sheet,), draft = find_sheets(text)
    assert draft is None
    return sheet


@pytest.fixture(params=["age", "ssh-ed25519", pytest.param("ssh-rsa", marks=pytest.mark.long)])
def pair(request: pytest.FixtureRequest, tmp_path: Path) -> tuple[Path, str]:
    """A file with a private key, and the public one."""
    path = tmp_path / "key"
    if request.param == "age":
        made = pyrage.x25519.Identity.generate()
        path.write_text(f"# made up\n{made}\n")
        return path, str(made.to_public())
    (keygen,) = require("ssh-keygen")
    kind = request.param.removeprefix("ssh-")
    subprocess.run([keygen, "-q", "-t", kind, "-N", "", "-f", path], check=True)
    return path, path.with_suffix(".pub").read_text()


@pytest.mark.external
def test_key_encryption_interoperates_with_age_in_both_directions(pair: tuple[Path, str], tmp_path: Path) -> None:
    (age,) = require("age")
    path, public = pair
    recipient, (identity,) = parse_recipient(public), read_identities(path.read_bytes(), "key", list, pytest.fail)
    assert str(recipient) == " ".join(public.split()[:2])
    for size in SIZES:
        text = os.urandom(size)
        made = sealed(text, recipient)
        assert unsealed(made, identity) == text
        done = subprocess.run([age, "--decrypt", "-i", path], input=made, capture_output=True, check=True)
        assert done.stdout == text
        done = subprocess.run([age, "-r", public.strip()], input=text, capture_output=True, check=True)
        assert unsealed(done.stdout, identity) == text


def test_rage_decrypts_a_passphrase_file_and_a_wrong_passphrase_fails() -> None:
    phrase = keys.Passphrase(b"made up", work_factor=10)
    assert pyrage.passphrase.decrypt(sealed(b"text", phrase), "made up") == b"text"
    with pytest.raises(AuthenticationError):
        unsealed(sealed(b"text", phrase), keys.Passphrase(b"another"))


@pytest.mark.long
def test_passphrase_reads_rage_files_and_uses_scrypt_work_factor_18() -> None:
    theirs = pyrage.passphrase.encrypt(b"text", "made up")
    assert unsealed(theirs, keys.Passphrase(b"made up")) == b"text"
    assert keys.Passphrase(b"made up").wrap(bytes(16)).arguments[2] == "18"


class Edited:
    """A recipient whose stanza gets more arguments before the header is authenticated."""

    def __init__(self, recipient: keys.Recipient, *more: str) -> None:
        self._recipient, self._more = recipient, more

    def wrap(self, key: bytes) -> keys.Stanza:
        arguments, body = self._recipient.wrap(key)
        return keys.Stanza((*arguments, *self._more), body)


class Unknown:
    """A recipient of a type that no program knows."""

    def wrap(self, key: bytes) -> keys.Stanza:
        return keys.Stanza(("made-up",), bytes(48))


@pytest.mark.parametrize("case", ["unknown type", "scrypt beside a key", "not ASCII", "a tab", "an extra argument"])
def test_a_header_is_accepted_if_rage_accepts_it(case: str) -> None:
    key = keys.PrivateKey(os.urandom(32))
    recipients = {
        "unknown type": [Edited(Unknown(), "!~"), key.public],
        "scrypt beside a key": [key.public, keys.Passphrase(b"made up", work_factor=2)],
        "not ASCII": [Edited(Unknown(), "é"), key.public],
        "a tab": [Edited(Unknown(), "a\tb"), key.public],
        "an extra argument": [Edited(key.public, "more"), key.public],
    }[case]
    sealing = file.AgeEncryptor(recipients)
    data = b"".join([sealing.header, *sealing.update(b"text"), sealing.finalize()])
    theirs = [pyrage.x25519.Identity.from_str(str(key))]
    if case == "unknown type":
        assert unsealed(data, key) == pyrage.decrypt(data, theirs) == b"text"
        return
    with pytest.raises(pyrage.DecryptError):
        pyrage.decrypt(data, theirs)
    with pytest.raises(CorruptError):
        unsealed(data, key)


def test_a_header_that_would_take_all_memory_is_refused() -> None:
    stanza = keys.Stanza(("scrypt", keys.encode_base64(bytes(16)), "30"), bytes(32))
    with pytest.raises(CorruptError):
        keys.Passphrase(b"made up").unwrap(stanza)


@pytest.mark.parametrize("text", ["x", "age1qqq", "ssh-rsa AAAA", str(keys.PrivateKey(bytes(32)))])
def test_invalid_recipient_is_rejected_without_echoing_it(text: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        parse_recipient(text)
    assert len(text) == 1 or text not in str(caught.value)


# Made by Trezor's shamir-mnemonic 0.3.0, the reference implementation, for the bytes 0 to 15.
_ONE = """should birthday academic academic center intend saver petition romp expand
    dryer smirk award estate sunlight deny mortgage exclude advocate river"""
_TWO_OF_THREE = [
    """huge marathon academic acid drove wine pancake owner sister buyer tackle pumps news threaten
    painting impact costume photo pencil garlic""",
    """huge marathon academic agency chest violence expand tofu stadium patrol lift knife august glimpse hand warn
    apart loyalty slice unfold""",
    """huge marathon academic always adorn tracks kernel smith display kernel ambition disaster inside vampire depend
    intend timely benefit wrap pleasure""",
]


def test_slip39_shares_created_by_another_program_are_accepted_as_recovery_sheets() -> None:
    secret = bytes(range(16))
    assert sheets.combine_sheets([read_sheet(_ONE)]) == secret
    assert read_sheet(_ONE).words == _ONE.split()
    for left_out in _TWO_OF_THREE:
        assert sheets.combine_sheets([read_sheet(text) for text in _TWO_OF_THREE if text is not left_out]) == secret


@pytest.mark.parametrize(("needed", "count"), [(1, 1), (2, 2), (2, 3), (3, 5), (16, 16)])
def test_any_threshold_of_sheets_recovers_the_secret(needed: int, count: int) -> None:
    secret = os.urandom(16)
    made = [" ".join(sheet.words) for sheet in sheets.split_secret(secret, needed, count)]
    assert len(made) == count
    typed = [" ".join(word[:4].upper() for word in text.split()) + "\n" for text in random.sample(made, needed)]
    assert sheets.combine_sheets(map(read_sheet, typed)) == secret


def test_sheets_that_do_not_belong_together_are_refused() -> None:
    one, other = sheets.split_secret(bytes(16), 2, 2), sheets.split_secret(bytes(16), 2, 2)
    with pytest.raises(AuthenticationError, match="not from the same set"):
        sheets.combine_sheets([one[0], other[1]])
