"""Where `load` has replaced python-dotenv, the program gets that loader's value, or a warning says what it got."""

import io
import os
import warnings
from unittest.mock import patch

import pytest
from dotenv import dotenv_values, load_dotenv

import factorywager

pytestmark = pytest.mark.external

BASE = "STRIPE_KEY=sk_test_Example8Hq2Zx9L\nPORT=3000\n"
TESTS = "STRIPE_KEY=sk_test_Tests77Hq2Zx9L\nPORT=4000\n"
LOCAL = "STRIPE_KEY=sk_test_Mine77Hq2Zx9L\n"


@pytest.fixture
def app(ada):
    """The folder of an app that calls python-dotenv until its import."""
    ada.directory = ada.home / "shop"
    (ada.directory / "app.py").write_text("from dotenv import load_dotenv\nload_dotenv()\n")
    (ada.directory / ".env").write_text(BASE)
    return ada.directory


def read_plaintext(text):
    return dotenv_values(stream=io.StringIO(text))


def call_load(*, then=lambda: None, **callers):
    """Return the two variables after `load`, which runs under pytest, and its warnings."""
    with patch.dict(os.environ, callers), warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        factorywager.load(directory=".")
        then()
        values = {name: os.environ.get(name) for name in ("STRIPE_KEY", "PORT")}
    return values, [str(warning.message) for warning in caught]


def test_tests_get_the_values_of_an_imported_test_file(ada, app):
    (app / ".env.test").write_text(TESTS)
    ada.fw("import --yes .env .env.test")
    assert call_load() == (read_plaintext(TESTS), [])


def test_the_callers_variable_wins_over_the_test_file(ada, app):
    (app / ".env.test").write_text(TESTS)
    ada.fw("import --yes .env .env.test")
    values, _ = call_load(STRIPE_KEY="mine", PORT="1")
    assert values == {"STRIPE_KEY": "mine", "PORT": "1"}


def test_tests_get_the_values_of_a_test_file_that_was_not_imported(ada, app):
    (app / ".env.test").write_text(TESTS)
    ada.fw("import --yes .env")
    assert call_load() == (read_plaintext(TESTS), [])


def test_load_warns_of_a_test_file_in_another_folder_that_nothing_loads(ada, app):
    (app / "tests").mkdir()
    (app / "tests/.env.test").write_text(TESTS)
    ada.fw("import --yes .env")
    values, (warning,) = call_load()
    assert values == {"STRIPE_KEY": None, "PORT": None}
    assert "which load() does not read, so it sets no value" in warning

    (app / "conftest.py").write_text("load_dotenv('tests/.env.test')\n")
    assert call_load(then=lambda: load_dotenv("tests/.env.test")) == (read_plaintext(TESTS), [])


@pytest.mark.parametrize("is_reference", [False, True])
def test_load_warns_and_uses_the_stored_value_if_nothing_is_known_to_load_env_local(ada, app, is_reference):
    ada.fw("import --yes .env")
    (app / ".env.local").write_text(LOCAL)
    if is_reference:
        ada.fw("export --secrets --format sh")  # like `fw run`, it turns the comment into a reference
    values, (warning,) = call_load()
    assert values == read_plaintext(BASE)
    assert 'so it sets the stored value; add ".env.local" to `others` under [dotenv]' in warning

    manifest = app / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("[dotenv]\n", '[dotenv]\nothers = [".env.local"]\n'))
    assert call_load() == (read_plaintext(BASE + LOCAL), [])


def test_load_does_not_raise_its_env_local_warning_if_warnings_are_errors(ada, app):
    ada.fw("import --yes .env")
    (app / ".env.local").write_text(LOCAL)
    with patch.dict(os.environ), warnings.catch_warnings(record=True):
        warnings.simplefilter("error")
        assert factorywager.load(directory=".")


def test_load_does_not_warn_of_a_variable_that_the_caller_has_set(ada, app):
    ada.fw("import --yes .env")
    (app / ".env.local").write_text(LOCAL)
    values, messages = call_load(STRIPE_KEY="mine")
    assert values["STRIPE_KEY"] == "mine"
    assert messages == []
