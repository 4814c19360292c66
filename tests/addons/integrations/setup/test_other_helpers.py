"""`integrate` does not silently disable a helper or login that a tool already has."""

import json
import re
import subprocess
from pathlib import Path

import pytest

from factorywager.errors import ConflictError
from harness.parts import require
from harness.servers.git_server import basic

from .conftest import Helpers
from .integrating import prepared
from .programs import Place

pytestmark = pytest.mark.external

KEYCHAIN = "[credential]\n\thelper = osxkeychain\n"
GH = '[credential "https://github.com"]\n\thelper =\n\thelper = !gh auth git-credential\n'


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Place:
    """Real git, with mocks of the helpers of other systems: each answers with its name."""
    require("git")
    place = prepared(helpers, tmp_path)
    helpers.env |= {"GIT_CONFIG_SYSTEM": str(place.home / "system"), "GIT_TERMINAL_PROMPT": "0"}
    for program in ("git-credential-osxkeychain", "git-credential-manager", "gh"):
        file = helpers.path / program
        name = program.removeprefix("git-credential-")
        file.write_text(f"#!/bin/sh\ncat >/dev/null; printf 'username=alice\\npassword=of-{name}\\n'\n")
        file.chmod(0o755)
    monkeypatch.chdir(place.home)
    return place


def _fill(place: Place, url: str = "https://example.com") -> str | None:
    argv = ["git", "credential", "fill"]
    done = subprocess.run(argv, input=f"url={url}\n", env=place.helpers.env, capture_output=True, text=True)
    return done.stdout.partition("password=")[2].strip() or None


def _configure(place: Place, level: str, text: str) -> Path:
    """Put settings into one of the files that git reads before the end of the user's."""
    if level == "xdg":
        del place.helpers.env["GIT_CONFIG_GLOBAL"]
        Path(place.helpers.env["HOME"], ".gitconfig").touch()
        place.helpers.env["XDG_CONFIG_HOME"] = str(place.home / "xdg")
        return place.write("xdg/git/config", text)
    if level == "include":
        place.write("gitconfig", "[include]\n\tpath = include\n")
    if level == "conditional":
        place.git("init -q")
        place.write("gitconfig", f'[includeIf "gitdir:{place.home}/"]\n\tpath = conditional\n')
    return place.write(level, text)


@pytest.mark.parametrize("level", ["system", "xdg", "gitconfig", "include", "conditional"])
def test_integrate_git_reports_the_credential_helper_that_it_disables(place: Place, level: str) -> None:
    file = _configure(place, level, KEYCHAIN)
    assert _fill(place) == "of-osxkeychain"
    assert f"git no longer uses osxkeychain (set in {file})" in place.fw("integrate git --dry-run").output
    said = place.fw("integrate git").output
    assert f"git no longer uses osxkeychain (set in {file})" in said
    assert "warning" not in said
    place.fw("integrate git --undo")
    assert _fill(place) == "of-osxkeychain"


def test_integrate_git_reports_a_conditionally_included_helper_from_any_directory(place: Place, monkeypatch) -> None:
    _configure(place, "conditional", KEYCHAIN)
    monkeypatch.chdir("/")
    assert "git no longer uses osxkeychain" in place.fw("integrate git").output


@pytest.mark.parametrize(
    "text",
    [
        "[credential] helper = manager\n",
        '[CREDENTIAL]\r\n\tHelper = "manager" ; a comment\r\n',
        "[credential]\n\thelper = osxkeychain\n\thelper =\n\thelper = mana\\\nger\n",
    ],
)
def test_integrate_git_finds_the_active_helper_despite_unusual_gitconfig_syntax(place: Place, text: str) -> None:
    place.write("gitconfig", text)
    assert _fill(place) == "of-manager"
    said = place.fw("integrate git").output
    assert "git no longer uses manager (" in said
    assert "osxkeychain" not in said


def test_integrate_git_neither_reports_nor_reenables_a_helper_that_was_already_disabled(place: Place) -> None:
    place.write("system", KEYCHAIN + GH)
    file = place.write("gitconfig", "[credential]\n\thelper =\n")
    assert "no longer" not in place.fw("integrate git").output
    assert "gh auth" not in file.read_text()


@pytest.mark.parametrize("level", ["system", "xdg", "gitconfig", "include"])
def test_integrate_git_keeps_credential_helpers_configured_for_a_specific_host(place: Place, level: str) -> None:
    _configure(place, level, GH + '[credential "https://*.example.com/team"]\n\thelper = manager\n')
    urls = ("https://github.com", "https://git.example.com/team/app")
    assert [_fill(place, url) for url in urls] == ["of-gh", "of-manager"]
    said = place.fw("integrate git").output
    assert [_fill(place, url) for url in urls] == ["of-gh", "of-manager"]
    assert not re.search("no longer|warning", said)
    assert "already" in place.fw("integrate git").output


