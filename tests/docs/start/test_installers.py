"""A release from `.ci/release`, installed with pip, pipx and uv outside the checkout, follows the README."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import NamedTuple

import pytest

from factorywager import __version__
from harness.parts import node_home
from harness.process import eventually
from harness.ready_client import servers
from harness.release import ROOT, commit_all, copy_project
from harness.requirements import PROJECT
from harness.runner import git

from . import projects
from .readme import Machine, check_demo, check_import_run_and_undo, check_library_example

pytestmark = [pytest.mark.long, pytest.mark.release, pytest.mark.timeout(1800), pytest.mark.xdist_group("release")]

INSTALLERS = ("pip", "pipx", "uv")
CACHES = {"HOME": str(Path.home())}  # of uv and Zig; each test gets another HOME
TOOLS = Path(sys.executable).parent
PREFIX = f"factorywager-{__version__}"
PURE = f"{PREFIX}-py3-none-any.whl"
NATIVE = f"{PREFIX}-py3-none-manylinux_2_28_{{}}.whl"


class Release(NamedTuple):
    clone: Path
    commit: str
    dist: Path
    dependencies: Path

    def locate(self, source: str) -> str:
        """What an installer is given. The native wheel is not named: the installer must choose it."""
        return {"native": "factorywager", "pure": str(self.dist / PURE), "git": f"git+{self.clone.as_uri()}"}[source]


def _run(*argv: str | Path, env: dict[str, str] | None = None, cwd: Path | None = None) -> str:
    done = subprocess.run(argv, env=env, cwd=cwd, input="", capture_output=True, text=True, timeout=900, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def release(tmp_path_factory: pytest.TempPathFactory) -> Release:
    directory = tmp_path_factory.mktemp("release")
    clone = copy_project(directory / "clone")
    made = Release(clone, commit_all(clone), directory / "dist", directory / "dependencies")
    _run(clone / ".ci/release", sys.executable, made.dist, env=os.environ | CACHES)
    locks = ("-r", ROOT / "requirements/quick.txt", "-r", ROOT / "requirements/pip.txt")  # with hatchling
    _run(
        sys.executable, "-m", "pip", "download", "-q", "--no-deps", "--require-hashes", *locks, "-d", made.dependencies
    )
    return made


class Installation:
    """What one installer puts into ``directory``, without an index.

    Attributes:
        programs: the folder that the user has on PATH.
        environment: the virtual environment.
    """

    def __init__(self, installer: str, release: Release, directory: Path) -> None:
        self._installer, self._release, self._directory = installer, release, directory
        self.environment = directory / "venvs/factorywager"
        self.programs = self.environment / "bin" if installer == "pip" else directory / "bin"
        folders = (str(release.dist), str(release.dependencies))
        self._env = {
            "HOME": str(directory),
            "PATH": os.defpath,
            "PIP_CONFIG_FILE": os.devnull,
            "PIP_NO_INDEX": "1",
            "PIP_FIND_LINKS": " ".join(folders),
            "PIP_DISABLE_PIP_VERSION_CHECK": "1",
            "PIP_COMPILE": "0",  # most modules are never imported here
            "PIPX_HOME": str(directory),
            "PIPX_BIN_DIR": str(self.programs),
            "PIPX_SHARED_LIBS": str(release.dist.with_name("pipx-shared")),
            "PIPX_DEFAULT_BACKEND": "pip",
            "UV_NO_CONFIG": "1",
            "UV_OFFLINE": "1",
            "UV_FIND_LINKS": ",".join(folders),
            "UV_PYTHON": sys.executable,
            "UV_TOOL_DIR": str(self.environment.parent),
            "UV_TOOL_BIN_DIR": str(self.programs),
        }
        directory.mkdir()
        if installer == "pip":
            self.run(sys.executable, "-m", "venv", "--without-pip", self.environment)

    def run(self, *argv: str | Path) -> str:
        return _run(*argv, env=self._env, cwd=self._directory)

    def install(self, source: str, *, replacing: bool = False) -> None:
        """Install from a source, and check that all commands are there and belong to that build."""
        *command, force = {
            "pip": (TOOLS / "pip", "--python", self.environment / "bin/python", "install", "--force-reinstall"),
            "pipx": (TOOLS / "pipx", "install", "--force"),
            "uv": (TOOLS / "uv", "tool", "install", "--no-index", "--reinstall"),
        }[self._installer]
        self.run(*command, *[force] * replacing, self._release.locate(source))
        is_native = source != "pure"
        assert [name for name in PROJECT["scripts"] if not os.access(self.programs / name, os.X_OK)] == []
        assert os.path.lexists(self.programs / "factorywager-plain") == is_native
        for name in ("fw", "factorywager"):
            assert (self.programs / name).read_bytes().startswith(b"\x7fELF") == is_native
            self.check_version(source, self.programs / name)
        assert __version__ in self.run(self.programs / "docker-credential-factorywager", "version")

    def check_version(self, source: str, *program: str | Path) -> None:
        document = json.loads(self.run(*program, "version", "--json"))
        found = (document["commit"], document["modified"], document["native_client"])
        assert found == (self._release.commit, False, source != "pure")


@pytest.fixture
def runtime(tmp_path: Path) -> Iterator[Path]:
    """XDG_RUNTIME_DIR, whose daemons end with the test."""
    directory = tmp_path / "run"
    directory.mkdir(mode=0o700)
    yield directory
    eventually(lambda: not _kill_daemons(directory), "the end of the daemons")


def _kill_daemons(runtime: Path) -> bool:
    """Return whether there were any. One that is still starting would write into the folder that is being removed."""
    has_killed = False
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # it has ended
            if b"\0serve\0" + os.fsencode(runtime) + b"/" in (process / "cmdline").read_bytes():
                os.kill(int(process.name), 9)
                has_killed = True
    return has_killed


@pytest.mark.settings("bash")
@pytest.mark.parametrize("source", ["native", "pure", "git"])
@pytest.mark.parametrize("installer", INSTALLERS)
def test_readme_steps_work_after_installing_with_each_installer_from_each_source(
    installer: str, source: str, release: Release, machine: Machine, runtime: Path, tmp_path: Path
) -> None:
    installation = Installation(installer, release, tmp_path / "installed")
    installation.install(source)
    home = tmp_path / "ada"
    # Not the tests' own folder of programs, which has another `fw`.
    for program in (installation.environment / "bin/python", node_home() / "bin/npm", node_home() / "bin/node"):
        projects.write_program(home, program.name, f'exec "{program}" "$@"')
    path = f"{installation.programs}:{home}/bin:{os.defpath}"
    machine = partial(machine, PATH=path, PYTHONPATH="", XDG_RUNTIME_DIR=str(runtime))
    check_import_run_and_undo(machine, tmp_path)
    check_demo(machine)
    check_library_example(machine, tmp_path)

    shell = machine("ada")
    get = "fw get --service com.example.deploy api-token"
    login = r"printf 'protocol=https\nhost=git.example.com\n{}' | git-credential-factorywager {}"
    assert shell.type(login.format(r"username=ada\npassword=made-up\n", "store")).status == 0
    if source == "pure":
        assert not servers(runtime)
    else:  # once the plain program cannot start, only the daemon can answer
        eventually(lambda: shell.type(get).status == 0 and servers(runtime), "a daemon")
        plain = installation.environment / "bin/factorywager-plain"
        plain.chmod(0o644)
        assert shell.type(f"FACTORYWAGER_READY=0 {get}").status == 126
    assert shell.type(get).text == "example-token\n"
    assert "password=made-up\n" in shell.type(login.format("", "get")).text

    if source != "git":
        installation.install("native" if source == "pure" else "pure", replacing=True)
        assert shell.type(get).text == "example-token\n"


@pytest.mark.parametrize("source", ["native", "pure"])
@pytest.mark.parametrize("installer", ["pipx", "uv"])
def test_a_wheel_runs_without_being_installed(installer: str, source: str, release: Release, tmp_path: Path) -> None:
    runner = (TOOLS / "pipx", "run", "--spec") if installer == "pipx" else (TOOLS / "uvx", "--no-index", "--from")
    Installation(installer, release, tmp_path / "run").check_version(source, *runner, release.locate(source), "fw")


@pytest.mark.parametrize(
    ("system", "wheel"),
    [
        ("manylinux_2_28_x86_64", NATIVE.format("x86_64")),
        ("manylinux_2_28_aarch64", NATIVE.format("aarch64")),
        *((each, PURE) for each in ("manylinux2014_x86_64", "musllinux_1_2_x86_64", "macosx_14_0_arm64", "win_amd64")),
    ],
)
def test_pip_selects_the_native_or_pure_python_wheel_according_to_the_platform(
    system: str, wheel: str, release: Release, tmp_path: Path
) -> None:
    options = ("--no-index", "--no-deps", "--only-binary", ":all:", "--platform", system, "--find-links", release.dist)
    _run(sys.executable, "-m", "pip", "download", *options, "-d", tmp_path, "factorywager")
    assert [path.name for path in tmp_path.iterdir()] == [wheel]


def test_a_release_is_complete_and_reproducible(release: Release, tmp_path: Path) -> None:
    names = {f"{PREFIX}.tar.gz", PURE, NATIVE.format("x86_64"), NATIVE.format("aarch64")}
    assert {path.name for path in release.dist.iterdir()} == names
    bill = release.dist.with_suffix(".cdx.json").read_text()
    assert {"factorywager", "cryptography", "textual"} <= {each["name"] for each in json.loads(bill)["components"]}
    git(tmp_path, "clone -q", release.clone, "clone")
    _run(tmp_path / "clone/.ci/release", sys.executable, tmp_path / "dist", env=os.environ | CACHES)
    assert [
        name for name in names if (release.dist / name).read_bytes() != (tmp_path / "dist" / name).read_bytes()
    ] == []
    assert (tmp_path / "dist.cdx.json").read_text() == bill
