"""Which files are read for a project's variables, and how the source code is compared with the manifest."""

import os
from pathlib import Path

import pytest

from factorywager.migration.init.discovery import _list_candidate_files
from factorywager.model import __version__
from factorywager.project.project import load_project
from factorywager.project.survey.variable_usage import compare_with_code


def _list_names(folder: Path) -> list[str]:
    return [os.path.basename(path) for path in _list_candidate_files(str(folder))]


def test_discovery_lists_env_schema_then_env_example_then_dotenv_files(tmp_path: Path) -> None:
    expected = [".env.schema", ".env.example", ".env", ".env.local", ".envrc"]
    for name in (*expected, ".env.bak", "notes.txt"):
        (tmp_path / name).touch()
    assert _list_names(tmp_path) == expected


@pytest.mark.skipif(os.name == "nt", reason="creating a symlink needs a privilege")
def test_discovery_skips_a_dotenv_file_that_is_a_symlink(tmp_path: Path) -> None:
    (tmp_path / ".env").touch()
    (tmp_path / ".env.local").symlink_to(".env")
    assert _list_names(tmp_path) == [".env"]


def test_compare_with_code_finds_undeclared_and_unused_variables(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    secrets = 'URL = { compose = "db://${PASSWORD}" }\nPASSWORD = {}\nOLD_KEY = {}\n'
    Path("factorywager.toml").write_text(f'[project]\nname = "shop"\n[secrets]\n{secrets}')
    reads = [f'os.environ["{name}"]' for name in ("URL", "NEW_KEY", "HOME", "FACTORYWAGER_PROFILE")]
    Path("app.py").write_text("\n".join(["import os", *reads]))

    project = load_project(str(tmp_path), (), os.environ, __version__)
    undeclared, unused, _ = compare_with_code(project.manifest, project.root)
    assert [name for name, _ in undeclared] == ["NEW_KEY"]
    assert list(unused) == ["OLD_KEY"]
