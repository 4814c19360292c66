"""The files that `import` takes if it is given none."""

import pytest

from harness.command_line import CommandLine
from harness.terminal import at_terminal

from .in_process import ImportProject
from .workshop import OTHER, SECRET, read, write

WASP = {".env.server": f"API_KEY={SECRET}\n", ".env.server.example": "API_KEY=\n"}


@pytest.mark.external
def test_import_skips_a_virtual_environment_called_dotenv(shop: ImportProject) -> None:
    shop.import_files({".env/pyvenv.cfg": "home = /usr/bin\n", ".env.local": f"API_KEY={SECRET}\n"})
    assert shop.read_store() == {"api-key": SECRET}


def test_import_names_the_other_files_if_dotenv_is_a_directory(shop: ImportProject) -> None:
    write(shop, {".env/pyvenv.cfg": "home = /usr/bin\n", "dev.env": f"API_KEY={SECRET}\n"})
    assert "`fw import dev.env`" in shop.fw("import", status=3).unwrapped


@pytest.mark.parametrize("line", ["import", "import --yes"])
def test_import_guesses_no_file_if_it_cannot_ask(shop: ImportProject, line: str) -> None:
    write(shop, WASP)
    assert "`fw import .env.server`" in shop.fw(line, status=3).unwrapped


@pytest.mark.external
@pytest.mark.posix("terminals")
def test_import_at_a_terminal_offers_only_development_files_with_an_example(command: CommandLine) -> None:
    others = dict.fromkeys((".env.production", ".env.prod-eu", ".env.test", ".env.notes"), f"API_KEY={OTHER}\n")
    examples = {f"{name}.example": "API_KEY=\n" for name in others if name != ".env.notes"}
    write(command, {**WASP, **others, **examples})

    terminal = at_terminal(command, "import")
    terminal.expect("Found 1 secret in .env.server:")
    terminal.expect("[Y/n/choose]", "[y/N/choose]")
    terminal.type("y\n")
    assert terminal.end() == 0

    assert SECRET not in read(command, ".env.server")
    assert {name: read(command, name) for name in others} == others


@pytest.mark.external
@pytest.mark.posix("terminals")
def test_import_all_guesses_no_file_because_it_asks_nothing(command: CommandLine) -> None:
    write(command, WASP)
    assert at_terminal(command, "import", "--all").end() == 3
