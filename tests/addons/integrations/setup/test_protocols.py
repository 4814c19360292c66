"""What tools write and read, byte for byte, where running the tool itself shows less."""

import json
from collections.abc import Mapping
from pathlib import Path

import pytest

from factorywager import __version__
from factorywager.addons.diagnostics.doctor import list_setting_origins
from factorywager.addons.integrations import registry
from factorywager.addons.integrations.helpers.failures import read_recent_failures, record_failure
from factorywager.errors import ArgumentValueError, AuthenticationError, CorruptError, FactoryWagerError, LockedError
from factorywager.model import Secret
from factorywager.model.credential_request import (
    HELPER_TOOLS,
    CredentialRequest,
    FoundCredential,
    ToolReply,
    format_credential_name,
    parse_credential_name,
)
from factorywager.model.settings import Settings


def asked(
    tool: str, *words: str, data: str = "", env: Mapping[str, str] | None = None
) -> CredentialRequest | ToolReply:
    return registry.helper(tool).question(words, data.encode(), env or {})


def answered(tool: str, value: str, *words: str, user: str = "", data: str = "", **env: str) -> dict[str, object]:
    question = asked(tool, *words, data=data, env=env)
    assert isinstance(question, CredentialRequest)
    reply = registry.helper(tool).answer(question, FoundCredential(user, Secret(value)))
    assert reply.status == 0
    return json.loads(reply.data)


@pytest.mark.parametrize("user", ["", "alice", "me@example.com", "a/b:c%", "<token>", "schön"])
@pytest.mark.parametrize("place", ["example.com", "https://example.com:8/a@b/c", "sparse+https://example.com/"])
def test_a_credential_name_round_trips_its_location_and_user(place: str, user: str) -> None:
    assert parse_credential_name("git", format_credential_name("git", place, user)) == (place, user)
    assert parse_credential_name("docker", format_credential_name("git", place, user)) is None


@pytest.mark.parametrize("tool", HELPER_TOOLS)
def test_a_helper_s_error_reply_differs_from_its_not_found_reply(tool: str) -> None:
    module = registry.helper(tool)
    error = LockedError("the store is locked", store="vault", hint="unlock it")
    failed = module.failed(error)
    assert failed.data or failed.status
    inputs = {
        "git": ("get", "protocol=https\nhost=h\n"),
        "docker": ("get", "h"),
        "cargo": ("", '{"v":1,"registry":{"index-url":"h"},"kind":"get"}'),
        "bazel": ("get", '{"uri":"https://h"}'),
        "terraform": ("get h", ""),
        "askpass": ("a@h's password:", ""),
    }
    words, data = inputs.get(tool, ("h", ""))
    question = asked(tool, *words.split(), data=data)
    assert isinstance(question, CredentialRequest)
    if not question.required:
        assert module.answer(question, None) != failed


@pytest.mark.parametrize(
    ("words", "data", "said"),
    [
        (["get"], "\n", "no credentials server URL"),
        (["store"], '{"ServerURL":"h","Username":"","Secret":"s"}', "no credentials username"),
        (["store"], '{"ServerURL":"","Username":"u","Secret":"s"}', "no credentials server URL"),
    ],
)
def test_the_docker_helper_uses_the_exact_error_strings_that_docker_expects(
    words: list[str], data: str, said: str
) -> None:
    assert asked("docker", *words, data=data) == ToolReply(f"{said}\n".encode(), 1)


def test_the_docker_helper_answers_version_without_reading_stdin() -> None:
    """Nothing is written to standard input then (docker-credential-helpers, ``credentials/credentials.go``)."""
    assert not registry.helper("docker").reads(["version"])
    reply = asked("docker", "version")
    assert isinstance(reply, ToolReply)
    assert reply.data == f"docker-credential-factorywager (factorywager) {__version__}\n".encode()


def test_docker_and_podman_find_docker_hub_under_each_others_name() -> None:
    hub, podman = (asked("docker", "get", data=name) for name in ("https://index.docker.io/v1/", "docker.io"))
    assert isinstance(hub, CredentialRequest)
    assert isinstance(podman, CredentialRequest)
    assert {*hub.places, "registry-1.docker.io"} == set(podman.places)


def test_git_helper_accepts_a_request_with_crlf_newlines() -> None:
    assert asked("git", "get", data="protocol=https\r\nhost=h\r\n\r\n") == asked(
        "git", "get", data="protocol=https\nhost=h\n\n"
    )


