"""`load`, `resolve` and the settings classes give a program what the real loader that they replace gave it."""

import os
import sys
import warnings
from contextlib import contextmanager
from dataclasses import dataclass
from unittest.mock import patch

import dotenv
import pytest
from pydantic_settings import BaseSettings

import factorywager
from factorywager.blocking import resolve, resolve_all
from factorywager.contrib.dotenv import load_dotenv
from factorywager.errors import CorruptError
from factorywager.testing import isolated

pytestmark = pytest.mark.external

NAMES = ("DB_PASSWORD", "DB_HOST", "DB_URL", "SHOP_EXTRA")
BASE = "DB_PASSWORD=Dv41kPz8LmQ2x\nDB_HOST=shared\nDB_URL=db://app:${DB_PASSWORD}@${DB_HOST}\n"
SETTINGS = "DB_HOST=localhost\nSHOP_EXTRA=on-${DB_HOST}\n"
OTHER = "DB_PASSWORD=Ts52qRb9XcW7y\n" + SETTINGS
VITE = {"package.json": '{"devDependencies": {"vite": "6"}}', ".env.development": SETTINGS}

LOCAL_FIRST = "from dotenv import load_dotenv\nload_dotenv('.env.local')\nload_dotenv('.env')\n"
LOCAL_LAST = "from dotenv import load_dotenv\nload_dotenv('.env')\nload_dotenv('.env.local', override=True)\n"
ONLY_BASE = "from dotenv import load_dotenv\nload_dotenv('.env')\n"
BY_MODE = (
    "import os\nfrom dotenv import load_dotenv\n"
    "load_dotenv(f'.env.{os.getenv(\"APP_ENV\", \"test\")}')\nload_dotenv('.env')\n"
)
PYDANTIC = """
import os
from pydantic_settings import BaseSettings, SettingsConfigDict
class Config(BaseSettings):
    model_config = SettingsConfigDict(env_file=('.env', '.env.local'))
    db_password: str
    db_host: str
    db_url: str
    shop_extra: str
os.environ.update({name.upper(): value for name, value in Config().model_dump().items()})
"""


@dataclass
class Config(factorywager.Settings):
    db_password: str | None = None
    db_host: str | None = None
    db_url: str | None = None
    shop_extra: str | None = None


class PydanticConfig(BaseSettings):
    db_password: str | None = None
    db_host: str | None = None
    db_url: str | None = None
    shop_extra: str | None = None

    @classmethod
    def settings_customise_sources(cls, settings_cls, **_):
        return (factorywager.ProjectSource(settings_cls, directory="."),)


@contextmanager
def start_program(*, is_test=False, **variables):
    """Run the block as a new process would, which must show no warning."""
    with patch.dict(os.environ, variables), patch.dict(sys.modules), patch.object(sys, "argv", ["app.py"]):
        if not is_test:
            del sys.modules["pytest"]
        with warnings.catch_warnings(action="always", record=True) as shown:
            yield
    assert [str(warning.message) for warning in shown] == []


def read_environment():
    return {name: os.environ.get(name) for name in NAMES}


def write_files(ada, files):
    ada.directory = ada.home / "shop"
    for name, text in files.items():
        (ada.directory / name).write_text(text)


def replace_loader(ada, code, imported, **options):
    """Import the project and remove its loader. Return what that gave the program."""
    (ada.directory / "app.py").write_text(code)
    with start_program(**options):
        exec(code, {})
        expected = read_environment()
    ada.fw(f"import --yes {imported}")
    (ada.directory / "app.py").write_text("import factorywager\nfactorywager.load()\n")
    return expected


def check_library(expected, **options):
    with start_program(**options):
        values = resolve_all(directory=".")
        assert {name: values.get(name) for name in NAMES} == expected
        assert resolve("DB_URL", directory=".") == expected["DB_URL"]
        for config in (Config.load(directory="."), PydanticConfig()):
            assert {name: getattr(config, name.lower()) for name in NAMES} == expected
        assert factorywager.load(directory=".")
        assert read_environment() == expected


@pytest.mark.parametrize(
    ("code", "files", "imported", "options"),
    [
        pytest.param(LOCAL_FIRST, {".env": BASE, ".env.local": SETTINGS}, ".env", {}, id="local-first"),
        pytest.param(LOCAL_FIRST, {".env": BASE, ".env.local": OTHER}, ".env", {}, id="local-secret"),
        pytest.param(LOCAL_FIRST, {".env": BASE, ".env.local": SETTINGS}, ".env", {"DB_HOST": "mine"}, id="caller"),
        pytest.param(LOCAL_LAST, {".env": BASE, ".env.local": "SHOP_EXTRA=on\n"}, ".env", {}, id="local-overriding"),
        pytest.param(ONLY_BASE, {".env": BASE}, ".env", {"DB_HOST": "mine"}, id="callers-part"),
        pytest.param(PYDANTIC, {".env": BASE, ".env.local": SETTINGS}, ".env", {}, id="pydantic"),
        pytest.param(ONLY_BASE, {".env": BASE, ".env.local": SETTINGS}, ".env", {}, id="local-unread"),
        pytest.param(LOCAL_FIRST, {".env": SETTINGS, ".env.local": BASE}, ".env.local", {}, id="only-local-imported"),
        pytest.param(
            ONLY_BASE.replace(".env", ".env.development"), {".env.development": BASE}, ".env.development", {}, id="lone"
        ),
        pytest.param(
            LOCAL_FIRST.replace(".local", ".secret"),
            {".env": "DB_HOST=shared\nDB_URL=db://${DB_HOST}\n", ".env.secret": "DB_PASSWORD=Dv41kPz8LmQ2x\n"},
            ".env.secret",
            {},
            id="secret-file",
        ),
        pytest.param(BY_MODE, {".env": BASE, ".env.test": OTHER}, ".env .env.test", {"is_test": True}, id="test"),
        pytest.param(BY_MODE, {".env": BASE, ".env.test": OTHER}, ".env", {"is_test": True}, id="test-not-imported"),
        pytest.param(ONLY_BASE, {".env": BASE, ".env.test": OTHER}, ".env .env.test", {}, id="no-test"),
        pytest.param(
            "import dotenv\nfor end in ('local', 'development'):\n    dotenv.load_dotenv(f'.env.{end}')\n",
            {".env.local": BASE, ".env.development": OTHER},
            ".env.local .env.development",
            {"APP_ENV": "development"},
            id="local-over-development",
        ),
        pytest.param(BY_MODE, {".env": BASE, ".env.eu": OTHER}, ".env .env.eu", {"APP_ENV": "eu"}, id="mode"),
        pytest.param(BY_MODE, {".env": BASE, ".env.eu": OTHER}, ".env", {"APP_ENV": "eu"}, id="mode-not-imported"),
        pytest.param(ONLY_BASE, {".env": BASE, **VITE}, ".env", {"FLASK_ENV": "development"}, id="front-ends-mode"),
        pytest.param(BY_MODE, {".env": BASE, **VITE}, ".env", {"APP_ENV": "development"}, id="shared-mode"),
    ],
)
def test_library_gives_the_values_of_the_replaced_loader(ada, code, files, imported, options):
    write_files(ada, files)
    check_library(replace_loader(ada, code, imported, **options), **options)


