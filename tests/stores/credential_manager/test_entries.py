"""Entries in Credential Manager are exactly Bun's, and nothing else there is taken for an entry."""

from collections.abc import Callable

import keyring
import pytest

from factorywager.errors import ConflictError, CorruptError, TooLongError, UnreadableWarning
from factorywager.stores.credential_manager.advapi import MAX_BLOB_SIZE, MAX_TARGET_LENGTH, MAX_USER_LENGTH
from factorywager.stores.credential_manager.store import CredentialManagerStore
from harness.caller import Caller

from .raw import DOMAIN_PASSWORD, Credentials

pytestmark = pytest.mark.external


@pytest.fixture
def secrets(store: CredentialManagerStore, open_secrets: Callable[..., Caller]) -> Caller:
    return open_secrets(store, interactive=False)


def test_set_writes_the_credential_in_the_same_format_as_bun(secrets: Caller, service: str, raw: Credentials) -> None:
    secrets.set(service, "token", "密码🔒")
    found = raw.read(f"{service}/token")
    assert found == (f"{service}/token", "token", "密码🔒".encode(), 3, None)
    secrets.set(service, "token", "two", persist="local")
    found = raw.read(f"{service}/token")
    assert (found.blob, found.persist) == (b"two", 2)
    secrets.delete(service, "token")
    assert raw.read(f"{service}/token") is None


def test_credential_in_buns_format_can_be_read_and_deleted(secrets: Caller, service: str, raw: Credentials) -> None:
    raw.write(f"{service}/token", "token", "密码🔒".encode())
    assert secrets.get(service, "token") == "密码🔒"
    assert secrets.get_many(service) == {"token": "密码🔒"}
    assert secrets.delete(service, "token") is True


def test_list_omits_windows_credentials_that_are_not_in_buns_format(
    secrets: Caller, service: str, raw: Credentials
) -> None:
    secrets.set(service, "mine", "1")
    secrets.set(f"{service}more", "another service's", "2")
    raw.write(f"{service}/of-nobody", None, b"3")
    raw.write(f"{service}/of-another", "alice", b"4")
    raw.write(f"{service}/of-a-domain", "of-a-domain", b"5", kind=DOMAIN_PASSWORD)
    raw.write("no-slash", "no-slash", b"6")
    raw.write("/no-service", "no-service", b"7")
    raw.write(f"{service}/half \ud83d", "half \ud83d", b"8")
    assert [info.name for info in secrets.list(service)] == ["mine"]
    assert secrets.get_many(service) == {"mine": "1"}
    everywhere = {(info.service, info.name) for info in secrets.list()}
    assert {(service, "mine"), (f"{service}more", "another service's")} <= everywhere
    assert not {"of-nobody", "of-another", "of-a-domain", "no-slash", "no-service"} & {name for _, name in everywhere}


def test_list_treats_an_asterisk_in_the_service_name_literally(secrets: Caller, service: str) -> None:
    secrets.set(f"{service}*", "a", "1")
    secrets.set(f"{service}x", "b", "2")
    assert [info.name for info in secrets.list(f"{service}*")] == ["a"]
    assert secrets.get_many(f"{service}*") == {"a": "1"}
    secrets.delete(f"{service}*", "a")


@pytest.mark.filterwarnings("ignore::factorywager.errors.UnreadableWarning")
@pytest.mark.parametrize("user", [None, "alice"])
def test_target_name_used_by_another_program_raises_conflict_error(
    secrets: Caller, service: str, raw: Credentials, user: str | None
) -> None:
    raw.write(f"{service}/token", user, b"theirs")
    for call in (
        lambda: secrets.get(service, "token"),
        lambda: secrets.exists(service, "token"),
        lambda: secrets.set(service, "token", "ours"),
        lambda: secrets.delete(service, "token"),
        lambda: secrets.get_many(service, ["token"]).get("token"),
    ):
        with pytest.raises(ConflictError) as caught:
            call()
        assert "theirs" not in str(caught.value)
    assert raw.read(f"{service}/token").blob == b"theirs"


