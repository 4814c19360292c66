"""The walk, and what its later searches may skip."""

from pathlib import Path

import pytest

from factorywager.project.survey.defaults import find_files_with_defaults
from factorywager.project.survey.files import NEARBY, Survey, read_json


def write(path: Path, text: str) -> str:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return str(path)


def test_the_walk_ends_at_its_limit_of_folders(tmp_path: Path) -> None:
    near = write(tmp_path / "a/app.py", "")
    write(tmp_path / "a/b/app.py", "")
    survey = Survey(str(tmp_path), NEARBY._replace(folders=2))
    assert list(survey.list_files()) == [near]
    assert survey.is_partial


@pytest.mark.parametrize(
    ("text", "document"),
    [('{"a": 1}', {"a": 1}), ('{"a": 1, // one\n}', {"a": 1}), ("{", None), ("[" * 100_000, None)],
    ids=["plain", "comments", "invalid", "deep"],
)
def test_read_json_accepts_comments_and_never_fails(tmp_path: Path, text: str, document: object) -> None:
    assert read_json(write(tmp_path / "a.json", text)) == document


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.py", 'os.environ.setdefault("KEY", "x")'),
        ("a.rb", 'ENV["KEY"] ||= "x"'),
        ("a.php", '$_SERVER["KEY"] ??= "x";'),
        ("a.rs", 'if var("KEY").is_err() { set_var("KEY", "x") }'),
        ("a.sh", "KEY=${KEY:-x}"),
    ],
)
def test_a_default_is_found_after_another_search_has_read_its_file(tmp_path: Path, name: str, text: str) -> None:
    path = write(tmp_path / name, text)
    survey = Survey(str(tmp_path))
    survey.read_code(path)
    assert find_files_with_defaults(str(tmp_path), ["KEY"], [], survey) == [path]


def test_a_default_is_found_in_an_app_that_the_repositorys_survey_skips(tmp_path: Path) -> None:
    path = write(tmp_path / "build/a.sh", "KEY=${KEY:-x}")
    assert find_files_with_defaults(str(tmp_path / "build"), ["KEY"], [], Survey(str(tmp_path))) == [path]
