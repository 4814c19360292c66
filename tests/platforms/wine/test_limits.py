"""Credential Manager's limits are checked before an import or a rename begins.  Wine itself has no size limit."""

from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long

MOVE = "store init --move-projects"

_IN_FOLDER = "import os, sys; os.chdir(sys.argv.pop(1)); from factorywager.cli.main import program; program()"


@pytest.fixture(scope="module")
def key() -> str:
    encoding, layout = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8
    return rsa.generate_private_key(65537, 4096).private_bytes(encoding, layout, serialization.NoEncryption()).decode()


class LargeKeyProject(WindowsCommandLine):
    """A folder whose ``.env`` has a 4,096-bit key between two short secrets."""

    def __init__(self, wine: Wine, directory: Path, key: str) -> None:
        self.directory = directory / directory.name
        self.directory.mkdir()
        program = [wine.path(wine.python_home / "python.exe"), "-c", _IN_FOLDER, wine.path(self.directory)]
        super().__init__(wine, {"FACTORYWAGER_HOME": wine.path(directory / "home")}, program)
        self.file = self.directory / ".env"
        self.file.write_text(f'API_TOKEN=made-up-token-1234\nJWT_PRIVATE_KEY="{key}"\nDB_PASSWORD=made-up-5678\n')


@pytest.fixture
def project(wine: Wine, tmp_path: Path, key: str) -> LargeKeyProject:
    return LargeKeyProject(wine, tmp_path, key)


@pytest.mark.parametrize("command", ["import", "import --dry-run", "migrate --replace", "migrate --dry-run"])
def test_import_and_migrate_change_nothing_if_a_value_is_too_long(project: LargeKeyProject, command: str) -> None:
    before, entries = project.file.read_bytes(), project.fw("list --all --json").out
    done = project.fw(command, status=15)
    assert (
        "cannot store JWT_PRIVATE_KEY: value too long: Credential Manager allows at most 2,560 bytes; "
        "nothing was changed" in done.err
    )
    assert "(--except JWT_PRIVATE_KEY)" in done.err
    assert (project.file.read_bytes(), list(project.directory.iterdir())) == (before, [project.file])
    assert project.fw("list --all --json").out == entries
    assert "interrupted" not in project.fw("migrate --list").text


def test_import_succeeds_if_the_oversized_value_is_excluded(project: LargeKeyProject, key: str) -> None:
    project.fw("import --except JWT_PRIVATE_KEY")
    assert key in project.file.read_text()
    assert project.fw("get -n API_TOKEN").out == b"made-up-token-1234"


def test_import_into_a_sealed_vault_accepts_the_oversized_value(project: LargeKeyProject, key: str) -> None:
    project.fw("vault init --mode sealed")
    project.fw("import --store vault")
    assert "PRIVATE KEY" not in project.file.read_text()
    assert project.fw("get -n JWT_PRIVATE_KEY --store vault").out == key.encode()


def test_import_succeeds_after_the_suggested_move_to_the_vault(project: LargeKeyProject, key: str) -> None:
    assert f"`factorywager {MOVE}`" in project.fw("import", status=15).err
    project.fw(f"{MOVE} --yes")
    project.fw("import --dry-run")
    project.fw("import")
    assert project.fw("get -n JWT_PRIVATE_KEY").out == key.encode()
    back = project.fw(f"{MOVE} --undo --yes", status=15)
    assert "stays in the vault" in back.err, back
    project.fw("import --undo")
    assert key in project.file.read_text()


def test_project_imported_into_the_vault_is_readable_after_the_suggested_move_projects_command(
    project: LargeKeyProject, key: str
) -> None:
    project.fw("set other --service com.example.other", stdin="made-up")
    project.fw("store init --mode sealed")
    project.fw("import --store vault")
    assert f"`factorywager {MOVE}`" in project.fw("run -- cmd /c exit", status=3).err
    assert f"{MOVE}`" in " ".join(project.fw("doctor").text.split())
    project.fw(f"{MOVE} --yes")
    assert project.fw("get -n JWT_PRIVATE_KEY").out == key.encode()


def test_team_pull_leaves_a_value_too_long_for_credential_manager_in_the_team_file(
    project: LargeKeyProject, key: str
) -> None:
    project.file.unlink()
    (project.directory / "factorywager.toml").write_text('[project]\nname = "com.example.large"\n[secrets.KEY]\n')
    for line in ("team init alice", "set KEY --store team", "allow"):
        project.fw(line, stdin=key.encode() + b"\n")
    done = project.fw("team pull")
    assert "stays in factorywager.team" in done.err, done
    assert project.fw("get -n KEY").out == key.encode()
    done = project.fw("team pull KEY", status=15)
    assert f"`factorywager {MOVE}`" in done.err, done
    project.fw(f"{MOVE} --yes")
    project.fw("team pull KEY")


def test_migrate_stores_nothing_if_one_name_is_too_long_for_credential_manager(project: LargeKeyProject) -> None:
    project.file.write_text("API_TOKEN=made-up-token-1234\nDB_PASSWORD=made-up-5678\n")
    project.fw("migrate --replace --service com.example.long --map", f"DB_PASSWORD={'n' * 514}", status=15)
    assert project.fw("list --json --service com.example.long").json() == []


def test_rename_of_an_oversized_value_fails_and_keeps_the_original(project: LargeKeyProject, key: str) -> None:
    project.fw("--store vault set key", stdin=key.encode() + b"\n")
    done = project.fw("--store vault rename key --to-store credential-manager", status=15)
    assert "nothing was changed" in done.err
    assert project.fw("--store vault get -n key").out == key.encode()
