"""Single checks that keep a tool's credential from being lost, shown or mistaken. No tool runs here."""

import json
from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from factorywager.addons.integrations import passwords, placeholders, registry
from factorywager.addons.integrations.helpers.lookup import respond
from factorywager.addons.integrations.setup import verification
from factorywager.addons.integrations.setup.change import LoginCall, ToolChange, ToolLogin
from factorywager.addons.integrations.setup.files import ChangedFile, write_change
from factorywager.addons.integrations.setup.git_config import GitSetting, covers_url
from factorywager.addons.integrations.setup.git_helpers import describe_disabled
from factorywager.addons.integrations.setup.logins import StoredLogins
from factorywager.addons.integrations.verification_report import make_unverified_prompt
from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.model.credential_request import CredentialRequest
from factorywager.model.settings import BROKER
from factorywager.operations import Operations
from factorywager.stores.memory import MemoryStore
from factorywager.system.processes import ProcessResult
from harness.modes import has_mode

from .conftest import SERVICE

_AWS = "[a]\naws_access_key_id = A\naws_secret_access_key = made-up\n"
_GIT = "protocol=https host=a.test"
_KUBE = "users:\n- name: a\n  user:\n    token: made-up\n"
_NPM = "//a.test/:_authToken=made-up\n"
# The texts of each tool's files, and its answer when it is asked for the credential.
_TOOLS = {
    "aws": ([None, _AWS], '{"AccessKeyId": "A", "SecretAccessKey": "made-up"}'),
    "bazel": ([None], '{"headers": {"Authorization": ["Bearer made-up"]}}'),
    "cargo": ([None, '[registry]\ntoken = "made-up"\n'], '{"Ok": {"token": "made-up"}}'),
    "docker": (['{"auths": {"a.test": {"identitytoken": "made-up"}}}'], '{"Username": "<token>", "Secret": "made-up"}'),
    "git": ([None, "https://ada:made-up@a.test\n", None], "password=made-up\n"),
    "google": (['{"type": "external_account"}'], '{"id_token": "made-up"}'),
    "kubectl": ([_KUBE], '{"status": {"token": "made-up"}}'),
    "npm": ([None, _NPM], "made-up\n"),
    "pnpm": ([_NPM, None, None], "made-up\n"),
    "terraform": ([None, None, '{"credentials": {"a.test": {"token": "made-up"}}}'], '{"token": "made-up"}'),
}


def _name_files(texts: list[str | None]) -> list[str]:
    return [f"/example/{number}" for number in range(len(texts))]


def _plan(tool: str, texts: list[str | None], *places: str) -> ToolChange:
    return registry.integration(tool).change(_name_files(texts), texts, places, "/example/factorywager")


@pytest.mark.parametrize("tool", _TOOLS)
def test_integrate_verification_passes_only_if_the_tool_returns_exactly_the_moved_credential(tool: str) -> None:
    texts, answer = _TOOLS[tool]
    change = _plan(tool, texts, *["a.test"] * (tool == "bazel"))
    (login,) = (change.values or {change.entry: "made-up"}).items()
    call = registry.integration(tool).calls(ToolLogin(*login), _name_files(texts), change.texts)[-1]
    values = ["made-up", "made-it", "made", "made-up-too"]
    assert [value for value in values if call.shows(answer.replace("made-up", value))] == ["made-up"]


@pytest.mark.parametrize("tool", ["aws", "cargo", "git", "npm", "terraform"])
def test_integrate_undo_keeps_a_newer_credential_written_to_the_tools_file_after_setup(tool: str) -> None:
    texts, _ = _TOOLS[tool]
    change = _plan(tool, texts)
    edited = [old.replace("made-up", "newer") if old else new for old, new in zip(texts, change.texts, strict=True)]
    logins = StoredLogins({"PATH": "/example"}, None, {(SERVICE, name): text for name, text in change.values.items()})
    undone = str(run(registry.integration(tool).revert(_name_files(texts), edited, logins)))
    assert "newer" in undone
    assert "made-up" not in undone


