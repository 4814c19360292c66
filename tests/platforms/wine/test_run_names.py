"""Windows compares the names of variables without case, but keeps it: so does everything that starts a program."""

import json
from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

VALUE = "made-up-9f8Qz7Lk2Xw4"
# `nt.environ` has the names as the process got them
SHOW = "import json, nt; print(json.dumps({k: v for k, v in nt.environ.items() if k.upper().startswith('TF_')}))"


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsProject:
    return WindowsProject(wine, tmp_path, monkeypatch)


def test_inherited_declared_and_file_names_keep_their_case(project: WindowsProject) -> None:
    project.declare("[secrets.TF_VAR_db_password]\n", TF_VAR_db_password=VALUE)
    Path("more.env").write_text("TF_VAR_zone=${tf_var_REGION}-1\n")
    outer = {"TF_VAR_region": "eu", "TF_VAR_DB_PASSWORD": "outer", "TF_VAR_ZONE": "outer"}
    done = project.fw("run --mask --env-file more.env --", *project.script(SHOW), env=outer)
    assert done.json() == {
        "TF_VAR_region": "eu",
        "TF_VAR_zone": "eu-1",
        "TF_VAR_db_password": "[masked:TF_VAR_db_password]",
    }, done
    done = project.fw("run --except tf_var_DB_password --", *project.script(SHOW), env={"TF_VAR_db_password": "outer"})
    assert done.json() == {}, done


def test_run_rejects_two_declared_variables_that_differ_only_in_case(project: WindowsProject) -> None:
    project.declare("[secrets.Mode]\ndefault = 'a'\n[secrets.MODE]\ndefault = 'b'\n")
    done = project.fw("run --", *project.script("print('started')"), status=12)
    assert done.out == b"", done
    assert "are the same variable on Windows" in done.err, done


@pytest.mark.smoke
def test_imported_secrets_keep_their_case_under_run_and_load(project: WindowsProject) -> None:
    Path(".env").write_text(f"TF_VAR_db_password={VALUE}\nTF_VAR_region=us\nTF_VAR_zone=a\n")
    project.fw("import")
    assert VALUE not in Path(".env").read_text()
    expected = {"TF_VAR_db_password": VALUE, "TF_VAR_region": "eu", "TF_VAR_zone": "a"}
    done = project.fw("run --", *project.script(SHOW), env={"TF_VAR_region": "eu"})
    assert done.json() == expected, done
    code = "from factorywager.blocking import load; load(); Popen([sys.executable, 'program.py']).wait()"
    assert json.loads(project.drive(code, TF_VAR_region="eu")) == expected


def test_project_command_runner_preserves_the_case_of_env_variable_names(project: WindowsProject) -> None:
    """`ProjectCommandRunner` runs the commands of sources and leases; stores start theirs through the same `start`."""
    code = (
        "from factorywager.flow import Deadline\n"
        "from factorywager.flow.blocking import run\n"
        "from factorywager.system.programs import ProjectCommandRunner\n"
        "print(run(ProjectCommandRunner(os.getcwd(), os.environ, lambda: True).read_output(sys.argv[1:], "
        "Deadline(90))).decode())"
    )
    assert json.loads(project.drive(code, *project.script(SHOW), TF_VAR_region="eu")) == {"TF_VAR_region": "eu"}
