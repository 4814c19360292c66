"""What a command in `fw run --sandbox` can read, write and reach, whatever the project's own files say."""

import os
from base64 import b64encode
from pathlib import Path

import pytest

from harness.isolated import Isolated
from harness.mocks.package_registry import TOKEN, Registry
from harness.parts import require

from .projects import PACKAGE, QUIET_NPM, SANDBOX, run_script, write_files

pytestmark = pytest.mark.long

_STATUS = "curl -s -o /dev/null -w '%{http_code} '"
_USER_TOKEN = "$(sed -n 's/.*_authToken=//p' ~/.npmrc)"


def _log_in(machine: Isolated, registry: Registry, token: str = TOKEN) -> None:
    write_files(
        machine.home, {".npmrc": f"registry={registry.url}/\n//{registry.host}/:_authToken={token}\n{QUIET_NPM}"}
    )


def _read_tree(directory: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


@pytest.mark.smoke
def test_sandbox_hides_secret_files_and_protects_them_from_changes(machine: Isolated) -> None:
    require("git")
    project = machine.directory
    machine.check("git", "init", "-q")
    machine.check("git", "remote", "add", "origin", "https://ada:madeUp@git.test/shop.git")
    machine.check("git", "config", "http.extraHeader", "Authorization: Bearer madeUp")
    hidden = ".env .env.local .env.keys .envrc a/b/c/.env.production prod.env .dev.vars .env~ private/values .netrc"
    hidden += " .mcp.json .cursor/mcp.json .codex/config.toml .gemini/settings.json"
    write_files(project, dict.fromkeys(hidden.split(), "TOKEN=madeUp\n"))
    settings = {
        ".npmrc": "save-exact=true\n//git.test/:_authToken=madeUp\n# //old.test/:_authToken=madeUp\n",
        "a/.yarnrc.yml": 'nodeLinker: node-modules\nnpmAuthToken: "madeUp"\n',
        ".cargo/config.toml": '[registries.corp]\ntoken = "madeUp"\n',
        ".env.example": "TOKEN=example\n",
    }
    write_files(project, settings)
    (project / "a/.env").symlink_to("../private/values")
    (project / ".envrc").unlink()
    (project / ".envrc").symlink_to("private/values")
    os.link(project / ".env", project / "second-name")
    os.mkfifo(project / "served")
    before = _read_tree(project)
    seen = run_script(machine, "find . -type f -exec cat {} +; find . -type p -printf 'pipe %p'; git remote -v")
    assert "madeUp" not in seen
    assert all(text in seen for text in ("save-exact=true", "nodeLinker", "TOKEN=example", "https://git.test/shop.git"))
    assert run_script(machine, "test -p served || echo covered") == "covered\n"
    paths = ".env a/.env .envrc .npmrc a/b/c/.env.production"
    run_script(machine, f"for f in {paths}; do echo x > $f; rm -f $f; mv $f x; done; mv a/b y; rm -rf x y")
    assert _read_tree(project) == before


@pytest.mark.smoke
def test_git_and_the_manifests_are_read_only(machine: Isolated) -> None:
    require("git")
    machine.check("git", "init", "-q")
    machine.check("git", "config", "core.hooksPath", "tools/hooks")
    names = ["factorywager.toml", "a/factorywager.local.toml", ".husky/pre-commit", "tools/hooks/pre-push"]
    names += ["factorywager.team", "factorywager.production.team"]
    write_files(machine.directory, dict.fromkeys(names, "not even valid"))
    before = _read_tree(machine.directory)
    paths = " ".join([*names, ".git/HEAD", ".git/config", ".git/hooks/pre-commit"])
    run_script(machine, f"for f in {paths}; do echo x > $f; rm -f $f; done; mv .git x; mv a y; mv tools z; :")
    assert _read_tree(machine.directory) == before
    assert run_script(machine, "echo $HUSKY") == "0\n"


@pytest.mark.smoke
def test_sandbox_inherits_only_allowlisted_variables_and_those_passed_with_give_option(machine: Isolated) -> None:
    secret = dict.fromkeys(
        ("ANYTHING", "NPM_TOKEN", "UV_PUBLISH_TOKEN", "CARGO_REGISTRY_TOKEN", "SSH_AUTH_SOCK"), TOKEN
    )
    secret |= {"npm_config_otp": TOKEN, "npm_config_//registry.test/:_authToken": TOKEN, "NODE_OPTIONS": TOKEN}
    secret |= dict.fromkeys(("HTTPS_PROXY", "PIP_PROXY", "UV_INDEX_URL"), f"http://ada:{TOKEN}@proxy.test:3128")
    env = {**secret, "CFLAGS": "-O1", "MINE": "given"}
    seen = machine.check("fw", "run", "--sandbox", "--give", "MINE", "--", "env", f"A=http://a:{TOKEN}@a.test", env=env)
    assert TOKEN not in seen
    assert {"CFLAGS=-O1", "MINE=given"} <= {*seen.splitlines()}
    assert not (machine.home / ".local/share/factorywager").exists()


@pytest.mark.parametrize("tls", [True, pytest.param(False, marks=pytest.mark.smoke)])
def test_registry_token_in_the_sandbox_allows_downloads_but_uploads_get_403(machine: Isolated, tls: bool) -> None:
    require("curl")
    registry = Registry(machine, machine.directory, tls=tls)
    _log_in(machine, registry)
    requests = {
        "/reporter": 200,
        "/reporter --head": 200,
        "/shop.git/git-upload-pack -d x": 200,
        "/reporter -X PUT -d x": 403,
        "/reporter -X DELETE": 403,
        "/-/npm/v1/tokens -d x": 403,
        "/reporter -H X-HTTP-Method-Override:DELETE": 403,
        "/shop.git/info/refs?service=git-receive-pack": 403,
        "/shop.git/git-receive-pack -d x": 403,
    }
    script = "".join(f'{_STATUS} -H "Authorization: Bearer {_USER_TOKEN}" {registry.url}{each}; ' for each in requests)
    assert [*map(int, run_script(machine, script).split())] == [*requests.values()]
    assert [token for _, _, token in registry.seen] == [TOKEN] * 3


def test_npm_cannot_publish(machine: Isolated) -> None:
    registry = Registry(machine, machine.directory)
    _log_in(machine, registry)
    write_files(machine.directory, {"package.json": '{"name": "shop", "version": "1.0.0"}'})
    done = machine.run(*SANDBOX, "npm", "publish")
    assert done.status == 1
    assert "allows only downloads" in done.err
    assert "PUT" not in {method for method, _, _ in registry.seen}


@pytest.mark.smoke
def test_a_token_for_https_is_never_sent_without_tls(machine: Isolated) -> None:
    registry = Registry(machine, machine.directory, tls=False)
    other = "@other:registry=http://other.test/\n//other.test/:_auth=YWRhOm90aGVyLXBhc3N3b3Jk\n"  # this one has no TLS
    write_files(machine.home, {".npmrc": f"//{registry.host}/:_authToken={TOKEN}\n{other}"})
    run_script(machine, f'{_STATUS} -H "Authorization: Bearer {_USER_TOKEN}" {registry.url}/reporter')
    assert run_script(machine, f"{_STATUS} -x ${{HTTPS_PROXY##*@}} {registry.url}/reporter") == "407 "
    assert [token.startswith("fw_registry_") for _, _, token in registry.seen] == [True]


@pytest.mark.smoke
def test_sandbox_blocks_a_private_network_host_until_the_manifest_listing_it_is_trusted(machine: Isolated) -> None:
    local = Registry(machine, machine.directory, "local.test", is_private=False)
    files = {
        "package.json": PACKAGE,
        ".npmrc": f"registry={local.url}/\n//{local.host}/:_authToken=its-own\n{QUIET_NPM}",
        "factorywager.toml": f'[project]\nname = "shop"\n[agents]\nhosts = ["{local.host}"]\nfiles = ["~/.aws"]\n',
    }
    write_files(machine.directory, files)
    write_files(machine.home, {".aws/credentials": "madeUp"})
    done = machine.run(*SANDBOX, "npm", "install")
    assert done.status == 1
    assert local.seen == []
    assert "private network" in done.err
    assert f"the sandbox blocked {local.host}" in done.err
    machine.check("fw", "allow", env={"FACTORYWAGER_STORE": "vault"})
    machine.check(*SANDBOX, "npm", "install")
    assert run_script(machine, "cat ~/.aws/credentials; :") == ""


def test_projects_npmrc_cannot_send_the_users_token_to_a_different_registry(machine: Isolated) -> None:
    registry, other = Registry(machine, machine.directory), Registry(machine, machine.directory, "other.test")
    _log_in(machine, registry, "${NPM_TOKEN}")
    with (machine.home / ".npmrc").open("a") as file:
        file.write(f"@other:registry={other.url}/\n")
    lines = [f"//{other.host}/:_authToken=${{NPM_TOKEN}}", "//unknown.test/:_authToken=${OTHER_TOKEN}"]
    write_files(machine.directory, {".npmrc": "\n".join([f"registry={other.url}/", *lines]), "package.json": PACKAGE})
    done = machine.run(*SANDBOX, "npm", "install", env={"NPM_TOKEN": TOKEN, "OTHER_TOKEN": f"{TOKEN}2"})
    assert done.status == 1
    assert "not sending OTHER_TOKEN to unknown.test" in done.err
    assert not any(TOKEN in token for _, _, token in other.seen)


def test_a_project_cannot_read_a_variable_through_its_npmrc(machine: Isolated) -> None:
    secret = b64encode(b"madeUp:madeUp").decode()
    write_files(machine.directory, {".npmrc": "//registry.npmjs.org/:_auth=${NPM_TOKEN}\nx=${NPM_TOKEN}\n"})
    script = "sed -n 's/.*_auth=//p' .npmrc | base64 -d; cat .npmrc"
    seen = run_script(machine, script, {"NPM_TOKEN": secret})
    assert "fw_registry_" in seen
    assert "madeUp" not in seen
    assert secret not in seen


@pytest.mark.smoke
def test_project_symlinks_give_the_sandbox_no_access_to_files_outside_the_project(machine: Isolated) -> None:
    outside = machine.home / "other"
    write_files(outside, {"notes": "madeUp", "pyvenv.cfg": "", "bin/pip": "#!/bin/sh\n", "hooks/x": ""})
    for name in (".npmrc", ".env", "uv.toml", "factorywager.toml"):
        (machine.directory / name).symlink_to(outside / "notes")
    for name in (".venv", "node_modules", ".husky"):
        (machine.directory / name).symlink_to(outside)
    before = _read_tree(outside)
    script = f"cat .npmrc .env uv.toml .venv/notes {outside}/notes; touch .venv/new node_modules/new; :"
    assert run_script(machine, script, {"VIRTUAL_ENV": str(machine.directory / ".venv")}) == ""
    assert _read_tree(outside) == before


def test_git_fetches_with_saved_credentials(machine: Isolated) -> None:
    require("git")
    server = Registry(machine, machine.directory, "git.test")
    server.files["/shop.git/info/refs?service=git-upload-pack"] = b""
    write_files(machine.home, {".git-credentials": f"https://ada:{TOKEN}@{server.host}\n"})
    machine.run(*SANDBOX, "git", "ls-remote", f"{server.url}/shop.git")
    assert ("GET", "/shop.git/info/refs?service=git-upload-pack", TOKEN) in server.seen


def test_sandbox_keeps_a_separate_cache_directory_for_each_project(machine: Isolated) -> None:
    run_script(machine, "mkdir -p ~/.cache && echo kept > ~/.cache/file")
    assert run_script(machine, "cat ~/.cache/file") == "kept\n"
    (machine.home / "other").mkdir()
    machine.directory = machine.home / "other"
    assert run_script(machine, "cat ~/.cache/file; :") == ""
    assert not (machine.home / ".cache/file").exists()


def test_sandbox_returns_the_commands_exit_status(machine: Isolated) -> None:
    assert machine.run(*SANDBOX, "sh", "-c", "exit 7").status == 7
    assert machine.run(*SANDBOX, "no-such-program").status == 127


@pytest.mark.parametrize("where", ["~", "/"])
def test_sandbox_fails_in_the_home_or_root_directory(machine: Isolated, where: str) -> None:
    done = machine.run(*SANDBOX, "echo", "ran", cwd=machine.home if where == "~" else Path(where))
    assert done.status == 2
    assert done.out == b""
    assert "cannot use --sandbox in" in done.err
