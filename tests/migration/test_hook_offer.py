"""When `import` and `setup` offer a start hook or leave out `fw run`, and when an undo turns the hook off."""

import json
import os
import re
import shutil
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from factorywager.cli.intent import Intent
from factorywager.errors import SecretReleasedError
from factorywager.flow.blocking import run
from factorywager.migration.commands.undo_steps.undo_hooks import remove_unneeded_hooks
from factorywager.migration.hook_fit import (
    _resolve_deliverable,
    describe_overwritten_options,
    describe_shell_readers,
    find_unloadable,
    map_runtimes,
)
from factorywager.model.settings import BROKER_ENV
from factorywager.project.folder_services import plan_service_record
from factorywager.project.start_hooks.python_hooks import list_python_hooks
from factorywager.project.start_hooks.switches import format_node_option, is_node_hook_on
from harness.command_line import CommandLine
from migration.importing.workshop import OTHER, SECRET, import_files, read, write
from project.dotenv.checkout import COMMENT, Checkout
from project.start_hooks.hook_files import plant_environment, plant_node_hook, plant_python_hook

_ENV = {".env": f"API_TOKEN={SECRET}\n"}
_PYTHON = {"requirements.txt": "python-dotenv\n", "main.py": "from dotenv import load_dotenv\nload_dotenv()\n"}
_DROPS = "NODE_OPTIONS=--no-warnings node app.js"


def build_package(**scripts: str) -> dict[str, str]:
    return {"package.json": json.dumps({"dependencies": {"dotenv": "16"}, "scripts": scripts})}


_NODE = build_package(dev="node app.js")


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    """A project folder, in a shell that has a `node` and the shell hook."""
    write(command, {"bin/node": ""})
    (command.directory / "bin/node").chmod(0o755)
    command.env |= {"PATH": f"{command.directory}/bin:{os.defpath}", "NODE_OPTIONS": format_node_option()}
    for name in ("VIRTUAL_ENV", "CONDA_PREFIX"):
        command.env.pop(name, None)
    command.directory /= "shop"
    command.directory.mkdir()
    return command


@pytest.fixture
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Checkout:
    monkeypatch.chdir(tmp_path)
    return Checkout(tmp_path)


def forget_checkouts() -> None:
    """Make the project's folder a new one, as a clone is."""
    shutil.rmtree(Path.home() / ".local/state/factorywager/folders")


def turn_on(shop: CommandLine, states: str) -> None:
    root = shop.directory
    steps = {
        "node": plant_node_hook,
        "broken-node": lambda: plant_node_hook("/gone/fw"),
        "no-node": lambda: shop.env.update(PATH=""),
        "venv": lambda: plant_environment(root / ".venv"),
        "python": lambda: plant_python_hook(root / ".venv", root),
        "broken-python": lambda: plant_python_hook(root / ".venv", root, program="/gone/fw"),
        "emptied-python": lambda: os.unlink(plant_python_hook(root / ".venv", root).path),
        "own-python": lambda: shop.env.update(VIRTUAL_ENV=sys.prefix),
    }
    for state in states.split():
        steps[state]()


# The project's files, the hooks, and the hook that is offered.
_OFFERS = {
    "Node": (_NODE, "node", None),
    "Node hook off": (_NODE, "", "node"),
    "Node hook broken": (_NODE, "broken-node", "node"),
    "script drops the hook": (build_package(dev=_DROPS), "node", None),
    ".npmrc drops the hook": (_NODE | {".npmrc": "node-options=--no-warnings\n"}, "node", None),
    "Python has no environment": (_NODE | _PYTHON, "node", None),
    "Python": (_PYTHON, "python", None),
    "Python hook off": (_PYTHON, "venv", "python"),
    "Python hook broken": (_PYTHON, "broken-python", "python"),
    "Python hook deleted": (_PYTHON, "emptied-python", "python"),
    "Python of fw": (_PYTHON, "own-python", None),
    "Node is not installed": (build_package() | _PYTHON, "python no-node", None),
}


@pytest.mark.parametrize("case", _OFFERS)
def test_import_suggests_fw_integrate_only_for_a_suitable_start_hook_that_is_off(shop: CommandLine, case: str) -> None:
    files, states, offered = _OFFERS[case]
    turn_on(shop, states)
    output = import_files(shop, _ENV | files)
    assert re.findall(r"fw integrate (\w+)", output) == ([offered] if offered else [])
    assert ("NODE_OPTIONS" in output) == ("drops" in case)