@pytest.mark.filterwarnings("ignore::factorywager.errors.UnreadableWarning")
@pytest.mark.parametrize("value", ["letters", "密码", "é", "🔒"])
def test_get_raises_corrupt_error_for_a_value_written_by_python_keyring(
    secrets: Caller, service: str, value: str
) -> None:
    keyring.set_password(f"{service}/token", "token", value)
    for call in (lambda: secrets.get(service, "token"), lambda: secrets.get_many(service).get("token")):
        with pytest.raises(CorruptError) as caught:
            call()
        assert "python-keyring" in caught.value.message
        assert value not in str(caught.value)
    with pytest.raises(CorruptError), secrets.lease(service, "token"):
        pass
    assert keyring.get_password(f"{service}/token", "token") == value
    secrets.set(service, "token", "ours")
    assert secrets.get(service, "token") == "ours"
    keyring.delete_password(f"{service}/token", "token")


@pytest.mark.parametrize("value", ["letters", "密码 and letters", "123"])
def test_get_raises_corrupt_error_for_a_utf_16_value_without_a_bom(
    secrets: Caller, service: str, raw: Credentials, value: str
) -> None:
    raw.write(f"{service}/token", "token", value.encode("utf-16-le"))
    with pytest.raises(CorruptError, match="UTF-16"):
        secrets.get(service, "token")


def test_non_utf8_value_fails_get_but_can_be_leased(secrets: Caller, service: str, raw: Credentials) -> None:
    raw.write(f"{service}/token", "token", b"\xc6\x5b\xff")
    with pytest.raises(CorruptError):
        secrets.get(service, "token")
    with secrets.lease(service, "token") as view:
        assert bytes(view) == b"\xc6\x5b\xff"


def test_the_longest_value_fits_and_one_byte_more_is_refused(secrets: Caller, service: str, raw: Credentials) -> None:
    secrets.set(service, "token", "x" * MAX_BLOB_SIZE)
    assert secrets.get(service, "token") == "x" * MAX_BLOB_SIZE
    with pytest.raises(TooLongError) as caught:
        secrets.set(service, "token", "x" * (MAX_BLOB_SIZE + 1))
    assert "2,560" in caught.value.message
    assert "--move-projects" in caught.value.hint
    assert len(raw.read(f"{service}/token").blob) == MAX_BLOB_SIZE


@pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")
@pytest.mark.parametrize(
    ("of_service", "of_name"),
    [(10, MAX_USER_LENGTH + 1), (MAX_TARGET_LENGTH, 1), (MAX_TARGET_LENGTH - MAX_USER_LENGTH, MAX_USER_LENGTH)],
    ids=["name", "service", "both"],
)
def test_every_operation_raises_too_long_error_for_names_over_the_windows_limit(
    secrets: Caller, of_service: int, of_name: int
) -> None:
    service, name = "s" * of_service, "n" * of_name
    for call in (
        lambda: secrets.get(service, name),
        lambda: secrets.set(service, name, "value"),
        lambda: secrets.delete(service, name),
        lambda: secrets.exists(service, name),
    ):
        with pytest.raises(TooLongError) as caught:
            call()
        assert caught.value.hint
    assert secrets.list(service) == []


def test_name_length_limit_is_counted_in_utf_16_code_units(secrets: Caller, service: str) -> None:
    """A character beyond the basic plane is two units: 257 of them are 514."""
    with pytest.raises(TooLongError):
        secrets.get(service, "🔒" * 257)
    assert secrets.get(service, "é" * 200) is None


def test_get_many_skips_unreadable_entries_and_returns_the_rest(
    secrets: Caller, service: str, raw: Credentials
) -> None:
    """One of python-keyring's values failed the whole call, and so did a name that Windows cannot hold."""
    secrets.set_many(service, {"one": "1", "two": "2"})
    raw.write(f"{service}/utf-16", "utf-16", "value".encode("utf-16-le"))
    raw.write(f"{service}/Case", "Case", b"of another entry, for Windows")
    with pytest.warns(UnreadableWarning, match="utf-16"):
        found = secrets.get_many(service)
    assert found == {"one": "1", "two": "2", "Case": "of another entry, for Windows"}
    with pytest.raises(CorruptError, match="UTF-16"):
        found.get("utf-16")
    long = "x" * (MAX_USER_LENGTH + 1)
    with pytest.warns(UnreadableWarning):
        found = secrets.get_many(service, ["one", "utf-16", "case", long, "absent"])
    assert found == {"one": "1"}
    for name, kind in (("utf-16", CorruptError), ("case", ConflictError), (long, TooLongError)):
        with pytest.raises(kind) as caught:
            found.get(name)
        assert (caught.value.service, caught.value.name) == (service, name)
    assert found.get("absent") is None
