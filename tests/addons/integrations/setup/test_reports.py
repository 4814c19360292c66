"""What `fw integrate` reports: each credential that stays in plaintext, no token, and no needless warning."""

import json
import warnings
from base64 import b64encode
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup.files import tool_paths
from factorywager.blocking import Secrets

from .conftest import SERVICE, Helpers
from .integrating import prepared
from .programs import Place

pytestmark = pytest.mark.external

PLAIN_TOKEN = "0123456789abcdef" * 2 + "01234567"  # too regular to be recognized by its looks
_STORE_HELPER = "[credential]\n\thelper = store\n"
_KUBE_USER = "users:\n- name: {0}\n  user:\n    token: made-up-{0}\n"
_KUBE_JSON = json.dumps({"users": [{"name": "a", "user": {"token": "made-up-a"}}]}, indent="\t")
_AWS_KEYS = "[{}]\nAWS_ACCESS_KEY_ID = A\nAWS_SECRET_ACCESS_KEY = made-up\n"
_DOCKER_LOGIN = {"auth": b64encode(b"ada:made-up").decode()}


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path, unasked: None) -> Place:
    return prepared(helpers, tmp_path)


def _write_files(place: Place, tool: str, *texts: str | bytes | None) -> list[Path]:
    files = [Path(path) for path in tool_paths(tool, place.helpers.env)]
    for file, text in zip(files, texts, strict=False):
        if text is not None:
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(text if isinstance(text, bytes) else text.encode())
    return files


def _write_two_kubeconfigs(place: Place, first: str | bytes) -> Path:
    place.helpers.env["KUBECONFIG"] = f"{place.home}/a:{place.home}/b"
    return _write_files(place, "kubectl", first, _KUBE_USER.format("b"))[0]


@pytest.mark.parametrize(
    ("token", "filler"), [(PLAIN_TOKEN, "x-oauth-basic"), (PLAIN_TOKEN, ""), (f"ghp_{'madeUp7Qb' * 4}", "X")]
)
def test_git_setup_prints_no_token_that_is_the_username(place: Place, token: str, filler: str) -> None:
    _, logins, _ = _write_files(place, "git", _STORE_HELPER, f"https://{token}:{filler}@a.test\n")

    output = place.fw("integrate git").output
    assert token not in output
    assert "Moved git:https://a.test " in output
    assert "as the password, not as the username" in output

    assert token not in place.fw("integrate git --undo").output
    assert logins.read_text() == f"https://{token}:{filler}@a.test\n"


def test_git_helper_stores_no_token_in_a_name(helpers: Helpers) -> None:
    login = f"protocol=https\nhost=a.test\nusername={PLAIN_TOKEN}\npassword=x-oauth-basic\n"
    helpers.command.fw("helper git store", stdin=login)
    assert helpers.names() == ["git:https://a.test"]


def test_git_helper_keeps_and_erases_an_old_entry_with_a_token_in_its_name(helpers: Helpers, monkeypatch) -> None:
    helpers.set("git:https://a.test", "made-up-other")
    with monkeypatch.context() as patch:
        for name, value in helpers.env.items():
            patch.setenv(name, value)
        Secrets(service=SERVICE).set(f"git:https://{PLAIN_TOKEN}@a.test", "x-oauth-basic")
    login = f"protocol=https\nhost=a.test\nusername={PLAIN_TOKEN}\npassword=x-oauth-basic\n".encode()

    helpers.command.fw("helper git store", stdin=login)
    assert helpers.get("git:https://a.test") == "made-up-other"

    helpers.command.fw("helper git erase", stdin=login)
    assert helpers.names() == ["git:https://a.test"]


@pytest.mark.parametrize("tool", ["pip", "docker"])
def test_integrate_pip_or_docker_neither_moves_nor_prints_a_token_used_as_the_username(place: Place, tool: str) -> None:
    login = f"{PLAIN_TOKEN}:x-oauth-basic"
    written = {"pip": login, "docker": b64encode(login.encode()).decode()}[tool]
    texts = {
        "pip": f"[global]\nindex-url = https://{written}@a.test/simple\n",
        "docker": json.dumps({"auths": {"a.test": {"auth": written}}}),
    }
    file = _write_files(place, tool, texts[tool])[0]

    done = place.fw("integrate", tool, status={"pip": 0, "docker": 12}[tool])
    assert PLAIN_TOKEN not in done.output
    assert written in file.read_text()


