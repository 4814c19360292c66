"""Which of the user's files a sandbox gets.  The installations are mocks with the layouts of the real ones."""

import os
import sys
from pathlib import Path

import pytest

from factorywager.addons.sandbox.agent_files import hide_agent_servers, identify_agent, share_agent_files
from factorywager.addons.sandbox.mounts import Mounts
from factorywager.addons.sandbox.programs import ProgramSearch, resolve_path
from factorywager.addons.sandbox.redaction import redact_settings
from factorywager.addons.sandbox.tool_settings import copy_settings
from factorywager.addons.sandbox.view import ToolView

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has bubblewrap")

SECRET = "made-up-7Qb2Xd93kQz4"
NODE = ".nvm/versions/node/v24.1.0"
PYTHON = ".local/share/uv/python/cpython-3.13.1-linux-x86_64-gnu"
A_NODE = [f"{NODE}/bin/node*", f"{NODE}/lib/node_modules/npm/index.js"]
A_PYTHON = [f"{PYTHON}/bin/python3.13*", f"{PYTHON}/lib/python3.13/os.py"]


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name in [*os.environ]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    return tmp_path


def create_files(home: Path, entries: list[str]) -> list[str]:
    """Create "file", "program*", "script*text" and "link>target" entries, and return their paths."""
    paths = []
    for entry in entries:
        name, is_program, text = entry.replace("~", str(home)).partition("*")
        name, is_link, target = name.partition(">")
        path = home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if is_link:
            path.symlink_to(target)
        else:
            path.write_text(text or ("\x7fELF" if is_program else SECRET))
            path.chmod(0o755 if is_program else 0o644)
        paths.append(str(path))
    return paths


def is_visible(search: ProgramSearch, path: str) -> bool:
    found = resolve_path(path)
    shared = (*(f"{each}/" for each in search.paths), f"{os.getcwd()}/")
    links = [each for each in found.links if each not in search.links]
    return all(f"{each}/".startswith(shared) for each in ([] if os.path.isdir(path) else [found.real]) + links)


