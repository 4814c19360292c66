"""What an install may read, and where its credentials may go. Every secret here starts with "madeUp"."""

import asyncio
import sys
from base64 import b64decode, b64encode
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.addons.broker.http.exchange import ClientRequest
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.sandbox.installs.downloads import DownloadPolicy, _DownloadInjector
from factorywager.addons.sandbox.installs.installation import find_install_target
from factorywager.addons.sandbox.installs.npm_settings import conceal_project_npmrc
from factorywager.addons.sandbox.installs.registries import Registries
from factorywager.errors import ArgumentValueError

from .prepared_sandbox import STORE, prepare
from .projects import write_files

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the sandbox")

LONG = "madeUpTokenAsTheUserName"
A, B = "https://ada:madeUpA@a.test/", "https://ada:madeUpB@b.test/"
NPM = "registry=https://a.test/\n"
UV = '[[index]]\nname = "a"\nurl = "https://a.test"\n[[index]]\nname = "b"\nurl = "https://b.test"\n'
CARGO = '[registries]\na.index = "sparse+https://a.test/"\nb.index = "sparse+https://b.test/"\n'
# The user's files and $variables. Only madeUpA may be sent, and only to a.test.
SETTINGS = {
    "npm": {".npmrc": f"{NPM}_authToken=madeUpA\notp=madeUp\nproxy={B}\nother={B}\ncert=madeUp\n; madeUp"},
    "npm variable": {"$npm_config_registry": A, "$npm_config_otp": "madeUp", "$OTHER": "madeUp"},
    "pnpm": {".config/pnpm/config.yaml": f"registry: {A}\nother: {B}\ntoken: madeUp\nregistries:\n  _auth: madeUp\n"},
    "yarn": {".yarnrc.yml": f"npmRegistryServer: {A}\nother: {B}\notherToken: madeUp\n"},
    "bun": {".bunfig.toml": f'[install]\nregistry = "{A}"\nother = "{B}"\ntoken = "madeUp"\n'},
    "pip": {".pip/pip.conf": f"[global]\nindex-url = {A}\nother = {B}\npassword = madeUp\nclient-cert = madeUp\n"},
    "uv variables": {"$UV_INDEX_URL": A, "$UV_PUBLISH_URL": B, "$UV_INDEX_C_USERNAME": "madeUp"},
    "no keyring": {"$PIP_INDEX_URL": f"{A} https://ada@b.test/", "$UV_INDEX": "https://ada@b.test/"},
    "project's URL": {"shop/uv.toml": f'index-url = "{A}"'},
    "requirements": {"$PIP_CONSTRAINT": "~/pins.txt", "pins.txt": f"-i {A}"},
    "cargo": {".cargo/config.toml": f'registries.a.index = "{A}"\nother = "{B}"\nenv.TOKEN.value = "madeUp"\n'},
    "cargo variables": {"$CARGO_REGISTRIES_A_INDEX": A, "$CARGO_OTHER": B, "$CARGO_REGISTRY_TOKEN": "madeUp"},
    "other variables": {"$UV_INDEX": A, "$CFLAGS": B, "$LC_TOKEN": "madeUp", "$NODE_OPTIONS": "--title=madeUp"},
    "netrc": {
        "$UV_INDEX": "https://a.test https://c.test",
        ".netrc": "machine a.test login ada password madeUpA\nmachine b.test login ada password madeUpB\n",
    },
    "git": {"$CARGO_REGISTRIES_A_INDEX": "https://a.test", ".git-credentials": f"{B}\n{A}\n"},
    "project's npmrc": {
        ".npmrc": f"{NPM}@c:registry=https://c.test/\n//a.test/:_authToken=madeUpA\n",
        "shop/.npmrc": "//c.test/:_authToken=${A}\n//b.test/:_authToken=${B}\n//a.test/:_authToken=${AWS_KEY}\n"
        f"//registry.npmjs.org/:_authToken=${{B}}\nkey=madeUp\nproxy={B}\nregistry={A}\n",
        "$A": "madeUpA",
        "$B": "madeUpB",
        "$AWS_KEY": "madeUp",
    },
    "project's uv index": {
        "shop/uv.toml": UV.replace("a.test", "c.test"),
        "$UV_INDEX": "a=https://a.test https://c.test",
        "$UV_INDEX_A_PASSWORD": "madeUpA",
        "$UV_INDEX_B_PASSWORD": "madeUpB",
    },
    "project's cargo registry": {
        "shop/.cargo/config.toml": CARGO.replace("a.test", "c.test"),
        ".cargo/config.toml": CARGO.replace("b.", "c."),
        ".cargo/credentials.toml": '[registries]\na.token = "madeUpA"\nb.token = "madeUpB"\n',
    },
}


@pytest.mark.parametrize("name", SETTINGS)
def test_credential_is_hidden_and_allowed_only_for_its_registry(home: Path, name: str) -> None:
    sandbox, visible = prepare(home, SETTINGS[name])
    assert "madeUp" not in visible
    logins = {value: servers for _, value, servers in sandbox.describe()["logins"] if "madeUp" in value}
    assert logins == {"madeUpA": [("a.test", 443)]}
    assert ("a.test", 443) not in sandbox.describe()["plain"]


