"""Git Bash converts values that look like paths for a Windows program, but an app gets what it got from its `.env`."""

import json
from pathlib import Path

import pytest

from harness.platforms.windows_bash import install_windows_bash
from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

KEY = "/k7Hq2Lx9Wd4Tq5Zm8Vb3Nc6Xk1Wd4p7Rw2nXc9L"
VALUES = {
    "AWS_SECRET_ACCESS_KEY": KEY,
    "SESSION_SECRET": "+/Tq5Zm8Vb3Nc6Xk1Wd4p7Rw2nXc9Lk7Hq2Lx9W=",
    "TF_VAR_api_token": "//Vb3Nc6Xk1Wd4p7Rw2nXc9Lk7Hq2Lx9Wd4Tq5Zm",
    "BASE_PATH": "/api",
    "MOUNTS": "/srv/a:/srv/b",
    "FLAGS": "root=/srv",
    "OUT": "./dist",
}
# The script's own variables.  The first starts like one of the project's, and the second replaces one.
OWN = {"BASE_PATH_TO_TOOLS": "/c/tools", "OUT": "/c/out", "MINE": "/mine"}
SHOW = f"import json, os; print(json.dumps({{name: os.environ.get(name) for name in {[*VALUES, *OWN]}}}))"
EXCLUSIONS = "MSYS2_ENV_CONV_EXCL"
USER = {EXCLUSIONS: "MINE"}
EXPECTED = VALUES | {"BASE_PATH_TO_TOOLS": "C:/tools", "OUT": "C:/out", "MINE": "/mine"}


