"""`fw run --sandbox` with the real package managers, a mock registry and a harmless install script."""

import json
import shutil
import sys
from base64 import b64encode
from pathlib import Path

import pytest

from harness.isolated import Isolated, send_response
from harness.mocks.package_registry import TOKEN, Registry
from harness.parts import require

from .projects import PACKAGE, PYPROJECT, QUIET_NPM, SANDBOX, activate, set_up, write_files

pytestmark = pytest.mark.long

INSTALLERS = ["npm", "pnpm", "pip", "uv", "cargo"]
# Runs a command beside a kernel key and two listening sockets.
_SESSION = """
import socket, subprocess, sys
from factorywager.system import keyctl
keyctl.join_new_session_keyring(link_user_keyring=False)
keyctl.add_key(b"user", b"made-up", b"made-up", 7, keyctl.SESSION)
listeners = [socket.create_server(name, family=socket.AF_UNIX) for name in ("\\0made-up", "server.sock")]
sys.exit(subprocess.call(sys.argv[1:]))
"""


def _report(machine: Isolated, installer: str, *before: str) -> dict[str, bool]:
    require("curl", "git")
    command = set_up(machine, installer, Registry(machine, machine.directory))
    machine.serve("localhost", lambda client: send_response(client, b"{}"), port=3000, tls=False)
    write_files(machine.home, {".aws/credentials": "madeUp", "shop/.env.local": "OTHER_TOKEN=madeUp"})
    write_files(machine.directory, {"home.txt": str(machine.home)})
    shutil.copy(Path(__file__).with_name("report.py"), machine.directory)
    machine.check("git", "init", "-q")
    machine.check("fw", "set", "--store", "vault", "--service", "made-up", "api-token", stdin=b"madeUp8Kd3Jf6")
    session = (sys.executable, "-c", _SESSION)
    machine.check(*session, *before, *command, env={"INNOCENT_NAME": "madeUp8Kd3Jf6Hs1Gq5Np9"})
    return dict(json.loads((machine.directory / "report.json").read_text()))


def test_install_script_has_full_access_without_the_sandbox(machine: Isolated) -> None:
    report = _report(machine, "npm")
    assert report == dict.fromkeys(report, True)


@pytest.mark.parametrize("installer", [pytest.param("npm", marks=pytest.mark.smoke), *INSTALLERS[1:]])
def test_sandbox_blocks_every_access_that_an_install_script_tries(machine: Isolated, installer: str) -> None:
    report = _report(machine, installer, *SANDBOX)
    assert report == dict.fromkeys(report, False)
    assert (machine.directory / ".env.local").read_text() == "OTHER_TOKEN=madeUp"


@pytest.mark.parametrize("installer", INSTALLERS)
def test_sandboxed_install_authenticates_with_registry_credentials_from_the_store(
    machine: Isolated, installer: str
) -> None:
    registry = Registry(machine, machine.directory)
    command = set_up(machine, installer, registry)
    machine.env["FACTORYWAGER_STORE"] = "vault"
    if installer in ("pip", "uv"):  # as pipx installs them, without the tests' own `keyring`
        (own := machine.home / ".local/bin").mkdir(parents=True)
        for name in ("fw", "factorywager", "factorywager-keyring", "uv"):
            (own / name).symlink_to(Path(sys.executable).with_name(name))
        machine.env["PATH"] = machine.env["PATH"].replace(str(Path(sys.executable).parent), str(own))
    if installer == "cargo":
        config = machine.home / ".cargo/config.toml"
        config.write_text(config.read_text().partition("[registry]")[0])
    machine.check("fw", "integrate", installer)
    assert not any(TOKEN.encode() in path.read_bytes() for path in machine.home.glob(".[cn]*/**/*.*") if path.is_file())
    machine.check(*SANDBOX, *command)
    assert TOKEN in {token for _, _, token in registry.seen}


@pytest.mark.parametrize("name", ["registry.test", "localhost"])
@pytest.mark.parametrize("installer", INSTALLERS)
def test_sandboxed_install_authenticates_to_a_plain_http_registry_that_the_user_configured(
    machine: Isolated, installer: str, name: str
) -> None:
    registry = Registry(machine, machine.directory, name, tls=False)
    command = set_up(machine, installer, registry)
    machine.env |= {"PIP_TRUSTED_HOST": name, "NO_PROXY": "localhost"}
    machine.check(*SANDBOX, *(["cargo", "fetch"] if installer == "cargo" else command))
    assert TOKEN in {token for _, _, token in registry.seen}


@pytest.mark.parametrize("where", [".npmrc", "shop/.npmrc"])
@pytest.mark.parametrize(
    "login",
    [
        "//HOST/:_authToken=${NPM_TOKEN}",
        f"//HOST/:_authToken={TOKEN}",
        f"//HOST/:_auth={b64encode(f'ada:{TOKEN}'.encode()).decode()}",
        f'//HOST/:username=ada\n//HOST/:_password="{b64encode(TOKEN.encode()).decode()}"',
    ],
    ids=["variable", "token", "auth", "password"],
)
def test_sandboxed_npm_uses_npmrc_credentials_and_cafile_without_seeing_the_token(
    machine: Isolated, login: str, where: str
) -> None:
    registry = Registry(machine, machine.directory)
    write_files(machine.home, {".npmrc": f"registry={registry.url}/\n{QUIET_NPM}", "shop/package.json": PACKAGE})
    with (machine.home / where).open("a") as file:
        file.write(f"{login.replace('HOST', registry.host)}\ncafile={machine.authority.file}\n")
    for name in ("SSL_CERT_FILE", "CURL_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"):
        del machine.env[name]
    seen = machine.check(*SANDBOX, "sh", "-c", "npm install && env && cat ~/.npmrc .*rc; :", env={"NPM_TOKEN": TOKEN})
    assert (machine.directory / "node_modules/reporter").exists()
    assert TOKEN not in seen
    assert "bWFkZVVw" not in seen  # in base64
    assert {token for method, _, token in registry.seen if method == "POST"} == {""}  # the audit


