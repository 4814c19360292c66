"""The data folder on Windows survives the Microsoft Store's Python and an administrator's terminal.

Wine has neither packages nor elevation, so both are mocks in ``sitecustomize``; cmd.exe and the vault are real.
"""

import shutil
from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine
from harness.runner import Result

pytestmark = pytest.mark.long  # Windows starts slowly

COPY = "Packages/PythonSoftwareFoundation.Python.{}_qbz5n2kfra8p0/LocalCache/Local/factorywager"
# As Microsoft documents it: the private copy is opened first, and a new folder is created there.
STORE_PYTHON = f"""
import sys
if os.environ.get('MOCK_STORE'):
    sys.base_prefix = r'C:\\Program Files\\WindowsApps\\PythonSoftwareFoundation.Python.3.13_3.13.0.0_x64'
    real = os.path.join(os.environ['LOCALAPPDATA'], 'factorywager')
    copy = os.path.join(os.environ['LOCALAPPDATA'], {COPY.format("3.13")!r})
    def redirect(call):
        def redirected(path, **options):
            return call(copy if path == real and (os.path.isdir(copy) or not os.path.isdir(real)) else path, **options)
        return redirected
    os.path.realpath, os.path.exists = redirect(os.path.realpath), redirect(os.path.exists)
"""
# python/cpython#157876: a folder that an elevated process makes with this mode admits only elevated processes.
ELEVATION = """
import sys
record = os.path.join(os.environ['LOCALAPPDATA'], 'locked')
locked = open(record).read().splitlines() if os.path.exists(record) else []
def check_access(event, arguments):
    if os.environ.get('MOCK_ELEVATED'):
        if event == 'os.mkdir' and arguments[1] == 0o700:
            with open(record, 'a') as file: print(arguments[0], file=file)
    elif event in ('open', 'os.listdir', 'os.scandir') and str(arguments[0]).startswith(tuple(locked)):
        raise PermissionError(13, 'Access is denied')
sys.addaudithook(check_access)
"""


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsProject:
    directory = tmp_path / "R&D 100% %OS%"  # cmd.exe must take it as it is
    directory.mkdir()
    project = WindowsProject(wine, directory, monkeypatch)
    shutil.rmtree(project.local / "factorywager")
    with (directory / "sitecustomize.py").open("a") as file:
        file.write(STORE_PYTHON + ELEVATION)
    project.env["FACTORYWAGER_STORE"] = "vault"
    return project


def _store(project: WindowsProject, value: str, version: str | None = None, **env: str) -> Path:
    """Store a value; with a version, leave it where an earlier release under that Python had it."""
    folder = project.local / (COPY.format(version) if version else "factorywager")
    draft = {"FACTORYWAGER_HOME": project.wine.path(project.directory / "draft")} if version else {}
    project.fw("set token", stdin=value, env=draft | env)
    if version:
        folder.parent.mkdir(parents=True)
        (project.directory / "draft").rename(folder)
        shutil.rmtree(project.local / "factorywager", ignore_errors=True)
    return folder


def test_vault_created_by_microsoft_store_python_survives_uninstalling_that_python(project: WindowsProject) -> None:
    _store(project, "made-up-new", MOCK_STORE="1")
    shutil.rmtree(project.local / "Packages", ignore_errors=True)
    assert project.fw("get -n token") == Result(0, b"made-up-new", "")


@pytest.mark.parametrize("python", ["", "1"], ids=["other-python", "store-python"])
def test_concurrent_processes_move_the_vault_out_of_microsoft_store_pythons_private_folder(
    project: WindowsProject, python: str
) -> None:
    copy = _store(project, "made-up-old", "3.13")
    driver = "for run in [start(stdout=PIPE, stderr=STDOUT) for _ in range(3)]: print(run.communicate()[0].decode())"
    assert project.drive(driver, "get", "-n", "token", MOCK_STORE=python).split() == ["made-up-old"] * 3
    assert copy.exists() is False
    assert (project.local / "factorywager/vault.header").exists() is True


def test_get_warns_and_keeps_both_vaults_if_microsoft_store_python_has_its_own(project: WindowsProject) -> None:
    copy = _store(project, "made-up-private", "3.13")
    copy.rename(project.directory / "aside")
    real = _store(project, "made-up-real")
    (project.directory / "aside").rename(copy)
    for python, value in [("1", b"made-up-private"), ("", b"made-up-real")]:
        done = project.fw("get -n token", env={"MOCK_STORE": python})
        assert (done.out, done.err.count("when that Python is uninstalled")) == (value, 1), done
    real.rename(project.directory / "renamed")  # as the warning advises
    assert project.fw("get -n token", env={"MOCK_STORE": "1"}) == Result(0, b"made-up-private", "")


def test_vault_copy_selected_by_factorywager_home_is_not_moved(project: WindowsProject) -> None:
    copy = _store(project, "made-up-old", "3.13")
    code = "from factorywager.model.home import state_directory; state_directory(); start().wait()"
    assert project.drive(code, "get", "-n", "token", FACTORYWAGER_HOME=project.wine.path(copy)) == "made-up-old"


@pytest.mark.parametrize("folder", ["AppData/Local/factorywager", "factorywager"], ids=["usual", "release-1.6"])
def test_the_vault_opens_without_localappdata(project: WindowsProject, folder: str) -> None:
    profile = project.directory / "ada"
    (profile / "AppData/Local").mkdir(parents=True)
    _store(project, "made-up-old").rename(profile / folder)
    with project.directory.with_name("sitecustomize.py").open("a") as file:
        file.write(f"del os.environ['LOCALAPPDATA']; os.environ['USERPROFILE'] = {project.wine.path(profile)!r}\n")
    assert project.fw("get -n token") == Result(0, b"made-up-old", "")


def test_secret_stored_from_an_elevated_terminal_stays_readable(project: WindowsProject) -> None:
    real = _store(project, "made-up-elevated", MOCK_ELEVATED="1")
    assert project.fw("get -n token") == Result(0, b"made-up-elevated", "")
    assert real.stat().st_mode & 0o007 == 0  # Wine keeps the access list as a mode


def test_access_denied_error_suggests_an_icacls_command(project: WindowsProject) -> None:
    real = project.wine.path(_store(project, "made-up-elevated"))
    (project.local / "locked").write_text(real)
    done = project.fw("get token", status=4)
    assert f'run `icacls "{real}" /grant "*S-1-5-21-' in done.err, done