# The directory on PATH, what must be visible, and what must not.
LAYOUTS = {
    "nvm": (f"{NODE}/bin", A_NODE, [f"{NODE}/etc/npmrc", ".npmrc"]),
    "fnm": ("run/1_2/bin", [*A_NODE, f"run/1_2>~/{NODE}"], ["run/bus"]),
    "npm prefix": (
        ".local/bin",
        [".local/bin/a>../lib/node_modules/a/cli.js", ".local/lib/node_modules/a/cli.js*#!/usr/bin/env -S node -e"],
        [".local/share/keyrings/login.keyring", ".local/share/other/token", ".local/etc/npmrc", ".local/bin/notes"],
    ),
    "uv tool": (
        ".local/bin",
        [
            *A_PYTHON,
            ".local/bin/a>~/.local/share/uv/tools/a/bin/a",
            ".local/share/uv/tools/a/bin/a*#!~/.local/share/uv/tools/a/bin/python",
            f".local/share/uv/tools/a/bin/python>~/{PYTHON}/bin/python3.13",
            ".local/share/uv/tools/a/pyvenv.cfg",
            ".local/share/uv/tools/a/lib/python3.13/site-packages/a.py",
        ],
        [".local/share/uv/credentials/credentials.toml", ".local/share/uv/tools/a/uv-receipt.toml"],
    ),
    "uv python": (".local/bin", [".local/bin/uv*", *A_PYTHON], [".local/share/uv/credentials/credentials.toml"]),
    "pip --user": (".local/bin", [".local/bin/a*", ".local/lib/python3.11/site-packages/a.py"], [".local/share/x"]),
    "cargo": (
        ".cargo/bin",
        [".cargo/bin/rustup*", ".cargo/bin/cargo>rustup", ".rustup/toolchains/s/bin/cargo*", ".rustup/settings.toml"],
        [".cargo/credentials.toml"],
    ),
    "volta": (".volta/bin", [".volta/bin/node*", ".volta/tools/image/node/24/bin/node*"], [".volta/hooks.json"]),
    "asdf": (".asdf/shims", [".asdf/shims/node*", ".asdf/installs/nodejs/24/bin/node*"], [".asdf/downloads/x"]),
    "conda": (
        "conda/bin",
        ["conda/bin/python*", "conda/conda-meta/history", "conda/lib/libz.so", "conda/ssl/cacert.pem"],
        ["conda/.condarc", "conda/conda-meta/state", "conda/etc/conda/activate.d/variables.sh"],
    ),
    "sdkman": (
        ".sdkman/maven/current/bin",
        [".sdkman/maven/current>3.9", *(f".sdkman/maven/3.9/{each}" for each in ("bin/m2.conf", "boot/a.jar"))],
        [".sdkman/maven/3.9/conf/settings.xml", ".m2/settings.xml"],
    ),
    "homebrew": (
        ".linuxbrew/bin",
        [".linuxbrew/bin/a>../Cellar/a/1/bin/a", ".linuxbrew/Cellar/a/1/bin/a*", ".linuxbrew/opt/a>../Cellar/a/1"],
        [".linuxbrew/etc/npmrc", ".linuxbrew/var/postgres/data"],
    ),
    "bun": (
        ".bun/bin",
        [
            ".bun/bin/a>../install/global/node_modules/a/cli.js",
            ".bun/install/global/node_modules/a/cli.js*#!/usr/bin/env node",
            ".bun/install/global/node_modules/b/index.js",
        ],
        [".bun/install/global/.npmrc"],
    ),
    "go": ("sdk/go/bin", ["sdk/go/bin/go*", "sdk/go/pkg/tool/link*", "sdk/go/src/os/file.go"], ["sdk/notes"]),
    "opencode": (".opencode/bin", [".opencode/bin/opencode*"], [".opencode/auth.json"]),
    "launcher": (
        "bin",
        ['bin/a*#!/bin/sh\n. ~/.tokens\nexec "$HOME/my tools/a" -i ~/.ssh/key "$@"', "my tools/a*"],
        [".tokens*TOKEN=x", ".ssh/key", "my tools/notes", "lib/notes"],
    ),
    "script with a token": ("bin", [], [f"bin/deploy*#!/bin/sh\nexport API_TOKEN={SECRET}\n"]),
    "home on PATH": ("", ["a*"], [".netrc", "lib/notes", "notes*no program"]),
    "other project": ("other/bin", ["other/bin/a*"], ["other/.env", "other/lib/keys.rb", "other/bin/.env"]),
    "own .venv": ("shop/.venv/bin", [*A_PYTHON, f"shop/.venv/bin/python>~/{PYTHON}/bin/python3.13"], []),
}


@pytest.mark.parametrize("name", LAYOUTS)
def test_sandbox_shares_installed_tools_but_not_their_credential_files(home: Path, name: str) -> None:
    directory, needed, private = LAYOUTS[name]
    needed, private = create_files(home, needed), create_files(home, private)
    search = ProgramSearch([f"{home}/shop"])
    search.add_directory(str(home / directory))
    search.add_companions()
    assert [path for path in needed if not is_visible(search, path)] == []
    assert [path for path in private if is_visible(search, path)] == []


@pytest.mark.parametrize("project", ["shop", "other"])
@pytest.mark.parametrize(
    "planted",
    [
        ["bin>~/private/bin"],
        ["bin/a>~/private/bin/a"],
        ["bin/a>~/private/node_modules/a/cli.js"],
        ["bin/a*#!~/private/bin/a"],
        ["bin/a*#!/bin/sh\nexec ~/private/bin/a"],
        ["bin/python>~/private/bin/python", "pyvenv.cfg*home = ~/private/bin", "lib>~/private/lib"],
        ["bin/a>b", "bin/b>a"],
    ],
)
def test_symlinks_and_scripts_in_a_projects_venv_cannot_expose_private_files_to_the_sandbox(
    home: Path, project: str, planted: list[str]
) -> None:
    names = ["bin/a*", "bin/python*", "bin/python3*", "pyvenv.cfg", "lib/notes", "node_modules/a/cli.js*"]
    create_files(home, ["other/.git/HEAD", *(f"private/{each}" for each in names)])
    create_files(home, [f"{project}/.venv/{each}" for each in planted])
    search = ProgramSearch([f"{home}/shop"])
    search.add_directory(f"{home}/{project}/.venv/bin")
    assert [path for path in search.paths if "/private" in path] == []


