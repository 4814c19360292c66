"""Options of `migrate`: invalid ones are rejected before any change, and no action affects another folder."""

import json
import re

import pytest

from harness.command_line import CommandLine
from harness.parts import require

TOKEN = "ghp_" + "a1B2c3D4" * 4 + "e5F6"
SAMPLE = "API_TOKEN=made-up-token-1\nLOG_LEVEL=debug\n"


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / ".env").write_text(SAMPLE)
    return command


def entries(command: CommandLine) -> list[str]:
    return sorted(entry["name"] for entry in command.fw("list --json").json())


@pytest.mark.parametrize(
    "line",
    [
        "--only API_TOKNE",
        "--map API_TOKNE=x",
        "--run 12345678",
        "--undo --only API_TOKEN",
        "--undo other.env",
        "--undo --run 12345678",
        "--forget --except API_TOKEN",
        "--list --dry-run",
    ],
)
def test_migrate_rejects_options_that_match_nothing_or_do_not_apply(line: str, project: CommandLine) -> None:
    project.fw("migrate", *line.split(), status=(2, 3))
    assert entries(project) == []


def test_map_selects_a_variable_in_addition_to_only(project: CommandLine) -> None:
    project.fw("migrate --only API_TOKEN --map LOG_LEVEL=level")
    assert entries(project) == ["api-token", "level"]


def test_the_last_map_of_a_variable_wins_with_a_warning(project: CommandLine) -> None:
    done = project.fw("migrate --map API_TOKEN=x --map API_TOKEN=y")
    assert "warning: API_TOKEN is mapped twice with --map; using y, not x\n" in done.err
    assert entries(project) == ["y"]


@pytest.mark.parametrize("taken", ["--only=API_TOKEN", "--map=API_TOKEN=x"])
def test_except_wins_over_only_and_map(taken: str, project: CommandLine) -> None:
    done = project.fw("migrate", taken, "--except", "API_TOKEN", "--only", "LOG_LEVEL")
    assert "API_TOKEN is both selected and excluded; skipping it\n" in done.err
    assert entries(project) == ["log-level"]


def test_migrate_moves_probable_secrets_by_default_and_lists_the_rest(project: CommandLine) -> None:
    done = project.fw("migrate --replace")
    assert "LOG_LEVEL" in done.err
    assert entries(project) == ["api-token"]
    again = project.fw("migrate --replace")
    assert "API_TOKEN: already a reference" in again.err


@pytest.mark.parametrize("verb", ["--undo", "--forget"])
def test_a_dry_run_of_undo_or_forget_changes_nothing(verb: str, project: CommandLine) -> None:
    project.fw("migrate --replace")
    file = (project.directory / ".env").read_text()
    project.fw("migrate", verb, "--dry-run")
    assert (project.directory / ".env").read_text() == file
    assert entries(project) == ["api-token"]
    project.fw("migrate --undo")
    assert (project.directory / ".env").read_text() == SAMPLE


@pytest.mark.long
@pytest.mark.parametrize("verb", ["--undo", "--forget"])
def test_another_folder_s_migration_is_listed_and_not_touched(verb: str, project: CommandLine) -> None:
    project.fw("migrate --replace")
    (project.directory / "elsewhere").mkdir()
    done = project.shell(f"cd elsewhere && factorywager migrate {verb}", status=3)
    assert "migrate --list" in done.err
    (one,) = project.fw("migrate --list --json").json()["migrations"]
    assert one["files"] == [str(project.directory / ".env")]
    assert one["entries"] == ["api-token"]
    project.shell(f"cd elsewhere && factorywager migrate {verb} --run {one['run'][-8:]}")


@pytest.mark.external
@pytest.mark.parametrize("given", ["$PWD/app/.env", "--from-env --only API_TOKEN"])
def test_migrate_undo_finds_a_migration_only_from_the_folder_where_migrate_ran(
    given: str, project: CommandLine
) -> None:
    """If the file is not named from there, the folder has to be written down."""

    def stored() -> list[str]:
        return [entry["name"] for entry in project.fw("list --all --json").json()]

    script = f"mkdir app && mv .env app && export API_TOKEN=made-up && factorywager migrate {given}"
    project.shell(script)
    assert stored() == ["api-token"]
    project.shell("cd app/.. && mkdir other && cd other && factorywager migrate --undo --force", status=3)
    project.fw("migrate --undo --force")
    assert stored() == []


