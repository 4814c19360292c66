"""Which of the other dotenv files count, for names such as ``.env-build`` and for Lumen."""

import json

import pytest

from .in_process import ImportProject
from .workshop import OTHER, SECRET, import_files, read, run_env, write

pytestmark = pytest.mark.external

DECOUPLE = {"app.py": "from decouple import config\n", ".env": f"SECRET_KEY={SECRET}\n"}
BUILD = {".env-build": "SECRET_KEY=for-builds\n"}
LOADS_BUILD = "from decouple import RepositoryEnv\nRepositoryEnv(%s)\n"


def test_a_file_that_nothing_loads_does_not_keep_a_secret(command):
    output = import_files(command, {**DECOUPLE, **BUILD})
    assert "the same values" in output
    assert run_env(command)["SECRET_KEY"] == SECRET
    assert "no problems" in command.fw("check").unwrapped


@pytest.mark.parametrize(
    "files",
    [
        {"build.py": LOADS_BUILD % "'.env-build'"},
        {"build.py": LOADS_BUILD % "f'.env-{stage}'"},
        {"a/b/c/release.sh": "set -a; . ./.env-build\n"},
    ],
)
def test_a_file_that_code_or_a_script_may_load_still_counts(shop: ImportProject, files):
    write(shop, {**DECOUPLE, **BUILD, **files})
    assert "it is also set in .env-build" in shop.fw("import", status=20).unwrapped


@pytest.mark.parametrize(("file", "is_reference"), [(".env-test", True), (".env-build", False)])
def test_a_file_for_tests_always_counts(shop: ImportProject, file, is_reference):
    shop.import_files({**DECOUPLE, "app.py": "import dotenv\ndotenv.load_dotenv()\n", file: "SECRET_KEY=test\n"})
    assert ("${FW_" in read(shop, ".env")) == is_reference


def test_a_command_that_names_the_unread_file_does_not_get_the_secret(command):
    import_files(command, {**DECOUPLE, **BUILD})
    assert "SECRET_KEY" not in run_env(command, env={"ENV_FILE": ".env-build"})


@pytest.mark.posix("sh")
@pytest.mark.parametrize(
    ("package", "bootstrap", "gets_password"),
    [
        ("laravel/lumen-framework", "new LoadEnvironmentVariables(dirname(__DIR__));", True),
        ("laravel/lumen-framework", "new LoadEnvironmentVariables(dirname(__DIR__), '.env.' . $mode);", False),
        ("laravel/framework", "", False),
    ],
)
def test_lumen_s_tests_get_the_secrets_of_env_unless_its_bootstrap_chooses_a_file(
    command, package, bootstrap, gets_password
):
    files = {"artisan": "", "composer.json": json.dumps({"require": {package: "*"}}), "bootstrap/app.php": bootstrap}
    lines = {".env": f"DB_PASSWORD={SECRET}\nAPI_TOKEN={OTHER}\n", ".env.testing": "API_TOKEN=test\n"}
    import_files(command, {**files, **lines})
    done = command.fw("run -- sh -c", 'echo "$DB_PASSWORD"', "artisan", env={"APP_ENV": "testing"})
    assert (SECRET in done.text) == gets_password


def test_explain_does_not_call_the_unread_file_a_profile(shop: ImportProject):
    shop.import_files({**DECOUPLE, **BUILD})
    assert "for the profile" not in shop.fw("project explain SECRET_KEY").unwrapped
