"""A keyring without a password, as whoever logs in automatically has it.  GNOME Keyring keeps it as text."""

from itertools import product
from pathlib import Path

import pytest

from factorywager.errors import PlatformError
from factorywager.stores.secret_service import passwordless
from harness.caller import Caller
from harness.servers.gnome_keyring import GnomeKeyring

from .verbs import SERVICE

pytestmark = pytest.mark.external

_KEY = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"
_ODD = "a =[#;é\\\t\r\n\x0b\x0c"


def test_set_many_rejects_values_that_a_passwordless_keyring_would_corrupt_and_stores_the_rest(
    keyring: GnomeKeyring, secrets: Caller
) -> None:
    """What it cannot read again costs the entries of all programs."""
    keyring.start_without_password()
    values = {f"{number}": "".join(each) for number, each in enumerate((*_ODD, *product(_ODD, repeat=2), *[_KEY]))}
    with pytest.raises(PlatformError, match="without a password") as caught:
        secrets.set_many(SERVICE, values)
    assert "vault" in (caught.value.hint or "")
    kept = {name: values[name] for name in caught.value.stored}
    assert kept
    keyring.kill()
    keyring.start_without_password()
    assert secrets.get_many(SERVICE) == kept
    assert [info.service for info in secrets.list()] == [SERVICE] * len(kept)  # nothing else is left


def test_set_accepts_special_characters_if_the_passwordless_keyring_file_escapes_them(
    keyring: GnomeKeyring, secrets: Caller, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As some distributions' does, whose file is shown here in the place of this one's."""
    keyring.start_without_password()
    (tmp_path / "file").write_text("[keyring]\n\n[1]\nsecret=\\\\\n")
    monkeypatch.setattr(passwordless, "_locate_keyring_file", lambda _: str(tmp_path / "file"))
    secrets.set(SERVICE, "key", _KEY)
    assert secrets.get(SERVICE, "key") == _KEY
