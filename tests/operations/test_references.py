"""References: written and read back, followed to the value, and never for ever."""

import re
from pathlib import Path
from urllib.parse import unquote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.blocking import HybridConfig, Secrets
from factorywager.errors import AccessDeniedError, ArgumentValueError, ConflictError, CorruptError, NotFoundError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.model import reference as references
from factorywager.model.ref import format_list_hint
from factorywager.operations import Operations
from factorywager.operations.follow import follow, read
from factorywager.stores.memory import MemoryStore
from factorywager.stores.vault.store import VaultStore

_NAME = st.text(st.characters(exclude_categories=("Cs",), exclude_characters="\0"), min_size=1)


@given(_NAME, _NAME)
def test_a_reference_round_trips(service: str, name: str) -> None:
    text = references.format_reference(Ref(service, name))
    assert text.isascii()
    assert references.is_reference(text)
    assert references.parse(text) == references.Reference(Ref(service, name))


@pytest.mark.parametrize(
    "text", ["fw://", "fw://a", "fw://a/", "fw:///b", "fw://a/b/c", "fw://a/%ff", "fw://a/%00", "a/b"]
)
def test_an_invalid_reference_is_rejected_and_not_echoed(text: str) -> None:
    with pytest.raises(CorruptError) as caught:
        references.parse(text)
    assert text not in str(caught.value)


@given(_NAME, _NAME)
def test_format_reference_escapes_reserved_characters(service: str, name: str) -> None:
    """So every file that `migrate --replace` has written is still read."""
    text = references.format_reference(Ref(service, name))
    assert not set("?#@") & set(text)
    assert re.fullmatch(r"fw://([A-Za-z0-9._~-]|%[0-9A-F]{2})+/([A-Za-z0-9._~-]|%[0-9A-F]{2})+", text)


@given(_NAME, _NAME, st.sampled_from("?#@"), st.data())
def test_parse_rejects_an_unescaped_reserved_character_anywhere_in_an_fw_reference(
    service: str, name: str, reserved: str, data: st.DataObject
) -> None:
    text = references.format_reference(Ref(service, name))
    at = data.draw(st.integers(len("fw://"), len(text)))
    if reserved == "@" and re.fullmatch("fw://[a-z0-9-]+", text[:at]) and text[at] != "/":
        assert references.parse(f"{text[:at]}@{text[at:]}").provider == text[5:at]
        return
    with pytest.raises(CorruptError) as caught:
        references.parse(text[:at] + reserved + text[at:])
    assert repr(reserved) in caught.value.message
    assert f"%{ord(reserved):02X}" in (caught.value.hint or "")


@pytest.mark.parametrize("text", ["fw://a/hunter2?x", "fw://HUNTER2hunter2@a/b", "fw://a/b#hunter2"])
def test_parse_error_does_not_echo_an_fw_reference_with_reserved_characters(text: str) -> None:
    with pytest.raises(CorruptError) as caught:
        references.parse(text)
    assert "hunter2" not in f"{caught.value} {caught.value.hint}"


def _before(text: str) -> Ref | None:
    """What `parse` made of a text before these characters were reserved (version 1.3); ``None`` where it refused."""
    service, _, name = text.removeprefix("fw://").partition("/")
    try:
        ref = Ref(unquote(service, errors="strict"), unquote(name, errors="strict"))
    except UnicodeDecodeError:
        return None
    return None if "/" in name or not all(ref) or "\0" in text or "\0" in f"{ref}" else ref


@given(st.text(st.one_of(st.sampled_from("/%3F2?#@aé\0"), st.characters(exclude_categories=("Cs",)))))
def test_fw_references_without_reserved_characters_parse_as_in_release_1_3(text: str) -> None:
    try:
        found: Ref | None = references.parse(f"fw://{text}").ref
    except CorruptError:
        found = None
    if not set("?#@") & set(text):
        assert found == _before(f"fw://{text}")


@pytest.mark.long
@given(
    _NAME, _NAME, st.none() | st.from_regex("[a-z0-9-]+", fullmatch=True), st.none() | st.integers(1, 10**17), st.data()
)
def test_provider_field_and_version_round_trip(
    service: str, name: str, provider: str | None, version: int | None, data: st.DataObject
) -> None:
    steps = st.lists(st.text(st.characters(exclude_categories=("Cs",), exclude_characters="\0~/")), min_size=1)
    field = data.draw(st.none() | steps.map(lambda each: "/" + "/".join(each)))
    reference = references.Reference(Ref(service, name), provider, field, version)
    assert references.parse(str(reference)) == reference


@pytest.mark.parametrize(
    "query",
    [
        *("", "x", "version", "version=", "version=0", "version=-1", "version=1.5", "version=٣", "version=1&version=2"),
        *("field=", "field=a", "field=/~2", "field=/a&field=/b", "field=/a#b", "field=/%ff", "verson=1", "field=/a?b"),
        *("version=1&", "version=99999999999999999999", "field=/%00"),
    ],
)
def test_parse_rejects_an_fw_reference_with_an_invalid_query_string(query: str) -> None:
    with pytest.raises(CorruptError):
        references.parse(f"fw://a/b?{query}")


