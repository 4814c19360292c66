"""`factorywager integrate`: each program itself asks the store then, and its files come back byte for byte."""

import json
import shutil
import subprocess
import sys
from collections.abc import Sequence
from importlib.metadata import version
from pathlib import Path

import pytest

from contrib.index import Index
from harness.pages.helper_matrix import Matrix
from harness.parts import node_home, require
from harness.servers.guarded_server import GuardedServer

from .conftest import Helpers
from .integrating import prepared, texts_of
from .programs import PROGRAMS, Place, run_cargo, run_google

pytestmark = pytest.mark.external


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path) -> Place:
    return prepared(helpers, tmp_path)


@pytest.mark.parametrize("folder", ["programs", "my programs"])
def test_git_finds_the_fw_credential_helper_even_if_its_folder_is_not_in_path(place: Place, folder: str) -> None:
    """As in cron, and in an editor that the desktop has started."""
    require("git")
    ours = place.helpers.path.rename(place.home / folder)
    place.helpers.env["PATH"] = place.helpers.env["PATH"].replace(str(place.helpers.path), str(ours))
    place.helpers.set("git:https://alice@example.com", "made-up")
    place.fw("integrate git")
    place.helpers.env["PATH"] = place.helpers.env["PATH"].replace(f"{ours}:", "")
    env = {"GIT_TERMINAL_PROMPT": "0", "GIT_CONFIG_NOSYSTEM": "1"}
    assert "password=made-up" in place.git("credential fill", stdin="protocol=https\nhost=example.com\n", env=env).text


def test_cargo_asks_the_store_for_every_registry(place: Place) -> None:
    require("cargo")
    server = PROGRAMS["cargo"].serve(place.home)
    try:
        index = f"sparse+{server.url}/index/"
        place.helpers.set(f"cargo:{index}", "made-up")
        place.write(
            "cargo/config.toml", f'[registries]\nprivate.index = "{index}"\n[registry] # mine\nprotocol = "x"\n'
        )
        before = texts_of(place)
        place.fw("integrate cargo")
        place.helpers.env["PATH"] = place.helpers.env["PATH"].replace(f"{place.helpers.path}:", "")  # as in an editor
        said = run_cargo(place, "owner", "--list", "--registry", "private", "made-up")
        assert "made-up" in server.said, said
        place.fw("integrate cargo --undo")
        assert (place.home / "cargo/config.toml").read_bytes() == before[place.home / "cargo/config.toml"]
    finally:
        server.stop()


@pytest.mark.long
def test_ansible_vault_uses_the_stored_password_of_an_integrated_label(place: Place) -> None:
    pytest.importorskip("ansible", reason="ansible-core is not installed")
    place.helpers.set("ansible:dev", "made-up")
    place.write("ansible.cfg", "[defaults]\n# mine\nnocows = true\n")
    before = texts_of(place)
    place.fw("integrate ansible dev")
    file = place.write("vars.yml", "hello: world\n")
    program = str(Path(sys.executable).with_name("ansible-vault"))
    place.run([program, "encrypt", str(file)])
    assert "world" not in file.read_text()
    assert "hello: world" in place.run([program, "view", str(file)])
    file.unlink()
    place.fw("integrate ansible --undo")
    assert texts_of(place) == before


_INSTALLS = {
    "pip": "pip download --no-deps --no-input --disable-pip-version-check -d got made-up-package",
    "uv": f"uv pip install --no-cache --python {sys.executable} --target got made-up-package",
}
_REFUSED = {"pip": "401 Error, Credentials not correct", "uv": "lack of valid authentication credentials"}


@pytest.mark.long
def test_pip_and_uv_take_the_password_that_was_in_their_files(place: Place, matrix: Matrix) -> None:
    index = Index("alice", "made:up")

    def install(tool: str) -> str:
        return place.run([sys.executable, "-m", *_INSTALLS[tool].split()])

    try:
        url = index.url.replace("//", "//alice:made%3Aup@")
        place.write("pip.conf", f"[install]\nuser = no\n[global] \ntimeout = 9\nindex-url = {url}\n")
        place.write("uv.toml", f'[[index]]\nname = "own"\nurl = "{url}"\ndefault = true\n')
        before = texts_of(place)
        said = "".join(place.fw("integrate", tool).output for tool in _INSTALLS)
        assert f"alice of {index.host}" in said
        assert "made%3Aup" not in said + "".join(map(str, texts_of(place).values()))
        for tool in _INSTALLS:
            said = install(tool)
            assert any((place.home / "got").iterdir()), said
            shutil.rmtree(place.home / "got")
        place.helpers.command.fw("delete --yes --service", index.host, "alice")
        for tool, refused in _REFUSED.items():
            said = install(tool)
            assert refused in said
            assert "vault" not in said
        place.helpers.command.fw("set --service", index.host, "alice", stdin="first-line\nsecond")
        lines = "the password or user name contains a newline"
        # pip asks for JSON, which can hold a newline, and hides the helper's errors.
        multiline = {"pip": _REFUSED["pip"], "uv": lines}
        locked = {"pip": _REFUSED["pip"], "uv": "the vault is locked"}
        for tool in _REFUSED:
            said = install(tool)
            assert multiline[tool] in " ".join(said.split())
            assert "second" not in said
        place.helpers.command.fw("set --service", index.host, "alice", stdin="made:up")
        phrase = place.helpers.lock()
        for tool, refused in _REFUSED.items():
            assert locked[tool] in install(tool)
            cells = {
                "store_locked": f"`{locked[tool]}`",
                "secret_missing": f"`{refused}`",
                "multiline_value": f"`{multiline[tool]}`",
            }
            matrix.saw(tool, version(tool), **cells)
        place.helpers.env["FACTORYWAGER_VAULT_PASSPHRASE_FILE"] = str(phrase)
        place.helpers.command.fw("set --service", index.host, "alice", stdin="made:up", env=place.helpers.env)
        for tool in _INSTALLS:
            place.fw("integrate", tool, "--undo")
        shutil.rmtree(place.home / "got", ignore_errors=True)
        assert texts_of(place) == before
        assert not (place.helpers.path / "keyring").exists()
    finally:
        index.close()