def test_docker_setup_moves_the_other_logins_and_names_the_one_whose_username_is_a_token(place: Place) -> None:
    login = {"auth": b64encode(f"{PLAIN_TOKEN}:x-oauth-basic".encode()).decode()}
    (file,) = _write_files(place, "docker", json.dumps({"auths": {"a.test": login, "b.test": _DOCKER_LOGIN}}))

    done = place.fw("integrate docker")

    assert "a.test stay in plaintext, because the username is a token" in done.unwrapped
    assert PLAIN_TOKEN not in done.output
    config = json.loads(file.read_text())
    assert config["auths"]["a.test"] == login
    assert config["credHelpers"] == {"b.test": "factorywager"}


def test_kubectl_setup_moves_a_token_from_a_file_with_crlf_and_a_bom(place: Place) -> None:
    original = ("\ufeff" + _KUBE_USER.format("a").replace("\n", "\r\n")).encode()
    file = _write_two_kubeconfigs(place, original)

    assert "Moved kubectl:a " in place.fw("integrate kubectl").output
    assert b"made-up" not in file.read_bytes()
    assert b"\n" not in file.read_bytes().replace(b"\r\n", b"")

    place.fw("integrate kubectl --undo")
    assert file.read_bytes() == original


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (_KUBE_JSON, "standard layout"),
        (_KUBE_USER.format("a").encode("utf-16"), "standard layout"),
        ("users:\n- user:\n    token: made-up-a\n  name: a\n", "standard layout"),
        ("users:\n- name: a\n  user:\n    username: ada\n    password: made-up-a\n", "other settings"),
        (_KUBE_USER.format("b"), "an earlier user"),
    ],
    ids=["json", "utf-16", "name-last", "password", "same-name"],
)
def test_kubectl_setup_names_a_user_that_it_skips(place: Place, text: str | bytes, cause: str) -> None:
    _write_two_kubeconfigs(place, text)
    output = place.fw("integrate kubectl").output
    assert "stay in plaintext" in output
    assert cause in output
    assert "made-up" not in output


@pytest.mark.parametrize(
    ("tool", "texts", "warning"),
    [
        ("cargo", [None, '[registries.gone]\ntoken = "made-up"\n'], "the token for gone stays in plaintext"),
        ("cargo", [None, 'registry = { token = "made-up" }\n'], "the token for crates.io stays in plaintext"),
        (
            "aws",
            ["[profile b]\nrole_arn = r\n", _AWS_KEYS.format("a") + _AWS_KEYS.format("b")],
            "the keys of profile b stay in plaintext",
        ),
        (
            "docker",
            [json.dumps({"auths": dict.fromkeys(("a.test", "b.test"), _DOCKER_LOGIN), "credHelpers": {"b.test": "x"}})],
            "the credentials for b.test stay in plaintext",
        ),
        ("git", [_STORE_HELPER, "\ncert://:made-up@/a.p12\n"], ":2: this login stays in plaintext"),
        ("npm", [None, "; mine\n_authToken=made-up\n"], ":2: this credential stays in plaintext"),
    ],
)
def test_integrate_warns_of_a_credential_that_stays_in_plaintext_without_printing_it(
    place: Place, tool: str, texts: list, warning: str
) -> None:
    _write_files(place, tool, *texts)
    output = place.fw("integrate", tool).output
    assert warning in output
    assert "made-up" not in output


def test_uv_setup_succeeds_after_following_the_hint_about_another_keyring(place: Place) -> None:
    other = place.helpers.path / "keyring"
    other.write_text("#!/bin/sh\n")
    done = place.fw("integrate uv", status=12)
    assert "rename that file" in done.err

    other.rename(other.with_name("python-keyring"))
    place.fw("integrate uv")


@pytest.mark.parametrize(
    ("tool", "texts"),
    [("aws", [None, _AWS_KEYS.format("a")]), ("uv", ['index-url = "http://ada:made-up@localhost:8080/simple"\n'])],
)
def test_integrate_prints_no_warning_about_the_store_entries_that_it_creates(
    place: Place, tool: str, texts: list
) -> None:
    _write_files(place, tool, *texts)
    with warnings.catch_warnings():
        warnings.simplefilter("always")
        assert "warning:" not in place.fw("integrate", tool).output


def test_docker_undo_does_not_warn_of_a_registry_that_had_no_login(place: Place) -> None:
    _write_files(place, "docker", json.dumps({"auths": {"a.test": _DOCKER_LOGIN, "empty.test": {}}}))
    place.fw("integrate docker")
    assert "cannot write" not in place.fw("integrate docker --undo").output