@pytest.mark.long
def test_each_project_has_a_service_of_its_own(project: CommandLine) -> None:
    project.fw("migrate")
    project.shell("mkdir -p other && printf 'API_TOKEN=made-up-token-2\\n' > other/.env")
    for named, service in (
        ("true", "local.other"),
        ("""printf '{"name": "@acme/web"}' > package.json""", "local.acme.web"),
        ("printf '[project]\\nname = \"API.v2\"\\n' > pyproject.toml", "local.api-v2"),
        ("git init -q && git remote add origin git@github.com:Acme/api.git", "com.github.acme.api"),
        (f"git remote set-url origin https://bob:{TOKEN}@git.example.com:8443/a/b", "com.example.git.a.b"),
        (f"git remote set-url origin https://github.com/{TOKEN}/x", "local.api-v2"),
    ):
        done = project.shell(f"cd other && {named} && factorywager migrate --secrets --dry-run --json")
        assert json.loads(done.out)["service"] == service
        assert TOKEN not in done.err
    project.shell("cd other && factorywager migrate --replace --service com.github.acme.api")
    assert project.fw("get api-token").out == b"made-up-token-1\n"
    project.shell("printf 'B_TOKEN=made-up-token-3\\n' >> other/.env")
    done = project.shell("cd other && factorywager migrate --dry-run --json")
    assert json.loads(done.out)["service"] == "com.github.acme.api"  # that of its earlier values


@pytest.mark.external
@pytest.mark.parametrize(("folder", "name"), [("config", "config"), (".streamlit", "streamlit")])
def test_same_named_folders_in_two_repositories_get_different_services(
    project: CommandLine, folder: str, name: str
) -> None:
    require("git")
    line = f"git init -q && mkdir {folder} && mv .env {folder} && factorywager migrate --dry-run --json {folder}/.env"
    other = "mkdir ~/other && cd ~/other && echo API_TOKEN=made-up-of-another-folder > .env && factorywager migrate"
    project.shell(other)
    assert json.loads(project.shell(line).out)["service"] == f"local.{project.directory.name}.{name}"


def test_doctor_reports_migrations(project: CommandLine) -> None:
    project.fw("migrate")
    sections = project.fw("doctor --json").json()["sections"]
    assert [each["state"] for each in sections["migrations"]] == ["ok"]
    assert "1 can be undone" in sections["migrations"][0]["detail"]


@pytest.mark.long
def test_the_printed_undo_command_works_from_the_current_directory(command: CommandLine) -> None:
    there = command.directory / "there"
    there.mkdir()
    (there / ".env").write_text("API_TOKEN=made-up\n")
    done = command.fw("migrate there/.env --replace")
    (line,) = re.findall(r"`fw (secret migrate --undo[^`]*)`", done.err)
    command.fw(line)
    done = command.fw("migrate", str(there / ".env"), "--replace", "--store", "vault")
    (line,) = re.findall(r"`fw (secret migrate --undo[^`]*)`", done.err)
    command.fw(line)
    done = command.fw("migrate --from-env --only MADE_UP", env={"MADE_UP": "made-up"})
    (line,) = re.findall(r"`fw (secret migrate --undo[^`]*)`", done.err)
    command.fw(line)


@pytest.mark.parametrize(("how", "remark"), [("--replace", False), ("--keep", True)])
def test_references_written_by_migrate_with_store_option_resolve_from_that_store(
    project: CommandLine, how: str, remark: bool
) -> None:
    elsewhere = {"FACTORYWAGER_STORE": "memory"}
    done = project.fw("migrate", how, "--store", "vault", env=elsewhere)
    assert ("To use these secrets, pass `--store vault`" in done.err) == remark
    assert "pass `--store vault`" in project.fw("migrate --declare --all --store vault", env=elsewhere).err
    (project.directory / "factorywager.toml").unlink()
    done = project.fw("run --env-file .env -- printenv API_TOKEN", env=elsewhere)
    assert done.text == "made-up-token-1\n", done.err


def test_migrate_warns_of_an_unknown_leftover_draft_file(project: CommandLine) -> None:
    """A migration into another store was killed while it changed the file."""
    left = project.directory / ".factorywager-01797789579281046483-fe8a8d8f-0.new"
    left.write_text(SAMPLE)
    done = project.fw("migrate")
    assert f"{left} may contain plaintext secrets" in done.err
    left.unlink()
    assert "plaintext secrets from an interrupted migration" not in project.fw("migrate").err


def test_migrate_without_a_file_moves_the_standard_environment_variables(command: CommandLine) -> None:
    """As the guide's own `migrate` does, which reads the environment."""
    variables = {"TIER_API_TOKEN": "made-up-token-1", "JWT_SECRET": "made-up"}
    command.fw("migrate", env={"GITHUB_TOKEN": TOKEN}, status=3)
    for line in ("migrate --replace", "migrate --secrets", "migrate other.env"):
        command.fw(line, env=variables, status=3)
    done = command.fw("migrate", env=variables)
    assert "No .env file found" in done.err
    assert entries(command) == ["jwt-signing-key", "tier-api-token"]
