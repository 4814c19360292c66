"""`factorywager integrate` where people have more than one account, helper or profile: no tool loses a login."""

import json
import sys
import tomllib
from base64 import b64encode
from configparser import ConfigParser
from pathlib import Path

import pytest
import yaml

from contrib.index import PACKAGE, Index
from factorywager.addons.integrations.helpers.aws import parse_keys
from factorywager.addons.integrations.setup import aws, cargo, docker, kubectl, npm
from factorywager.errors import ConflictError, CorruptError
from factorywager.model.embedded_references import find_references
from factorywager.model.reference import parse

from .conftest import Helpers
from .integrating import prepared
from .programs import Place


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path) -> Place:
    return prepared(helpers, tmp_path)


def _ask_git(place: Place, host: str) -> str:
    request = f"protocol=https\nhost={host}\n\n"
    return place.git("credential fill", stdin=request, env={"GIT_TERMINAL_PROMPT": "0"}).text


def _kept_by_git(place: Place, text: str) -> Path:
    file = Path(place.helpers.env["HOME"]) / ".git-credentials"
    file.write_text(text)
    return file


# --- more than one ------------------------------------------------------------------------------


@pytest.mark.external
def test_git_picks_the_same_account_after_integrate_if_a_host_has_two_accounts(place: Place) -> None:
    place.write("gitconfig", "[credential]\n\thelper = store\n")
    _kept_by_git(place, "https://alice%40work:made-up-1@example.com\nhttps://bob:made-up-2@example.com\n")
    before = _ask_git(place, "example.com")
    assert "made-up-1" in before
    place.fw("integrate git")
    assert _ask_git(place, "example.com") == before
    assert "git is already set up" in place.fw("integrate git").output


@pytest.mark.external
def test_a_git_token_used_as_the_username_is_not_printed_or_put_in_a_name(place: Place) -> None:
    first, second = (f"ghp_{text * 2}"[:40] for text in ("16C7e42F292c6912E771", "9aB3x51K7qLm2Zt80vRw"))
    place.write("gitconfig", "[credential]\n\thelper = store\n")
    lines = f"https://{first}:x-oauth-basic@github.com\nhttps://bob:made-up@github.com\n"
    kept = _kept_by_git(place, f"{lines}https://{second}:@github.com\nhttps://carol:@github.com\n")
    said = place.fw("integrate git").output
    assert first not in said
    assert second not in said
    assert sorted(place.helpers.names()) == ["git:https://bob@github.com", "git:https://github.com"]
    assert f"password={first}" in _ask_git(place, "github.com")
    assert kept.read_text() == f"https://{second}:@github.com\nhttps://carol:@github.com\n"  # git used the first one


@pytest.mark.external
def test_a_per_host_helper_is_kept_and_a_disabled_general_one_is_reported(place: Place) -> None:
    """`gh auth setup-git` writes such a section."""
    place.helpers.install("gh", "program").write_text(
        "#!/bin/sh\ncat >/dev/null; printf 'username=a\\npassword=of-gh\\n'\n"
    )
    config = place.write(
        "gitconfig",
        '[credential "https://github.com"]\n\thelper = \n\thelper = !gh auth git-credential\n'
        "[credential]\n\thelper = libsecret\n",
    )
    text = config.read_text()
    kept = _kept_by_git(place, "https://old:x@github.com\nhttps://alice:made-up@example.com\n")
    assert "git no longer uses libsecret" in place.fw("integrate git").output
    assert "password=of-gh" in _ask_git(place, "github.com")
    assert "password=made-up" in _ask_git(place, "example.com")
    assert kept.read_text() == "https://old:x@github.com\n"
    place.fw("integrate git --undo")
    assert config.read_text() == text


@pytest.mark.external
@pytest.mark.parametrize(
    ("tool", "file", "text", "said"),
    [
        ("git", "gitconfig", "[credential]\n\thelper = store --file ~/mine\n", "move that file's lines"),
        ("docker", "docker/config.json", '{"auths": {"ghcr.io": {}}, "credsStore": "pass"}', "docker logout ghcr.io"),
        ("pip", "pip.conf", "[global]\nindex-url = fw://a/url\n", "migrate --undo"),
        ("uv", "uv.toml", '[[index]]\nurl = "fw://a/url"\n', "migrate --undo"),
    ],
)
def test_integrate_fails_if_credentials_are_kept_where_it_cannot_move_them(
    place: Place, tool: str, file: str, text: str, said: str
) -> None:
    path = place.write(file, text)
    done = place.fw("integrate", tool, status=ConflictError.exit_status)
    assert path.read_text() == text
    assert said in done.err


