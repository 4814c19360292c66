"""Which of several logins git and cargo get after a setup."""

import json
import re
import shlex
from base64 import b64decode
from pathlib import Path

import pytest

from factorywager.addons.integrations.helpers import cargo
from factorywager.model.credential_request import CredentialRequest
from harness.parts import require

from .conftest import Helpers
from .integrating import prepared
from .programs import Place

_STORE = "[credential]\n\thelper = store\n"
_LOGINS = "https://ada:of-ada@a.example/a.git\nhttps://work:of-work@a.example/org/b.git\n"


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path) -> Place:
    require("git")
    return prepared(helpers, tmp_path)


def _fill(place: Place, path: str, *options: str) -> list[str]:
    request = f"url=https://a.example/{path}\n\n"
    done = place.git("", *options, "credential", "fill", stdin=request, env={"GIT_TERMINAL_PROMPT": "0"})
    return re.findall(r"(?m)^(?:username|password)=(.*)", done.text)


@pytest.mark.external
@pytest.mark.parametrize(
    "setting",
    [
        '[credential "https://a.example"]\n\tuseHttpPath = true\n',
        '[credential "https://a.example/org"]\n\tuseHttpPath = true\n',
        '[includeIf "gitdir:work/"]\n\tpath = included\n',
    ],
)
def test_each_repository_keeps_its_account_if_git_asks_by_path(place: Place, setting: str) -> None:
    place.git("init -q")
    place.write("included", "[credential]\n\tuseHttpPath = true\n")
    config = place.write("gitconfig", _STORE + setting)
    logins = place.write(f"{place.helpers.env['HOME']}/.git-credentials", _LOGINS)
    assert _fill(place, "org/b.git") == ["work", "of-work"]

    place.fw("integrate git")
    assert _fill(place, "a.git") == ["ada", "of-ada"]
    assert _fill(place, "org/b.git") == ["work", "of-work"]

    logins.write_text("\n")  # so that the undo cannot just rebuild the file
    place.fw("integrate git --undo")
    assert _fill(place, "a.git") == ["ada", "of-ada"]
    assert _fill(place, "org/b.git") == ["work", "of-work"]
    assert config.read_text() == _STORE + setting


@pytest.mark.external
@pytest.mark.parametrize(("first", "second"), [("a.git", "b.git"), ("b.git", "a.git")])
def test_undo_keeps_the_first_password_of_a_host_if_git_does_not_ask_by_path(place: Place, first, second) -> None:
    place.write("gitconfig", _STORE)
    lines = f"https://ada:of-first@a.example/{first}\nhttps://ada:of-second@a.example/{second}\n"
    logins = place.write(f"{place.helpers.env['HOME']}/.git-credentials", lines)
    assert _fill(place, second) == ["ada", "of-first"]

    place.fw("integrate git")
    logins.write_text("\n")  # so that the undo cannot just rebuild the file
    place.fw("integrate git --undo")

    assert _fill(place, second) == ["ada", "of-first"]
    assert logins.read_text().split() == lines.split()


_TOKEN = f"ghp_{'madeUp7Qb' * 4}"
_TOKEN_LINE = f"https://{_TOKEN}:x-oauth-basic@a.example\n"


@pytest.mark.external
@pytest.mark.parametrize(
    "accounts",
    [
        "https://ada:of-ada@a.example\n",
        "https://ada:of-ada@a.example/org/b.git\nhttps://bob:of-bob@a.example/org/b.git\n",
    ],
    ids=["for the host", "for a repository"],
)
def test_undo_keeps_a_token_without_a_username_as_the_default_account(place: Place, accounts: str) -> None:
    place.write("gitconfig", _STORE + '[credential "https://a.example/org"]\n\tuseHttpPath = true\n')
    place.write(f"{place.helpers.env['HOME']}/.git-credentials", _TOKEN_LINE + accounts)
    assert _fill(place, "a.git") == [_TOKEN, "x-oauth-basic"]

    place.fw("integrate git")
    place.git("credential approve", stdin="url=https://carol:of-carol@b.example\n\n")
    place.fw("integrate git --undo")

    assert _fill(place, "a.git") == [_TOKEN, "x-oauth-basic"]


