"""Installations where the default Python is older than the package requires."""

import os
import re
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest
import yaml

from harness.release import ROOT, commit_all, copy_project
from harness.requirements import PROJECT

MINIMUM = PROJECT["requires-python"].removeprefix(">=")
SYSTEM_PYTHON = "/usr/bin/python3"
ADVICE = f"uv python install {MINIMUM}"


def run(*argv, cwd=ROOT, **variables):
    # The older Python must not write its bytecode into the packages that it borrows.
    env = {**os.environ, "PYTHONDONTWRITEBYTECODE": "1", **variables}
    return subprocess.run(argv, cwd=cwd, env=env, capture_output=True, text=True, timeout=280, check=False)


def read_page(name):
    return (ROOT / "docs" / name).read_text("utf-8")


def load_example(page, containing):
    (block,) = (block for block in re.findall(r"(?ms)^```yaml\n(.*?)^```", read_page(page)) if containing in block)
    return yaml.safe_load(block)


@pytest.fixture
def older(tmp_path):
    """The system's Python, with this environment's pip, hatchling, pipx and pre-commit."""
    pytest.importorskip("hatchling")
    check = f"import sys; assert (3, 11) <= sys.version_info < ({MINIMUM.replace('.', ', ')})"
    if not shutil.which(SYSTEM_PYTHON) or run(SYSTEM_PYTHON, "-c", check).returncode:
        pytest.skip(f"needs an older {SYSTEM_PYTHON}, as Debian 12 has")
    environment = tmp_path / "older"
    run(SYSTEM_PYTHON, "-m", "venv", "--without-pip", environment).check_returncode()
    (packages,) = environment.glob("lib/*/site-packages")
    (packages / "borrowed.pth").write_text(sysconfig.get_path("purelib"))
    return environment / "bin/python"


@pytest.mark.external
def test_pip_stops_under_an_older_python_and_says_how_to_get_a_newer_one(older):
    done = run(older, "-m", "pip", "install", "-q", "--dry-run", "--no-index", "--no-build-isolation", "-e", ".")
    assert done.returncode == 1
    assert ADVICE in done.stderr
    assert "Traceback" not in done.stderr

    from pipx.requires_python import rejected_constraint  # after which pipx tries another Python

    assert rejected_constraint(done.stderr) == PROJECT["requires-python"]


@pytest.mark.external
@pytest.mark.parametrize(
    ("is_older", "variables", "stops"),
    [
        pytest.param(True, ["PIP_REQ_TRACKER"], True, id="pip before 22.1"),
        pytest.param(True, ["PIP_BUILD_TRACKER", "PIP_IGNORE_REQUIRES_PYTHON"], False, id="pip under Wine"),
        pytest.param(True, [], False, id="uv build"),
        pytest.param(False, ["PIP_BUILD_TRACKER"], False, id="pip with the required Python"),
    ],
)
def test_the_build_stops_only_where_pip_would_reject_its_result(older, is_older, variables, stops):
    done = run(older if is_older else sys.executable, "hatch_build.py", **dict.fromkeys(variables, "1"))
    assert (done.returncode != 0, ADVICE in done.stderr) == (stops, stops), done.stderr


def test_every_pre_commit_hook_names_the_required_python():
    hooks = yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_text())
    assert {hook.get("language_version") for hook in hooks} == {f"python{MINIMUM}"}


def test_every_pipx_command_of_the_manual_and_the_client_names_a_python():
    paths = [ROOT / "README.md", ROOT / "src/factorywager/cli/daemon/client.c", *(ROOT / "docs").rglob("*.md")]
    text = "\n".join(path.read_text("utf-8") for path in paths)
    commands = re.findall(r"pipx (?:re)?install [^`\n]+", text)
    assert commands
    assert [line for line in commands if not re.search(rf'--python (python{MINIMUM}|"\$PYTHON")', line)] == []


def test_the_github_example_installs_fw_with_its_own_python_and_leaves_the_jobs_alone():
    steps = load_example("start/ci.md", "jobs:")["jobs"]["test"]["steps"]
    (setup,) = (step for step in steps if step.get("uses", "").startswith("actions/setup-python@"))
    assert setup["with"] == {"python-version": MINIMUM, "update-environment": False}

    install = steps[steps.index(setup) + 1]
    assert install["env"] == {"PYTHON": "${{ steps." + setup["id"] + ".outputs.python-path }}"}
    assert install["run"].startswith('pipx install --python "$PYTHON" ')


def test_the_gitlab_example_has_an_image_with_the_required_python():
    assert load_example("start/ci.md", "before_script:")["default"]["image"] == f"python:{MINIMUM}"


@pytest.mark.long
@pytest.mark.release
def test_pre_commit_under_an_older_python_installs_and_runs_the_manuals_hooks(older, tmp_path):
    clone, shop = copy_project(tmp_path / "clone"), tmp_path / "shop"
    shutil.copy(ROOT / ".pre-commit-hooks.yaml", clone)
    config = load_example("reference/scanning.md", "repos:")
    config["repos"][0] |= {"repo": str(clone), "rev": commit_all(clone)}
    shop.mkdir()
    (shop / ".pre-commit-config.yaml").write_text(yaml.safe_dump(config))
    commit_all(shop)

    path = os.pathsep.join([os.defpath, str(Path(sys.base_prefix, "bin"))])
    done = run(older, "-m", "pre_commit", "run", cwd=shop, PATH=path, FACTORYWAGER_READY="0")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "Passed" in done.stdout