def test_integrate_git_for_one_host_reports_only_that_hosts_helpers_as_disabled(place: Place) -> None:
    place.write("system", KEYCHAIN + GH)
    said = place.fw("integrate git github.com").output
    assert "git no longer uses !gh auth git-credential (for https://github.com" in said
    assert "osxkeychain" not in said
    assert _fill(place) == "of-osxkeychain"


@pytest.mark.parametrize("section", ["credential", 'credential "https://example.com"'])
@pytest.mark.parametrize("helper", ["!f() { echo username=a; echo password=made-up; }; f", "custom --token=made-up"])
def test_a_password_in_a_helper_is_neither_shown_nor_copied(place: Place, section: str, helper: str) -> None:
    file = _configure(place, "include", f'[{section}]\n\thelper = "{helper}"\n')
    said = place.fw("integrate git").output
    assert re.search(rf"git no longer uses .*set in {re.escape(str(file))}", said)
    assert "made-up" not in said + (place.home / "gitconfig").read_text()


def test_integrate_reports_git_credential_store_as_disabled_if_logins_remain_in_its_file(place: Place) -> None:
    place.write("system", "[credential]\n\thelper = store\n")
    Path(place.helpers.env["HOME"], ".git-credentials").write_text("cert://:made-up@/a.p12\n")
    assert _fill(place, "cert:///a.p12") == "made-up"
    assert "git no longer uses store" in place.fw("integrate git").output


def test_integrate_reports_git_credential_store_as_disabled_if_it_preceded_a_per_host_helper(place: Place) -> None:
    place.write("gitconfig", '[credential]\n\thelper = store\n[credential "https://example.com"]\n\thelper = manager\n')
    Path(place.helpers.env["HOME"], ".git-credentials").write_text("https://alice:made-up@example.com\n")
    assert _fill(place) == "made-up"
    assert "git no longer uses store" in place.fw("integrate git").output


@pytest.mark.parametrize("level", ["local", "environment"])
def test_integrate_warns_if_a_later_git_config_level_overrides_the_store(place: Place, level: str) -> None:
    if level == "local":
        place.git("init -q")
        place.write(".git/config", "[credential]\n\thelper =\n\thelper = manager\n")
    else:
        place.helpers.env["GIT_CONFIG_PARAMETERS"] = "'credential.helper=' 'credential.helper=manager'"
    for _ in range(2):  # also when nothing is left to change
        said = place.fw("integrate git").output
        origin = ".git/config" if level == "local" else "the GIT_CONFIG_* environment variables"
        assert f"git uses manager (set in {origin}) instead of the store" in said
        assert "no longer" not in said
    assert _fill(place) == "of-manager"


def test_integrate_reports_an_additional_helper_configured_later(place: Place) -> None:
    place.helpers.env |= {
        "GIT_CONFIG_COUNT": "1",
        "GIT_CONFIG_KEY_0": "credential.helper",
        "GIT_CONFIG_VALUE_0": "manager",
    }
    assert "git also uses manager" in place.fw("integrate git").output


@pytest.mark.long
def test_rerunning_integrate_git_overrides_a_helper_that_was_configured_after_the_first_run(place: Place) -> None:
    place.helpers.set("git:https://alice@example.com", "of-the-store")
    place.fw("integrate git")
    file = place.write("gitconfig", (place.home / "gitconfig").read_text() + "\thelper =\n\thelper = manager\n")
    assert _fill(place) == "of-manager"
    assert "git no longer uses manager" in place.fw("integrate git").output
    assert _fill(place) == "of-the-store"
    place.fw("integrate git --undo")
    assert "factorywager" not in file.read_text()


def test_a_configuration_that_git_rejects_is_not_changed(place: Place) -> None:
    file = place.write("gitconfig", "[credential\n")
    done = place.fw("integrate git", status=17)
    assert "bad config line" in done.err
    assert file.read_text() == "[credential\n"


def test_without_git_the_other_helpers_are_reported_as_unknown(place: Place) -> None:
    place.helpers.env["PATH"] = str(place.helpers.path)
    assert "git is not in PATH" in place.fw("integrate git").output


