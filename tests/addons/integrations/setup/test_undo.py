"""`fw integrate --undo` for every tool: after edits, without a journal, and with a newer credential.

The tools are not asked here (see test_undo_with_tools.py), so the edits are the test's own.
"""

import json
import os
import re
import shutil
import subprocess
from base64 import b64encode
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from factorywager.addons.integrations import registry
from factorywager.addons.integrations.setup.runs import INTEGRATIONS, read_run
from factorywager.addons.integrations.setup.states import find_integration_problems
from factorywager.flow.blocking import run
from factorywager.model.credential_request import INTEGRATION_TOOLS
from factorywager.operations import Operations
from factorywager.records.reader import JournalReader
from factorywager.stores.vault.store import VaultStore
from factorywager.testing import FakeSecretService

from .conftest import SERVICE, Helpers
from .integrating import prepared, texts_of
from .programs import Place

pytestmark = [pytest.mark.external, pytest.mark.usefixtures("unasked")]

_AUTH = b64encode(b"ada:made-up-1").decode()
# The file with the credential, if the tool has one.
_FILES = {
    "git": ("~/.git-credentials", "https://ada:made-up-1@a.example\n"),
    "docker": ("docker/config.json", json.dumps({"auths": {"a.example": {"auth": _AUTH}}}, indent="\t")),
    "aws": ("aws/credentials", "[work]\naws_access_key_id = A\naws_secret_access_key = made-up-1\nregion = x\n"),
    "kubectl": ("kubeconfig", "users:\n- name: work\n  user:\n    token: made-up-1\nkind: Config\n"),
    "cargo": ("cargo/credentials.toml", '[registry]\ntoken = "made-up-1"\n'),
    "terraform": (
        "~/.terraform.d/credentials.tfrc.json",
        json.dumps({"credentials": {"a.example": {"token": "made-up-1"}}}, indent=2),
    ),
    "npm": ("npmrc", "//a.example/:_authToken=made-up-1\nfund=false\n"),
    "pnpm": ("npmrc", "//a.example/:_authToken=made-up-1\nfund=false\n"),
    "pip": ("pip.conf", "[global]\nindex-url = https://ada:made-up-1@a.example/simple\n"),
    "uv": ("uv.toml", '[[index]]\nurl = "https://ada:made-up-1@a.example/simple"\n'),
    "ansible": ("ansible.cfg", "[defaults]\nvault_identity_list = a@~/one\n"),
    "ssh": ("~/.ssh/config", "Host a\n  User ada\n"),
    "bazel": ("~/.bazelrc", "build --jobs=2\n"),
    "google": ("google.json", json.dumps({"type": "external_account", "credential_source": {"file": "/a"}}, indent=2)),
}
_WITH_CREDENTIAL = [*_FILES][:10]


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path) -> Place:
    return prepared(helpers, tmp_path)


def _write(place: Place, tool: str, text: str | None = None) -> Path:
    name, usual = _FILES[tool]
    place.write(f"{place.helpers.env['HOME']}/.ssh/id_rsa.pub", "public")
    return place.write(name.replace("~", place.helpers.env["HOME"]), usual if text is None else text)


def _forget_journals() -> None:
    shutil.rmtree(Path(os.environ["FACTORYWAGER_HOME"], "integrations"))


def _list_set_up(place: Place) -> list[str]:
    return [each["tool"] for each in place.fw("integrate --list --json").json() if each["integrated"]]


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize("tool", INTEGRATION_TOOLS)
def test_integrate_undo_restores_the_tools_files_even_if_the_undo_journal_is_lost(
    place: Place, tool: str, newline: str
) -> None:
    file = _write(place, tool)
    before = {**texts_of(place), file: _FILES[tool][1].replace("\n", newline).encode()}
    place.fw("integrate", tool)
    assert tool in _list_set_up(place)
    assert b"made-up" not in file.read_bytes()
    _forget_journals()
    file.write_bytes(file.read_bytes().replace(b"\n", newline.encode()))  # by an editor
    assert "made-up" not in place.fw("integrate", tool, "--undo").output
    assert file.read_bytes().split() == before[file].split()
    assert file.read_bytes() == before[file] or tool == "git"  # its file was empty, and had no newline to change
    assert {*texts_of(place), file} == {*before}
    assert _list_set_up(place) == []
    place.fw("integrate", tool, "--undo", status=3)