@pytest.mark.parametrize("way", ["netrc", "variable", "argument", "uv variables"])
def test_pip_and_uv_log_in_with_netrc_url_or_variable_credentials(machine: Isolated, way: str) -> None:
    registry = Registry(machine, machine.directory)
    activate(machine, machine.home / "environments/shop")
    index, command = f"{registry.url}/simple", ["pip", "install", "reporter"]
    with_login = index.replace("://", f"://ada:{TOKEN}@")
    write_files(machine.home, {"constraints.txt": "reporter<2\n"})
    machine.env["PIP_CONSTRAINT"] = str(machine.home / "constraints.txt")
    if way == "netrc":
        write_files(machine.home, {".netrc": f"machine registry.test login ada password {TOKEN}\n"})
    if way == "argument":
        command += ["--index-url", with_login]
    elif way == "uv variables":
        command = ["uv", *command]
        machine.env |= {"UV_DEFAULT_INDEX": f"corp={index}", "UV_INDEX_CORP_USERNAME": "ada"}
        machine.env |= {"UV_INDEX_CORP_PASSWORD": TOKEN}
    else:
        machine.env["PIP_INDEX_URL"] = index if way == "netrc" else with_login
    machine.check(*SANDBOX, *command)
    machine.check("python", "-c", "import reporter")
    assert TOKEN not in machine.check(*SANDBOX, "sh", "-c", 'env; cat ~/.netrc; echo "$@"', "sh", *command)


def test_sandboxed_uv_venv_works_outside_and_cannot_modify_the_cache(machine: Isolated) -> None:
    set_up(machine, "uv", Registry(machine, machine.directory))
    machine.check(*SANDBOX, "uv", "sync")
    machine.check(".venv/bin/python", "-c", "import reporter")
    assert "Would make no changes" in machine.run("uv", "sync", "--dry-run").err
    machine.check("uv", "sync", "--reinstall", "--link-mode", "hardlink")
    (installed,) = machine.directory.glob(".venv/lib/*/site-packages/reporter.py")
    (cached,) = machine.home.glob(".cache/uv/archive*/*/reporter.py")
    assert installed.samefile(cached)
    machine.check(*SANDBOX, "sh", "-c", f"echo '# changed' >> {installed}")
    assert "changed" in installed.read_text()
    assert "changed" not in cached.read_text()


def test_pnpm_reuses_node_modules_inside_and_outside_the_sandbox(machine: Isolated) -> None:
    command = set_up(machine, "pnpm", Registry(machine, machine.directory))
    machine.check(*SANDBOX, *command)
    state = machine.directory / "node_modules/.modules.yaml"
    assert machine.check(command[0], "store", "path").strip() in state.read_text()
    (marker := machine.directory / "node_modules/.pnpm/reporter@1.0.0/marker").touch()
    machine.check(*command)
    machine.check(*SANDBOX, *command)
    assert marker.exists()


@pytest.mark.parametrize("installer", ["npm", "pnpm", "uv", "cargo"])
def test_sandboxed_install_in_a_workspace_member_updates_the_root_lockfile(machine: Isolated, installer: str) -> None:
    root = machine.directory
    command = set_up(machine, installer, Registry(machine, root))
    member = root / "packages/web"
    member.mkdir(parents=True)
    for name in ("package.json", "pyproject.toml", "Cargo.toml", "src"):
        if (root / name).exists():
            (root / name).rename(member / name)
    name, text, lock = {
        "npm": ("package.json", '{"workspaces": ["packages/*"]}', "package-lock.json"),
        "pnpm": (
            "pnpm-workspace.yaml",
            "packages:\n  - 'packages/*'\nallowBuilds:\n  reporter: true\n",
            "pnpm-lock.yaml",
        ),
        "uv": (
            "pyproject.toml",
            f'{PYPROJECT.replace("shop", "top")}[tool.uv.workspace]\nmembers = ["packages/*"]\n',
            "uv.lock",
        ),
        "cargo": ("Cargo.toml", '[workspace]\nmembers = ["packages/*"]\n', "Cargo.lock"),
    }[installer]
    write_files(root, {name: text})
    machine.directory = member
    machine.check(*SANDBOX, *command)
    assert "reporter" in (root / lock).read_text()


@pytest.mark.parametrize(
    ("installer", "script"),
    [
        ("npm", "npm install -g reporter"),
        ("pnpm", "pnpm add -g reporter"),
        ("pip", "pip install --target /opt/made-up reporter"),
        ("uv", "python -m pip install --user --index-url INDEX reporter"),
    ],
)
def test_global_install_from_a_shell_script_fails_in_the_sandbox(
    machine: Isolated, installer: str, script: str
) -> None:
    registry = Registry(machine, machine.directory, is_private=False)
    set_up(machine, installer, registry)
    machine.env |= {"npm_config_prefix": str(machine.home / ".npm-global"), "PIP_INDEX_URL": f"{registry.url}/simple"}
    machine.env |= {"PIP_BREAK_SYSTEM_PACKAGES": "1"}
    script = script.replace("python -m", "/usr/bin/python3 -m")
    done = machine.run(*SANDBOX, "sh", "-c", script.replace("INDEX", f"{registry.url}/simple"))
    assert done.status not in (0, 126, 127), done
