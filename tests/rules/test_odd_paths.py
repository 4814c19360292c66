"""A file or folder whose name is not UTF-8 crashes no command."""

import os
from pathlib import Path

import pytest

from factorywager.cli import output
from harness.backups import KEY, PUBLIC
from harness.in_process import fw

pytestmark = [pytest.mark.external, pytest.mark.linux("file names of any bytes")]

LATIN_1 = "caf\udce9"
DOTENV = "API_TOKEN=tok_value_number_00\n"


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    (tmp_path / LATIN_1).mkdir()
    monkeypatch.chdir(tmp_path / LATIN_1)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")


def test_project_in_such_a_folder_is_backed_up_and_restored(tmp_path, monkeypatch):
    Path(".env").write_text(DOTENV)
    Path("../key").write_text(f"{KEY}\n")
    fw("import --yes")
    fw("store backup ../saved --to", PUBLIC)

    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "new"))
    fw("store restore ../saved --key ../key")
    assert fw("get API_TOKEN").text == "tok_value_number_00\n"


def test_vault_works_in_such_a_folder(monkeypatch):
    monkeypatch.setenv("FACTORYWAGER_HOME", os.path.abspath("a%20b?c#d"))
    fw("set token", stdin="example")
    assert fw("get token").text == "example\n"


def test_import_of_such_a_file_asks_to_rename_it():
    path = Path(f"{LATIN_1}.env")
    path.write_text(DOTENV)
    assert "rename that file" in fw("import --yes", str(path), status=2).err
    assert path.read_text() == DOTENV

    path.rename("café.env")
    fw("import --yes café.env")


def test_notice_about_such_a_path_is_shown_once():
    assert [output.is_new_notice(LATIN_1, mark_seen=True) for _ in range(2)] == [True, False]
