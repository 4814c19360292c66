"""`export` and `inject` write nothing to a file from which the project's values are read."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path

import pytest

from factorywager.errors import ArgumentValueError
from factorywager.running import redirection
from harness.command_line import CommandLine
from migration.importing.workshop import SECRET, import_files, read, write
from project.dotenv.checkout import PYTHON, Checkout

_SOURCE = '[sources.old]\nkind = "file"\npath = "old.env"\n'


@pytest.mark.parametrize(
    ("name", "mode", "is_input"),
    [
        (".env", "w", True),
        (".env", "a", True),
        (".env.staging", "w", True),
        ("old.env", "w", True),
        ("web/.env", "w", True),
        (".env.docker", "w", False),
    ],
)
def test_output_must_not_be_an_input(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, mode: str, is_input: bool
) -> None:
    monkeypatch.chdir(tmp_path)
    shop = Checkout(tmp_path)
    files = {".env": "PORT=80", ".env.staging": "PORT=81"}
    toml = f"{_SOURCE}[profiles.staging]"
    shop.add(files, PYTHON, members=["web"], declare={"OLD": 'chain = ["old"]'}, toml=toml)
    shop.add({".env": "PORT=82"}, PYTHON, folder="web")
    resolver = shop.open(profiles="staging")
    with open(name, mode) as output, pytest.raises(ArgumentValueError) if is_input else nullcontext():
        monkeypatch.setattr(redirection, "STDOUT", output.fileno())
        redirection.reject_redirection_to_input(resolver, "-o {}")


@pytest.mark.external
@pytest.mark.parametrize("line", ["export --secrets --format dotenv", "inject template"])
def test_command_appends_nothing_to_the_dotenv_file(command: CommandLine, line: str) -> None:
    import_files(command, {".env": f"API_TOKEN={SECRET}\nPORT=80\n"})
    write(command, {"template": "PORT={{ PORT }}\n"})
    before = read(command, ".env")
    assert (command.shell(f"fw {line} >> .env").status, read(command, ".env")) == (2, before)