@pytest.mark.long
def test_run_gives_npm_the_token_that_was_in_its_file(place: Place, matrix: Matrix) -> None:
    server = GuardedServer(lambda _: b'{"username":"alice"}')
    try:
        place.write("npmrc", f"registry={server.url}/\n//127.0.0.1:{server.port}/:_authToken=made-up-token\n")
        before = texts_of(place)
        npm = [str(node_home() / "bin/npm"), "whoami"]
        assert "fw run npm" in place.fw("integrate npm").output
        assert "made-up-token" not in (place.home / "npmrc").read_text()
        place.run(npm, npm_config_cache=str(place.home / "cache"))
        assert "Bearer made-up-token" not in server.said
        said = place.run(["factorywager", "run", "--", *npm], npm_config_cache=str(place.home / "cache"))
        assert "alice" in said
        assert server.said[-1] == "Bearer made-up-token"
        place.helpers.set(f"npm:127.0.0.1:{server.port}", "first-line\nsecond")
        server.requests.clear()
        said = place.run(["factorywager", "run", "--", *npm])
        assert "the value has multiple lines" in said
        assert "second" not in said + "".join(server.said)
        shutil.rmtree(place.home / "cache")
        place.helpers.set(f"npm:127.0.0.1:{server.port}", "made-up-token")
        place.fw("integrate npm --undo")
        assert texts_of(place) == before
        place.write("npmrc", "")
        place.fw("integrate npm example.com")
        missing = "secret not found"
        assert missing in place.run(["factorywager", "run", "--", *npm])
        place.helpers.lock()
        assert "the vault is locked" in place.run(["factorywager", "run", "--", *npm])
        cells = {"store_locked": "`the vault is locked`", "multiline_value": "`the value has multiple lines`"}
        cells["secret_missing"] = f"`{missing}`"
        matrix.saw("npm", place.run([npm[0], "--version"]).strip(), **cells)
    finally:
        server.stop()


@pytest.mark.long
def test_fw_run_gives_npm_its_token_in_nested_scripts_and_npm_config_set_still_works(place: Place) -> None:
    """dash, which many scripts run in, drops variables whose names have slashes."""
    server = GuardedServer(lambda _: b'{"username":"alice"}')
    try:
        file = place.write("npmrc", f"//127.0.0.1:{server.port}/:_authToken=made-up-token\n")
        shared = place.write("etc/npmrc", f"registry={server.url}/\n")
        place.write("package.json", '{"scripts": {"who": "npm whoami"}}')
        node = node_home() / "bin"
        (place.helpers.path / "node").symlink_to(node / "node")
        (place.helpers.path / "npm").write_text(f'#!/bin/sh\n{node}/npm "$@"\n')
        (place.helpers.path / "npm").chmod(0o755)
        place.fw("integrate npm")
        env = {"npm_config_cache": str(place.home / "cache"), "npm_config_prefix": str(place.home)}

        def run(*words: str, options: Sequence[str] = ()) -> str:
            return place.run(["factorywager", "run", *options, "--", "npm", *words], **env)

        assert "alice" in run("run", "who")
        assert "alice" in run("run", "who", options=["--mask"])  # where `run` stays
        run("config", "set", "fund=false")  # writes the user's file anew, without its comments
        assert file.read_text() == "fund=false\n"
        assert "alice" in run("run", "who")
        assert "EPERM" in run("config", "set", "--location=global", "fund=true")  # nothing pretends to be written
        assert shared.read_text() == f"registry={server.url}/\n"
        assert set(server.said) == {"Bearer made-up-token"}
    finally:
        server.stop()


