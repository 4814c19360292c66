"""After `integrate`, the real git and botocore still get every login, and none returns to plaintext."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.addons.integrations.helpers import git_eraser
from factorywager.testing.waiting import eventually
from harness.parts import require, require_package
from harness.servers.git_server import GitServer, basic

from .conftest import Helpers
from .integrating import prepared
from .programs import Place, rustup_home

pytestmark = pytest.mark.external

TOKEN = "made-up-48213xyz"
STORE = "[credential]\n\thelper = store\n"
KEYS = "aws_access_key_id = AKIAMADEUP\naws_secret_access_key = made-up/0+1\n"
_PRINT_KEY = (
    "import sys, botocore.session; "
    "print(botocore.session.Session(profile=sys.argv[1]).get_credentials().secret_key, end='')"
)


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path) -> Place:
    """With mocks of the helpers that need a browser or a cloud: each answers with its name."""
    require("git")
    place = prepared(helpers, tmp_path)
    helpers.env |= {"GIT_TERMINAL_PROMPT": "0", "AWS_EC2_METADATA_DISABLED": "true"}
    for program in ("git-credential-oauth", "gh", "git-credential-gcloud.sh"):
        name = program.removeprefix("git-credential-")
        _install_mock(place, program, name)
    return place


def _install_mock(place: Place, program: str, name: str) -> None:
    file = place.helpers.path / program
    file.write_text(f"#!/bin/sh\ncat >/dev/null; printf 'username=alice\\npassword=of-{name}\\n'\n")
    file.chmod(0o755)


def _credential(place: Place, action: str, request: str) -> subprocess.CompletedProcess[str]:
    argv = ["git", "credential", action]
    return subprocess.run(argv, input=request, env=place.env, cwd=place.home, capture_output=True, text=True)


def _fill(place: Place, url: str) -> str | None:
    return _credential(place, "fill", f"url={url}\n").stdout.partition("password=")[2].strip() or None


def _save(place: Place, text: str) -> Path:
    file = Path(place.env["HOME"], ".git-credentials")
    file.write_text(text)
    return file


# --- git ---------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("line", "url"),
    [
        (f"smtp://ann:{TOKEN}@example.com%3a587", "smtp://example.com:587"),
        (f"https://:{TOKEN}@example.com", "https://example.com"),
        (f"https://ann:{TOKEN}@example.com", "https://example.com"),
    ],
    ids=["smtp", "no username", "ordinary"],
)
def test_git_gets_a_login_of_any_kind_after_the_setup_and_the_undo(place: Place, line: str, url: str) -> None:
    place.write("gitconfig", STORE)
    file = _save(place, f"{line}\n")
    assert _fill(place, url) == TOKEN

    assert "warning" not in place.fw("integrate git").output
    assert file.read_text() == ""
    assert _fill(place, url) == TOKEN
    place.fw("integrate git --undo")
    assert _fill(place, url) == TOKEN


@pytest.mark.parametrize(
    ("text", "arguments", "created"),
    [
        (f"{STORE}\thelper = oauth\n", "", "of-oauth"),
        (f"{STORE}\thelper = oauth -device\n", "example.com", "of-oauth"),
        (f"{STORE}\thelper = !gh auth git-credential\n", "", "of-gh"),
        (f'{STORE}[credential "https://example.com"]\n\thelper = oauth\n', "", "of-oauth"),
    ],
    ids=["everywhere", "setup for one host", "gh", "for one host"],
)
def test_git_asks_a_helper_that_creates_tokens_after_the_store(
    place: Place, text: str, arguments: str, created: str
) -> None:
    config = place.write("gitconfig", text)
    _save(place, f"https://ann:{TOKEN}@example.com\n")

    output = place.fw(f"integrate git {arguments}").output
    assert "no longer" not in output
    assert "warning" not in output
    assert _fill(place, "https://ann@example.com") == TOKEN
    assert _fill(place, "https://bob@example.com") == created
    assert "already" in place.fw(f"integrate git {arguments}").output
    place.fw("integrate git --undo")
    assert config.read_text() == text


@pytest.mark.parametrize(
    ("helper", "url", "created"),
    [
        ("!aws codecommit credential-helper $@", "https://git-codecommit.eu-west-1.amazonaws.com", "of-aws"),
        ("gcloud.sh", "https://source.developers.google.com", "of-gcloud.sh"),
    ],
)
def test_git_still_asks_a_clouds_helper_and_stores_none_of_its_tokens(
    place: Place, helper: str, url: str, created: str
) -> None:
    _install_mock(place, "aws", "aws")
    text = f"[credential]\n\thelper = {helper}\n"
    config = place.write("gitconfig", text)

    assert "no longer" not in place.fw("integrate git").output
    assert _fill(place, url) == created
    _credential(place, "approve", f"url={url}\nusername=alice\npassword={created}\n")
    assert place.helpers.names() == []
    place.fw("integrate git --undo")
    assert config.read_text() == text


def _integrate_outside_of_a_repository(place: Place, host: str) -> Path:
    file = _save(place, f"http://ann:{TOKEN}@{host}\n")
    place.fw("integrate git")
    place.git("init -q")
    return file


def test_a_fetch_leaves_no_token_in_the_file_of_a_repositorys_own_helper(place: Place, tmp_path: Path) -> None:
    (tmp_path / "server").mkdir()
    server = GitServer(tmp_path / "server")
    server.accepted = {basic("ann", TOKEN)}
    try:
        file = _integrate_outside_of_a_repository(place, server.host)
        place.git("config credential.helper store")
        output = place.run(["git", "fetch", server.url, "main"])
    finally:
        server.stop()

    assert "-> FETCH_HEAD" in output
    assert f"store (set in {place.home}/.git/config)" in output
    assert TOKEN not in output
    eventually(lambda: file.read_text() == "", "the empty file")
    assert _fill(place, f"http://{server.host}") == TOKEN


@pytest.mark.parametrize("level", ["global", "included", "worktree", "variable"])
def test_a_login_is_erased_wherever_the_plaintext_helper_is_set(place: Place, level: str) -> None:
    _integrate_outside_of_a_repository(place, "example.com")
    other = "https://bob:made-up@example.org\n"
    file = place.write("logins", other)
    helper = f"store --file {file}"
    if level == "global":
        place.git("config --global --add credential.helper", helper)
    elif level == "included":
        place.git("config include.path", str(place.write("more", f"[credential]\n\thelper = {helper}\n")))
    elif level == "variable":
        file = _save(place, other)
        place.helpers.env["GIT_CONFIG_PARAMETERS"] = "'credential.helper=store'"
    else:
        place.git("config credential.helper", helper)
        place.git("-c user.name=a -c user.email=a@example.com commit -q --allow-empty -m a")
        place.git("worktree add -q linked")
        place.home /= "linked"

    _credential(place, "approve", f"url=http://example.com\nusername=ann\npassword={TOKEN}\n")
    eventually(lambda: file.read_text() == other, "the file as it was")


def test_git_shows_no_warning_in_a_repository_without_its_own_helper(place: Place) -> None:
    _integrate_outside_of_a_repository(place, "example.com")
    place.git("remote add origin https://example.com/store.git")
    place.git("config credential.https://example.org.helper store")
    assert _credential(place, "approve", f"url=http://example.com\nusername=ann\npassword={TOKEN}\n").stderr == ""


def test_a_login_that_the_users_own_file_already_had_is_not_erased(place: Place) -> None:
    _integrate_outside_of_a_repository(place, "example.com")
    file = place.write("logins", "http://bob:made-up@example.com\n")
    place.git("config credential.helper", f"store --file {file}")
    assert _credential(place, "approve", "url=http://example.com\nusername=bob\npassword=made-up\n").stderr == ""


def test_a_file_that_the_command_line_names_keeps_its_login(place: Place) -> None:
    _integrate_outside_of_a_repository(place, "example.com")
    file = place.write("logins", "")
    place.helpers.env["GIT_CONFIG_PARAMETERS"] = f"'credential.helper=store --file {file}'"
    assert _credential(place, "approve", f"url=http://example.com\nusername=ann\npassword={TOKEN}\n").stderr == ""
    assert TOKEN in file.read_text()


def test_the_eraser_leaves_a_login_that_an_undo_has_put_back(place: Place, monkeypatch: pytest.MonkeyPatch) -> None:
    (git,) = require("git")
    file = _integrate_outside_of_a_repository(place, "example.com")
    monkeypatch.setattr(git_eraser.os, "environ", dict(place.env))
    monkeypatch.chdir(place.home)
    helpers = git_eraser.read_helpers(git)
    place.fw("integrate git --undo")

    login = f"protocol=http\nhost=example.com\nusername=ann\npassword={TOKEN}\n"
    git_eraser.erase_when_written(git, "store", login.encode(), helpers)
    assert TOKEN in file.read_text()


def test_a_login_that_the_store_did_not_take_is_not_erased(place: Place) -> None:
    _integrate_outside_of_a_repository(place, "example.com")
    place.git("config credential.helper store")
    place.helpers.env["FACTORYWAGER_STORE"] = "missing"
    done = _credential(place, "approve", "url=http://example.com\nusername=bob\npassword=made-up\n")
    assert "erased" not in done.stderr


def test_the_eraser_does_not_take_another_password_for_the_login(place: Place) -> None:
    (git,) = require("git")
    helper = "store --file " + str(place.write("logins", f"http://ann:{TOKEN}2@example.com\n"))
    login = f"protocol=http\nhost=example.com\nusername=ann\npassword={TOKEN}"
    assert git_eraser.has_login(git, helper, f"{login}2\n".encode())
    assert not git_eraser.has_login(git, helper, f"{login}\n".encode())


# --- AWS ---------------------------------------------------------------------------------------


def _ask_botocore(place: Place, profile: str) -> str:
    require_package("botocore")
    return place.run([sys.executable, "-c", _PRINT_KEY, profile])


def _hide_aws_cli(place: Place) -> None:
    """Its start takes seconds. This is how version 1 answers."""
    file = place.helpers.path / "aws"
    file.write_text("#!/bin/sh\nexit 2\n")
    file.chmod(0o755)


@pytest.mark.parametrize(
    ("profile", "config"),
    [
        ("my work", ""),
        pytest.param("my  work", '[profile "my  work"]\nregion = eu-west-1\n', marks=pytest.mark.long),
        pytest.param("my work", "[profile my work]\nregion = eu-west-1\n", marks=pytest.mark.long),
        pytest.param("work", "[ profile work ]\nregion = eu-west-1\n", marks=pytest.mark.long),
        ("work", "[profile work]\n[profile 'work']\nregion = eu-west-1\n"),
        pytest.param("profile work", "", marks=pytest.mark.long),
        pytest.param("ann@example.com", "", marks=pytest.mark.long),
        ("work", "[profile work]\nregion = eu-west-1\n"),
    ],
)
def test_botocore_gets_a_profiles_key_after_the_setup_and_the_undo(place: Place, profile: str, config: str) -> None:
    _hide_aws_cli(place)
    place.write("aws/config", config)
    file = place.write("aws/credentials", f"[{profile}]\n{KEYS}")

    place.fw("integrate aws")
    assert "made-up" not in file.read_text()
    assert _ask_botocore(place, profile) == "made-up/0+1"
    place.fw("integrate aws --undo")
    assert file.read_text() == f"[{profile}]\n{KEYS}"


def test_the_setup_repairs_a_profile_that_an_earlier_version_cut_off(place: Place) -> None:
    _hide_aws_cli(place)
    place.helpers.set("aws:my work", KEYS)
    place.write("aws/credentials", "[my work]\n")
    place.write("aws/config", '[profile my work]\ncredential_process = factorywager helper aws "my work"\n')

    place.fw("integrate aws")
    assert _ask_botocore(place, "my work") == "made-up/0+1"


def test_the_setup_stops_if_a_profile_would_inherit_other_keys(place: Place) -> None:
    text = f"[DEFAULT]\n{KEYS.replace('made-up', 'other')}[work]\n{KEYS}"
    file = place.write("aws/credentials", text)
    assert "inherits" in place.fw("integrate aws", status=12).err
    assert file.read_text() == text


# --- tools that spell a name differently than their files may -----------------------------------


@pytest.mark.parametrize("key", ["index.docker.io", "registry-1.docker.io"])
def test_skopeo_gets_docker_hubs_login_under_any_of_its_names(place: Place, key: str) -> None:
    ask = [*require("skopeo"), "login", "--get-login", "docker.io"]  # reads only files and helpers
    document = {"auths": {key: {"auth": basic("ada", TOKEN).split()[1]}}}
    file = place.write("docker/config.json", json.dumps(document))
    assert place.run(ask) == "ada\n"

    place.fw("integrate docker")
    assert place.run(ask) == "ada\n"
    place.fw("integrate docker --undo")
    assert json.loads(file.read_text()) == document


@pytest.mark.parametrize("index", ["https://LocalHost:443/Index", "sparse+https://LocalHost:443/Index/"])
def test_cargo_finds_the_token_of_an_index_that_it_spells_differently(place: Place, index: str) -> None:
    require("cargo")
    place.write("cargo/config.toml", f'[registries.a]\nindex = "{index}"\n')
    text = f'[registries.a]\ntoken = "{TOKEN}"\n'
    file = place.write("cargo/credentials.toml", text)
    place.fw("integrate cargo")
    place.fw("integrate cargo --undo")
    assert file.read_text() == text

    place.fw("integrate cargo")
    place.run(["cargo", "logout", "--registry", "a"], RUSTUP_HOME=rustup_home())  # it needs no server
    assert place.helpers.names() == []


def test_the_setup_stops_at_a_host_that_terraform_spells_differently(place: Place) -> None:
    block = f'credentials "HOST" {{\n  token = "{TOKEN}"\n}}\n'
    place.write("terraformrc", block.replace("HOST", "TF.Example.com:443"))
    assert "write that host as tf.example.com" in place.fw("integrate terraform", status=12).err

    place.write("terraformrc", block.replace("HOST", "tf.example.com"))
    place.fw("integrate terraform")
    assert place.helpers.names() == ["terraform:tf.example.com"]
