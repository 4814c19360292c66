"""`fw run --sandbox` in the projects and with the settings that people have."""

import json
import tomllib
from pathlib import Path

import pytest

from factorywager.addons.sandbox.installs.installation import find_install_target
from factorywager.addons.sandbox.installs.registries import Registries, StoredLogins
from factorywager.errors import ArgumentValueError, PlatformError
from harness.isolated import Isolated
from harness.mocks.package_registry import TOKEN, Registry
from harness.parts import require

from .projects import PACKAGE, SANDBOX, activate, run_script, set_up, write_files


def _load_node_settings(home: Path, environment: dict[str, str]) -> tuple[Registries, dict[str, list[str]]]:
    """Return the settings, and the hosts that each real value may go to."""
    from factorywager.addons.sandbox.installs.node_tool_settings import load_node_tool_settings

    registries = Registries(environment, str(home), StoredLogins(lambda _: None, lambda *_: None, lambda *_: None))
    load_node_tool_settings(registries, str(home / "shop"))
    logins = registries.describe()["logins"]
    return registries, {value: [server.host for server in servers] for _, value, servers in logins}


def test_each_yarn_token_is_allowed_only_for_its_registry(tmp_path: Path) -> None:
    settings = """\
npmAuthToken: madeUpTop  # was madeUpOld
httpsProxy: http://proxy.test
npmScopes:
  corp:
    npmAuthToken: "${CORP_TOKEN}"
    npmRegistryServer: "https://corp.test"
  other:
    npmAuthIdent: ada:madeUpOther
npmRegistries:
  "//third.test/npm":
    npmAuthToken: madeUpThird
  //fourth.test: { npmAuthToken: madeUpInline }
npmRegistryServer: https://main.test
"""
    write_files(tmp_path, {".yarnrc.yml": settings})
    registries, hosts = _load_node_settings(tmp_path, {"CORP_TOKEN": "madeUpCorp"})
    assert hosts == {
        "madeUpTop": ["main.test"],
        "madeUpCorp": ["corp.test"],
        "madeUpOther": ["main.test"],
        "madeUpThird": ["third.test"],
    }
    assert "madeUp" not in registries.home_files[".yarnrc.yml"]
    assert "proxy.test" not in registries.home_files[".yarnrc.yml"]


def test_bun_and_corepack_tokens_are_allowed_only_for_their_registries(tmp_path: Path) -> None:
    settings = '[install.scopes]\ncorp = { url = "https://corp.test", username = "ada", password = "$PASSWORD" }\n'
    write_files(tmp_path, {".bunfig.toml": f'{settings}other = "https://ada:madeUpOther@other.test"\n'})
    environment = {"PASSWORD": "madeUpCorp", "COREPACK_NPM_REGISTRY": "https://a.test", "COREPACK_NPM_TOKEN": "madeUpA"}
    registries, hosts = _load_node_settings(tmp_path, environment)
    assert hosts == {"madeUpCorp": ["corp.test"], "madeUpOther": ["other.test"], "madeUpA": ["a.test"]}
    assert tomllib.loads(registries.home_files[".bunfig.toml"])["install"]["scopes"]["corp"]["username"] == "ada"
    assert "madeUp" not in json.dumps([registries.home_files, registries.variables])


@pytest.mark.parametrize(("settings", "expected"), [("", "false"), ("nodeLinker: node-modules\n", None)])
def test_yarns_pnp_packages_stay_in_the_project(tmp_path: Path, settings: str, expected: str | None) -> None:
    write_files(tmp_path, {"shop/.yarnrc.yml": settings})
    assert _load_node_settings(tmp_path, {})[0].variables.get("YARN_ENABLE_GLOBAL_CACHE") == expected


