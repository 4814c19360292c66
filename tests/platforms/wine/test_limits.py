"""Credential Manager's limits are checked before an import or a rename begins.  Wine itself has no size limit."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from harness.platforms.newest_windows_python import install_newest_python
from harness.platforms.wine import Done, Wine

pytestmark = pytest.mark.long

MOVE = "store init --move-projects"

_IN_FOLDER = "import os, sys; os.chdir(sys.argv.pop(1)); from factorywager.cli.main import program; program()"


@pytest.fixture(scope="module")
def key() -> str:
    encoding, layout = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8
    return rsa.generate_private_key(65537, 4096).private_bytes(encoding, layout, serialization.NoEncryption()).decode()


class Project:
    """A folder whose ``.env`` has a 4,096-bit key between two short secrets."""

    def __init__(self, wine: Wine, directory: Path, key: str) -> None:
        self._wine = wine
        self.python = wine.python_home / "python.exe"
        self._env = {"PYTHONPATH": wine.path(Path(__file__).parents[3] / "src")}
        self._env["FACTORYWAGER_HOME"] = wine.path(directory / "home")
        self.folder = directory / directory.name
        self.folder.mkdir()
        self.file = self.folder / ".env"
        self.file.write_text(f'API_TOKEN=made-up-token-1234\nJWT_PRIVATE_KEY="{key}"\nDB_PASSWORD=made-up-5678\n')

    def run(self, *argv: str, stdin: bytes = b"") -> Done:
        words = [self.python, "-c", _IN_FOLDER, self._wine.path(self.folder), *argv]
        return self._wine.run(words, env=self._env, stdin=stdin)


@pytest.fixture
def project(wine: Wine, tmp_path: Path, key: str) -> Project:
    return Project(wine, tmp_path, key)


@pytest.mark.parametrize("command", ["import", "import --dry-run", "migrate --replace", "migrate --dry-run"])
def test_import_and_migrate_change_nothing_if_a_value_is_too_long(project: Project, command: str) -> None:
    before, entries = project.file.read_bytes(), project.run("list", "--all", "--json").out
    done = project.run(*command.split())
    assert done.status == 15, done
    assert (
        "cannot store JWT_PRIVATE_KEY: value too long: Credential Manager allows at most 2,560 bytes; "
        "nothing was changed" in done.err
    )
    assert "(--except JWT_PRIVATE_KEY)" in done.err
    assert (project.file.read_bytes(), list(project.folder.iterdir())) == (before, [project.file])
    assert project.run("list", "--all", "--json").out == entries
    assert "interrupted" not in project.run("migrate", "--list").out.decode()


def test_import_succeeds_if_the_oversized_value_is_excluded(project: Project, key: str) -> None:
    done = project.run("import", "--except", "JWT_PRIVATE_KEY")
    assert done.status == 0, done
    assert key in project.file.read_text()
    assert project.run("get", "-n", "API_TOKEN").out == b"made-up-token-1234"


def test_import_into_a_sealed_vault_accepts_the_oversized_value(project: Project, key: str) -> None:
    assert project.run("vault", "init", "--mode", "sealed").status == 0
    done = project.run("import", "--store", "vault")
    assert done.status == 0, done
    assert "PRIVATE KEY" not in project.file.read_text()
    assert project.run("get", "-n", "JWT_PRIVATE_KEY", "--store", "vault").out == key.encode()


def test_import_succeeds_after_the_suggested_move_to_the_vault(project: Project, key: str) -> None:
    assert f"`factorywager {MOVE}`" in project.run("import").err
    assert project.run(*MOVE.split(), "--yes").status == 0
    for words in (("import", "--dry-run"), ("import",)):
        done = project.run(*words)
        assert done.status == 0, done
    assert project.run("get", "-n", "JWT_PRIVATE_KEY").out == key.encode()
    back = project.run(*MOVE.split(), "--undo", "--yes")
    assert back.status == 15, back
    assert "stays in the vault" in back.err, back
    assert project.run("import", "--undo").status == 0
    assert key in project.file.read_text()


def test_project_imported_into_the_vault_is_readable_after_the_suggested_move_projects_command(
    project: Project, key: str
) -> None:
    assert project.run("set", "other", "--service", "com.example.other", stdin=b"made-up").status == 0
    assert project.run("store", "init", "--mode", "sealed").status == 0
    assert project.run("import", "--store", "vault").status == 0
    assert f"`factorywager {MOVE}`" in project.run("run", "--", "cmd", "/c", "exit").err
    assert f"{MOVE}`" in " ".join(project.run("doctor").out.decode().split())
    assert project.run(*MOVE.split(), "--yes").status == 0
    assert project.run("get", "-n", "JWT_PRIVATE_KEY").out == key.encode()


def test_team_pull_leaves_a_value_too_long_for_credential_manager_in_the_team_file(project: Project, key: str) -> None:
    project.python = install_newest_python()  # which has the `team` extra
    project.file.unlink()
    (project.folder / "factorywager.toml").write_text('[project]\nname = "com.example.large"\n[secrets.KEY]\n')
    for line in ("team init alice", "set KEY --store team", "allow"):
        done = project.run(*line.split(), stdin=key.encode() + b"\n")
        assert done.status == 0, done
    done = project.run("team", "pull")
    assert done.status == 0, done
    assert "stays in factorywager.team" in done.err, done
    assert project.run("get", "-n", "KEY").out == key.encode()
    done = project.run("team", "pull", "KEY")
    assert done.status == 15, done
    assert f"`factorywager {MOVE}`" in done.err, done
    assert project.run(*MOVE.split(), "--yes").status == 0
    done = project.run("team", "pull", "KEY")
    assert done.status == 0, done


def test_migrate_stores_nothing_if_one_name_is_too_long_for_credential_manager(project: Project) -> None:
    project.file.write_text("API_TOKEN=made-up-token-1234\nDB_PASSWORD=made-up-5678\n")
    done = project.run("migrate", "--replace", "--service", "com.example.long", "--map", f"DB_PASSWORD={'n' * 514}")
    assert done.status == 15, done
    assert json.loads(project.run("list", "--json", "--service", "com.example.long").out) == []


def test_rename_of_an_oversized_value_fails_and_keeps_the_original(project: Project, key: str) -> None:
    assert project.run("--store", "vault", "set", "key", stdin=key.encode() + b"\n").status == 0
    done = project.run("--store", "vault", "rename", "key", "--to-store", "credential-manager")
    assert done.status == 15, done
    assert "nothing was changed" in done.err
    assert project.run("--store", "vault", "get", "-n", "key").out == key.encode()
