"""The recipe for GitLab in docs/reference/deploy.md, with the real glab and a mock of GitLab's API."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.errors import PlatformError
from harness.deployment import Deployment
from harness.pages.journey import parts, read_steps
from harness.runner import Result, check_status

pytestmark = pytest.mark.long

RECIPE = parts("../reference/deploy.md")["GitLab"]
PUSH = read_steps(RECIPE)[-1]
FIRST, SECOND = "sk_live_MadeUp8Hq2Zx", "-made$Up\\n%s'\"é`*7Rw2."
LINES = "-----BEGIN MADE UP-----\r\n 4Kq8Zr\n\n-----END MADE UP-----"
VARIABLE = "production/STRIPE_KEY"


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Deployment]:
    with Deployment(tmp_path, "gitlab") as machine:
        (script,) = re.findall(r"^```sh\n(.*?)^```", RECIPE, re.M | re.S)
        machine.write_file("shop/gitlab-variable", script)
        yield machine


def _push(machine: Deployment, options: str = "", line: str = PUSH.line, status: int = 0) -> Result:
    """Run the page's command in a shell."""
    script = line.replace(" -- ", f" --yes {options} -- ")
    done = machine.run("sh", "-c", script)
    check_status([script], done, status)
    return done


def _assert_push_fails(machine: Deployment, message: str, line: str = PUSH.line) -> None:
    done = _push(machine, line=line, status=PlatformError.exit_status)
    assert message in done.err
    assert "Pushed" not in done.err
    machine.push_again("--check", status=20)


def test_a_variable_is_created_and_updated_in_its_scope(machine: Deployment) -> None:
    machine.create_project({"STRIPE_KEY": FIRST})
    machine.host.set_value("*/STRIPE_KEY", "for-other-jobs")
    command_lines: list[bytes] = []
    machine.host.after_write = lambda: command_lines.extend(machine.read_command_lines())
    terminal = machine.open_terminal("sh", "-c", PUSH.line, env={"NO_COLOR": "1"})
    terminal.expect("[y/N]")
    terminal.type("y\r")
    assert terminal.end() == 0
    screen = " ".join(terminal.screen.split())
    assert [line for line in PUSH.output.splitlines() if " ".join(line.split()) not in screen] == [], terminal.screen
    assert machine.host.values[VARIABLE] == FIRST

    machine.create_project({"STRIPE_KEY": SECOND})
    machine.push_again("--yes")
    assert machine.host.values == {"*/STRIPE_KEY": "for-other-jobs", VARIABLE: SECOND}
    assert machine.host.flags[VARIABLE] == {"masked", "protected", "raw"}
    assert sum(line.startswith(b"glab\0") for line in command_lines) == 2
    visible = b"".join([*command_lines, *machine.read_user_files().values()])
    assert [value for value in (FIRST, SECOND) if value.encode() in visible] == []


def test_a_server_error_fails_and_the_next_push_repeats(machine: Deployment) -> None:
    for method, value in (("POST", FIRST), ("PUT", SECOND)):
        machine.create_project({"STRIPE_KEY": value})
        machine.host.failing = {method}
        _assert_push_fails(machine, "500")
        machine.host.failing.clear()
        _push(machine)
        assert machine.host.values == {VARIABLE: value}


def test_multiline_value_is_pushed_only_without_glabs_masked_option(machine: Deployment) -> None:
    machine.create_project({"PEM_KEY": LINES, "STRIPE_KEY": FIRST})
    _assert_push_fails(machine, "is invalid")
    _push(machine, "--forget")
    _push(machine, "--only STRIPE_KEY")
    _push(machine, "--only PEM_KEY", PUSH.line.removesuffix(" --masked"))
    assert machine.host.values == {VARIABLE: FIRST, "production/PEM_KEY": LINES}
    machine.push_again("--check")


@pytest.mark.parametrize("shell", ["sh", "bash"])
def test_a_value_that_glab_would_change_is_not_sent(machine: Deployment, shell: str) -> None:
    machine.create_project({"STRIPE_KEY": f"{FIRST}\n"})
    _assert_push_fails(machine, "must start and end", PUSH.line.replace(" sh ", f" {shell} "))
    for value in (b" made-up", b"made-up\t", "made-up\N{NO-BREAK SPACE}".encode(), b"made\xffup", b"made\0up"):
        assert machine.run(shell, "gitlab-variable", "KEY", stdin=value).status == 1, value
    assert machine.host.values == {}
