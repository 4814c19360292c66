"""`load` and `load_dotenv` in place of python-dotenv's, with any version of it."""

import os
import warnings
from unittest.mock import patch

import pytest

import factorywager
from factorywager.contrib.dotenv import load_dotenv
from factorywager.errors import ArgumentValueError, BestPracticeWarning


@pytest.fixture(autouse=True)
def _app(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / ".env").write_text("export SHOP_REGION=north\n", encoding="utf-8-sig")
    with patch.dict(os.environ, FACTORYWAGER_STORE="memory"):
        yield


def test_a_byte_order_mark_is_skipped(tmp_path):
    (tmp_path / "factorywager.toml").write_text('[project]\nname = "shop"\n[dotenv]\nfiles = [".env"]\n')
    factorywager.load()
    assert os.environ.pop("SHOP_REGION") == "north"
    load_dotenv(".env")
    assert os.environ["SHOP_REGION"] == "north"


def test_load_warns_about_a_dotenv_file_without_a_manifest_unless_it_was_already_loaded(tmp_path):
    with pytest.warns(BestPracticeWarning, match="no factorywager.toml"):
        assert not factorywager.load()
    assert "SHOP_REGION" not in os.environ
    load_dotenv(".env")
    with warnings.catch_warnings(action="always", record=True) as shown:
        assert not factorywager.load(tmp_path)
    assert not shown


def test_missing_manifest_warning_of_load_does_not_raise_when_warnings_are_errors():
    with warnings.catch_warnings(action="error", record=True) as shown:
        assert not factorywager.load()
    assert [warning.category for warning in shown] == [BestPracticeWarning]


def test_load_warns_about_a_dotenv_file_without_a_manifest_in_the_calling_scripts_folder(tmp_path, monkeypatch):
    (tmp_path / "app.py").touch()
    (tmp_path / "elsewhere").mkdir()
    monkeypatch.chdir("elsewhere")
    with pytest.warns(BestPracticeWarning, match="no factorywager.toml"):
        exec(compile("factorywager.load()", tmp_path / "app.py", "exec"))


def test_load_rejects_a_dotenv_file_path_and_points_to_contrib_dotenv():
    with pytest.raises(ArgumentValueError, match=r"contrib\.dotenv"):
        factorywager.load(".env")
