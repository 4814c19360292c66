"""The GitHub workflow's own commands, run where they can run without GitHub."""

import os
import re
import shutil
import subprocess
import sys
import venv
from collections.abc import Iterator
from importlib.metadata import packages_distributions
from pathlib import Path

import pytest
from packaging.utils import canonicalize_name

from harness.parts import node_home, require_from_conda
from harness.platforms.wine import Wine
from harness.plugin.crashes import shared
from harness.workflow import (
    JOBS,
    PATIENCE,
    ROOT,
    Runner,
    create_macos_runner,
    create_windows_runner,
    list_steps,
    run_journey,
)

pytestmark = [pytest.mark.external, pytest.mark.timeout(PATIENCE + 60)]

JOURNEY, CONFORMANCE, STORE_TESTS = "Follow the README", "Run the conformance suite", "Test Credential Manager"

# In the Darwin-like Python or under Wine.
EMULATED = {
    "macos": ("Check the store", JOURNEY, "Read with the second Python", CONFORMANCE),
    "windows": ("Check the store", JOURNEY, CONFORMANCE, STORE_TESTS),
}
# With Linux's Python, because a virtual environment that they create would not be Darwin-like.
ON_LINUX = {"macos": ("Install the test packages", "Download the wheels", "Try the demo", "Install the command")}
_AS_ON_MACOS = "has the commands of the macOS job's step"
_IN_A_CLONE = "tests/platforms/test_quick_tests.py runs them in a clone"
NOT_RUN = {
    "linux": {
        "Allow user namespaces, for bubblewrap": "changes a setting of Ubuntu's kernel",
        "Run .ci/run on Debian": "needs a Docker engine, and runs these tests",
    },
    "macos": {
        "Run the quick tests": _IN_A_CLONE,
        "Create a keychain": "needs Apple's `security`; the mock starts with an unlocked default keychain",
        "Install a second Python": "needs Homebrew; .ci/run uses .ci/install in the same way",
    },
    "windows": {
        "Run the quick tests": _IN_A_CLONE,
        "Install the test packages": _AS_ON_MACOS,
        "Download the wheels": _AS_ON_MACOS,
        "Install the command": _AS_ON_MACOS,
        "Install python-keyring, which the tests compare with": "Wine's Python has it already",
        "Try the demo": "needs PowerShell for Windows; tests/docs/start/test_readme.py types its commands into cmd.exe",
        "Follow the README in Windows PowerShell 5.1": "needs Windows; the script types the same into pwsh",
    },
}
_TEST_PATH = r"tests/\S+"
SYSTEM_STORES = {"macos": "keychain", "windows": "credential manager"}


def _join_commands(job: str) -> str:
    return "\n".join(step["run"] for step in list_steps(job).values())


@pytest.fixture(scope="module")
def wine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Wine]:
    wine = Wine(tmp_path_factory.mktemp("wine")).start()
    shared.append(wine)
    yield wine
    shared.remove(wine)
    wine.stop()


@pytest.fixture
def runner(job: str, tmp_path: Path, request: pytest.FixtureRequest) -> Runner:
    if job == "macos":
        return create_macos_runner(request.getfixturevalue("darwin_like"), tmp_path)
    return create_windows_runner(request.getfixturevalue("wine"), tmp_path)


@pytest.mark.parametrize("job", JOBS)
def test_every_workflow_step_is_tested_or_has_a_skip_reason(job: str) -> None:
    listed = [*EMULATED.get(job, ()), *ON_LINUX.get(job, ()), *NOT_RUN[job]]
    assert sorted(listed) == sorted(step.get("name", step["run"]) for step in JOBS[job]["steps"] if "run" in step)
    for name, reason in NOT_RUN[job].items():
        if reason == _AS_ON_MACOS:
            assert list_steps(job)[name] == list_steps("macos")[name]


@pytest.mark.parametrize("job", EMULATED)
def test_a_job_installs_what_its_test_files_import(job: str) -> None:
    """The emulations have more packages than the job."""
    commands = _join_commands(job)
    locks = "\n".join((ROOT / lock).read_text() for lock in re.findall(r"pip install .* -r (\S+)", commands))
    installed = {"factorywager", *re.findall(r"^([\w.-]+)==", locks, re.M)}
    expand = ["bash", "-c", f"find {' '.join(re.findall(_TEST_PATH, commands))} -name '*.py'"]
    files = subprocess.run(expand, cwd=ROOT, capture_output=True, text=True, timeout=60, check=True).stdout.split()
    assert files
    source = "".join((ROOT / file).read_text() for file in files)
    distributions = packages_distributions()
    for module in set(re.findall(r"^ *(?:import|from) (\w+)", source, re.M)) & distributions.keys():
        assert installed & set(map(canonicalize_name, distributions[module])), module


