"""The examples in the guides to importing, running and configuring a project, run as they are written."""

import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any

import pytest

from factorywager.testing.waiting import eventually
from harness.command_line import CommandLine
from harness.default_store import remember_vault
from harness.loaders import find_node
from harness.pages.journey import follow, parts
from harness.parts import require
from harness.runner import git
from harness.servers.ports import free_ports
from harness.shell import Shell

pytestmark = pytest.mark.long

DOCS = Path(__file__).parents[2] / "docs"
GUIDES = DOCS / "guides"
_LOADERS = Path(__file__).parents[1] / "harness/peers/loaders/node_modules"
_IGNORED = ".env*\n!.env.example\n.venv\nnode_modules\n"
_COMMIT = "git add --all && git commit --quiet --message Import"


def _list_programs() -> str:
    return os.pathsep.join([str(Path(sys.executable).parent), str(find_node().parent), os.environ["PATH"]])


def _write_files(page: str, directory: Path) -> None:
    """Write each block that the page introduces with "`FILE`:"."""
    for name, text in re.findall(r"`([\w./]+)`:\n\n```(?:toml|json|js|ini)\n(.*?)^```", page, re.M | re.S):
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)


def _skip_block(language: str, text: str) -> None:
    """For a block that `_write_files` has written already."""


@pytest.fixture
def shop(tmp_path: Path) -> Path:
    """An empty repository in the reader's home directory."""
    git(tmp_path, "init -q shop")
    return tmp_path / "shop"


@pytest.fixture
def shell(shop: Path) -> Iterator[Shell]:
    """A terminal in that repository, with a vault, Python, Node.js and npm."""
    home = shop.parent
    remember_vault(home / ".local/share/factorywager")
    (home / "bin").mkdir()  # the wheel that provides Node.js has no launcher for npm
    (home / "bin/npm").symlink_to(find_node().parents[1] / "lib/node_modules/npm/bin/npm-cli.js")
    (home / ".gitconfig").write_text("[user]\nname = Ada\nemail = ada@example.com\n")
    environment = {
        "HOME": str(home),
        "PATH": f"{home / 'bin'}{os.pathsep}{_list_programs()}",
        "SHELL": "/bin/bash",
        "LANG": "C.UTF-8",
        "npm_config_update_notifier": "false",
        **{name: value for name, value in os.environ.items() if name.startswith(("PYTHONPATH", "COVERAGE_"))},
    }
    terminal = Shell(environment, shop)
    try:
        assert terminal.type("fw store init").status == 0
        yield terminal
    finally:
        terminal.close()


def _create_next_app(shop: Path) -> None:
    """The project that the import guide starts with."""
    _write_files((GUIDES / "import.md").read_text(), shop)
    (shop / ".gitignore").write_text(_IGNORED)
    (shop / "package.json").write_text(json.dumps({"scripts": {"dev": "next dev"}, "dependencies": {"next": "15"}}))


def _prepare(shell: Shell, line: str) -> None:
    """Take a step that the page assumes, or describes in words."""
    shown = shell.type(line)
    assert shown.status == 0, shown.text


def _import_with_staging(shell: Shell, shop: Path) -> None:
    database = "DATABASE_URL=postgres://app:example-staging-3Lm8Tc@db/shop\n"
    (shop / ".env.staging").write_text(f"STRIPE_KEY=example-staging-9Kp4Rt\n{database}")
    _prepare(shell, "fw import --yes .env .env.staging")


def test_the_examples_of_the_rules_page_run_as_written(shell: Shell, shop: Path) -> None:
    if not (_LOADERS / "dotenv").exists():
        pytest.skip("needs dotenv: run `.ci/prepare python3`")
    page = parts(DOCS / "rules.md")
    _write_files(page[""], shop)
    shutil.copytree(_LOADERS / "dotenv", shop / "node_modules/dotenv")
    (shop / ".gitignore").write_text(_IGNORED)
    (shop / ".env").write_text("STRIPE_KEY=example-stripe-7Qx2Lm\n")
    (shop / ".env.example").write_text("STRIPE_KEY=\n")
    _import_with_staging(shell, shop)
    preparations = {
        "After you change a secret": "sed -i /example-typed/d .env",
        "In tests": "echo STRIPE_KEY=only-for-tests > .env.test && fw import --yes",
        "In CI": _COMMIT,
        "Without an import": "git init -q ../blog && cd ../blog && echo API_KEY= > .env.example && fw project init",
    }
    for title, text in page.items():
        _prepare(shell, preparations.get(title, "true"))
        follow(text, shell, edit=_skip_block)


