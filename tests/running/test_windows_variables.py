"""Variables arrive unchanged on a mock of Windows. platforms/wine has these scenarios with the real programs."""

import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock, call, patch

import pytest

from factorywager.blocking import load
from factorywager.model.msys import EXCLUSIONS
from factorywager.system import windows_environment
from harness.in_process import fw

from . import windows_variables

pytestmark = [pytest.mark.external, pytest.mark.posix("a mock of Windows")]

VALUE = "example-9f8Qz7Lk2Xw4"
DOTENV = f"TF_VAR_db_password={VALUE}\nTF_VAR_region=us\nTF_VAR_zone=a\n"


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def windows() -> Iterator[None]:
    with patch.dict(os.environ), pytest.MonkeyPatch.context() as monkeypatch:
        windows_variables.mock_windows_variables(monkeypatch.setattr)
        yield


def import_dotenv(text: str) -> None:
    Path(".env").write_text(text)
    fw("import --yes")
    assert VALUE not in Path(".env").read_text()


def read_variables(*argv: str, **env: str) -> dict[str, str]:
    """Run a command with `env` as its last argument, and return the variables that it prints."""
    done = subprocess.run([*argv, "env"], env=os.environ | env, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stderr
    return dict(line.split("=", 1) for line in done.stdout.splitlines() if "=" in line)


def read_variables_under_run(**env: str) -> dict[str, str]:
    return read_variables(sys.executable, windows_variables.__file__, "run", "--", **env)


def read_variables_after(script: str) -> dict[str, str]:
    return read_variables("bash", "-c", f"{script}\n$0")


def select_terraform(variables: dict[str, str]) -> dict[str, str]:
    return {name: value for name, value in variables.items() if name.startswith("TF_")}


def test_run_keeps_the_case_of_imported_and_inherited_names() -> None:
    import_dotenv(DOTENV)
    variables = read_variables_under_run(TF_VAR_region="eu")
    assert select_terraform(variables) == {"TF_VAR_db_password": VALUE, "TF_VAR_region": "eu", "TF_VAR_zone": "a"}


def test_run_excludes_only_the_projects_values_from_git_bashs_path_conversion() -> None:
    import_dotenv(f"SESSION_SECRET=/{VALUE}\nBASE_PATH=/api\nOUT=./dist\n")
    variables = read_variables_under_run(TOOLS="/c/tools", **{EXCLUSIONS: "MINE"})
    exclusions = set(variables[EXCLUSIONS].split(";"))
    assert exclusions >= {"MINE", "SESSION_SECRET=", "BASE_PATH="}
    assert exclusions & {"TOOLS=", "OUT="} == set()


@pytest.mark.usefixtures("windows")
def test_load_keeps_the_callers_mixed_case_variable() -> None:
    import_dotenv(DOTENV)
    os.environ.update(TF_VAR_region="eu")
    load()
    assert select_terraform(dict(os.environ)) == {
        "TF_VAR_DB_PASSWORD": VALUE,
        "TF_VAR_REGION": "eu",
        "TF_VAR_ZONE": "a",
    }


@pytest.mark.usefixtures("windows")
def test_load_restores_the_case_of_a_name_for_child_processes(monkeypatch: pytest.MonkeyPatch) -> None:
    import_dotenv(f"TF_VAR_db_password={VALUE}\n")
    system = Mock(environ=os.environ)
    monkeypatch.setattr(windows_environment, "os", system)
    load()
    assert system.mock_calls[:2] == [call.unsetenv("TF_VAR_db_password"), call.putenv("TF_VAR_db_password", VALUE)]


@pytest.mark.usefixtures("windows")
def test_shell_hook_unsets_or_restores_mixed_case_variables_on_leaving_the_project() -> None:
    import_dotenv("".join(f"TF_VAR_{name}={VALUE}{name}\n" for name in ("db_password", "api_token", "mail_token")))
    fw("allow --shell")
    script = "export TF_VAR_api_token=before\n"
    script += fw("hook bash --update", env=read_variables_after(script)).text
    assert read_variables_after(script)["TF_VAR_api_token"] == f"{VALUE}api_token"

    os.chdir("..")
    script += "\nexport TF_VAR_mail_token=mine\n"
    script += fw("hook bash --update", env=read_variables_after(script)).text
    variables = read_variables_after(script)
    assert select_terraform(variables) == {"TF_VAR_api_token": "before", "TF_VAR_mail_token": "mine"}