@pytest.mark.parametrize("tool", _WITH_CREDENTIAL)
def test_new_plaintext_credential_is_detected_moved_by_integrate_and_restored_by_undo(place: Place, tool: str) -> None:
    file = _write(place, tool)
    place.fw("integrate", tool)
    newer = _FILES[tool][1].replace("made-up-1", "made-up-2").replace(_AUTH, b64encode(b"ada:made-up-2").decode())
    edits = {
        "docker": ('"a.example": {}', f'"a.example": {{"auth": "{b64encode(b"ada:made-up-2").decode()}"}}'),
        "kubectl": ("kind:", "    token: made-up-2\nkind:"),
        **dict.fromkeys(("pip", "uv"), ("ada@", "ada:made-up-2@")),
    }
    file.write_text(file.read_text().replace(*edits[tool]) if tool in edits else newer)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "environ", place.helpers.env)
        assert "1 plaintext secret" in str(run(find_integration_problems(tool, place.helpers.env)))
    assert "had another value" in place.fw("integrate", tool).output
    assert "made-up" not in file.read_text()
    place.fw("integrate", tool, "--undo")
    assert file.read_text() == newer
    assert _list_set_up(place) == []


def test_failed_integrate_restores_the_stored_credential_that_it_had_replaced(place: Place) -> None:
    place.helpers.set("docker:ada@a.example", "made-up-0")
    file = _write(place, "docker")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("factorywager.addons.integrations.setup.verification.LoginVerifier.verify", _interrupt)
        place.fw("integrate docker", status=130)
    assert (place.helpers.get("docker:ada@a.example"), file.read_text()) == ("made-up-0", _FILES["docker"][1])


@pytest.mark.parametrize("history", ["0", "1"])
def test_integrate_replaces_a_keyring_credential_only_if_version_history_is_enabled(place: Place, history: str) -> None:
    with FakeSecretService() as keyring:
        place.helpers.env |= {"DBUS_SESSION_BUS_ADDRESS": keyring.address, "FACTORYWAGER_STORE": "secret-service"}
        _write(place, "npm")
        place.fw("integrate npm")
        file = _write(place, "npm", "//a.example/:_authToken=made-up-2\n")
        place.helpers.env["FACTORYWAGER_HISTORY"] = history
        done = place.fw("integrate npm", status=12 if history == "0" else 0)
    assert ("has no history" in done.err) == (history == "0")
    assert ("made-up-2" in file.read_text()) == (history == "0")


def _interrupt(*_: object) -> None:
    raise KeyboardInterrupt


def test_undo_journal_lists_the_moved_store_entries_but_holds_no_config_file_text(place: Place) -> None:
    other = b64encode(b"bob:made-up-stays").decode()
    file = _write(
        place, "docker", before := json.dumps({"auths": {"a.example": {"auth": _AUTH}, "b": {"auth": other}}})
    )
    place.fw("integrate docker a.example")
    records = JournalReader.from_operations(
        Operations(VaultStore(os.environ["FACTORYWAGER_HOME"]), timeout=60), INTEGRATIONS
    )
    (journal,) = run(records.journals())
    assert not journal.is_unfinished
    assert run(read_run(records, journal)).entries == [(SERVICE, "docker:ada@a.example")]
    kept = "".join(
        each.reveal() for each in run(records.read_saved_many(journal, ["run", "0/before", "0/after"])).values()
    )
    assert not [each for each in ("made-up", _AUTH, other, "auths") if each in kept]
    place.fw("integrate docker --undo")
    assert (file.read_text(), run(records.journals())) == (before, [])
    records.close()


def test_integrate_list_and_undo_find_a_kubeconfig_after_the_kubeconfig_variable_is_unset(place: Place) -> None:
    file = _write(place, "kubectl")
    place.fw("integrate kubectl")
    del place.helpers.env["KUBECONFIG"]
    assert _list_set_up(place) == ["kubectl"]
    place.fw("integrate kubectl --undo")
    assert file.read_text() == _FILES["kubectl"][1]


def test_each_npm_token_returns_to_the_file_that_it_came_from(place: Place) -> None:
    texts = {name: f"//{name}.example/:_authToken=made-up-{name}\n" for name in ("project", "user")}
    for name, text in texts.items():
        place.helpers.env["NPM_CONFIG_USERCONFIG"] = str(place.write(name, text))
        place.fw("integrate npm")
    place.fw("integrate npm --undo")
    assert {name: (place.home / name).read_text() for name in texts} == texts


def test_integrate_undo_creates_no_git_credentials_file_if_git_would_not_read_it(place: Place) -> None:
    place.fw("integrate git")
    place.helpers.set("git:https://ada@a.example", "made-up")
    assert "cannot write git:https://ada@a.example back" in place.fw("integrate git --undo").output
    assert not Path(place.helpers.env["HOME"], ".git-credentials").exists()