def test_token_used_as_the_user_name_of_a_registry_login_is_hidden_from_the_sandbox(home: Path) -> None:
    settings = {"$UV_INDEX": f"https://{LONG}@a.test", ".netrc": f"machine a.test login {LONG} password x"}
    assert "madeUp" not in prepare(home, settings)[1]
    registries = Registries({"NPM_TOKEN": b64encode(b"madeUp:madeUp").decode()}, str(home), STORE)
    for value in ("${NPM_TOKEN}", b64encode(f"{LONG}:x".encode()).decode()):
        line = conceal_project_npmrc(registries, f"_auth={value}", str(home))
        assert b64decode(line.removeprefix("_auth=")).count(b"fw_registry_") == 2
    registries.warn_untrusted("TOKEN", f"https://{LONG}@a.test", ".npmrc")
    assert "madeUp" not in registries.warnings[0]


def test_users_credential_files_are_hidden_even_inside_the_project(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_HOME", f"{home}/shop/vault")
    settings = {"$NETRC": f"{home}/shop/logins", "shop/logins": "machine a.test password madeUp"}
    settings |= {"$VIRTUAL_ENV": f"{home}/venv", "venv/pyvenv.cfg": "", "venv/.env": "A=madeUp"}
    sandbox, _ = prepare(home, settings | {"shop/pyproject.toml": "[tool.factorywager]"})
    assert sandbox._tools.texts[f"{home}/shop/logins"] == sandbox._tools.texts[f"{home}/venv/.env"] == ""
    assert f"--tmpfs {home}/shop/vault" in " ".join(sandbox._mounts.list_arguments())
    assert not sandbox._mounts.is_writable(f"{home}/shop/pyproject.toml")


def test_project_symlinks_and_hard_links_expose_no_file_outside_the_project(home: Path) -> None:
    write_files(home, {"private/pins.txt": "madeUp", "shop/node_modules/a/other.js": "", "cached.js": ""})
    (home / "shop/pins.txt").symlink_to("../private/pins.txt")
    (home / "shop/node_modules/a/index.js").hardlink_to(home / "cached.js")
    (home / "shop/.npmrc").symlink_to("../private/npmrc")
    assert "madeUp" not in prepare(home, {"$PIP_CONSTRAINT": "~/shop/pins.txt", "private/npmrc": "key=a\nmadeUp"})[1]
    assert (home / "cached.js").stat().st_nlink == 1


def test_home_and_system_directories_are_rejected_as_the_project_root(home: Path) -> None:
    write_files(home, {"package.json": "{}"})
    assert find_install_target(["npm", "ci"], {}, f"{home}/shop", str(home)).root == f"{home}/shop"
    for directory in (home, "/etc", home / ".ssh", home / ".local/share/keyrings"):
        with pytest.raises(ArgumentValueError, match="cannot use --sandbox in"):
            find_install_target(["npm", "ci"], {}, str(directory), str(home))


def test_a_credential_only_authorizes_downloads() -> None:
    logins = [("fw_registry_0", "madeUp", [("a.test", 443)])]
    policy = DownloadPolicy({"hosts": ["b.test"], "servers": [("a.test", 443)], "plain": [], "logins": logins}, None)
    assert [policy.must_be_public(f"{name}.test", 443) for name in "abc"] == [False, False, True]

    def admit(line: str, header: bytes = b"accept", login: bytes = b"Bearer fw_registry_0") -> list[bytes]:
        request = ClientRequest(*line.split(), [(b"authorization", login), (header, login)], "a.test", 443)
        headers = asyncio.run(_DownloadInjector(policy).admit(request)).headers
        return [name for name, value in headers if b"madeUp" in value or name.startswith(b"proxy")]

    assert admit("GET /a") == admit("POST /a/git-upload-pack", b"proxy-authorization") == [b"authorization"]
    assert admit("POST /-/npm/v1/security/audits") == []
    for line in ("PUT /a/git-upload-pack", "POST /a", "GET /a?_method=PUT", "GET /a?service=git-receive-pack"):
        with pytest.raises(Rejection, match="only downloads"):
            admit(line)
    with pytest.raises(Rejection, match="only downloads"):
        admit("GET /a", b"X-HTTP-Method", b"Basic " + b64encode(b"ada:fw_registry_0"))


def test_sandbox_setup_fails_if_a_project_directory_cannot_be_listed(home: Path) -> None:
    with patch("os.scandir", side_effect=PermissionError), pytest.raises(ArgumentValueError, match="cannot search"):
        prepare(home, {})


def test_virtual_env_is_not_shared_if_it_is_home_a_project_parent_a_symlink_or_not_a_venv(home: Path) -> None:
    write_files(home, dict.fromkeys(["pyvenv.cfg", ".local/pyvenv.cfg", "a/pyvenv.cfg", "a/shop/b", "private/b"], ""))
    write_files(home, {"other/pyvenv.cfg": ""})
    (home / "a/shop/link").symlink_to(home / "other")
    for name in ("", ".local", "a", "private", "a/shop/link"):
        environment = {"VIRTUAL_ENV": f"{home}/{name}"}
        assert find_install_target(["uv", "sync"], environment, f"{home}/a/shop", str(home)).environments == []


@pytest.mark.parametrize("name", ["$UV_INDEX", ".git-credentials"])
def test_password_that_is_not_utf_8_keeps_its_bytes(home: Path, name: str) -> None:
    settings = {"$CARGO_REGISTRIES_A_INDEX": "https://a.test", name: "https://ada:madeUp%b7@a.test"}
    logins = prepare(home, settings)[0].describe()["logins"]
    assert b"madeUp\xb7" in [value.encode("utf-8", "surrogateescape") for _, value, _ in logins]
