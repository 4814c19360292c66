"""Secrets of other files and apps obey `--except`, `--mask`, `deliver` and `fw allow` like the project's own."""

import pytest

from harness.command_line import CommandLine
from migration.importing.workshop import NEXT, OTHER, SECRET, import_files, read, run_env, write


@pytest.fixture
def monorepo(command: CommandLine) -> CommandLine:
    """The root has DB_PASSWORD. The app in web/ has API_TOKEN, which its .env gets through a reference."""
    (command.directory / ".git").mkdir()
    write(command, {f"web/{name}": text for name, text in NEXT.items()})
    write(command, {"web/.env.test": "API_TOKEN=test\n"})
    files = {".env": f"DB_PASSWORD={OTHER}\n", "web/.env": f"API_TOKEN={SECRET}\n"}
    import_files(command, files, *files)
    assert "\nAPI_TOKEN=${" in read(command, "web/.env")
    return command


def _set_delivery(command: CommandLine, level: str) -> None:
    manifest = read(command, "web/factorywager.toml")
    assert "API_TOKEN = {}" in manifest
    manifest = manifest.replace("API_TOKEN = {}", f'API_TOKEN = {{ deliver = "{level}" }}')
    write(command, {"web/factorywager.toml": manifest})


def test_except_withholds_the_secret_of_an_app(monorepo: CommandLine) -> None:
    assert SECRET in run_env(monorepo).values()
    values = run_env(monorepo, "--except", "API_TOKEN").values()
    assert OTHER in values
    assert SECRET not in values


def test_deliver_never_withholds_the_secret_of_an_app(monorepo: CommandLine) -> None:
    _set_delivery(monorepo, "never")
    values = run_env(monorepo).values()
    assert OTHER in values
    assert SECRET not in values


def test_the_hook_skips_an_app_that_is_not_allowed(monorepo: CommandLine) -> None:
    monorepo.fw("allow --shell")
    assert SECRET in monorepo.fw("hook bash --update").text
    _set_delivery(monorepo, "shell")  # a changed manifest must be allowed again
    script = monorepo.fw("hook bash --update").text
    assert OTHER in script
    assert SECRET not in script


def test_the_secrets_of_a_mode_file_are_masked(command: CommandLine) -> None:
    files = {".env": f"DB_PASSWORD={OTHER}\n", ".env.test": f"API_TOKEN={SECRET}\n"}
    import_files(command, {**NEXT, **files}, *files)
    assert SECRET in run_env(command, env={"NODE_ENV": "test"}).values()
    masked = str(run_env(command, "--mask", env={"NODE_ENV": "test"}))
    assert "[masked:API_TOKEN" in masked
    assert SECRET not in masked