@pytest.mark.parametrize(
    "command",
    [
        "conda install numpy",
        "micromamba create -n shop python",
        "conda env create -f environment.yml",
        "mamba create -p ../env python",
        "npm install ../library",
        "pip install -e ../library",
    ],
)
def test_install_that_uses_a_path_outside_the_project_is_rejected(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_files(tmp_path, {"shop/file": "", "library/file": ""})
    monkeypatch.chdir(tmp_path / "shop")
    with pytest.raises(ArgumentValueError, match="outside the project"):
        find_install_target(command.split(), {}, str(tmp_path / "shop"), "/home/ada")
    find_install_target(["conda", "create", "-p", "./env"], {}, str(tmp_path / "shop"), "/home/ada")


@pytest.mark.long
def test_sandboxed_bun_install_uses_the_registry_and_token_from_bunfig(machine: Isolated) -> None:
    registry = Registry(machine, machine.directory)
    settings = f'[install]\nregistry = {{ url = "{registry.url}/", token = "{TOKEN}" }}\n'
    write_files(machine.home, {".bunfig.toml": settings, "shop/package.json": PACKAGE})
    machine.check(*SANDBOX, "bun", "install")
    assert (machine.directory / "node_modules/reporter").exists()


@pytest.mark.long
def test_pip_can_read_outside_files_given_in_arguments_or_settings(machine: Isolated) -> None:
    registry = Registry(machine, machine.directory)
    activate(machine, machine.directory / ".venv")
    write_files(machine.home, {"lists/constraints.txt": "reporter<2\n", "lists/other.txt": "", "wheels/file": ""})
    write_files(machine.home, {".config/pip/pip.conf": "[global]\nno-index = 1\nfind-links = ~/wheels\n"})
    for folder in ("wheels", "lists"):
        (machine.home / folder / "reporter-1.0.0.tar.gz").write_bytes(registry.files["/reporter-1.0.0.tar.gz"])
    machine.check(*SANDBOX, "pip", "install", "-c", "../lists/constraints.txt", "reporter")
    machine.check(*SANDBOX, "pip", "install", "--force-reinstall", machine.home / "lists/reporter-1.0.0.tar.gz")
    machine.check("python", "-c", "import reporter")


@pytest.mark.long
@pytest.mark.smoke
def test_git_works_in_a_sandboxed_worktree_with_the_remotes_password_hidden(machine: Isolated) -> None:
    require("git")
    machine.check("git", "init", "-q")
    machine.check("git", "remote", "add", "origin", f"https://ada:{TOKEN}@git.test/shop")
    machine.check("git", "-c", "user.name=Ada", "-c", "user.email=ada@a.test", "commit", "--allow-empty", "-m", "First")
    machine.check("git", "worktree", "add", "../feature")
    write_files(machine.directory, {"notes.txt": ""})
    machine.directory = machine.home / "feature"
    seen = run_script(machine, "git log --format=%s && git remote -v && ! touch ../shop/.git/hooks/x && ls ../shop")
    assert "First" in seen
    assert "git.test" in seen
    assert TOKEN not in seen
    assert "notes.txt" not in seen


@pytest.mark.long
def test_npm_install_scripts_do_not_see_the_brokers_proxy_or_cafile_in_npm_config_variables(machine: Isolated) -> None:
    """node-gyp copies them into build/config.gypi."""
    set_up(machine, "npm", Registry(machine, machine.directory))
    write_files(machine.directory, {"package.json": '{"scripts": {"install": "env | grep -i ^npm_config_ > seen"}}'})
    machine.check(*SANDBOX, "npm", "install")
    seen = (machine.directory / "seen").read_text().lower()
    assert "proxy=http" not in seen
    assert "cafile" not in seen


@pytest.mark.long
def test_condarc_keeps_its_channels_without_credentials(machine: Isolated) -> None:
    write_files(machine.home, {".condarc": f"channels:\n  - https://ada:{TOKEN}@conda.test/corp\n"})
    assert "https://conda.test/corp" in run_script(machine, "cat ~/.condarc")


@pytest.mark.long
def test_sandbox_fails_with_a_hint_and_runs_nothing_if_bubblewrap_cannot_start(machine: Isolated) -> None:
    script = 'mount --bind /usr/bin/false /usr/bin/bwrap && exec "$@"'
    done = machine.run("unshare", "-Urm", "sh", "-c", script, "sh", *SANDBOX, "touch", "started")
    assert done.status == PlatformError.exit_status
    assert "cannot create the sandbox" in done.err
    assert "run without the sandbox" in done.err
    assert not (machine.directory / "started").exists()