@pytest.mark.parametrize("auth", ["carol:made-up", "bWFkZS11cA==", "YTpiYw", "YTpiü", "Om1hZGUtdXA=", 7])
def test_an_auth_that_docker_rejects_is_not_moved(auth: object) -> None:
    with pytest.raises(CorruptError, match=r"config\.json: `auth` for example\.com is not"):
        docker.change(["config.json"], [json.dumps({"auths": {"example.com": {"auth": auth}}})], [], "")


def test_integrate_docker_strips_a_trailing_nul_byte_from_a_password_as_docker_does() -> None:
    config = json.dumps({"auths": {"example.com": {"auth": b64encode(b"carol:made-up\0").decode()}}})
    assert list(docker.change(["config.json"], [config], [], "").values.values()) == ["made-up"]


@pytest.mark.parametrize("key", ["YTpiY", "YTpiü", "YTpi!Yw=="])
def test_a_kubectl_key_that_is_not_base64_is_not_moved(key: str) -> None:
    with pytest.raises(CorruptError, match="of user a is not valid base64"):
        kubectl.change(["config"], [f"users:\n- name: a\n  user:\n    client-key-data: {key}\n"], [], "")


@pytest.mark.long
def test_integrate_aws_moves_the_keys_of_every_aws_profile(place: Place) -> None:
    keys = "aws_access_key_id = AKIAMADEUP\naws_secret_access_key = made-up\n"
    credentials = place.write("aws/credentials", f"[work]\n{keys}[Company/Dev]\n{keys}")
    place.write("aws/config", "[profile other]\nregion = x\n")
    place.fw("integrate aws")
    assert credentials.read_text() == "[work]\n[Company/Dev]\n"
    assert place.helpers.names() == ["aws:Company/Dev", "aws:work"]
    assert "aws is already set up" in place.fw("integrate aws").output


@pytest.mark.long
@pytest.mark.parametrize("tool", ["pip", "uv"])
def test_pip_and_uv_still_log_in_after_integrate_if_a_user_has_two_passwords_on_one_host(
    place: Place, tool: str
) -> None:
    index = Index("alice", "made-up-1")
    right, other = (index.url.replace("//", f"//alice:made-up-{number}@") for number in (1, 2))
    other = other.replace("simple", "other")
    try:
        place.write(
            "pip.conf", f"[global]\nindex-url = {right}\nextra-index-url = {other}\n# {right.replace('-1', '-0')}\n"
        )
        second = f'[[index]]\nname = "b"\nurl = "{other}"\nexplicit = true\n'
        place.write("uv.toml", f'[[index]]\nname = "a"\nurl = "{right}"\ndefault = true\n{second}')
        place.fw("integrate", tool)
        ways = {
            "pip": f"pip download --no-deps --no-input --disable-pip-version-check -d got {PACKAGE}",
            "uv": f"uv pip install --no-cache --python {sys.executable} --target got {PACKAGE}",
        }
        said = place.run([sys.executable, "-m", *ways[tool].split()])
        assert any((place.home / "got").glob("made_up_package*")), said
    finally:
        index.close()


# --- files as people write them -----------------------------------------------------------------


@pytest.mark.parametrize(
    ("tool", "file", "section"), [("ansible", "ansible.cfg", "defaults"), ("pip", "pip.conf", "global")]
)
def test_a_comment_after_a_section_header_does_not_duplicate_the_section(
    place: Place, tool: str, file: str, section: str
) -> None:
    path = place.write(file, f"[{section}] ; mine\ntimeout = 9\n")
    place.fw("integrate", tool)
    parser = ConfigParser(inline_comment_prefixes=(";",), interpolation=None)  # as ansible; it refuses a second one
    parser.read(path)
    assert len(parser[section]) == 2


def test_integrate_npm_strips_a_trailing_comment_and_quotes_from_a_token() -> None:
    text = '//a.example/:_authToken=made-up-1== ; of the team\n//b.example/:_authToken="made-up-2"\n'
    assert [*npm.change(["list", ".npmrc"], [None, text], [], "").values.values()] == ["made-up-1==", "made-up-2"]


def test_integrate_cargo_does_not_move_the_token_of_a_registry_with_its_own_provider() -> None:
    config = '[registries.a]\nindex = "sparse+https://a/"\ncredential-provider = "cargo:token"\n'
    tokens = '[registries.a]\ntoken = "made-up"\n'
    assert cargo.change(["config.toml", "credentials.toml"], [config, tokens], [], "").texts[1] == tokens