def test_integrate_undo_also_writes_back_a_git_login_stored_after_the_setup(place: Place) -> None:
    place.write("gitconfig", "[credential]\n\thelper = store\n")
    file = _write(place, "git")
    place.fw("integrate git")
    place.helpers.set("git:https://bob@a.example", "made-up-2")
    place.fw("integrate git --undo")
    assert sorted(file.read_text().split()) == ["https://ada:made-up-1@a.example", "https://bob:made-up-2@a.example"]


def test_integrate_ssh_undo_keeps_options_added_later_out_of_the_preceding_host_block(place: Place) -> None:
    file = _write(place, "ssh")
    place.fw("integrate ssh")
    file.write_text(f"{file.read_text()}Compression yes\n")
    place.fw("integrate ssh --undo")
    assert file.read_text() == "Host a\n  User ada\nMatch all\nCompression yes\n"


@pytest.mark.parametrize("agent", registry.AGENTS)
def test_integrate_list_and_undo_work_for_a_coding_agent_without_journal_or_manifest(
    place: Place, agent: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("factorywager.addons.integrations.commands.integrate.check_server", lambda _: (yield from ()))
    manifest = place.write("shop/factorywager.toml", '[project]\nname = "shop"\n')
    monkeypatch.chdir(manifest.parent)
    file = Path(place.fw("integrate", agent, "--json").json()["files"][0]["path"])
    monkeypatch.chdir(place.home)
    assert _list_set_up(place) == [agent]
    monkeypatch.chdir(manifest.parent)
    manifest.unlink()
    _forget_journals()
    assert _list_set_up(place) == [agent]
    if agent == "codex":
        file.write_text(f'{file.read_text()}\n# mine\n[mcp_servers.other]\ncommand = "x"\n')
    place.fw("integrate", agent, "--undo")
    assert (
        file.read_text() == '\n# mine\n[mcp_servers.other]\ncommand = "x"\n' if agent == "codex" else not file.exists()
    )


@pytest.mark.parametrize("tool", _WITH_CREDENTIAL)
def test_integrate_undo_makes_only_the_file_that_gets_a_credential_owner_only(place: Place, tool: str) -> None:
    place.write("gitconfig", "[credential]\n\thelper = store\n")
    file = _write(place, tool)
    place.fw("integrate", tool)
    for path in {file, *texts_of(place)}:
        path.chmod(0o644)
    place.fw("integrate", tool, "--undo")
    assert {path for path in {file, *texts_of(place)} if path.stat().st_mode & 0o077 == 0} == {file}


@pytest.mark.parametrize("tool", _WITH_CREDENTIAL)
def test_integrate_undo_writes_through_a_new_symlink_and_warns_that_git_tracks_the_target(
    place: Place, tool: str, tmp_path: Path
) -> None:
    file = _write(place, tool)
    place.fw("integrate", tool)
    dotfiles = tmp_path / "dotfiles"
    dotfiles.mkdir()
    file.symlink_to(file.rename(dotfiles / file.name))
    subprocess.run("git init -q && git add -A", shell=True, cwd=dotfiles, check=True)
    assert re.search(rf"git tracks \S*dotfiles/{file.name}", place.fw("integrate", tool, "--undo").output)
    assert file.is_symlink() is True
    assert file.read_text() == _FILES[tool][1]


def test_integrate_undo_rejects_a_host_argument_and_keeps_files_that_it_did_not_create(place: Place) -> None:
    docker, _ = _write(place, "docker", json.dumps({"auths": {"a.example": {"auth": _AUTH}}})), _write(place, "uv")
    before, keyring = docker.read_text(), place.helpers.install("keyring", "keyring")
    place.fw("integrate docker")
    place.fw("integrate uv")
    place.fw("integrate docker a.example --undo", status=2)
    place.fw("integrate uv --undo")
    place.fw("integrate docker --undo")
    assert docker.read_text() == before
    assert keyring.exists() is True


def test_integrate_does_not_move_credentials_to_the_memory_store(place: Place) -> None:
    file = _write(place, "cargo")
    assert "lost when this process exits" in place.fw("integrate cargo --store memory", status=2).err
    assert "made-up-1" in file.read_text()


def test_undo_of_a_release_1_4_setup_fails_if_the_kubeconfig_variable_is_unset(place: Place) -> None:
    """The journal of 1.4.0 is a mock: a current one, read without its layouts."""

    def read_old_run(*arguments: Any) -> Any:
        return (yield from read_run(*arguments))._replace(entries=(), layouts=None)

    file = _write(place, "kubectl")
    place.fw("integrate kubectl")
    del place.helpers.env["KUBECONFIG"]
    with patch("factorywager.addons.integrations.setup.integrations.read_run", read_old_run):
        done = place.fw("integrate kubectl --undo", status=12)
    assert "does not read in this environment" in done.err
    place.fw("integrate kubectl --undo")
    assert file.read_text() == _FILES["kubectl"][1]