@pytest.mark.parametrize("tool", ["docker", "terraform", "cargo"])
def test_a_malformed_request_is_rejected_without_quoting_it(tool: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        asked(tool, "store", "h" if tool == "terraform" else "store", data='{"Secret": "made-up')
    error: BaseException | None = caught.value
    while error is not None:
        assert "made-up" not in repr(vars(error)) + str(error)
        error = error.__context__


@pytest.mark.parametrize("place", ["https://me:made-up@example.com/a", "https://example.com/a?token=made-up"])
def test_record_failure_strips_credentials_from_the_recorded_url(
    place: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    record_failure("docker", place, LockedError("made up"))
    assert [each.place for each in read_recent_failures(5)] == ["https://example.com/a"]


def test_doctor_strips_credentials_from_the_store_url_that_it_shows(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_STORE", "openbao://me:made-up@example.com/secret")
    assert "openbao://example.com/secret" in [each.value for each in list_setting_origins(Settings.current())]


_KEYS = {"AccessKeyId": "AKIA", "SecretAccessKey": "made-up"}


@pytest.mark.parametrize(
    "value",
    [
        json.dumps({"Version": 1, **_KEYS}),
        json.dumps({"Credentials": _KEYS}),
        "[work]\naws_access_key_id = AKIA\naws_secret_access_key=made-up\n",
    ],
)
def test_the_aws_helper_accepts_json_and_ini_credentials(value: str) -> None:
    assert answered("aws", value, "work") == {"Version": 1, **_KEYS}


def test_aws_helper_rejects_credentials_with_a_past_or_invalid_expiration() -> None:
    for when, kind in (("2020-01-01T00:00:00Z", AuthenticationError), ("soon", CorruptError)):
        with pytest.raises(kind) as caught:
            answered("aws", json.dumps({**_KEYS, "Expiration": when}))
        assert isinstance(caught.value, FactoryWagerError)
    later = {**_KEYS, "Expiration": "2999-01-01T00:00:00Z"}
    assert answered("aws", json.dumps(later)) == {"Version": 1, **later}


def test_bazel_helper_returns_a_bearer_header_for_a_token_and_basic_auth_for_a_password() -> None:
    question = asked("bazel", "get", data='{"uri":"https://example.com/a/b?c","more":1}')
    assert isinstance(question, CredentialRequest)
    assert question.places == ("https://example.com/a/b", "https://example.com/a", "https://example.com")
    uri = '{"uri":"https://example.com"}'
    assert answered("bazel", "t", "get", data=uri) == {"headers": {"Authorization": ["Bearer t"]}}
    assert answered("bazel", "made-up", "get", user="bob", data=uri) == {
        "headers": {"Authorization": ["Basic Ym9iOm1hZGUtdXA="]}
    }
    assert registry.helper("bazel").answer(question, None).data == b'{"headers":{}}\n'


def test_cargo_helper_maps_the_git_and_sparse_index_urls_to_crates_io() -> None:
    for index in ("https://github.com/rust-lang/crates.io-index", "sparse+https://index.crates.io/"):
        question = asked("cargo", data=json.dumps({"v": 1, "registry": {"index-url": index}, "kind": "get"}))
        assert isinstance(question, CredentialRequest)
        assert question.places[0] == "crates.io"


def test_the_terraform_helper_parses_store_and_forget_requests() -> None:
    question = asked("terraform", "--x", "store", "app.terraform.io", data='{"token":"made-up"}')
    assert isinstance(question, CredentialRequest)
    assert (question.action, question.places, question.value) == ("store", ("app.terraform.io",), Secret("made-up"))
    forgotten = asked("terraform", "forget", "app.terraform.io")
    assert isinstance(forgotten, CredentialRequest)
    assert (forgotten.action, forgotten.value) == ("erase", None)


@pytest.mark.parametrize(
    ("tool", "value"),
    [("askpass", "x" * 2000), ("git", "x" * 70_000), ("git", "one\ntwo"), ("kubectl", "one\ntwo")],
    ids=["long for ssh", "long for git", "lines for git", "lines for kubectl"],
)
def test_helper_raises_instead_of_truncating_an_oversized_or_multiline_value(tool: str, value: str) -> None:
    question = CredentialRequest(tool, "get", ("a.test",))
    with pytest.raises(CorruptError, match=r"exceeds|multiple lines"):
        registry.helper(tool).answer(question, FoundCredential("ada", Secret(value)))


def test_git_helper_rejects_a_request_without_a_host_or_path() -> None:
    with pytest.raises(ArgumentValueError, match="a host or path"):
        asked("git", "get", data="protocol=https\n")