@pytest.mark.parametrize(
    ("name", "lines", "token"),
    [
        ("my user", "token: made-up", "made-up"),
        ("work # mine", "# of the wiki\n    token: made-up   # old", "made-up"),
        ("work", "token: 'made#up # 1' # old", "made#up # 1"),
        ("work", "token: made#up:1", "made#up:1"),
    ],
)
def test_kubectl_s_file_may_have_comments_and_spaces(name: str, lines: str, token: str) -> None:
    text = f"users:\n- name: {name}\n  user:\n    {lines}\n- name: other\n  user: {{}}\n"
    change = kubectl.change(["config"], [text], [], "")
    assert change.values == {f"kubectl:{name.partition(' #')[0]}": token}
    assert yaml.safe_load(change.texts[0] or "")["users"][0]["user"].keys() == {"exec"}


@pytest.mark.long
@pytest.mark.smoke
def test_integrate_resolves_the_fw_references_that_migrate_left_in_a_tools_file(place: Place) -> None:
    files = {
        "git-credentials": _kept_by_git(place, "https://alice:made-up-1@example.com\n"),
        "aws": place.write("aws/credentials", "[default]\naws_access_key_id = A\naws_secret_access_key = made-up-2\n"),
    }
    for form, file in files.items():
        done = place.helpers.command.fw("migrate --secrets --replace --format", form, str(file))
        assert "made-up" not in file.read_text(), done.err
    place.fw("integrate git")
    assert "password=made-up-1" in _ask_git(place, "example.com")
    place.fw("integrate aws")
    assert "made-up-2" in place.run(["factorywager", "helper", "aws", "default"])


def test_a_reference_used_as_a_kubectl_key_is_still_parsed_after_the_move() -> None:
    said = {"client-certificate-data": "-----BEGIN CERTIFICATE-----\nx\n", "client-key-data": "fw://a/key"}
    lines = "".join(f"\n    {name}: {b64encode(text.encode()).decode()}" for name, text in said.items())
    change = kubectl.change(["config"], [f"users:\n- name: a\n  user:{lines}\n"], [], "")
    assert find_references(change.values["kubectl:a"]) == [parse("fw://a/key")]


@pytest.mark.external
def test_git_helper_resolves_a_stored_fw_reference_and_does_not_overwrite_it(place: Place) -> None:
    place.helpers.command.fw("set --service com.example.shared token", stdin="made-up")
    place.helpers.set("git:https://alice@example.com", "fw://com.example.shared/token")
    place.fw("integrate git")
    login = _ask_git(place, "example.com")
    assert "password=made-up\n" in login
    place.git("credential approve", stdin=login)
    assert place.helpers.versions("git:https://alice@example.com") == 1


@pytest.mark.external
def test_integrate_terraform_moves_tokens_from_credentials_blocks_in_terraformrc(place: Place) -> None:
    file = place.write(
        "terraformrc", 'credentials "app.terraform.io" {\n  token = "made-up"\n}\ndisable_checkpoint = true\n'
    )
    text = file.read_text()
    place.fw("integrate terraform")
    assert file.read_text() == 'disable_checkpoint = true\ncredentials_helper "factorywager" {}\n'
    assert place.helpers.get("terraform:app.terraform.io") == "made-up"
    place.fw("integrate terraform --undo")
    assert file.read_text() == text


@pytest.mark.long
@pytest.mark.parametrize(
    "lines",
    [
        "aws_access_key_id: AKIAMADEUP\naws_secret_access_key: made-up==\naws_session_token: a=\n",
        "aws_access_key_id=AKIAMADEUP\naws_secret_access_key=made-up\naws_security_token=a\n",
        "aws_access_key_id=AKIAMADEUP\naws_secret_access_key=made-up\naws_security_token=a\naws_session_token=b\n",
    ],
)
def test_integrate_aws_parses_the_credentials_file_as_botocore_does(lines: str, tmp_path: Path) -> None:
    from botocore.credentials import SharedCredentialProvider

    (file := tmp_path / "credentials").write_text(f"[work]\n{lines}")
    read = SharedCredentialProvider(str(file), "work").load()
    change = aws.change(["config", "credentials"], [None, file.read_text()], (), "factorywager")
    assert change.texts[1] == "[work]\n"
    expected = {"AccessKeyId": read.access_key, "SecretAccessKey": read.secret_key, "SessionToken": read.token}
    assert parse_keys(change.values["aws:work"]) == expected


def test_integrate_cargo_appends_the_fw_provider_to_global_credential_providers() -> None:
    config = '[registry]\nglobal-credential-providers = ["cargo:token"]  # from the manual\n'
    change = cargo.change(["config", "credentials"], [config, '[registry]\ntoken = "made-up"\n'], (), cargo.PROGRAM)
    providers = tomllib.loads(change.texts[0] or "")["registry"]["global-credential-providers"]
    assert providers == ["cargo:token", cargo.PROGRAM]
    assert change.values == {"cargo:crates.io": "made-up"}
