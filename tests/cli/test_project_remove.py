"""`project remove` is the opposite of `project add`: it edits the manifest, and deletes no value."""

import re

import pytest

from harness.command_line import CommandLine

pytestmark = pytest.mark.external

VALUE = "Vx8Rm2Kq9TzLw4aa"
_MANIFEST = '[project]\nname = "shop"  # keep this\n\n[profiles.staging]\n\n[secrets.KEPT]\nrequired = false\n'


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_MANIFEST)
    command.fw("project add API_TOKEN")
    return command


def _read_manifest(project: CommandLine) -> str:
    return (project.directory / "factorywager.toml").read_text()


def test_project_remove_undoes_add_and_keeps_the_project_trusted(project: CommandLine) -> None:
    project.fw("allow")
    project.fw("run -- true", status=3)
    assert "no stored value" in project.fw("project remove API_TOKEN").err
    assert _read_manifest(project).rstrip() == _MANIFEST.rstrip()
    project.fw("run -- true")
    assert not project.fw("allow --json").json()["changed"]


@pytest.mark.long
def test_project_remove_keeps_stored_values_and_prints_working_commands_to_delete_them(project: CommandLine) -> None:
    for options in ("", "--profile staging"):
        project.shell(f"printf {VALUE} | fw set API_TOKEN {options}")
    before = _read_manifest(project)
    planned = project.fw("project remove API_TOKEN --dry-run --json").json()
    assert (len(planned["remaining"]), _read_manifest(project)) == (2, before)
    output = project.fw("project remove API_TOKEN").err
    assert VALUE not in output
    assert project.fw("get api-token").text.strip() == VALUE
    for line in re.findall(r"`(fw delete [^`]+)`", output):
        project.shell(line)
    assert b"api-token" not in project.fw("list --all --json").out


def test_project_remove_rejects_an_undeclared_variable_or_one_that_another_variable_uses(project: CommandLine) -> None:
    with (project.directory / "factorywager.toml").open("a") as file:
        file.write('\n[secrets.HEADER]\ncompose = "Bearer ${API_TOKEN}"\n')
    before = _read_manifest(project)
    for name, status, message in (("API_TOKEM", 2, "API_TOKEN"), ("API_TOKEN", 12, "also used elsewhere")):
        done = project.fw("project remove", name, status=status)
        assert _read_manifest(project) == before
        assert message in done.err


@pytest.mark.parametrize("words", [("add",), ("project", "add"), ("project", "remove")])
def test_project_add_and_remove_reject_name_equals_value_without_echoing_the_value(
    project: CommandLine, words: tuple[str, ...]
) -> None:
    done = project.fw(*words, f"OTHER={VALUE}", status=2)
    assert VALUE not in done.err + done.text + _read_manifest(project)
    assert "fw set" in done.err or "remove" in words