def test_fw_reference_with_a_version_or_field_query_resolves_to_that_version_or_json_field(tmp_path: Path) -> None:
    store = Operations(VaultStore(tmp_path / "vault"))
    for value in ("first", '{"a": {"b": "part"}}'):
        run(store.set(Ref("com.example.refs", "doc"), Secret(value)))
    assert _read(store, "fw://com.example.refs/doc?version=1") == "first"
    assert _read(store, "fw://com.example.refs/doc?field=/a/b") == "part"
    assert _read(store, "fw://com.example.refs/doc?field=/a&version=2") == '{"b":"part"}'
    with pytest.raises(NotFoundError, match="version 9 not found"):
        _read(store, "fw://com.example.refs/doc?version=9")
    with pytest.raises(CorruptError, match="has no field /b"):
        _read(store, "fw://com.example.refs/doc?field=/b")
    store.close()


def test_reference_with_a_provider_is_read_from_that_store(monkeypatch: pytest.MonkeyPatch) -> None:
    here, vault = Operations(MemoryStore()), Secrets("vault")
    vault.set("com.example.refs", "token", "of the vault")
    vault.close()
    run(here.set(Ref("com.example.refs", "token"), Secret("of memory")))
    assert _read(here, "fw://com.example.refs/token") == "of memory"
    assert _read(here, "fw://vault@com.example.refs/token") == "of the vault"
    with pytest.raises(ArgumentValueError) as caught:
        _read(here, "fw://hunter2@com.example.refs/token")
    assert "hunter2" not in f"{caught.value} {caught.value.hint}"


@pytest.mark.parametrize("service", ["com.factorywager.vault", "com.factorywager.bench.1"])
def test_reference_to_a_reserved_service_is_denied(service: str) -> None:
    """A file from elsewhere must not make a command hand out a vault's key."""
    store = Operations(MemoryStore())
    run(store.internally("test").set(Ref(service, "key"), Secret("made-up")))
    with pytest.raises(AccessDeniedError):
        run(follow(store, Secret(f"fw://{service}/key")))


def _read(operations: Operations, text: str) -> str:
    return run(read(operations, references.parse(text))).reveal()


@given(st.text())
def test_parse_returns_a_service_and_name_or_raises_corrupt_error_for_arbitrary_text(text: str) -> None:
    try:
        ref = references.parse(f"fw://{text}").ref
    except CorruptError:
        return
    assert ref.service
    assert ref.name


def test_config_resolve_follows_fw_references_in_stored_values_and_environment_variables(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    secrets = Secrets(MemoryStore(), service="com.example.refs")
    config = HybridConfig(secrets, service="com.example.refs")
    secrets.set("value", "made-up")
    secrets.set("alias", "fw://com.example.refs/value")
    secrets.set("far", "fw://com.example.refs/alias")
    assert config.resolve("far") == "made-up"
    assert secrets.get("far") == "fw://com.example.refs/alias", "Bun's `get` gives what is stored"
    monkeypatch.setenv("ELSEWHERE", "fw://com.example.refs/far")
    assert config.resolve("elsewhere") == "made-up"
    monkeypatch.setenv("ELSEWHERE", "fw://com.example.refs/nothing")
    with pytest.raises(NotFoundError, match="secret not found"):
        config.resolve("elsewhere")


def test_fw_reference_in_an_environment_variable_is_denied_access_to_an_unlisted_service(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A hostile `.env` must not choose which of the user's entries a program reads; the user himself may."""
    secrets = Secrets(MemoryStore(), service="com.example.refs")
    secrets.set("com.example.bank", "pin", "made-up")
    secrets.set("alias", "fw://com.example.bank/pin")
    config = HybridConfig(secrets, service="com.example.refs")
    for variable in ("fw://com.example.bank/pin", "fw://com.example%2Ebank/pin"):
        monkeypatch.setenv("TOKEN", variable)
        with pytest.raises(AccessDeniedError, match="a service that is not allowed"):
            config.resolve("token")
        with pytest.raises(AccessDeniedError):
            config.resolve("token", default="none")
    monkeypatch.setenv("DB_HOST", "fw://com.example.bank/pin")  # as `variable_of` names it outside the guide's service
    with pytest.raises((AccessDeniedError, NotFoundError)):
        config.get_database_url()
    assert config.resolve("alias") == "made-up", "the user has stored it"
    monkeypatch.setenv("TOKEN", "fw://com.example.refs/alias")
    assert config.resolve("token") == "made-up", "and so has he what the variable leads to"
    monkeypatch.setenv("TOKEN", "fw://com.example.bank/pin")
    trusting = HybridConfig(secrets, service="com.example.refs", services=["com.example.bank"])
    assert trusting.resolve("token") == "made-up"


@pytest.mark.parametrize("length", [1, 2, 50])
def test_circular_references_do_not_hang(length: int) -> None:
    secrets = Secrets(MemoryStore(), service="com.example.refs")
    for number in range(length):
        secrets.set(f"n{number}", f"fw://com.example.refs/n{(number + 1) % length}")
    with pytest.raises(ConflictError, match="circular reference"):
        run(follow(secrets.operations, Secret("fw://com.example.refs/n0")))


def test_format_list_hint_shell_quotes_the_service_in_the_suggested_command() -> None:
    assert format_list_hint("vault", Ref("a service", "x")).startswith(
        "run `fw list --store vault --service 'a service'`"
    )