def test_the_examples_of_the_import_guide_run_as_written(shell: Shell, shop: Path) -> None:
    require("node")  # the guide shows the offer of its hook
    _create_next_app(shop)
    original = (shop / ".env").read_text()
    # tests/migration/importing/test_dotenvx.py follows the last section, with the real dotenvx.
    page, _ = (GUIDES / "import.md").read_text().split("## Switch from dotenvx")
    undone, imported = page.split("## If it is not a secret")
    follow(undone, shell, edit=_skip_block)
    assert (shop / ".env").read_text() == original
    (shop / ".env.test").write_text("STRIPE_KEY=only-for-tests\n")
    _prepare(shell, "fw import --yes")
    follow(imported, shell, edit=_skip_block, statuses={"fw run -- printenv STRIPE_KEY": 1})


def test_the_examples_of_the_import_reference_run_as_written(shell: Shell, shop: Path) -> None:
    _create_next_app(shop)
    page, _ = (DOCS / "reference/import.md").read_text().split("## Files encrypted with sops")
    # That section needs a project with those tools. tests/migration follows its advice with the real ones.
    page, count = re.subn(r"(?s)### direnv and mise\n.*?(?=\n### )", "", page)
    assert count == 1
    _write_files(page, shop)
    _prepare(shell, "fw import --yes")
    follow(page, shell, edit=_skip_block)


def test_the_examples_of_the_run_guide_run_as_written(shell: Shell, shop: Path) -> None:
    _create_next_app(shop)
    _prepare(shell, "fw import --yes")
    (shop / "key.json").write_text('{"type": "service_account"}\n')
    manifest = (shop / "factorywager.toml").read_text()
    for text in parts(GUIDES / "run.md").values():
        (shop / "factorywager.toml").write_text(manifest)  # each section stands alone
        follow(text, shell, edit=lambda _, block: _append_to_manifest(shop, block))


def test_the_examples_of_the_run_reference_run_as_written(shell: Shell, shop: Path) -> None:
    _create_next_app(shop)
    _import_with_staging(shell, shop)
    follow((DOCS / "reference/run.md").read_text(), shell)


def test_the_examples_of_the_start_hooks_guide_run_as_written(shell: Shell, shop: Path) -> None:
    _create_next_app(shop)
    (shop / "app.js").write_text("console.log(process.env.STRIPE_KEY)\n")
    (shop / "app.py").write_text("import os\nprint(os.environ['STRIPE_KEY'])\n")
    _import_with_staging(shell, shop)
    _prepare(shell, "python -m venv --without-pip .venv")
    follow((GUIDES / "same-commands.md").read_text(), shell, edit=_skip_block)


def _append_to_manifest(shop: Path, text: str) -> None:
    with (shop / "factorywager.toml").open("a") as manifest:
        manifest.write(f"\n{text}")


def test_the_examples_of_the_projects_guide_run_as_written(shell: Shell, shop: Path) -> None:
    (shop / ".gitignore").write_text(_IGNORED)
    (shop / "requirements.txt").write_text("python-dotenv\n")
    (shop / ".env").write_text("API_KEY=example-dev-7Qx2Lm\nPORT=3000\n")
    preparations = {
        "": "fw import --yes",
        "Use a git worktree": f"fw setup && fw get SESSION_KEY | grep -Ex '[0-9a-f]{{64}}' && {_COMMIT}",
        "Profiles: development, staging and production": (
            r"cd ../shop && printf 'API_KEY=example-live-9Kp4Rt\nSTRIPE_KEY=sk_live_Example3Vb6Ws\nPORT=8080\n'"
            " > .env.production"
        ),
        "Create a manifest without an import": "git init -q ../blog && cd ../blog && echo API_KEY= > .env.example",
    }
    for title, text in parts(GUIDES / "projects.md").items():
        _prepare(shell, preparations.get(title, "true"))
        follow(
            text,
            shell,
            secret="example-staging-3Lm8Tc",
            edit=lambda _, block: _append_to_manifest(shop, block),
            statuses={"fw check": 3},
        )


def test_the_examples_of_the_migrate_guide_run_as_written(shell: Shell, shop: Path) -> None:
    page = (GUIDES / "migrate.md").read_text()
    (export,) = re.findall(r"^\$ cat passwords.csv\n(.*?)^\$", page, re.M | re.S)
    (shop / "passwords.csv").write_text(export)
    follow(page, shell, edit=_skip_block)  # tests/stores/interop runs the example for Bun


