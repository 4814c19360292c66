"""Variables that a policy has declared, and others; values, names, versions, refusals.

The suite that other stores pass makes and deletes entries in each of its tests, which only a policy of Conjur's can.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager import Secret
from factorywager.blocking import Secrets
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    AuthenticationError,
    NotFoundError,
    PlatformError,
    StoreError,
    UnavailableError,
)
from factorywager.stores.conjur.store import ConjurStore
from factorywager.testing.samples import LONG, ODD_TEXTS
from harness.mocks.conjur import Conjur, refusal
from harness.servers.web_server import Authority

SERVICE = "com.example.conjur/prod"


@pytest.fixture
def secrets(store: ConjurStore, server: Conjur) -> Iterator[Secrets]:
    server.variables.clear()
    server.variables |= {f"{SERVICE}/token": [], f"{SERVICE}/hidden": [b"made-up"], "top": [b"made-up"]}
    server.hidden = {f"{SERVICE}/hidden"}
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


def test_declared_variable_can_be_written_and_read(secrets: Secrets) -> None:
    assert secrets.get("token") is None
    assert secrets.delete("token") is False
    secrets.set("token", "one")
    secrets.set("token", "two")
    assert secrets.get("token") == "two"
    assert secrets.get("/", "top") == "made-up"
    assert secrets.get_many() == {"token": "two"}


@pytest.mark.parametrize("name", ["hidden", "undeclared"])
def test_hidden_or_undeclared_variable_raises_access_denied(secrets: Secrets, name: str) -> None:
    for verb in (secrets.get, secrets.exists, secrets.delete, secrets.versions, lambda name: secrets.set(name, "new")):
        with pytest.raises(
            AccessDeniedError, match="not declared in any policy, or you do not have permission"
        ) as caught:
            verb(name)
        assert "!variable" in caught.value.hint


def test_delete_fails_because_only_a_policy_can_delete_a_variable(secrets: Secrets) -> None:
    secrets.set("token", "one")
    for delete in (lambda: secrets.delete("token"), lambda: secrets.set("token", "")):
        with pytest.raises(ArgumentValueError, match="only be deleted by a policy"):
            delete()
    assert secrets.get("token") == "one"


def test_values_round_trip_exactly_and_whitespace_only_values_are_rejected(secrets: Secrets) -> None:
    for value in [text.encode() for text in ODD_TEXTS if text.strip()] + [b"\xff\xfe\n", LONG.encode()]:
        secrets.set("token", Secret(value))
        with secrets.lease("token") as view:
            assert bytes(view) == value
    with pytest.raises(PlatformError, match="rejected the request") as caught:
        secrets.set("token", " \n")
    assert "whitespace" in caught.value.hint


def test_last_twenty_versions_of_a_variable_can_be_listed_read_and_restored(secrets: Secrets) -> None:
    assert secrets.versions("token") == []
    for number in range(1, 23):
        secrets.set("token", f"value {number}")
    assert [(each.number, each.current) for each in secrets.versions("token")] == [(n, n == 22) for n in range(3, 23)]
    assert secrets.get_version("token", number=3) == "value 3"
    assert secrets.get_version("token", number=2) is None
    secrets.restore("token", number=3)
    assert secrets.get("token") == "value 3"
    with pytest.raises(NotFoundError):
        secrets.restore("token", number=99)


def test_unusual_names_round_trip(secrets: Secrets, server: Conjur) -> None:
    names = sorted(text for text in ODD_TEXTS if "/" not in text)
    for name in names:
        server.variables[f"{SERVICE}:odd/{name}"] = []
        secrets.set(f"{SERVICE}:odd", name, f"value of {name!r}")
    assert secrets.get_many(f"{SERVICE}:odd") == {name: f"value of {name!r}" for name in names}


def test_set_rejects_a_name_with_a_slash(secrets: Secrets) -> None:
    assert secrets.get("com.example.conjur", "prod/token") is None
    with pytest.raises(ArgumentValueError, match="cannot contain a slash"):
        secrets.set("com.example.conjur", "prod/token", "new")


@pytest.mark.parametrize(
    ("answer", "error"),
    [
        ((403, b""), AccessDeniedError),
        ((404, b"<html>a proxy"), PlatformError),
        (refusal(400, "bad_request"), PlatformError),
    ],
)
def test_error_responses_map_to_errors_with_a_hint(
    secrets: Secrets, server: Conjur, answer: tuple[int, bytes], error: type[StoreError]
) -> None:
    server.faults.append(answer)
    with pytest.raises(error) as caught:
        secrets.get("token")
    assert caught.value.hint
    assert "made-up" not in f"{caught.value} {caught.value.hint}"


def test_get_retries_after_transient_errors_and_an_expired_token(secrets: Secrets, server: Conjur) -> None:
    secrets.set("token", "one")
    server.faults += [(429, b""), (503, b"<html>"), None]
    assert secrets.get("token") == "one"
    server.faults.append((401, b""))  # the token has ended
    assert secrets.get("token") == "one"


def test_private_ca_is_trusted_only_with_conjur_cert_file(
    secrets: Secrets, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    authority = Authority(tmp_path)
    server = Conjur(authority.server())
    server.variables["top"] = [b"made-up"]
    try:
        monkeypatch.setenv("CONJUR_APPLIANCE_URL", f"{server.url}/api")
        with Secrets("conjur", interactive=False, timeout=60) as theirs, pytest.raises(PlatformError, match="trusted"):
            theirs.get("/", "top")
        monkeypatch.setenv("CONJUR_CERT_FILE", str(authority.file))
        with Secrets("conjur", interactive=False, timeout=60) as theirs:
            assert theirs.get("/", "top") == "made-up"
    finally:
        server.stop()


@pytest.mark.parametrize(
    ("variable", "text", "error"),
    [
        ("CONJUR_AUTHN_API_KEY", "made-up-and-wrong", AuthenticationError),
        ("CONJUR_ACCOUNT", "", UnavailableError),
        ("CONJUR_APPLIANCE_URL", "http://conjur.example", ArgumentValueError),
    ],
)
def test_get_fails_if_an_environment_setting_is_missing_or_wrong(
    secrets: Secrets, monkeypatch: pytest.MonkeyPatch, variable: str, text: str, error: type[Exception]
) -> None:
    monkeypatch.setenv(variable, text)
    with pytest.raises(error) as caught:
        secrets.get("token")
    assert "made-up" not in str(caught.value)


def test_list_is_complete_if_the_server_limits_the_page_size(
    secrets: Secrets, server: Conjur, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = {f"few{number}" for number in range(8)}
    for name in names:
        monkeypatch.setitem(server.variables, f"limited/{name}", [b"made-up"])
    monkeypatch.setattr(server, "most", 3)
    assert {info.name for info in secrets.list("limited")} == names