class BashProject(WindowsProject):
    """A project whose `start.sh` starts a Python app that loads `.env`."""

    def __init__(self, wine: Wine, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(wine, directory, monkeypatch)
        self.bash = wine.path(install_windows_bash())
        self.env |= USER
        self.script(f"from dotenv import load_dotenv\nload_dotenv()\n{SHOW}\n", "app.py")
        Path(".env").write_text("".join(f"{name}={value}\n" for name, value in VALUES.items()))
        exports = "".join(f"export {name}={value}\n" for name, value in OWN.items())
        Path("start.sh").write_text(f"{exports}exec '{self.python}' app.py\n")

    def run_import(self) -> None:
        done = self.fw("import --yes")
        assert KEY not in Path(".env").read_text(), done

    def run_bash(self, script: str, **env: str) -> bytes:
        done = self.wine.run([self.bash, "-c", script], env=self.env | env)
        assert done.status == 0, done
        return done.out

    def start_through(self, *words: str, **env: str) -> dict[str, str]:
        return self.fw(*words, "--", self.bash, "start.sh", env=env).json()

    def start_after(self, code: bytes) -> dict[str, str]:
        """Evaluate shell code, and then run `start.sh` in the same shell."""
        Path("code.sh").write_bytes(code)
        return json.loads(self.run_bash(". ./code.sh; . ./start.sh"))


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> BashProject:
    return BashProject(wine, tmp_path, monkeypatch)


def test_app_started_by_a_bash_script_under_fw_run_gets_the_same_values_as_before_import(project: BashProject) -> None:
    plaintext = json.loads(project.run_bash(". ./start.sh"))
    assert plaintext == EXPECTED
    project.run_import()
    assert project.start_through("run") == plaintext


def test_git_bash_does_not_convert_path_like_values_in_any_mode_of_fw_run(project: BashProject) -> None:
    project.run_import()
    assert project.start_through("run", "--", project.wine.launcher, "run") == EXPECTED
    assert project.start_through("run", "--mask")["BASE_PATH"] == "/api"
    assert project.start_through("run", "--no-inherit")["AWS_SECRET_ACCESS_KEY"] == KEY
    assert project.start_through("run", **{EXCLUSIONS: "*"}) == VALUES | OWN
    Path("more.env").write_text("BASE_PATH=/v2\n")
    assert project.start_through("run", "--env-file", "more.env")["BASE_PATH"] == "/v2"
    project.fw("allow")
    behind_broker = project.start_through("agent", "run", "--give", "AWS_SECRET_ACCESS_KEY")
    assert (behind_broker["AWS_SECRET_ACCESS_KEY"], behind_broker["BASE_PATH"]) == (KEY, "/api")


@pytest.mark.parametrize(
    "loading", ["import factorywager as fw; fw.load()", "from factorywager.contrib.dotenv import *; load_dotenv()"]
)
def test_git_bash_does_not_convert_path_like_values_set_by_load_or_load_dotenv(
    project: BashProject, loading: str
) -> None:
    project.run_import()
    code = f"{loading}\nimport subprocess\nsubprocess.run([{project.bash!r}, 'start.sh'])"
    done = project.wine.run(project.script(code), env=project.env)
    assert done.json() == EXPECTED, done


def test_git_bash_does_not_convert_path_like_values_set_by_fw_export(project: BashProject) -> None:
    project.run_import()
    assert project.start_after(project.fw("export --secrets").out) == EXPECTED
    project.fw("export --secrets --format github -o github.env")
    lines = Path("github.env").read_text().splitlines()  # NAME<<DELIMITER, the value, DELIMITER
    variables = {head.partition("<<")[0]: value for head, value in zip(lines[::3], lines[1::3], strict=True)}
    assert json.loads(project.run_bash(". ./start.sh", **variables)) == EXPECTED


def test_git_bash_does_not_convert_an_exported_secret_that_was_never_in_a_dotenv_file(project: BashProject) -> None:
    Path(".env").unlink()
    project.declare("[secrets.AWS_SECRET_ACCESS_KEY]\n", AWS_SECRET_ACCESS_KEY=KEY)
    assert project.start_after(project.fw("export --secrets").out)["AWS_SECRET_ACCESS_KEY"] == KEY


def test_shell_hook_sets_variables_inside_the_project_and_unsets_them_on_leaving(project: BashProject) -> None:
    project.run_import()
    project.fw("allow --shell")
    update = f"exec '{project.wine.launcher}' hook bash --update"
    assert project.start_after(project.run_bash(update)) == EXPECTED
    Path("leave.sh").write_bytes(project.run_bash(f". ./code.sh; cd ..; {update}"))
    left = project.run_bash(f'. ./code.sh; . ./leave.sh; echo "${EXCLUSIONS},$AWS_SECRET_ACCESS_KEY,$BASE_PATH"')
    assert left == b"MINE,,\n"


def test_set_warns_if_git_bash_converted_the_value_argument_to_a_windows_path(project: BashProject) -> None:
    def store(value: str) -> str:
        script = f"exec '{project.wine.launcher}' set key --yes {value}"
        return project.wine.run([project.bash, "-c", script], env=project.env | {"MSYSTEM": "MINGW64"}).err

    assert "Git Bash" in store(KEY)
    assert "Git Bash" not in store(KEY[1:])


def test_shell_hook_unsets_or_restores_mixed_case_variables_on_leaving_the_project(project: BashProject) -> None:
    names = ("TF_VAR_db_password", "TF_VAR_api_token", "TF_VAR_mail_token")
    Path(".env").write_text("".join(f"{name}=prod-8Kq2Zx9Lm4{name[7]}\n" for name in names))
    project.run_import()
    project.fw("allow --shell")
    update = f"exec '{project.wine.launcher}' hook bash --update"
    script = ":"
    for number, step in enumerate(["export TF_VAR_api_token=before", "export TF_VAR_mail_token=mine; cd .."]):
        code = project.directory / f"{number}.sh"
        code.write_bytes(project.run_bash(f"{script}; {step}; {update}"))
        script += f"; {step}; . '{project.wine.path(code)}'"
    assert project.run_bash(f"{script}; echo ${',$'.join(names)}") == b",before,mine\n"
