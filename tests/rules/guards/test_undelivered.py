"""A value is not passed on if its receiver must not have it, or would get a wrong one."""

import os
import sys
from pathlib import Path
from unittest.mock import MagicMock, Mock, patch

import pytest
from keyring.errors import PasswordSetError

from factorywager.cli.disk_consent import confirm_disk
from factorywager.contrib.keyring import Keyring
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    CanceledError,
    ConflictError,
    CorruptError,
    PlatformError,
)
from factorywager.flow.blocking import run
from factorywager.formats import sops
from factorywager.model import Ref, Secret
from factorywager.model.locked import LockedBuffer
from factorywager.stores.credential_manager import entry
from factorywager.stores.forwarded.store import ForwardedStore
from factorywager.stores.vault.store import VaultStore
from factorywager.system.database_tls.client_defaults import read_libpq_defaults
from factorywager.system.terminal.prompts import Prompts
from harness.store_writes import TERMS

pytestmark = pytest.mark.external


def test_a_socket_that_another_user_could_have_planted_is_not_used(tmp_path):
    (tmp_path / "socket").touch()
    tmp_path.chmod(0o777)
    store = ForwardedStore(str(tmp_path / "socket"))
    with (
        patch("os.lstat", return_value=Mock(st_uid=os.geteuid() + 1)),
        pytest.raises(AccessDeniedError, match="another user"),
    ):
        run(store.get(Ref("local.shop", "key"), TERMS))


def test_confirm_disk_cancels_if_the_user_declines():
    session = Mock(**{"settings.allow_disk": None, "prompts.confirm.return_value": False})
    with pytest.raises(CanceledError):
        confirm_disk(session, "KEY", PlatformError("no directory in memory"), is_allowed=False)


@pytest.mark.parametrize("wanted", [Ref("a", "b/c"), Ref("A/b", "c")])
def test_windows_check_owner_raises_conflict_if_two_secrets_map_to_one_credential_target(wanted):
    with pytest.raises(ConflictError):
        entry.check_owner(Mock(target="a/b/c", user="c"), wanted)


def test_windows_does_not_return_utf16_as_utf8():
    blob = LockedBuffer(4)
    blob.view[:] = "pw".encode("utf-16-le")
    with pytest.raises(CorruptError, match="UTF-16"):
        entry.take_value(Mock(comment=None, take_blob=lambda: blob))


def test_a_value_from_sops_is_not_cut_at_a_newline():
    with pytest.raises(CorruptError, match="on every line"):
        sops.read_dotenv(b"KEY=one\ntwo\n", ".env")


def test_unreadable_tls_settings_are_not_ignored(tmp_path):
    with pytest.raises(ArgumentValueError, match="cannot read TLS settings"):
        read_libpq_defaults("shop", {"HOME": str(tmp_path), "PGSERVICEFILE": str(tmp_path)})


def test_pip_does_not_get_the_first_line_of_a_password(ada):
    Keyring().set_password("https://a.test/", "ada", "one\ntwo")
    done = ada.start(Path(sys.executable).with_name("factorywager-keyring"), "get", "https://a.test/", "ada")
    assert done.out == b""
    assert "contains a newline" in done.err


def test_rekey_reports_records_that_the_old_key_still_opens(ada):
    ada.fw("set key", stdin="original")
    ada.fw("rotate key --driver generated")
    failing = Mock(**{"admin.rekey.side_effect": PlatformError("the disk failed")})
    with patch("factorywager.records.vaults.open_record_vault", return_value=failing):
        done = ada.fw("store rekey", status=PlatformError.exit_status)
    assert "still use the old key" in done.err, done
    ada.fw("rotate key --undo")
    assert ada.fw("get -n key").text == "original"


def test_python_keyring_reports_a_failed_write(ada):
    with patch.object(VaultStore, "set", side_effect=PlatformError("the disk failed")), pytest.raises(PasswordSetError):
        Keyring().set_password("https://a.test/", "ada", "made-up")


def test_new_secret_cancels_if_the_confirmation_does_not_match():
    prompts = MagicMock(secret=lambda question, purpose: Secret(question))
    with pytest.raises(CanceledError, match="did not match"):
        Prompts.new_secret(prompts, "Passphrase")