@pytest.mark.long
def test_integrate_ssh_makes_ssh_load_the_key_into_the_agent_before_connecting(place: Place, matrix: Matrix) -> None:
    require("ssh-keygen")
    directory = Path(place.helpers.env["HOME"]) / ".ssh"
    directory.mkdir()
    key = directory / "id_ed25519"
    place.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "made up", "-f", str(key)])
    (directory / "config").write_text("Host example.com\n  User bob\n")
    before = {path: path.read_bytes() for path in directory.iterdir()}
    assert f"ssh-key:{key}" in place.fw("integrate ssh").output  # what has to be stored yet
    missing = "secret not found"
    assert missing in place.run(["ssh-agent", "ssh", "-F", str(directory / "config"), "-G", "example.com"])
    place.helpers.set(f"ssh-key:{key}", "made up")
    # -G reads the configuration as for a connection, and ends
    line = f"ssh -F {directory}/config -G example.com && ssh -F {directory}/config -G example.com && ssh-add -l"
    said = place.run(["ssh-agent", "sh", "-c", line])
    assert said.count("user bob\n") == 2
    assert said.count("(ED25519)") == 1, said
    place.helpers.set(f"ssh-key:{key}", "first-line\nsecond")
    lines = "the value contains a newline"
    assert lines in place.run(["ssh-agent", "sh", "-c", line])
    phrase = place.helpers.lock()
    said = place.run(["ssh-agent", "sh", "-c", line])
    assert "the vault is locked" in said
    assert said.count("user bob\n") == 2  # ssh itself goes on, and asks
    place.helpers.env["FACTORYWAGER_VAULT_PASSPHRASE_FILE"] = str(phrase)
    without = place.run(["ssh", "-F", str(directory / "config"), "-G", "example.com"], SSH_AUTH_SOCK="")
    assert "user bob\n" in without
    assert "error" not in without
    place.fw("integrate ssh --undo")
    assert {path: path.read_bytes() for path in directory.iterdir()} == before
    release = place.run(["ssh", "-V"]).partition("_")[2].split()[0]
    cells = {"store_locked": "`the vault is locked`", "secret_missing": f"`{missing}`", "multiline_value": f"`{lines}`"}
    matrix.saw("ssh", release, **cells)


@pytest.mark.long
def test_google_auth_takes_the_token_from_the_store(place: Place) -> None:
    server = PROGRAMS["google-auth"].serve(place.home)
    try:
        account = {
            "type": "external_account",
            "audience": "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/p/providers/q",
            "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
            "token_url": f"{server.url}/v1/token",
            "credential_source": {"file": "/nowhere"},
        }
        file = place.write("google.json", json.dumps(account, indent=2))
        before = texts_of(place)
        assert "google:work" in place.fw("integrate google work").output
        place.helpers.set("google:work", "made-up")
        said = run_google(place, file)
        assert b"subject_token=made-up" in server.requests[-1], said
        place.fw("integrate google --undo")
        assert texts_of(place) == before
    finally:
        server.stop()


@pytest.mark.long
def test_the_bazel_helper_responds_like_uv_s_bazel_helper(place: Place) -> None:
    """Bazel itself is in no registry; uv's helper speaks the same protocol."""
    file = Path(place.helpers.env["HOME"]) / ".bazelrc"
    place.fw("integrate bazel example.com")
    program = file.read_text().strip().removeprefix("common --credential_helper=example.com=")
    place.helpers.set("bazel:https://alice@example.com", "made-up")
    place.write("uv.toml", "")
    uv = [sys.executable, "-m", "uv", "auth"]
    login = place.run([*uv, "login", "https://example.com", "--username", "alice", "--password", "made-up"])
    assert "Stored credentials" in login
    answers = []
    for argv in ([program, "get"], [*uv, "helper", "--protocol", "bazel", "get", "--preview-features", "auth-helper"]):
        for uri in ("https://example.com/a/b?c=d", "https://example.org/"):
            asked = json.dumps({"uri": uri}).encode()
            done = subprocess.run(
                argv, input=asked, env=place.helpers.env, capture_output=True, timeout=60, check=False
            )
            assert done.returncode == 0, done.stderr
            answers.append(json.loads(done.stdout))
    assert answers[:2] == answers[2:]
    assert answers[0]["headers"]["Authorization"] == ["Basic YWxpY2U6bWFkZS11cA=="]
    place.fw("integrate bazel --undo")
    assert not file.exists()


def test_integrate_terraform_edits_tofurc_if_it_exists(place: Place) -> None:
    del place.helpers.env["TF_CLI_CONFIG_FILE"]
    own = Path(place.helpers.env["HOME"]) / ".tofurc"
    own.write_text('plugin_cache_dir = "/cache"\n')
    place.fw("integrate terraform")
    assert own.read_text().endswith('credentials_helper "factorywager" {}\n')
    place.fw("integrate terraform --undo")
    assert own.read_text() == 'plugin_cache_dir = "/cache"\n'


@pytest.mark.parametrize(
    ("tool", "variable", "file"), [("aws", "AWS_CONFIG_FILE", "own/config"), ("ansible", "ANSIBLE_CONFIG", "own.cfg")]
)
def test_integrate_expands_a_tilde_in_the_variable_that_names_the_tools_config_file(
    tool: str, variable: str, file: str, place: Place
) -> None:
    place.helpers.env[variable] = f"~/{file}"
    place.fw("integrate", tool)
    assert (Path(place.helpers.env["HOME"]) / file).exists()
