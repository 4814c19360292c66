"""What `fw checkup` finds in a home directory, what it ignores, and how it survives odd files."""

import os
import stat
import threading
from collections.abc import Mapping
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from factorywager.addons.diagnostics.checkup import search
from factorywager.addons.diagnostics.checkup.reading import examine_environment
from factorywager.addons.diagnostics.checkup.scope import FolderScope
from factorywager.addons.diagnostics.checkup.search import CheckupSearchResult, search_files
from factorywager.flow.progress import ignore_progress

VALUE = "q7Zk2Lm9Xw4Rt8Bv1Nc6Hy3Jd5Fs0PgA"
TOKEN = "ghp" + "_" + VALUE + "u8Ke"

EXPOSED = {
    "shop/.env": ("dotenv", "PORT=1\nSESSION_SECRET=@"),
    "shop/.env.bak": ("dotenv", "SESSION_SECRET=@"),
    "shop/.npmrc": ("login", "//npm.internal/:_authToken=@"),
    "shop/.envrc": ("shell", "export API_TOKEN=@"),
    "shop/.git/config": ("login", '[remote "o"]\n\turl = https://u:@@git.internal/a.git'),
    "shop/.mcp.json": ("mcp", '{"mcpServers":{"a":{"command":"a","env":{"API_TOKEN":"@"}}}}'),
    "old/.env": ("text", f"PORT=1\n# GITHUB_TOKEN={TOKEN}"),
    ".cursor/mcp.json": ("mcp", '{"mcpServers":{"a":{"url":"https://a.internal","headers":{"X-Api-Key":"@"}}}}'),
    ".aws/credentials": ("login", "[default]\naws_secret_access_key = @"),
    ".bashrc": ("text", f"alias me='curl -H \"Authorization: token {TOKEN}\" api.internal'"),
    ".zshrc": ("shell", "export OPENAI_API_KEY=@"),
    ".config/fish/config.fish": ("shell", "set -gx API_TOKEN @"),
    ".config/fish/fish_variables": ("shell", "SETUVAR --export API_TOKEN:@"),
    "Documents/PowerShell/Microsoft.PowerShell_profile.ps1": ("shell", '$env:API_TOKEN = "@"'),
    "AppData/Roaming/GitHub CLI/hosts.yml": ("login", "github.com:\n  oauth_token: @"),
    "Library/Application Support/pip/pip.conf": ("login", "[global]\nindex-url = https://u:@@pypi.internal/simple"),
    ".kube/config": ("login", "kind: Config\nusers:\n- name: a\n  user:\n    token: @"),
    ".terraformrc": ("login", 'credentials "app.terraform.io" {\n  token = "@"\n}'),
    ".terraform.d/credentials.tfrc.json": ("login", '{"credentials":{"app.terraform.io":{"token":"@"}}}'),
    ".config/gcloud/legacy_credentials/me/adc.json": ("login", '{"refresh_token":"@"}'),
    ".config/gcloud/credentials.db": ("login", 'SQLite format 3\0{"refresh_token": "@"}'),
    ".pgpass": ("login", "db:5432:*:me:@"),
    ".my.cnf": ("login", "[client]\npassword=@"),
    ".vault-token": ("login", "@"),
    ".m2/settings.xml": ("login", "<server><id>a</id><password>@</password></server>"),
    ".gradle/gradle.properties": ("login", "nexusPassword=@"),
    ".gem/credentials": ("login", "---\n:rubygems_api_key: @"),
}
HARMLESS = {
    "a/.env.example": "API_TOKEN=@",
    "a/node_modules/b/.env": "API_TOKEN=@",
    "a/.env": "PORT=3000\nAPI_TOKEN=fw://a/api-token\n# OLD_TOKEN=fw://a/old\nKEY_SECRET=op://a/b/c\nDB_PASSWORD=",
    "a/.env.production": 'DOTENV_PUBLIC_KEY="03' + "5f1c" * 16 + '"\nAPI_TOKEN="encrypted:B@a@b@c@d@=="',
    "b/.env": "API_TOKEN=ENC[AES256_GCM,data:@,iv:@,tag:@,type:str]\nsops_version=3.9.0\n"
    "sops_mac=ENC[AES256_GCM,data:@,iv:@,tag:@,type:str]",
    "c/.env": "\0GITCRYPT\0@",
    ".npmrc": "//npm.internal/:_authToken=${NPM_TOKEN}",
    ".zshrc": 'export A_TOKEN="$(fw get a)"\nexport B_TOKEN=$A_TOKEN\nexport PASSWORD_STORE_DIR=~/.pass',
    ".config/fish/config.fish": "set -gx API_TOKEN (fw get a)",
    ".config/powershell/profile.ps1": "$env:API_TOKEN = (factorywager get a)\n$env:B_TOKEN = Get-Secret b",
    ".docker/config.json": '{"auths":{"r.internal":{}},"credsStore":"factorywager"}',
    ".aws/config": "[default]\nregion = eu-west-1\ncredential_process = fw helper aws",
    ".gitconfig": "[user]\n\tsigningkey = 3AA5C34371567BD2\n[credential]\n\thelper = factorywager",
    ".config/gh/hosts.yml": "github.com:\n  user: me\n  git_protocol: https",
}