@pytest.mark.parametrize("options", ["", "--store vault", "--profile default", "--dry-run"])
def test_setup_suggests_no_start_hook_with_store_profile_or_dry_run_option(shop: CommandLine, options: str) -> None:
    import_files(shop, _ENV | _NODE)
    forget_checkouts()
    done = shop.fw("setup", *options.split())
    assert ("fw integrate" in done.err) == (not options)


def test_no_hook_is_offered_for_a_value_that_it_cannot_load(shop: CommandLine) -> None:
    import_files(shop, _ENV | _NODE)
    with (shop.directory / "factorywager.toml").open("a") as manifest:
        manifest.write('[secrets.TLS_KEY]\nas = { file = "tls.key" }\n')
    shop.fw("set TLS_KEY", stdin=OTHER)
    forget_checkouts()
    done = shop.fw("setup")
    assert "fw integrate" not in done.err


def test_no_hook_is_offered_if_an_app_names_an_unrelated_service(shop: CommandLine) -> None:
    import_files(shop, _ENV | _NODE)
    write(
        shop, {"factorywager.toml": read(shop, "factorywager.toml").replace("[project]", '[project]\nmembers = ["a"]')}
    )
    write(shop, {"a/factorywager.toml": '[project]\nname = "a"\nservice = "unrelated"\n'})
    assert "fw integrate" not in import_files(shop, {".env.local": f"OTHER_TOKEN={OTHER}\n"}, ".env.local")


def test_setup_run_by_an_agent_does_not_reinstall_a_missing_start_hook(shop: CommandLine) -> None:
    import_files(shop, _ENV | _PYTHON)
    turn_on(shop, "emptied-python")
    assert ["hook" in shop.fw("setup", env=env).err for env in ({BROKER_ENV: "1"}, {})] == [False, True]


def test_find_unloadable_reports_leased_prompted_and_file_secrets_also_of_monorepo_apps(checkout: Checkout) -> None:
    sources = '[sources.lender]\nkind = "lease"\ncommand = ["false"]\n'
    as_file = 'as = { file = "key.pem" }'
    declare = {"LEASED": 'chain = ["lender"]', "ASKED": 'chain = ["prompt"]', "ABSENT": as_file}
    checkout.add(COMMENT, declare=declare, members=["web"], toml=sources)
    checkout.add(COMMENT, folder="web", declare={"TLS_KEY": 'as = { file = "tls.pem" }'})
    checkout.store("shop.web/tls-key", "example")
    resolver = checkout.open()
    resolver.is_allowed = lambda: True
    assert run(find_unloadable(resolver)).keys() == {"LEASED", "ASKED", "TLS_KEY"}


def test_values_that_were_read_for_the_offer_are_wiped(checkout: Checkout) -> None:
    checkout.add(COMMENT)
    (outcome,) = run(_resolve_deliverable(checkout.open()))
    with pytest.raises(SecretReleasedError):
        outcome.value.reveal()


def test_map_runtimes_includes_the_loaders_of_apps_and_ignores_task_runners(checkout: Checkout) -> None:
    checkout.add(COMMENT, "dotenv turbo", members=["web"])
    checkout.add(COMMENT, "compose", folder="web")
    assert map_runtimes(checkout.open()) == {"node": [str(checkout.root)], None: [str(checkout.root / "web")]}


@pytest.mark.parametrize("folder", ["", "web/"])
def test_script_that_sources_an_imported_file_is_found(checkout: Checkout, folder: str) -> None:
    checkout.add(COMMENT, members=["web"])
    checkout.add(COMMENT, folder="web")
    assert describe_shell_readers(checkout.open().project) is None
    checkout.write({f"{folder}start.sh": "source .env"})
    assert str(Path(folder, "start.sh")) in describe_shell_readers(checkout.open().project)


@pytest.mark.parametrize(
    ("scripts", "is_dropped"),
    [
        ({"dev": _DROPS}, True),
        ({"dev": f"cross-env A=1 true && {_DROPS}"}, True),
        ({"dev": f"cross-env A=1 {_DROPS}"}, False),
        ({"dev": 'NODE_OPTIONS="$NODE_OPTIONS --no-warnings" node app.js'}, False),
    ],
)
def test_script_that_drops_the_node_hook_is_found(
    checkout: Checkout, scripts: dict[str, str], is_dropped: bool
) -> None:
    checkout.write(build_package(**scripts))
    assert len(list(describe_overwritten_options([str(checkout.root)]))) == is_dropped


