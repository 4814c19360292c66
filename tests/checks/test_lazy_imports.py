"""Lazy imports must work for tools that ask for every name or evaluate annotations, as apps' tests do."""

import inspect
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from typing import get_type_hints

import pytest

from harness import lazy_names
from harness.parts import require_package
from released.surface import DOCUMENTED

ROOT = Path(__file__).parents[2]

MAX_INNER_IMPORTS = 150

# What only the extras and the tests install.
OPTIONAL = ["IPython", "botocore", "certifi", "dj_database_url", "django", "google", "h11", "hpack", "hyperframe"]
OPTIONAL += ["hyperscan", "jeepney", "keyring", "nacl", "pydantic", "pydantic_core", "pydantic_settings", "pykeepass"]
OPTIONAL += ["pyrage", "rich", "textual"]

APP_TESTS = """
import datetime, sys
import freezegun, factorywager
from factorywager.blocking import Secrets
from factorywager.errors import ExpiredWarning
import pytest

SERVICE = "com.example.app"

def store_for_a_day(secrets, name):
    secrets.set(SERVICE, name, "made-up", expires=datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1))

@pytest.fixture(scope="module")
def secrets():
    with Secrets("vault") as secrets:
        secrets.set(SERVICE, "first", "made-up")
        yield secrets

@pytest.mark.parametrize("attempt", range(3))  # each freeze resolves the names of what the last one imported
def test_frozen_and_then_real(secrets, attempt):
    with freezegun.freeze_time("2040-01-01") as clock:
        store_for_a_day(secrets, "frozen")
        assert secrets.get(SERVICE, "frozen") == "made-up"
        clock.move_to("2040-01-03")
        with pytest.warns(ExpiredWarning):
            secrets.get(SERVICE, "frozen")
    store_for_a_day(secrets, "real")
    assert secrets.get(SERVICE, "real") == "made-up"
    assert len(secrets.list(SERVICE)) == 3

def test_no_module_keeps_a_fake():
    for name, module in list(sys.modules.items()):
        if name.startswith("factorywager"):
            for key, value in vars(module).items():
                assert not repr(value).startswith(("<class 'freezegun", "<function fake_", "FakeDate")), (name, key)

def test_no_add_on_is_loaded():
    assert not [name for name in sys.modules if name.startswith(("factorywager.addons", "factorywager.cli"))]
"""


@pytest.mark.external
def test_every_lazy_name_resolves_without_the_extras() -> None:
    argv = [sys.executable, "-P", "-W", "error", lazy_names.__file__, *OPTIONAL]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    assert done.stdout + done.stderr == ""
    assert done.returncode == 0


@pytest.mark.external
@pytest.mark.parametrize("missing", [[], OPTIONAL], ids=["with extras", "without extras"])
def test_an_apps_tests_pass_with_freezegun(tmp_path: Path, missing: list[str]) -> None:
    require_package("freezegun")
    (tmp_path / "test_app.py").write_text(f"import sys; sys.modules.update(dict.fromkeys({missing}))\n{APP_TESTS}")
    argv = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "-p", "factorywager", "-W", "error"]
    done = subprocess.run(argv, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "5 passed" in done.stdout, done.stdout + done.stderr
    assert done.returncode == 0


def _list_functions(thing: object) -> list[object]:
    """A function itself, or the constructor and the public methods of a class."""
    if not inspect.isclass(thing):
        return [thing] if inspect.isfunction(thing) else []
    names = [name for name in dir(thing) if name.endswith("__") or not name.startswith("_")]
    members = [getattr(thing, name, None) for name in names]
    functions = [member for member in members if inspect.isfunction(member) or inspect.ismethod(member)]
    return [function for function in functions if function.__module__.startswith("factorywager")]


@pytest.mark.external
@pytest.mark.parametrize("name", DOCUMENTED)
def test_documented_signatures_can_be_evaluated(name: str) -> None:
    """FastAPI's `Depends`, for example, calls `inspect.signature`, which evaluates the annotations."""
    module = import_module(name)
    for member in DOCUMENTED[name] or getattr(module, "__all__", None) or dir(module):
        thing = getattr(module, member)
        is_own = getattr(thing, "__module__", name) == name and not member.startswith("_")
        if is_own or DOCUMENTED[name] or hasattr(module, "__all__"):
            if inspect.isclass(thing):
                assert isinstance(inspect.get_annotations(thing), dict)
            for function in _list_functions(thing):
                assert inspect.signature(function)
                assert isinstance(get_type_hints(function), dict)


def _run_python(code: str) -> str:
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.external
@pytest.mark.parametrize("name", DOCUMENTED)
def test_documented_modules_load_if_an_app_turns_lazy_imports_off(name: str) -> None:
    """Each needs its own process, because a circle may fail from only one of its sides."""
    pytest.importorskip(name)
    _run_python(f"import sys; sys.set_lazy_imports_filter(lambda *_: False); import {name}")


@pytest.mark.external
def test_mock_sees_that_an_unused_public_function_is_a_coroutine_function() -> None:
    code = """
import asyncio, factorywager, unittest.mock
with unittest.mock.patch("factorywager.resolve", return_value="mocked"):
    print(asyncio.run(factorywager.resolve("A")))
"""
    assert _run_python(code) == "mocked\n"


@pytest.mark.external
def test_an_apps_mock_of_entry_points_ends_with_its_patch() -> None:
    code = """
import unittest.mock
from factorywager.stores.plugins import Plugins
with unittest.mock.patch("importlib.metadata.entry_points", return_value=()) as mock:
    Plugins("com.example.group", "plugin").list_declared()
Plugins("com.example.group", "plugin").list_declared()
print(mock.call_count)
"""
    assert _run_python(code) == "1\n"


def test_each_import_in_a_function_says_why() -> None:
    texts = (path.read_text(encoding="utf-8") for path in (ROOT / "src").rglob("*.py"))
    comments = [comment for text in texts if "PLC0415" in text for comment in re.findall(r"PLC0415.*", text)]
    assert [comment for comment in comments if " - " not in comment] == []
    assert len(comments) <= MAX_INNER_IMPORTS