@pytest.mark.parametrize(
    ("tool", "texts", "places"),
    [
        ("aws", [None, _AWS + "[b]\naws_secret_access_key = kept\n"], ["a"]),
        ("aws", ["[profile a]\naws_secret_access_key = kept\n", _AWS], ["a"]),
        ("aws", [_AWS.replace("[", "[profile ") + "region = kept\n", None], []),
        ("cargo", [None, '[registry]\ntoken = "made-up"\n[registries.unknown]\ntoken = "kept"\n'], []),
        ("docker", ['{"auths": {"a.test": {"password": "made-up"}, "b.test": {"password": "kept"}}}'], ["a.test"]),
        ("git", [None, "https://ada:made-up@a.test\nhttps://ada:kept@b.test\nhttps://kept:@a.test\n"], ["a.test"]),
        ("kubectl", [_KUBE + "- name: b\n  user:\n    token: kept\n    as: ada\n"], []),
        ("npm", [None, _NPM + "//b.test/:_authToken=kept\n"], ["a.test"]),
        ("npm", [None, _NPM + "//b.test/:_authToken=${kept}\n"], []),
        ("pnpm", [_NPM + "//b.test/:_authToken=kept\n", None, None], ["a.test"]),
        ("pnpm", [_NPM + "//b.test/:_authToken=${kept}\n", None, None], []),
    ],
)
def test_integrate_leaves_credentials_that_it_does_not_move_in_the_tools_file(
    tool: str, texts: list[str | None], places: list[str]
) -> None:
    change = _plan(tool, texts, *places)
    assert str(change.texts).count("kept") == str(texts).count("kept")
    assert ["made-up" in value for value in change.values.values()] == [True]


@pytest.mark.parametrize(
    ("tool", "texts", "name", "value"),
    [
        ("git", ['[credential "https://a.test"]\nhelper = factorywager\n', "", None], "https://b.test", "made-up"),
        ("git", ["[credential]\nhelper = factorywager\n", "", None], "https://a.test", "made-up\nauthtype=Bearer"),
        ("docker", ['{"credsStore": "pass", "credHelpers": {"a.test": "factorywager"}}'], "a.test", "made-up"),
        ("docker", ['{"auths": {"a": {"auth": "YTpi"}}, "credHelpers": {"a": "factorywager"}}'], "a", "made-up"),
        ("cargo", [None, None], "crates.io", "made-up\nsecond line"),
        ("cargo", ['registry.credential-provider = "other"', None], "crates.io", "made-up"),
        ("kubectl", [_plan("kubectl", [_KUBE]).texts[0] + "    token: newer\n"], "a", "made-up"),
        ("terraform", ['credentials "a.test" {}', None, None], "a.test", "made-up"),
    ],
)
def test_integrate_undo_writes_back_no_stored_credential_that_the_config_does_not_use(
    tool: str, texts: list, name: str, value: str
) -> None:
    def revert(values: dict[tuple[str, str], str]) -> object:
        logins = StoredLogins({"PATH": "/example"}, None, values)
        return run(registry.integration(tool).revert(_name_files(texts), texts, logins))

    assert revert({(SERVICE, f"{tool}:{name}"): value}) == revert({})


def test_git_url_pattern_matches_only_if_scheme_user_host_and_path_all_match() -> None:
    url = "https://ada@x.a.test/team/shop"
    others = ["http://x.a.test", "https://bob@x.a.test", "https://*.test", "https://x.a.test/tea"]
    assert [pattern for pattern in [*others, "*.a.test/team"] if covers_url(pattern, url)] == ["*.a.test/team"]


def test_write_change_creates_a_0600_file_and_fails_if_the_file_was_edited_since_it_was_read(tmp_path: Path) -> None:
    file = tmp_path / "credentials"
    write_change(ChangedFile(str(file), None, b"edited"))
    with pytest.raises(FactoryWagerError):
        write_change(ChangedFile(str(file), b"as it was read", b"planned"))
    assert file.read_bytes() == b"edited"
    assert has_mode(file, 0o600)


def test_messages_quote_no_credential() -> None:
    assert "made-up" not in describe_disabled([GitSetting("", "https://made-up@a.test", "credential.helper", "cache")])
    result, call = ProcessResult(1, b"made-up", "rejected made-up"), LoginCall(["tool"], bool)
    assert not verification._shows_login(result, call)
    assert "made-up" not in verification._explain_failure(result, ToolLogin("a", "made-up"), call)


def test_moving_an_unverified_credential_requires_confirmation_at_a_terminal() -> None:
    for has_terminal, answer in ((True, False), (False, True)):
        session = Mock(can_prompt_at_terminal=has_terminal, **{"prompts.confirm.return_value": answer})
        assert not make_unverified_prompt(session, "git")("a")