@pytest.fixture
def laptop() -> Path:
    return Path(os.environ["HOME"])


def _write_files(home: Path, files: Mapping[str, str]) -> None:
    for name, text in files.items():
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_text(text.replace("@@", "@\1").replace("@", VALUE).replace("\1", "@") + "\n")


def _search(folder: Path, seconds: float = 30, **environment: str) -> CheckupSearchResult:
    return search_files([str(folder)], environment, seconds, ignore_progress)


def _list_kinds(found: CheckupSearchResult, home: Path) -> dict[str, str]:
    return {Path(file).relative_to(home).as_posix(): each.kind for each in found.exposures for file in each.files}


@pytest.mark.external  # git
def test_search_finds_every_kind_of_credential_file_and_returns_no_secret_value(laptop: Path) -> None:
    _write_files(laptop, {name: text for name, (_, text) in EXPOSED.items()})
    found = _search(laptop)
    assert _list_kinds(found, laptop) == {name: kind for name, (kind, _) in EXPOSED.items()}
    assert (len(found.exposures), found.gaps) == (len(EXPOSED), [])
    assert VALUE not in repr(found)


def test_search_ignores_fw_references_example_values_and_ciphertext(laptop: Path) -> None:
    _write_files(laptop, HARMLESS)
    assert _search(laptop)[:2] == ([], [])


def test_search_groups_a_monorepos_dotenv_files_into_one_finding(laptop: Path) -> None:
    files = ("mono/.env", "mono/apps/api/.env.production", "mono/apps/web/.env.local")
    _write_files(laptop, {"mono/package.json": "{}", **dict.fromkeys(files, "API_TOKEN=@")})
    (row,) = _search(laptop).exposures
    assert (row.project, row.files) == (str(laptop / "mono"), tuple(str(laptop / file) for file in files))


