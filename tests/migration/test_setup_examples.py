"""In a clone, `fw setup` copies the example that `fw run` names, also if the project has only the file of a mode."""

import pytest

from harness.command_line import CommandLine

TOKEN = "made-up-Rk3vQ9xLm2Rt7YwB"


def _import_and_remove(command: CommandLine, *files: str) -> None:
    """Leave the committed files and the stored values."""
    command.git("init")
    (command.directory / "package.json").write_text('{"dependencies": {"gatsby": "5", "dotenv": "17"}}')
    (command.directory / ".gitignore").write_text(".env*\n!*.example\n")
    for name in files:
        (command.directory / name).write_text(f"API_TOKEN={TOKEN}\nPORT=8000\n")
        (command.directory / f"{name}.example").write_text("API_TOKEN=\nPORT=8000\n")
    command.fw("import --yes", *files)
    for name in files:
        (command.directory / name).unlink()


@pytest.mark.parametrize("files", [[".env.development"], [".env.production", ".env.development"]], ids=len)
def test_setup_copies_the_example_of_a_mode_if_the_project_has_no_other_file(
    command: CommandLine, files: list[str]
) -> None:
    _import_and_remove(command, *files)
    output = command.fw("setup").err
    assert "Copied .env.development.example to .env.development" in output
    assert "warning" not in output
    assert not (command.directory / ".env.production").exists()

    text = (command.directory / ".env.development").read_text()
    assert "PORT=8000" in text
    assert "API_TOKEN=${FW_" in text
    assert TOKEN in command.fw("run -- env").text
    assert "Copied" not in command.fw("setup").err


def test_setup_copies_no_example_of_a_mode_if_the_project_has_a_dotenv_file(command: CommandLine) -> None:
    _import_and_remove(command, ".env", ".env.development")
    assert "Copied .env.example to .env" in command.fw("setup").err
    assert not (command.directory / ".env.development").exists()


def test_setup_names_the_secrets_that_the_copy_of_a_modes_example_lacks(command: CommandLine) -> None:
    _import_and_remove(command, ".env.development")
    command.fw("delete API_TOKEN --profile development")
    output = command.fw("setup").err
    assert "no real value for API_TOKEN; run `fw setup --profile development`" in output

    command.fw("setup API_TOKEN --profile development", stdin=TOKEN)
    assert TOKEN in command.fw("run -- env").text


def test_setup_and_run_give_the_same_advice_if_no_example_is_the_files_own(command: CommandLine) -> None:
    for kind in ("document", "relational"):
        (command.directory / f"env-example-{kind}").write_text("API_TOKEN=\nPORT=8000\n")
    (command.directory / ".env").write_text("API_TOKEN=dev-5Hd1cV82nPq6\nPORT=8000\n")
    command.fw("import .env")
    (command.directory / ".env").unlink()
    advice = "run `cp env-example-document .env` or `cp env-example-relational .env`, and then `fw setup`"
    assert advice in command.fw("setup").err
    assert advice in command.fw("run -- true").err

    command.shell("cp env-example-relational .env")
    command.fw("setup")
    done = command.fw("run -- printenv API_TOKEN PORT")
    assert (done.text.split(), done.err) == (["dev-5Hd1cV82nPq6", "8000"], "")