def test_the_examples_of_the_monorepos_guide_run_as_written(shell: Shell, shop: Path) -> None:
    require("node")  # the guide shows the offer of its hook
    page = (GUIDES / "monorepos.md").read_text()
    _write_files(page, shop)
    (shop / "apps/web").mkdir()
    (shop / "apps/web/package.json").write_text((shop / "apps/api/package.json").read_text().replace('"api"', '"web"'))
    for title, text in parts(GUIDES / "monorepos.md").items():
        if title == "Give one app its own value":
            follow(text, shell, edit=lambda _, block: _append_to_manifest(shop / "apps/api", block))
        else:
            follow(text, shell, edit=_skip_block)


@pytest.fixture
def reader(command: CommandLine) -> CommandLine:
    """A user with Python and Node.js, in a project that has one secret and the guide's files for VS Code."""
    command.env["PATH"] = _list_programs()
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.API_KEY]\n')
    command.fw("set API_KEY", stdin="example-key")
    _write_files((GUIDES / "same-commands.md").read_text(), command.directory)
    return command


def test_vs_code_configurations_start_the_app_with_its_secrets(reader: CommandLine) -> None:
    """VS Code itself is not run: this starts the command lines that its files specify."""
    (reader.directory / "app.js").write_text("console.log(process.env.API_KEY)")
    launch = json.loads((reader.directory / ".vscode/launch.json").read_text())["configurations"][0]
    (task,) = json.loads((reader.directory / ".vscode/tasks.json").read_text())["tasks"]
    for words in ([launch["runtimeExecutable"], *launch["runtimeArgs"]], [task["command"], *task["args"]]):
        assert reader.shell(shlex.join(words)).out == b"example-key\n"


@contextmanager
def _start_debuggee(reader: CommandLine, port_in_page: int) -> Iterator[tuple[subprocess.Popen[str], int]]:
    """Start the page's command for this debug port, on a free port instead."""
    (line,) = re.findall(rf"`fw (run [^`]*:{port_in_page} [^`]*)`", (GUIDES / "same-commands.md").read_text())
    (port,) = free_ports(1)
    with subprocess.Popen(
        [sys.executable, "-m", "factorywager", *line.replace(str(port_in_page), str(port)).split()],
        cwd=reader.directory,
        env=reader.env,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as app:
        try:
            yield app, port
        finally:
            app.kill()


def _read_until(stream: IO[str] | None, text: str) -> None:
    assert stream is not None
    seen = ""
    while not seen.endswith(text):
        character = stream.read(1)
        assert character, f"expected {text!r} after {seen!r}"
        seen += character


def test_node_debugger_attaches_to_an_app_started_as_documented_and_sees_its_secret(reader: CommandLine) -> None:
    (reader.directory / "app.js").write_text("console.log('started')")
    with _start_debuggee(reader, 9229) as (app, port):
        _read_until(app.stdout, "Debugger listening")
        words = [str(find_node()), "inspect", f"127.0.0.1:{port}"]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as debugger:
            try:
                _read_until(debugger.stdout, "console.log('started')")
                print("exec process.env.API_KEY", file=debugger.stdin, flush=True)
                _read_until(debugger.stdout, "'example-key'")
            finally:
                debugger.kill()


def _try_to_connect(port: int) -> socket.socket | None:
    try:
        return socket.create_connection(("127.0.0.1", port), timeout=60)
    except ConnectionRefusedError:
        return None


def test_debugpy_attaches_to_an_app_started_as_documented_and_the_app_gets_its_secret(reader: CommandLine) -> None:
    (reader.directory / "app.py").write_text("import os\nprint('key:', os.environ['API_KEY'], flush=True)\n")
    pytest.importorskip("debugpy")
    with (
        _start_debuggee(reader, 5678) as (app, port),
        eventually(lambda: _try_to_connect(port), "debugpy to listen") as link,
        link.makefile("rb") as replies,
    ):

        def send(command: str, **arguments: Any) -> None:
            body = json.dumps({"seq": 1, "type": "request", "command": command, "arguments": arguments})
            link.sendall(f"Content-Length: {len(body)}\r\n\r\n{body}".encode())

        def wait_for(key: str, name: str) -> None:
            while json.loads(replies.read(int(replies.readline().split()[1]) + 2)).get(key) != name:
                pass

        send("initialize", adapterID="debugpy")
        wait_for("command", "initialize")
        send("attach", connect={"host": "127.0.0.1", "port": port})
        wait_for("event", "initialized")
        send("configurationDone")
        _read_until(app.stdout, "key: example-key")