def test_search_reads_files_named_by_kubeconfig_and_cargo_home_variables(
    laptop: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    away = tmp_path_factory.mktemp("away")
    kube = EXPOSED[".kube/config"][1]
    _write_files(away, {"one": kube, "two": kube, "c[1]/credentials.toml": '[registry]\ntoken = "@"'})
    found = _search(laptop, KUBECONFIG=f"{away / 'one'}{os.pathsep}{away / 'two'}", CARGO_HOME=str(away / "c[1]"))
    assert [each.tool for each in found.exposures] == ["cargo", "kubectl", "kubectl"]


def test_search_reads_files_referenced_by_ssh_git_and_shell_configs(laptop: Path) -> None:
    key = "-----BEGIN RSA " + "PRIVATE KEY-----\n@\n-----END RSA PRIVATE KEY-----"
    pointed = {"my keys/work": key, "logins": "https://u:@@git.internal", ".secrets": "export API_TOKEN=@"}
    settings = {
        ".ssh/config": 'Host a\n  IdentityFile "~/my keys/work"',
        ".gitconfig": "[credential]\n  helper = store --file ~/logins",
        ".zshrc": '[ -f ~/.secrets ] && . "$HOME/.secrets"\nsource ~/.zshrc',
    }
    _write_files(laptop, {**pointed, **settings})
    assert _list_kinds(_search(laptop), laptop) == {"my keys/work": "ssh-key", "logins": "login", ".secrets": "shell"}


def test_a_path_limits_the_search(laptop: Path) -> None:
    _write_files(laptop, {"a/.env": "API_TOKEN=@", "b/.env": "API_TOKEN=@", ".vault-token": "@"})
    assert list(_list_kinds(_search(laptop / "a"), laptop)) == ["a/.env"]
    assert list(_list_kinds(_search(laptop / ".vault-token"), laptop)) == [".vault-token"]


def test_pipes_and_link_loops_do_not_hang(laptop: Path) -> None:
    _write_files(laptop, {"dotfiles/.npmrc": "//npm.internal/:_authToken=@"})
    os.mkfifo(laptop / ".env")
    os.mkfifo(laptop / ".netrc")
    links = {
        ".npmrc": "dotfiles/.npmrc",
        "up": "..",
        "here": ".",
        "self": "self",
        "dotfiles/back": "..",
        ".pgpass": ".pgpass",
    }
    for name, target in links.items():
        (laptop / name).symlink_to(target)
    found = _search(laptop)
    assert _list_kinds(found, laptop) == {".npmrc": "login"}
    assert [gap.where for gap in found.gaps] == [str(laptop / ".pgpass")]


def test_a_broken_file_is_searched_as_text_or_reported(laptop: Path) -> None:
    _write_files(laptop, {".docker/config.json": "{", ".zshrc": "export API_TOKEN=@\necho 'open"})
    found = _search(laptop)
    assert _list_kinds(found, laptop) == {".zshrc": "text"}
    assert [gap.where for gap in found.gaps] == [str(laptop / ".docker/config.json")]


@pytest.mark.long
@pytest.mark.parametrize(("stall", "seconds", "why"), [(1, 30, "no response"), (30, 1, "timed out")])
def test_search_reports_an_unresponsive_mount_as_not_searched(
    stall: float, seconds: float, why: str, laptop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The mount is a mock: a listing that does not return."""
    _write_files(laptop, {"nfs/a": "", "z/deep/.env": "API_TOKEN=@"})
    released, scandir = threading.Event(), os.scandir

    def hang(path: Any) -> Any:
        if path == str(laptop / "nfs"):
            released.wait()
        return scandir(path)

    monkeypatch.setattr(os, "scandir", hang)
    monkeypatch.setattr(search, "_STALL_SECONDS", stall)
    try:
        found = _search(laptop, seconds)
    finally:
        released.set()
    assert [(gap.where, gap.why.startswith(why)) for gap in found.gaps] == [(str(laptop / "nfs"), True)]
    assert len(found.exposures) == (why == "no response")


def test_desktop_session_variables_are_not_reported_as_secrets() -> None:
    usual = {
        "PWD": "/home/me",
        "OLDPWD": "/home/me/Shop2",
        "SSH_AUTH_SOCK": "/tmp/ssh-XXq7Zk2L/agent.12",
        "XAUTHORITY": "/run/user/1000/.mutter-Xwaylandauth.Q7ZK2L",
        "DBUS_SESSION_BUS_ADDRESS": "unix:path=/run/user/1000/bus,guid=" + "5f1c9e07" * 4,
        "INVOCATION_ID": "5f1c9e07a3b24d68" * 2,
        "STARSHIP_SESSION_KEY": "2193812873112345",
        "TERM_SESSION_ID": "w0t0p0:5F1C9E07-A3B2-4D68-9C01-7E5A3B2D4C6F",
        "XDG_ACTIVATION_TOKEN": "5f1c9e07-a3b2-4d68-9c01-7e5a3b2d4c6f_TIME12",
        "FACTORYWAGER_VAULT_PASSPHRASE_FILE": "/home/me/.phrase",
        "A_TOKEN": "fw://a/b",
    }
    (row,) = examine_environment({**usual, "NPM_TOKEN": VALUE, "OTHER": TOKEN})
    assert row.names == ("NPM_TOKEN", "OTHER")


def test_a_file_that_is_only_in_the_cloud_is_not_read(laptop: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    _write_files(laptop, {"a/.env": "API_TOKEN=@", "a/notes.txt": TOKEN})
    monkeypatch.setattr(search, "is_in_cloud", lambda status: stat.S_ISREG(status.st_mode))
    result = _search(laptop / "a")
    assert (result.files, result.gaps) == (0, [(str(laptop / "a/.env"), search.CLOUD_ONLY_REASON)])


@pytest.mark.parametrize(("platform", "files"), [("darwin", 0), ("win32", 1)])
def test_a_cloud_folder_is_skipped_only_on_macos(
    laptop: Path, monkeypatch: pytest.MonkeyPatch, platform: str, files: int
) -> None:
    _write_files(laptop, {"a/.env": "API_TOKEN=@"})
    monkeypatch.setattr(search, "sys", SimpleNamespace(platform=platform))
    monkeypatch.setattr(search, "is_in_cloud", lambda status: stat.S_ISDIR(status.st_mode))
    result = _search(laptop / "a")
    assert result.files == files
    assert result.gaps == ([] if files else [(str(laptop / "a"), search.CLOUD_ONLY_REASON)])


def test_search_reads_only_likely_file_names_in_a_nested_folder_with_over_200_files() -> None:
    assert FolderScope(depth=1).limit_size("notes.txt", neighbors=201)
    assert FolderScope(depth=2).limit_size("notes.txt", neighbors=200)
    assert FolderScope(depth=2).limit_size("credentials.json", neighbors=201)
    assert not FolderScope(depth=2).limit_size("notes.txt", neighbors=201)
    assert not FolderScope(depth=1, tool="doctl").limit_size("notes.txt", neighbors=201)


def test_a_large_file_is_not_read(laptop: Path) -> None:
    _write_files(laptop, {"a/.env": "", "a/notes.txt": "", "a/small.txt": ""})
    os.truncate(laptop / "a/.env", search.MAX_FILE_BYTES + 1)
    os.truncate(laptop / "a/notes.txt", search.SMALL_FILE_BYTES + 1)
    result = _search(laptop / "a")
    assert (result.files, result.gaps) == (1, [(str(laptop / "a/.env"), "larger than 16 MB")])


@pytest.mark.skipif(os.name == "nt", reason="creating a link needs a privilege")
def test_search_follows_a_symlinked_folder_only_directly_below_the_search_root(laptop: Path) -> None:
    _write_files(laptop, {"one/.env": "API_TOKEN=@", "two/.env": "API_TOKEN=@", "a/deep/empty": ""})
    (laptop / "a/link").symlink_to(laptop / "one")
    (laptop / "a/deep/link").symlink_to(laptop / "two")
    assert list(_list_kinds(_search(laptop / "a"), laptop)) == ["a/link/.env"]
