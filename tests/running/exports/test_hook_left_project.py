"""`cd ../blog && fw run -- …` gets nothing that the shell hook has loaded for the project that the shell has left."""

import sys
from shlex import quote

import pytest

from harness.command_line import CommandLine
from harness.parts import require

pytestmark = pytest.mark.posix("bash")

_SHOW = "sh -c 'echo ${DATABASE_URL:-sqlite}'"
_HOOKS = {"bash": 'eval "$(fw hook bash --update)"', "direnv": 'eval "$(fw hook direnv --update)"'}


@pytest.fixture
def start(command: CommandLine):
    """Return a function that runs a line in shop/apps/web, after its hook."""
    require("bash")
    top = command.directory
    for folder in ("shop/.git", "shop/apps/api", "shop/apps/web/src", "blog/.git", "plain"):
        (top / folder).mkdir(parents=True)
    for folder in ("shop/apps/api", "blog", "shop/apps/web"):
        command.directory = top / folder
        (command.directory / "factorywager.toml").write_text(f'[project]\nname = "{command.directory.name}"\n')
    command.fw("project add DATABASE_URL")
    command.fw("set DATABASE_URL", stdin="postgres://shop")
    command.fw("allow --shell")

    def run(hook, line, **env):
        command.env |= env
        script = f'fw() {{ "$PYTHON" -m factorywager "$@"; }}; {_HOOKS[hook]}; {line}'
        return command.shell(f"bash -c {quote(script)}").text.strip()

    return run


@pytest.mark.parametrize("hook", _HOOKS)
@pytest.mark.parametrize(
    ("folder", "expected"),
    [("../../../blog", "sqlite"), ("../../../plain", "sqlite"), ("../api", "sqlite"), ("src", "postgres://shop")],
)
def test_run_passes_the_hook_s_secret_only_in_its_project(start, hook, folder, expected):
    assert start(hook, f"cd {folder} && fw run -- {_SHOW}") == expected


def test_run_restores_the_value_from_before_the_hook(start):
    assert start("bash", f"cd ../../../blog && fw run -- {_SHOW}", DATABASE_URL="mine") == "mine"


@pytest.mark.parametrize(("step", "expected"), [("cd ../../../blog; ", "None"), ("", "postgres://shop")])
def test_load_removes_the_secret_only_if_the_shell_has_left(start, command, step, expected):
    blog = command.directory.parents[2] / "blog"
    code = f"import factorywager, os; factorywager.load(directory={str(blog)!r}); print(os.getenv('DATABASE_URL'))"
    assert start("bash", f"{step}{sys.executable} -c {quote(code)}") == expected