@pytest.mark.parametrize(
    ("name", "text", "is_dropped"),
    [
        (".npmrc", "fund=false\r\n node-options = --no-warnings\r\n", True),
        ("~/.npmrc", "node-options=--no-warnings", True),
        ("pnpm-workspace.yaml", 'nodeOptions: "--no-warnings"', True),
        (".npmrc", "node-options=${NODE_OPTIONS} --no-warnings\n; node-options=--old\nnode-options=\n", False),
        ("pnpm-workspace.yaml", 'nodeOptions: "${NODE_OPTIONS:- } --no-warnings"', False),
    ],
)
def test_setting_that_drops_the_node_hook_is_found(checkout: Checkout, name: str, text: str, is_dropped: bool) -> None:
    Path(name).expanduser().write_text(text)
    assert len(list(describe_overwritten_options([str(checkout.root)]))) == is_dropped


def test_updating_start_hooks_does_not_enable_disabled_ones_or_write_in_a_dry_run(shop: CommandLine) -> None:
    root = shop.directory
    kept, emptied = (plant_python_hook(root / name, root) for name in ("kept", "emptied"))
    os.unlink(emptied.path)
    modules = [Path(hook.site_packages, "factorywager_start.py") for hook in (kept, emptied)]
    shop.fw("integrate node --dry-run")
    assert [bool(module.read_text()) for module in modules] == [False, False]
    shop.fw("integrate node")
    assert [bool(module.read_text()) for module in modules] == [True, False]
    shop.fw("integrate node --undo")
    shop.fw("run --changes -- node", status=1)
    assert not is_node_hook_on()


def test_integrate_says_that_tests_get_the_secrets(shop: CommandLine) -> None:
    assert ".env.test" in shop.fw("integrate node --dry-run").err


@pytest.mark.parametrize("options", [(), ("--dry-run",)])
def test_import_undo_revokes_allow_shell_but_keeps_the_manifest_trusted(
    shop: CommandLine, options: tuple[str, ...]
) -> None:
    write(shop, _ENV | _NODE | {"factorywager.toml": '[project]\nname = "shop"\n'})
    for words in (("import", "--yes"), ("allow", "--shell"), ("import", "--undo", *options)):
        shop.fw(*words)
    (record,) = Path.home().glob(".local/state/factorywager/allowed/*")
    assert json.loads(record.read_text()).keys() & {"shell", "digests"} == {"digests", *(["shell"] if options else [])}


@pytest.mark.parametrize(
    ("facts", "stays"),
    [
        ("imported restored", False),
        ("imported", True),
        ("imported new-clone", True),
        ("imported restored failure", True),
        ("imported restored status", True),
        ("imported restored dry-run", True),
        ("imported failure record", False),
        ("manifest", False),
        ("manifest dry-run", True),
        ("", True),
        ("all", False),
        ("all file", True),
        ("all service", True),
        ("all app", True),
        ("all migrate", True),
    ],
)
def test_undo_removes_the_python_start_hook_only_if_the_project_is_no_longer_imported(
    checkout: Checkout, monkeypatch: pytest.MonkeyPatch, facts: str, stays: bool
) -> None:
    """The facts are the command's options, and what the undo restores, deletes or returns."""
    root = checkout.root
    checkout.add(COMMENT if "imported" in facts else {".env": "KEY=dev"}, members=["web"])
    checkout.add({".env": "PORT=80"}, folder="web")
    plant_python_hook(root / ".venv", root)
    record = plan_service_record(str(root), "shop")
    if "manifest" not in facts and "new-clone" not in facts:
        record.write()
    monkeypatch.chdir("web" if "app" in facts else ".")

    def undo() -> Mock:
        if "restored" in facts:
            checkout.write({".env": "KEY=dev"})
        if "record" in facts:
            record.undo()
        if "manifest" in facts:
            (root / "factorywager.toml").unlink()
        return Mock(failure="failure" in facts or None, status="status" in facts, notes=[])

    session = Mock(dry_run="dry-run" in facts, has_named_service="service" in facts)
    session.intent = Intent(cause="undo_all" if "all" in facts and "migrate" not in facts else "undo")
    remove_unneeded_hooks(session, [".env"] * ("file" in facts), undo)
    assert bool(list_python_hooks(str(root))) == stays