@pytest.mark.external
def test_a_token_without_a_username_moves_if_another_account_is_the_default(place: Place) -> None:
    place.write("gitconfig", _STORE)
    logins = place.write(
        f"{place.helpers.env['HOME']}/.git-credentials", f"https://ada:of-ada@a.example\n{_TOKEN_LINE}"
    )
    as_token = ("-c", f"credential.username={_TOKEN}")
    assert _fill(place, "a.git") == ["ada", "of-ada"]

    place.fw("integrate git")
    assert _TOKEN not in logins.read_text()
    assert _fill(place, "a.git") == ["ada", "of-ada"]
    assert _fill(place, "a.git", *as_token) == [_TOKEN, _TOKEN]

    place.git("credential approve", stdin="url=https://carol:of-carol@b.example\n\n")
    place.fw("integrate git --undo")
    assert _fill(place, "a.git") == ["ada", "of-ada"]
    assert _fill(place, "a.git", *as_token) == [_TOKEN, "x-oauth-basic"]


@pytest.mark.external
def test_undo_writes_the_docker_login_that_the_helper_gave(place: Place) -> None:
    config = place.write("docker/config.json", json.dumps({"credHelpers": {"a.example": "factorywager"}}))
    place.helpers.set("docker:a.example", "for-any-user")
    place.helpers.set("docker:ada@a.example", "of-ada")
    login = place.fw("helper docker get", stdin="a.example").json()

    place.fw("integrate docker --undo")

    auth = json.loads(config.read_text())["auths"]["a.example"]["auth"]
    assert b64decode(auth).decode().partition(":")[2] == login["Secret"]


@pytest.mark.external
@pytest.mark.parametrize("others", ["https://ada:ignored@b.example\r\n", "https://ada:of-c@c.example\nignored\r\n"])
def test_undo_adds_no_crlf_to_logins_because_git_would_ignore_them(place: Place, others: str) -> None:
    place.write("gitconfig", _STORE)
    logins = place.write(f"{place.helpers.env['HOME']}/.git-credentials", "https://ada:of-ada@a.example\n")
    place.fw("integrate git")
    logins.write_bytes(others.encode())

    place.fw("integrate git --undo")

    assert _fill(place, "a.git") == ["ada", "of-ada"]
    assert logins.read_bytes().startswith(others.encode())


@pytest.mark.external
def test_git_command_suggested_by_integrate_gets_the_login_from_the_previous_helper(place: Place) -> None:
    """Otherwise git sends the revoked login, and then erases the working one with it."""
    old = place.helpers.path / "git-credential-old"
    old.write_text("#!/bin/sh\necho username=ada; echo password=working\n")
    old.chmod(0o755)
    place.write("gitconfig", "[credential]\n\thelper = old\n")
    place.write(f"{place.helpers.env['HOME']}/.git-credentials", "https://ada:revoked@a.example\n")
    (options,) = re.findall(r"`git (-c [^`]*) push`", place.fw("integrate git").output)
    assert _fill(place, "a.git", *shlex.split(options)) == ["ada", "working"]


_BOTH = '[registry]\nglobal-credential-providers = ["cargo:token", "cargo-credential-factorywager"]\n'


@pytest.mark.parametrize(
    ("config", "registry", "variable", "asks_store"),
    [
        (_BOTH, "my-co", "CARGO_REGISTRIES_MY_CO_TOKEN", False),
        (_BOTH, "crates-io", "CARGO_REGISTRY_TOKEN", False),
        (_BOTH, "co", "CARGO_REGISTRY_TOKEN", True),
        (_BOTH.replace('"cargo:token", ', ""), "co", "CARGO_REGISTRIES_CO_TOKEN", True),
        (_BOTH + '[registries.co]\ncredential-provider = "ours"\n', "co", "CARGO_REGISTRIES_CO_TOKEN", True),
    ],
)
def test_cargo_helper_skips_the_store_if_cargo_will_read_the_token_from_the_environment(
    tmp_path: Path, config: str, registry: str, variable: str, asks_store: bool
) -> None:
    (tmp_path / "config.toml").write_text(config)
    request = {"v": 1, "kind": "get", "registry": {"index-url": "sparse+https://a.example/", "name": registry}}
    question = cargo.question([], json.dumps(request).encode(), {"CARGO_HOME": str(tmp_path), variable: "made-up"})
    assert isinstance(question, CredentialRequest) == asks_store