@pytest.mark.parametrize(
    ("tool", "file", "text", "said"),
    [
        *(
            ("docker", "docker/config.json", json.dumps({"auths": {}, "credsStore": store}), f"no longer uses {store}")
            for store in ("desktop", "osxkeychain", "wincred")
        ),
        ("pip", "pip.conf", "", "no longer uses the Python `keyring` package"),
        (
            "cargo",
            "cargo/config.toml",
            '[registry]\ncredential-provider = "cargo:wincred"\n',
            "the store for crates.io",
        ),
    ],
)
def test_integrate_reports_the_helper_that_it_disables_for_tools_other_than_git(
    place: Place, tool: str, file: str, text: str, said: str
) -> None:
    place.write(file, text)
    assert said in place.fw("integrate", tool).output


def test_integrate_bazel_reports_the_credential_helper_that_it_replaces(place: Place) -> None:
    text = "build --credential_helper=/bin/tweag\ncommon --credential_helper=example.com=/bin/other\n"
    Path(place.helpers.env["HOME"], ".bazelrc").write_text(text)
    assert "bazel no longer uses /bin/tweag. " in place.fw("integrate bazel").output


@pytest.mark.parametrize("tool", ["pip", "uv"])
def test_integrate_warns_of_a_variable_that_overrides_the_keyring_provider(place: Place, tool: str) -> None:
    place.helpers.env[f"{tool.upper()}_KEYRING_PROVIDER"] = "disabled"
    assert "_KEYRING_PROVIDER=disabled" in place.fw("integrate", tool).output


@pytest.mark.parametrize(("file", "section"), [("aws/credentials", "default"), ("aws/config", "profile default")])
def test_integrate_aws_fails_if_either_aws_file_already_sets_a_credential_process(
    place: Place, file: str, section: str
) -> None:
    place.write(file, f"[{section}]\ncredential_process = aws-vault export work\n")
    done = place.fw("integrate aws", status=ConflictError.exit_status)
    assert file in done.err


def test_integrate_terraform_fails_if_a_file_in_terraform_d_configures_another_helper(place: Place) -> None:
    del place.helpers.env["TF_CLI_CONFIG_FILE"]
    directory = Path(place.helpers.env["HOME"], ".terraform.d")
    directory.mkdir()
    (directory / "helper.tfrc").write_text('credentials_helper "keychain" {}\n')
    done = place.fw("integrate terraform", status=ConflictError.exit_status)
    assert "helper.tfrc" in done.err


WORK_ACCOUNT = '[credential "https://example.com/acme"]\n\tusername = bob\n'


def _save_two_accounts(place: Place, level: str, text: str) -> None:
    _configure(place, level, f"{text}[credential]\n\thelper = store\n")
    logins = "https://mia:of-mia@example.com\nhttps://bob:of-bob@example.com\n"
    Path(place.helpers.env["HOME"], ".git-credentials").write_text(logins)


@pytest.mark.parametrize(
    ("level", "text"),
    [
        ("gitconfig", f"# mine\n{WORK_ACCOUNT}"),
        ("gitconfig", f"\ufeff{WORK_ACCOUNT}"),
        ("include", WORK_ACCOUNT),
        ("conditional", WORK_ACCOUNT),
        ("system", "[credential]\n\tusername = bob\n"),
    ],
    ids=["own file", "BOM", "include", "conditional", "everywhere"],
)
def test_each_git_repository_uses_the_same_account_after_integrate_and_after_undo(
    place: Place, level: str, text: str
) -> None:
    _save_two_accounts(place, level, text)
    urls = ["https://example.com/acme/r.git", "https://example.com/mia/r.git"]
    before = [_fill(place, url) for url in urls]
    assert before[0] == "of-bob"
    place.fw("integrate git")
    assert [_fill(place, url) for url in urls] == before
    place.git("config --global user.name Mia")
    place.fw("integrate git --undo")
    assert [_fill(place, url) for url in urls] == before
    assert "= mia" not in (place.home / "gitconfig").read_text()


def test_integrate_git_refuses_to_override_a_username_set_in_the_xdg_git_config(place: Place) -> None:
    _save_two_accounts(place, "xdg", WORK_ACCOUNT)
    assert "move that setting" in place.fw("integrate git", status=12).err
    assert _fill(place, "https://example.com/acme/r.git") == "of-bob"


def test_skopeo_stays_logged_in_to_docker_hub(place: Place) -> None:
    ask = [*require("skopeo"), "login", "--get-login", "docker.io"]  # reads only files and helpers
    document = {"auths": {"https://index.docker.io/v1/": {"auth": basic("ada", "made-up").split()[1]}}}
    file = place.write("docker/config.json", json.dumps(document))
    assert place.run(ask) == "ada\n"
    place.fw("integrate docker")
    assert place.run(ask) == "ada\n"
    file.write_text(json.dumps(json.loads(file.read_text()) | {"psFormat": "table"}))
    place.fw("integrate docker --undo")
    assert json.loads(file.read_text()) == document | {"psFormat": "table"}
