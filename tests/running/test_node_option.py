"""The shell hook adds the start hook to ``NODE_OPTIONS`` only where Node programs may get secrets."""

import pytest

from factorywager.model.settings import BROKER_ENV
from factorywager.project.dotenv.preload import build_node_options
from factorywager.project.folder_services import SET_UP, plan_service_record
from factorywager.project.start_hooks.switches import MARK, OFF, format_node_option, locate_node_hook
from factorywager.running.node_option import list_hook_files, remove_preload, remove_start_hook
from harness.command_line import CommandLine
from migration.importing.workshop import write
from project.start_hooks.hook_files import plant_node_hook

_FILES = {"factorywager.toml": '[project]\nname = "shop"\nservice = "shop"\n', "package.json": "{}"}


@pytest.mark.parametrize(
    ("is_on", "variables", "is_added"),
    [(True, {}, True), (False, {}, False), (True, {MARK: OFF}, False), (True, {BROKER_ENV: "1"}, False)],
    ids=["on", "off", "below run", "below an agent"],
)
def test_shell_hook_sets_node_options_only_if_the_node_hook_is_on_and_outside_run_or_an_agent(
    command: CommandLine, is_on: bool, variables: dict[str, str], is_added: bool
) -> None:
    write(command, _FILES)
    plan_service_record(str(command.directory), "shop", SET_UP).write()
    if is_on:
        plant_node_hook()
    done = command.fw("hook bash --update", env=variables)
    assert (b"--require" in done.out) == is_added
    assert list_hook_files() == [locate_node_hook()] * is_on


def test_shell_hook_suggests_setup_and_omits_the_node_hook_in_a_checkout_that_is_not_set_up(
    command: CommandLine,
) -> None:
    write(command, _FILES)
    plant_node_hook()
    done = command.fw("hook bash --update")
    assert b"--require" not in done.out
    assert "fw setup" in done.err


@pytest.mark.parametrize(("before", "after"), [("OURS", {}), ("OURS --own", {"NODE_OPTIONS": "--own"})])
def test_remove_start_hook_keeps_the_user_s_own_node_options(before: str, after: dict[str, str]) -> None:
    assert remove_start_hook({"NODE_OPTIONS": before.replace("OURS", format_node_option())}) == after


@pytest.mark.parametrize("before", ["OURS --own", "--own OURS"])
def test_remove_preload_keeps_the_user_s_own_node_options(before: str) -> None:
    variables = {"NODE_OPTIONS": before.replace("OURS", build_node_options({}))}
    remove_preload(variables)
    assert variables == {"NODE_OPTIONS": "--own"}