def test_actionlint_accepts_the_workflows() -> None:
    argv = [require_from_conda("actionlint"), "-shellcheck=", *(ROOT / ".github/workflows").iterdir()]
    done = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.long
@pytest.mark.parametrize(
    ("job", "step"),
    [
        pytest.param(job, step, marks=[pytest.mark.release] if step in (JOURNEY, CONFORMANCE, STORE_TESTS) else [])
        for job, steps in EMULATED.items()
        for step in steps
        if (job, step) not in {("macos", JOURNEY), ("macos", "Read with the second Python")}  # the next test runs both
    ],
)
def test_workflow_step_passes_in_the_emulated_runner(runner: Runner, step: str) -> None:
    runner.run_step(step)


@pytest.mark.long
@pytest.mark.release
@pytest.mark.parametrize("job", ["macos"])
def test_macos_job_step_that_reads_with_a_second_python_passes_after_the_readme_steps(runner: Runner) -> None:
    runner.run_step(JOURNEY)
    runner.run_step("Read with the second Python")


@pytest.mark.long
@pytest.mark.parametrize("job", EMULATED)
def test_ci_job_collects_conformance_tests_for_the_real_os_store_rather_than_a_mock(runner: Runner, job: str) -> None:
    options = f"{runner.env.get('PYTEST_ADDOPTS', '')} --collect-only"
    suite = runner.run_step(CONFORMANCE, PYTEST_ADDOPTS=f"{options} -v")
    assert suite.count(f"[{SYSTEM_STORES[job]}") > 140
    assert "over the double" not in suite
    if job == "windows":
        assert "credential_manager/test_calls.py" in runner.run_step(STORE_TESTS, PYTEST_ADDOPTS=options)


@pytest.mark.long
@pytest.mark.parametrize("job", ["macos"])
def test_ci_conformance_step_fails_if_its_tests_are_skipped(runner: Runner, tmp_path: Path) -> None:
    (tmp_path / "skip_all.py").write_text("import pytest\ndef pytest_runtest_setup(): pytest.skip('no store')\n")
    options = f"{runner.env['PYTEST_ADDOPTS']} -x -p skip_all"
    with pytest.raises(AssertionError, match="in CI nothing may be"):
        runner.run_step(CONFORMANCE, PYTEST_ADDOPTS=options, PYTHONPATH=str(tmp_path))


@pytest.mark.long
@pytest.mark.release
def test_the_installation_steps_pass_on_linux(tmp_path: Path) -> None:
    clone, programs = tmp_path / "clone", tmp_path / "python/bin"
    for folder in ("src", "docs/man", "requirements"):
        shutil.copytree(ROOT / folder, clone / folder, ignore=shutil.ignore_patterns("__pycache__"))
    for file in ("pyproject.toml", "hatch_build.py", "README.md", "LICENSE"):
        shutil.copy(ROOT / file, clone)
    venv.create(programs.parent, symlinks=True, with_pip=True)
    env = {**os.environ, "PATH": f"{programs}:{os.defpath}", "GITHUB_PATH": str(tmp_path / "path")}
    values = {"github.workspace": str(clone), "steps.python.outputs.python-path": str(programs / "python")}
    runner = Runner("macos", env, clone, expressions=values)
    for step in ON_LINUX["macos"]:
        runner.run_step(step)
    installed = Path((tmp_path / "path").read_text().strip())
    assert (installed / "fw").exists()
    path = f"{installed}:{node_home()}/bin:{os.defpath}"
    done = run_journey("bash", {"HOME": str(tmp_path), "PATH": path})
    assert done.returncode == 0, done.stdout


@pytest.mark.long
@pytest.mark.release
@pytest.mark.parametrize(
    ("job", "platform"), [("macos", "aarch64-apple-darwin"), ("windows", "x86_64-pc-windows-msvc")]
)
def test_the_locked_packages_have_wheels_for_the_runner(job: str, platform: str, tmp_path: Path) -> None:
    locks = set(re.findall(r"requirements/\w+\.txt", _join_commands(job)))
    assert locks
    install = [sys.executable, "-m", "uv", "pip", "install", "--dry-run", "--require-hashes", "--only-binary", ":all:"]
    (python,) = (step["with"]["python-version"] for step in JOBS[job]["steps"] if step.get("id") == "python")
    target = ["--target", tmp_path, "--python-platform", platform, "--python-version", python]
    for lock in locks:
        done = subprocess.run([*install, *target, "-r", ROOT / lock], capture_output=True, text=True, timeout=300)
        assert done.returncode == 0, done.stderr