def test_sandbox_warns_if_a_hidden_program_is_replaced_by_another_on_path(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    create_files(home, [f"bin/node*#!/bin/sh\nNPM_TOKEN={SECRET} exec /usr/bin/node", "more/node*"])
    monkeypatch.setenv("PATH", f"{home}/bin:{home}/more")
    (warning,) = ToolView(Mounts(), f"{home}/shop", ["true"], ["~/.cache"]).warnings
    assert warning.startswith(f"{home}/bin/node is not available in the sandbox, because it seems to contain a secret")
    assert f'files = ["~/.cache", "{home}/bin/node:ro"]' in warning


@pytest.mark.parametrize(
    ("name", "text", "kept"),
    [
        (
            ".npmrc",
            "@a:registry=https://npm.test/\n//npm.test/:_authToken=SECRET\n_auth = SECRET\n; old: SECRET\n"
            "//b.test/:_authToken=${NPM_TOKEN}\n//c.test/:_password=abc\nhttps-proxy=http://proxy.test\nalways-auth=true",
            "@a:registry=https://npm.test/\n//b.test/:_authToken=${NPM_TOKEN}\nalways-auth=true\n",
        ),
        (
            "pip.conf",
            "[global]\nindex-url = https://me:SECRET@a.test/simple\nextra-index-url =\n  https://SECRET@b.test/\n"
            "keyring-provider = subprocess\n",
            "[global]\nindex-url = https://a.test/simple\nextra-index-url =\n  https://b.test/\n"
            "keyring-provider = subprocess\n",
        ),
        (
            ".yarnrc.yml",
            'npmScopes:\n  a:\n    npmAuthToken: >\n      abc\n    npmRegistryServer: "https://a.test"\n',
            'npmScopes:\n  a:\n    npmRegistryServer: "https://a.test"\n',
        ),
        (
            "config.toml",
            '[registries.a]\nindex = "sparse+https://a.test/"\ntoken = """\nSECRET"""\n'
            'credential-provider = "cargo:token"\n[[index]]\nurl = "https://me:SECRET@b.test"\ndefault = true\n',
            'registries = { a = { index = "sparse+https://a.test/", credential-provider = "cargo:token" } }\n'
            'index = [{ url = "https://b.test", default = true }]\n',
        ),
        (
            "settings.xml",
            '<settings xmlns="x"><!-- SECRET --><servers><server><id>SECRET</id></server></servers>'
            "<url>https://a.test/</url><db.password>abc</db.password></settings>",
            "<settings><url>https://a.test/</url></settings>",
        ),
        (".condarc", "channels:\n  - https://a.test/t/SECRET/b\n", "channels:\n  - https://a.test/redacted/\n"),
        (".npmrc", "registry=https://a.test/SECRET/b/\n", "registry=https://a.test/redacted/\n"),
        (".gemrc", ":sources:\n- https://me:SECRET@a.test/\n", ":sources:\n- https://a.test/\n"),
        ("uv.toml", "token = SECRET", ""),
        (".tool-versions", "nodejs 24.1.0\n", "nodejs 24.1.0\n"),
    ],
)
def test_redact_settings_removes_credentials(name: str, text: str, kept: str) -> None:
    assert redact_settings(name, text.replace("SECRET", SECRET)) == kept


@pytest.mark.parametrize(
    ("command", "agent"),
    [
        ("/opt/bin/codex exec", "codex"),
        ("npx -y @openai/codex@latest", "codex"),
        ("npx -p @google/gemini-cli gemini", "gemini"),
        ("pnpm dlx opencode-ai", "opencode"),
        ("uvx --from aider-chat==0.86 aider", "aider"),
        ("env A=b uv tool run aider-chat==0.86", "aider"),
        ("python3 -m aider", "aider"),
        ("node /a/node_modules/@anthropic-ai/claude-code/cli.js", "claude"),
        ("npm install @openai/codex", None),
        ("npx cowsay codex", None),
        ("npx @other/codex", None),
    ],
)
def test_identify_agent_recognizes_an_agent_started_through_a_launcher_such_as_npx(
    command: str, agent: str | None
) -> None:
    assert identify_agent(command.split()) == agent


def test_sandbox_shares_the_codex_home_but_hides_its_app_server_control_folder(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    create_files(home, ["moved/auth.json", ".gemini/oauth_creds.json"])
    monkeypatch.setenv("CODEX_HOME", f"{home}/moved")
    mounts = Mounts()
    share_agent_files(mounts, ["codex"], str(home))
    hide_agent_servers(mounts)
    assert mounts.list_writable() == [f"{home}/moved"]
    assert f"--tmpfs {home}/moved/app-server-control" in " ".join(mounts.list_arguments())


def test_sandbox_suggests_a_files_setting_for_a_command_that_lives_in_a_different_checkout(home: Path) -> None:
    create_files(home, ["agent/.env", "agent/src/cli.js*#!/usr/bin/env node", "bin/agent>~/agent/src/cli.js"])
    (warning,) = ToolView(Mounts(), f"{home}/shop", [f"{home}/bin/agent"]).warnings
    assert f'files = ["{home}/agent:ro"]' in warning


def test_sandbox_keeps_a_program_symlink_that_points_into_the_agents_own_directory(home: Path) -> None:
    entries = ["bin/codex>~/.codex/packages/current/codex", ".codex/packages/current>1", ".codex/packages/1/codex*"]
    link, *_ = create_files(home, entries)
    search = ProgramSearch([f"{home}/.codex"])
    search.add_directory(f"{home}/bin")
    assert link in search.links


@pytest.mark.parametrize(
    ("place", "text"),
    [
        ("PIP_CONSTRAINT", "~/pins/a.txt"),
        ("UV_OVERRIDE", "other.txt file://~/pins/a.txt"),
        (".config/pip/pip.conf", "[install]\nconstraint =\n  ~/pins/a.txt\n"),
        (".pip/pip.conf", "[global]\nbuild_constraint: ~/pins/a.txt\n"),
    ],
)
def test_pip_and_uv_constraint_files_are_copied_into_the_sandbox_without_credentials(
    home: Path, monkeypatch: pytest.MonkeyPatch, place: str, text: str
) -> None:
    pins = 'six<2 ; python_version>"3"\nshop @ https://{}a.test/shop.whl#sha256=01\n'
    create_files(home, [f"pins/a.txt*# {SECRET}\n{pins.format(f'me:{SECRET}@')}"])
    if place.isupper():
        monkeypatch.setenv(place, text.replace("~", str(home)))
    else:
        create_files(home, [f"{place}*{text}"])
    copies = copy_settings(Mounts(), ProgramSearch([]), f"{home}/shop")
    assert copies[f"{home}/pins/a.txt"].decode().lstrip() == pins.format("")


def test_pip_find_links_folder_is_shared_with_the_sandbox_unless_it_is_the_home_directory(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    create_files(home, ["wheels/a.whl"])
    monkeypatch.setenv("PIP_FIND_LINKS", f"{home}/wheels {home}")
    mounts = Mounts()
    copy_settings(mounts, ProgramSearch([]), f"{home}/shop")
    assert mounts.list_arguments() == ["--ro-bind", f"{home}/wheels", f"{home}/wheels"]


def test_projects_pip_config_cannot_copy_a_private_file_into_the_sandbox_as_constraints(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = "blog/pip.conf*[global]\nconstraint = ~/private\n"
    create_files(home, ["private", "blog/.git/HEAD", settings, "blog/pins.txt>~/private"])
    monkeypatch.setenv("PIP_CONFIG_FILE", f"{home}/blog/pip.conf")
    monkeypatch.setenv("PIP_CONSTRAINT", f"{home}/blog/pins.txt")
    assert SECRET not in str(copy_settings(Mounts(), ProgramSearch([]), f"{home}/shop"))


def test_tool_variables_cannot_share_the_keyring_or_the_target_of_a_project_symlink(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    keyrings = ".local/share/keyrings"
    create_files(home, ["private/notes", "private/toolchains/a", "shop/link>~/private", "bin/rustup*"])
    create_files(home, [f"{keyrings}/a*", f"bin/a>~/{keyrings}/a"])
    monkeypatch.setenv("PIP_CONFIG_FILE", f"{home}/shop/link/notes")
    monkeypatch.setenv("PIP_FIND_LINKS", f"{home}/shop/link {home}/{keyrings}/a")
    monkeypatch.setenv("RUSTUP_HOME", f"{home}/shop/link")
    monkeypatch.setenv("PATH", f"{home}/bin")
    mounts = Mounts()
    mounts.bind(f"{home}/shop")
    words = ToolView(mounts, f"{home}/shop", ["rustup"]).write_settings(str(home)) + mounts.list_arguments()
    assert [word for word in words if word.startswith((f"{home}/private", f"{home}/{keyrings}"))] == []