def test_a_later_local_file_is_read_also_after_another_import(ada):
    write_files(ada, {".env": BASE})
    replace_loader(ada, LOCAL_FIRST, ".env")
    with (ada.directory / ".env").open("a") as file:
        file.write("STRIPE_KEY=sk_test_Example8Hq2Zx9L\n")
    ada.fw("import --yes .env")
    write_files(ada, {".env.local": SETTINGS})
    with start_program():
        assert resolve("DB_HOST", directory=".") == "localhost"


def test_a_reference_in_a_local_file_is_no_value(ada):
    write_files(ada, {".env": BASE})
    replace_loader(ada, LOCAL_FIRST, ".env")
    write_files(ada, {".env.local": "SHOP_EXTRA=fw://shop/extra\nA=op://shop/a/b\nB=x${FW_B_7F3A9C1E}\nnot a line\n"})
    with start_program():
        factorywager.load(directory=".")
        assert os.environ.keys().isdisjoint(["SHOP_EXTRA", "A", "B"])


def test_a_lone_development_file_is_not_read_in_another_mode(ada):
    write_files(ada, {".env.development": BASE})
    replace_loader(ada, BY_MODE, ".env.development")
    with start_program(APP_ENV="eu"):
        factorywager.load(directory=".")
        assert read_environment() == dict.fromkeys(NAMES)


def test_a_tests_fake_value_wins_over_the_test_file(ada):
    write_files(ada, {".env": BASE, ".env.test": OTHER})
    replace_loader(ada, BY_MODE, ".env")
    with isolated() as store:
        assert resolve("DB_URL", directory=".") == "db://app:Ts52qRb9XcW7y@localhost"
        store.secrets.set("local.shop", "db-password", "fake")
        assert resolve("DB_URL", directory=".") == "db://app:fake@localhost"


def test_resolve_builds_no_line_from_a_secret_that_may_not_be_delivered(ada):
    write_files(ada, {".env": BASE, ".env.local": "SHOP_EXTRA=${DB_PASSWORD}\n"})
    replace_loader(ada, LOCAL_FIRST, ".env")
    manifest = ada.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("DB_PASSWORD = {}", 'DB_PASSWORD = { deliver = "never" }'))
    with pytest.raises(CorruptError, match="SHOP_EXTRA"):
        resolve("SHOP_EXTRA", directory=".")


STAGING = {
    "DB_PASSWORD": "Ts52qRb9XcW7y",
    "DB_HOST": "staging",
    "DB_URL": "db://app:Ts52qRb9XcW7y@staging",
    "SHOP_EXTRA": "on",
}


@pytest.fixture
def _staging(ada):
    write_files(ada, {".env": BASE + "SHOP_EXTRA=on\n", ".env.staging": "DB_PASSWORD=Ts52qRb9XcW7y\nDB_HOST=staging\n"})
    replace_loader(ada, ONLY_BASE, ".env .env.staging")


@pytest.mark.usefixtures("_staging")
@pytest.mark.parametrize("call", ["load", "resolve_all", "load_dotenv"])
def test_a_profile_replaces_what_another_package_has_loaded(call):
    with start_program(FACTORYWAGER_PROFILE="staging"):
        dotenv.load_dotenv(".env")
        if call == "load":
            factorywager.load(directory=".")
        elif call == "load_dotenv":
            load_dotenv(".env")
        else:
            os.environ.update(resolve_all(directory="."))
        assert read_environment() == STAGING


@pytest.mark.usefixtures("_staging")
def test_a_profile_keeps_the_callers_variable_beside_those_of_another_package():
    with start_program(DB_HOST="mine"):
        dotenv.load_dotenv(".env")
        factorywager.load(directory=".", profile="staging")
        assert read_environment() == STAGING | {"DB_HOST": "mine", "DB_URL": "db://app:Ts52qRb9XcW7y@mine"}


@pytest.mark.usefixtures("_staging")
def test_a_profile_keeps_and_names_a_lone_variable_that_equals_its_line():
    with patch.dict(os.environ, DB_HOST="shared"):
        with pytest.warns(UserWarning, match="DB_HOST is already set"):
            factorywager.load(directory=".", profile="staging")
        assert os.environ["DB_HOST"] == "shared"