@pytest.fixture
def operations() -> Operations:
    return Operations(MemoryStore())


def _call(operations: Operations, name: str, word: str, text: str = "") -> str:
    """Return a helper's answer. In `text`, a space stands for a newline."""
    helper = registry.helper(name)
    request = helper.question([word], text.replace(" ", "\n").encode(), {})
    reply = run(respond(operations, SERVICE, helper, request)) if isinstance(request, CredentialRequest) else request
    return reply.data.decode()


def test_git_helper_keeps_a_stored_login_on_unrelated_or_stale_store_and_erase_requests(operations: Operations) -> None:
    stored = "password=made-up oauth_refresh_token=new "
    for action, text in (
        ("store", "password=made-up oauth_refresh_token=old"),
        ("store", stored),
        ("store", "password=other ephemeral=1"),
        ("store", "password= oauth_refresh_token=other"),
        ("store", "password=other state[]=factorywager:answered"),
        ("store", "username=bob password=other"),
        ("erase", "password=older"),
        ("erase", "username=ada"),
        ("erase", "path=shop"),
    ):
        _call(operations, "git", action, f"{_GIT} {text}")
    assert _call(operations, "git", "get", f"{_GIT} username=ada").split() == stored.split()


def test_a_docker_login_replaces_only_that_of_its_registry(operations: Operations) -> None:
    for login in ("a.test eve other", "https://a.test ada old", "https://a.test bob old", "https://a.test bob new"):
        server, user, value = login.split()
        request = {"ServerURL": server, "Username": user, "Secret": value}
        _call(operations, "docker", "store", json.dumps(request))
        assert json.loads(_call(operations, "docker", "get", server)) == request
    with patch.object(Operations, "set", side_effect=OSError("full")), pytest.raises(OSError, match="full"):
        _call(operations, "docker", "store", json.dumps(request | {"Username": "ada"}))
    assert json.loads(_call(operations, "docker", "list")) == {"a.test": "eve", "https://a.test": "bob"}


def test_credentials_for_different_urls_or_schemes_use_separate_store_entries() -> None:
    assert (
        len(_plan("pip", ["[global]\nextra-index-url = https://a:one@a.test/1 https://a:two@a.test/2", None]).passwords)
        == 2
    )
    assert registry.helper("docker").question(["get"], b"a.test", {}).places == ("a.test",)
    assert registry.helper("bazel").question(["get"], b'{"uri": "http://a.test"}', {}).places == ("http://a.test",)


def test_askpass_error_does_not_quote_a_token_from_the_prompts_url(operations: Operations) -> None:
    with pytest.raises(NotFoundError) as error:
        _call(operations, "askpass", f"Password for 'https://ghp_{'madeUp7Qb' * 4}@a.test': ")
    assert "madeUp" not in f"{error.value} {error.value.hint}"


def test_credential_helpers_return_a_placeholder_instead_of_the_password_under_the_broker(
    operations: Operations, monkeypatch: pytest.MonkeyPatch
) -> None:
    def request_placeholder(*_: object) -> Flow[str]:
        yield from ()
        return "placeholder"

    keyring = passwords.Passwords(operations)
    run(keyring.set("a.test", "ada", Secret("made-up")))
    _call(operations, "git", "store", f"{_GIT} password=made-up oauth_refresh_token=made-up")
    monkeypatch.setenv(BROKER, "mock")
    for module in (passwords, placeholders):
        monkeypatch.setattr(module, "request_placeholder", request_placeholder)
    assert _call(operations, "git", "get", f"{_GIT} username=ada") == "password=placeholder\n"
    assert run(keyring.get("a.test", "ada")) == "placeholder"
    with pytest.raises(FactoryWagerError, match="cannot be stored or deleted"):
        run(keyring.delete("a.test", "ada"))


@pytest.mark.parametrize(
    ("tool", "texts", "message"),
    [
        ("docker", ['{"auths": {"a.test": {"auth": "made-up"}}}'], "is not USER:PASSWORD"),
        ("pnpm", ["//a.test/:tokenHelper=/example/other\n", None, None], "already uses the token helper"),
    ],
)
def test_integrate_fails_if_a_credential_is_malformed_or_already_comes_from_another_helper(
    tool: str, texts: list[str | None], message: str
) -> None:
    with pytest.raises(FactoryWagerError, match=message):
        _plan(tool, texts, "a.test")
