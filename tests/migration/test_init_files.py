"""Which files `init` reads: those that others include, and no former state of one; and what many lines cost."""

import cProfile
import re
import tomllib

import pytest

from factorywager.project.manifest.writing import add_declarations
from harness.command_line import CommandLine


@pytest.mark.parametrize(
    ("file", "text", "other", "shared"),
    [
        (
            "secretspec.toml",
            '[project]\nname = "shop"\nrevision = "1.0"\nextends = ["./common"]\n[profiles.default]\nA = {}\n',
            "common/secretspec.toml",
            '[project]\nname = "common"\nrevision = "1.0"\n[profiles.default]\nSHARED = {}\n',
        ),
        ("fnox.toml", 'import = ["./shared.toml"]\n[secrets]\nA = {}\n', "shared.toml", "[secrets]\nSHARED = {}\n"),
        (".env.schema", "# @import(./common/)\n# ---\nA=\n", "common/.env.schema", "SHARED=\n"),
        (
            ".env.schema",
            "# @import(./common/.env.shared, SHARED)\n# ---\nA=\n",
            "common/.env.shared",
            "SHARED=\nOTHER=\n",
        ),
    ],
)
def test_files_that_a_file_includes_are_read(
    command: CommandLine, file: str, text: str, other: str, shared: str
) -> None:
    (command.directory / file).write_text(text)
    missing = command.fw("init --dry-run --json")
    assert "warning: skipped " in missing.err
    (command.directory / other).parent.mkdir(exist_ok=True)
    (command.directory / other).write_text(shared)
    names = [each["name"] for each in command.fw("init --json").json()["variables"]]
    assert names == ["A", "SHARED"]


def test_init_reads_envrc_and_the_files_that_it_loads(command: CommandLine) -> None:
    (command.directory / "infra").mkdir()
    (command.directory / ".envrc").write_text(
        'export DB_PASSWORD=made-up-1\nexport MADE="$(date)"\ndotenv "infra/values.env"\nsource_env infra\n'
        "dotenv_if_exists none.env\nsource_env ./gone\n"
    )
    (command.directory / "infra/values.env").write_text("LEVEL=info\n")
    (command.directory / "infra/.envrc").write_text("export API_TOKEN=made-up-2\nsource_env ..\n")
    done = command.fw("init --json")
    found = {each["name"]: each["found"][0] for each in done.json()["variables"]}
    assert found == {
        "DB_PASSWORD": ".envrc:1",
        "MADE": ".envrc:2",
        "LEVEL": "infra/values.env:1",
        "API_TOKEN": "infra/.envrc:1",
    }
    assert "gone" in done.err
    assert "none.env" not in done.err
    written = tomllib.loads((command.directory / "factorywager.toml").read_text())["secrets"]
    assert written["LEVEL"]["secret"] is False
    assert b"made-up" not in done.out + (command.directory / "factorywager.toml").read_bytes()


def test_init_ignores_backup_copies_of_dotenv_files(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=a1\n")
    for name in ("bak", "old", "orig", "backup", "swp", "local.bak", "production.old", "bak2", "20240131"):
        (command.directory / f".env.{name}").write_text("API_TOKEN=b2\nGONE=1\n")
    done = command.fw("init")
    written = tomllib.loads((command.directory / "factorywager.toml").read_text())
    assert written.keys() == {"project", "secrets"}
    assert written["secrets"].keys() == {"API_TOKEN"}
    assert re.findall(r"`fw import (.*?)`", done.err) == [".env"]


def test_add_declarations_takes_linear_time_in_the_manifest_s_size() -> None:
    def count_calls(count: int) -> int:
        text = "".join(f'[secrets.V{at}]\nabout = "x"\nrequired = false\n' for at in range(count))
        with cProfile.Profile() as profile:  # it counts the calls within the TOML parser too
            add_declarations(text, {"NEW": {}})
        return sum(entry.callcount for entry in profile.getstats())

    assert count_calls(1200) < 8 * count_calls(300)  # 4 times, if it is linear; 16 times with the square
