"""With `--profile`, an app gets what it would get from one plaintext file with the profile's lines over the others."""

import sys

import pytest

from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.loader_apps import APPS
from harness.loaders import Values, build_environment, parse_output

pytestmark = pytest.mark.long

DEVELOPMENT = {
    "DB_PASSWORD": make_secret("development"),
    "HOST": "localhost",
    "REGION": "eu",
    "DATABASE_URL": "postgres://app:${DB_PASSWORD}@localhost/shop",
    "REPLICA_URL": "postgres://app:${DB_PASSWORD}@replica/shop",
    "API_URL": "http://${HOST}/v1",
    "DOCS_URL": "http://${HOST}/docs",
    "LEVEL": "debug",
    "MAIL_PASSWORD": "",
}
PRODUCTION = {
    "DB_PASSWORD": make_secret("production"),
    "HOST": "shop.example",
    "DATABASE_URL": "postgres://app:${DB_PASSWORD}@db.example.com/shop",
    "API_URL": "https://${REGION}.${HOST}/v2",
    "LEVEL": "warning # not debug",
    "MAIL_PASSWORD": make_secret("mail"),
    "TITLE": '"The shop"',
}
NESTED_RUN = [sys.executable, "-m", "factorywager", "run", "--"]
NAMES = list(DEVELOPMENT | PRODUCTION)
READ_ENVIRONMENT = ["python-dotenv", "pydantic-settings", "dotenv-expand", "compose", "next", "phpdotenv"]
PREFER_FILE = ["python-dotenv-override", "dotenv-values", "compose-env-file", "bash"]


def format_lines(lines: dict[str, str]) -> str:
    return "".join(f"{name}={text}\n" for name, text in lines.items())


def import_plaintext(command: CommandLine, loader: str) -> tuple[Project, Values, Values]:
    """Returns the imported project, and what the loader made of the plaintext for development and for production."""
    app = APPS[loader]
    project = Project(command, {**app.files, ".env": format_lines(DEVELOPMENT | PRODUCTION)}, NAMES)
    production = project.read(app.probe, through_fw=False)
    (project.root / ".env").write_text(format_lines(DEVELOPMENT))
    development = project.read(app.probe, through_fw=False)
    (project.root / ".env.production").write_text(format_lines(PRODUCTION))
    project.run_import(".env", ".env.production", moved={"DB_PASSWORD": PRODUCTION["DB_PASSWORD"]})
    return project, development, production


def run_probe(command: CommandLine, loader: str, *words: str) -> tuple[Values, str]:
    probe = APPS[loader].probe.build_command(command.directory, NAMES)
    done = command.fw("run --profile production --", *words, *probe, env=build_environment())
    return parse_output(done.out, NAMES), done.err


@pytest.mark.sampled(1)
@pytest.mark.parametrize("loader", READ_ENVIRONMENT)
def test_the_app_gets_the_values_of_the_profile(command: CommandLine, loader: str) -> None:
    project, development, production = import_plaintext(command, loader)
    assert project.read(APPS[loader].probe, through_fw=True) == development
    assert run_probe(command, loader) == (production, "")
    assert run_probe(command, loader, "env", "TASK=pytest") == (production, "")
    assert run_probe(command, loader, *NESTED_RUN) == (production, "")
    assert command.fw("export --secrets --format json --profile default,production").json() == production


@pytest.mark.parametrize("loader", PREFER_FILE)
def test_fw_run_with_a_profile_warns_of_values_that_the_loader_takes_from_the_base_dotenv(
    command: CommandLine, loader: str
) -> None:
    project, development, production = import_plaintext(command, loader)
    assert project.read(APPS[loader].probe, through_fw=True) == development
    run_probe(command, loader)  # which says that it has made lines yield
    got, warnings = run_probe(command, loader)
    assert got["DB_PASSWORD"] == production["DB_PASSWORD"]
    differing = {name for name in PRODUCTION if got[name] != production[name]}
    assert {name for name in PRODUCTION if name in warnings} == differing

    # Compose is started by its path here, so that only a typed command can be given the profile.
    nested, warnings = run_probe(command, loader, *NESTED_RUN)
    assert nested == got or (loader == "compose-env-file" and "through the inherited PATH" in warnings)
