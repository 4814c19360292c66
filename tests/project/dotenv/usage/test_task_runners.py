"""The values of Task and just that lose to the environment. The expected ones are those of Task 3.51 and just 1.48."""

from __future__ import annotations

import pytest

from factorywager.project.dotenv.checks.other_setters import list_setter_warnings
from factorywager.project.dotenv.usage.defaults import find_defaults, find_files_with_defaults

from ..checkout import COMMENT, Checkout

_LOADS = "dotenv: [.env]\n"
_OTHER_TASKS = """\
  build: go build
  test:unit: go test
  test:ci: {cmds: [{task: test}]}
  test:all: {deps: [test:ci]}
"""


def _format_taskfile(task: str, definition: str, top: str = _LOADS) -> str:
    return f"version: '3'\n{top}tasks:\n{_OTHER_TASKS}  {task}:\n    {definition}\n"


@pytest.mark.parametrize(
    ("definition", "top", "is_default"),
    [
        ("env: {KEY: own}", _LOADS, True),
        ("env:\n      KEY:\n        sh: cat key", _LOADS, True),
        ("env: *shared", "x: &shared {KEY: own}\n", True),
        ("cmd: go test", "env: {KEY: own}\n", True),
        ("env: {KEY: '{{.TEST_KEY}}'}", _LOADS, True),
        ("env: {KEY: '{{.KEY}}'}", "vars: {KEY: own}\n", True),
        ("env: {KEY: '{{.KEY | default 1}}'}", "", True),
        ("env: {KEY: '{{.KEY | default 1}}'}", _LOADS, False),
        ("env: {KEY: '{{.KEY}}'}", "", False),
        ("vars: {KEY: own}", _LOADS, False),
        ("env: [KEY", _LOADS, False),
    ],
)
def test_a_taskfile_has_a_default_if_env_gives_a_variable_its_own_value(
    definition: str, top: str, is_default: bool
) -> None:
    text = _format_taskfile("test", definition, top)
    assert find_defaults("/shop/tasks/go.yml", "/shop", text) == ({"KEY"} if is_default else set())


@pytest.mark.parametrize(
    ("text", "is_default"),
    [
        ('export KEY := env("KEY", "own")', True),
        ("key := env_var_or_default('KEY', 'own')", True),
        ('set dotenv-load\nkey := env("KEY", "own")', False),
        ('key := env("KEY", "")', False),
    ],
)
def test_a_justfile_has_a_default_unless_just_loads_the_dotenv_file(text: str, is_default: bool) -> None:
    assert find_defaults("/shop/justfile", "/shop", text) == ({"KEY"} if is_default else set())


@pytest.mark.parametrize(
    ("task", "command", "value", "message"),
    [
        ("test", "task test", None, "warning: KEY is set in Taskfile.yml, so the stored value is not passed"),
        ("test", "task test:all", None, "warning: KEY is set in Taskfile.yml"),
        ("test", "task test:unit", "dev", "note: KEY is also set in Taskfile.yml"),
        ("deploy", "go test", "dev", "note: KEY is also set in Taskfile.yml"),
        ("test", "task build", "dev", "note: KEY is also set in Taskfile.yml"),
        ("test", "task build -- createdb test", "dev", "note: KEY is also set in Taskfile.yml"),
        ("test", "task test -- -run Login", None, "warning: KEY is set in Taskfile.yml"),
        ("deploy", "task test", "dev", "note: KEY is also set in Taskfile.yml"),
    ],
)
def test_run_leaves_a_variable_to_the_taskfile_only_if_tests_have_their_own_value(
    shop: Checkout, task: str, command: str, value: str | None, message: str
) -> None:
    files = {**COMMENT, "Taskfile.yml": _format_taskfile(task, "env: {KEY: own}")}
    shop.add(files, "godotenv", toml='others = ["Taskfile.yml"]')
    recorded = find_files_with_defaults(str(shop.root), ["KEY"], [str(shop.root / ".env")])
    assert recorded == [str(shop.root / "Taskfile.yml")]

    delivered = shop.deliver(command)
    assert delivered.variables.get("KEY") == value
    delivered.assert_messages(message)


@pytest.mark.parametrize(("toml", "fix"), [("", "run `fw import`"), ('others = ["Taskfile.yml"]', "to accept this")])
def test_check_advises_an_import_until_the_manifest_lists_the_taskfile(shop: Checkout, toml: str, fix: str) -> None:
    shop.add({**COMMENT, "Taskfile.yml": _format_taskfile("test", "env: {KEY: own}")}, "godotenv", toml=toml)
    [warning] = list_setter_warnings(shop.open().dotenv.layout_by_variable["KEY"], ["KEY"])
    assert fix in warning
