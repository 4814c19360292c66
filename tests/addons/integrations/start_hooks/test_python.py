"""`fw integrate python`: which environment it changes, its undo, and that Python starts whatever goes wrong."""

import json
import os
import re
import shutil
import stat
import sys
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from factorywager.addons.integrations.start_hooks import python
from factorywager.addons.integrations.start_hooks.python import _build_files, check_hook
from factorywager.errors import PlatformError
from factorywager.project.start_hooks import python_hooks
from factorywager.project.start_hooks.python_hooks import PythonHook
from harness.conda import install_programs
from harness.python_hook import PASSWORD, RECORD, TOKEN, PythonProject, create_environment
from project.start_hooks.hook_files import plant_python_hook

pytestmark = pytest.mark.external

HOOKS = ".local/share/factorywager/start-hooks"


@pytest.fixture
def project(tmp_path):
    return PythonProject(tmp_path)


@pytest.fixture
def hooked(project):
    project.fw("integrate python")
    return project


def read_files(*folders):
    return {path: path.read_bytes() for folder in folders for path in folder.rglob("*") if path.is_file()}


def list_states(project):
    rows = project.fw("integrate --list --json").json()
    return [(row["integrated"], row["startable"]) for row in rows if row["tool"] == "python"]


def clone(project, name):
    """Copy the checkout, without its environment, to a folder that is not set up."""
    return shutil.copytree(project.root, project.home / name, ignore=shutil.ignore_patterns(".venv"))


@pytest.mark.long
@pytest.mark.smoke
def test_dry_run_install_and_undo_change_only_the_environment(project):
    before = read_files(project.root)
    planned = project.fw("integrate python --dry-run --json").json()
    assert read_files(project.root, project.home / HOOKS) == before
    assert list_states(project) == [(False, True)]
    assert project.fw("integrate python --json").json() == planned | {"dry_run": False}
    assert "already set up" in project.fw("integrate python").err
    assert list_states(project) == [(True, True)]
    assert "Would turn off" in project.fw("integrate python --undo --dry-run").err
    assert project.expect_secrets("python app.py") == ""
    project.fw("integrate python --undo")
    assert read_files(project.root, project.home / HOOKS) == before
    assert project.expect_no_secrets("python app.py") == ""
    assert "is not set up" in project.fw("integrate python --undo").err


@pytest.mark.parametrize(("field", "flag"), [("st_flags", stat.UF_HIDDEN), ("st_file_attributes", 2)])
def test_install_hook_fails_if_the_hook_files_have_the_os_hidden_flag(tmp_path, monkeypatch, field, flag):
    """It imitates the flags of macOS and Windows."""
    hook = plant_python_hook(tmp_path / ".venv", tmp_path)
    monkeypatch.setattr(python, "current", Mock())
    monkeypatch.setattr(python, "_describe_environment", lambda _: ([3, 13], hook.site_packages))
    with monkeypatch.context() as patch:
        patch.setattr(python_hooks, "os", Mock(wraps=os, path=os.path, stat=lambda _: SimpleNamespace(**{field: flag})))
        assert not hook.has_files
        with pytest.raises(PlatformError, match="hidden"):
            python.install_hook(Mock(), [hook.environment])
    assert hook.has_files


@pytest.mark.long
@pytest.mark.parametrize("version", ["python310", "python315"])
def test_the_hook_works_on_the_oldest_and_newest_python(tmp_path, version):
    project = PythonProject(tmp_path, install_programs(version) / "python")
    project.fw("integrate python")
    assert project.expect_secrets("python -W error app.py; python -m app") == ""
    project.write(".venv/bin/uv", f"#!{sys.executable}\n{RECORD}")
    project.write("tasks.py", "import os, subprocess\nos.environ['API_TOKEN']\nsubprocess.run(['uv', 'sync'])")
    assert project.expect_no_secrets("python -W error tasks.py") == ""
    if version == "python315":  # it can read what later versions need, and then skips the .pth file
        start_file = project.site_packages / "factorywager_start.start"
        assert not start_file.exists()
        hook = PythonHook(str(project.root / ".venv"), str(project.site_packages), "", ())
        start_file.write_bytes(_build_files(hook, [3, 18])[str(start_file)])
        assert project.expect_secrets("python app.py") == ""
    project.fw("integrate python --undo")
    assert not list(project.site_packages.rglob("factorywager*"))


@pytest.mark.parametrize(
    ("place", "message"),
    [("/usr", "not a virtual environment"), (sys.prefix, "fw itself"), (".venv .venv", "only one")],
    ids=["system", "own", "two"],
)
def test_integrate_python_rejects_the_system_python_fws_own_venv_and_multiple_venvs(project, place, message):
    done = project.fw(f"integrate python --dry-run {place}", status=2)
    assert message in done.err


@pytest.mark.long
def test_the_active_environment_is_used_only_if_the_project_has_no_venv(project):
    site_packages = create_environment(project.home / "other")
    active = {"VIRTUAL_ENV": str(project.home / "other")}
    assert str(project.site_packages) in project.fw("integrate python --dry-run", env=active).text
    shutil.rmtree(project.root / ".venv")
    assert "no virtual environment" in project.fw("integrate python", status=2).err
    assert str(site_packages) in project.fw("integrate python", env=active).text
    project.fw("integrate python --undo")
    assert not list(site_packages.rglob("factorywager*"))


@pytest.mark.long
@pytest.mark.smoke
def test_a_conda_environment_is_accepted_but_not_base(project):
    conda = project.home / "conda"
    shutil.rmtree(project.root / ".venv")
    (conda / "conda-meta").mkdir(parents=True)
    (conda / "bin").mkdir()
    (conda / "bin/python").symlink_to(Path(sys.executable).resolve())
    assert (
        "keeps its packages elsewhere"
        in project.fw("integrate python --dry-run", env={"CONDA_PREFIX": str(conda)}, status=17).err
    )
    (conda / "condabin").mkdir()
    assert (
        "no virtual environment"
        in project.fw("integrate python --dry-run", env={"CONDA_PREFIX": str(conda)}, status=2).err
    )
    real = install_programs("python310").parent
    assert str(real) in project.fw("integrate python --dry-run", env={"CONDA_PREFIX": str(real)}).text


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize("was_on", [False, True])
def test_integrate_python_fails_if_the_interpreter_does_not_run_the_pth_file(project, was_on):
    if was_on:
        project.fw("integrate python")
    project.python.unlink()
    project.write(
        ".venv/bin/python", f'#!/bin/sh\n[ "$2" = -B ] || rm -f {project.site_packages}/fac*.pth\nexec "$0"3 "$@"\n'
    )
    (project.root / ".venv/bin/python3").unlink()
    (project.root / ".venv/bin/python3").symlink_to(Path(sys.executable).resolve())
    done = project.fw("integrate python", status=17)
    assert "does not run factorywager_start.pth" in done.err
    assert list_states(project) == [(was_on, not was_on)]


@pytest.mark.long
@pytest.mark.smoke
def test_rerunning_integrate_python_repairs_a_deleted_or_damaged_hook(hooked):
    environment = hooked.root / ".venv"
    assert check_hook(str(environment)) is None
    shutil.rmtree(environment)
    assert check_hook(str(environment))
    create_environment(environment)
    assert "does not run" in check_hook(str(environment))
    assert list_states(hooked) == [(True, False)]
    hooked.fw("integrate python")
    (hooked.site_packages / "factorywager_start.py").write_text("def start(): pass")
    (record,) = (hooked.home / HOOKS).glob("python-*")
    record.write_text("1\0damaged")
    hooked.fw("integrate python")
    hooked.expect_secrets("python app.py")


@pytest.mark.long
def test_hook_in_a_shared_venv_silently_loads_no_secrets_in_a_project_that_is_not_integrated(hooked):
    other = clone(hooked, "other")
    (other / "test_app.py").write_text("def test_app():\n    import app\n")
    hooked.env["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    assert hooked.expect_no_secrets("cd ~/other; python app.py; pytest -q") == ""
    hooked.directory = other
    hooked.fw("integrate python ../shop/.venv")
    hooked.expect_secrets("python app.py; cd ~/shop; python app.py")
    hooked.fw("integrate python --undo")
    assert hooked.expect_no_secrets("python app.py") == ""
    hooked.expect_secrets("cd ~/shop; python app.py")


@pytest.mark.long
def test_hook_loads_no_secrets_for_inline_code_installs_or_scripts_outside_the_project(hooked):
    hooked.write("../bare.py", RECORD)
    clone(hooked, "tool").rename(hooked.root / "tool")
    hooked.write("setup.py", "import os\nos.system('python app.py')")
    hooked.write("../extension/printEnvVariables.py", RECORD)
    scripts = [
        "python -c 'import app'",
        "python - < bare.py",
        """python -c 'import os; os.system("python app.py")'""",
        "python ~/extension/printEnvVariables.py",
        "npm_lifecycle_event=pnpm:devPreinstall python app.py; PIP_BUILD_TRACKER=/tmp python app.py",
        "python setup.py",
        "cd tool; python ~/bare.py",
        "cd; python bare.py; python -m bare",
        "mkdir gone; cd gone; rmdir ../gone; python ~/bare.py",
    ]
    assert hooked.expect_no_secrets("\n".join(scripts)) == ""


@pytest.mark.long
def test_the_hook_works_from_a_subfolder_with_the_manifest_in_pyproject(project):
    manifest = project.root / "factorywager.toml"
    tables = re.sub(r"(?m)^(\[+)", r"\1tool.factorywager.", manifest.read_text())
    project.write("pyproject.toml", (project.root / "pyproject.toml").read_text() + tables)
    manifest.unlink()
    project.directory = project.write("src/empty", "").parent
    project.fw("integrate python")
    project.expect_secrets("python ../app.py")


@pytest.mark.long
@pytest.mark.smoke
def test_dry_run_or_failed_integrate_python_does_not_authorize_a_new_clone(hooked):
    hooked.directory = clone(hooked, "other")
    hooked.fw("integrate python --dry-run ../shop/.venv", env={"FACTORYWAGER_BROKER_ENV": "1"}, status=4)
    hooked.fw("integrate python --dry-run ../shop/.venv")
    manifest = hooked.directory / "factorywager.toml"
    before = manifest.read_text()
    manifest.write_text(before.replace("[project]", '[project]\nmembers = ["app"]'))
    hooked.write("../other/app/factorywager.toml", '[project]\nname = "app"\nservice = "com.example.other"\n')
    hooked.fw("integrate python ../shop/.venv", status=4)
    manifest.write_text(before)
    hooked.fw("run --changes -- python app.py", status=1)
    hooked.fw("integrate python ../shop/.venv")
    hooked.directory = hooked.root
    assert list_states(hooked) == [(True, True)]


@pytest.mark.long
@pytest.mark.smoke
def test_integrate_python_undo_for_one_venv_keeps_the_hook_in_another_venv(hooked):
    other = create_environment(hooked.home / "other")
    hooked.fw("integrate python ../other")
    hooked.fw("integrate python --undo ../missing", status=2)
    hooked.fw("integrate python --undo .venv")
    assert not list(hooked.site_packages.glob("factorywager*"))
    assert [path.stat().st_mode & 0o777 for path in other.glob("factorywager*")] == [0o644] * 2


def test_python_before_3_10_is_rejected(project):
    project.python.unlink()
    project.write(".venv/bin/python", f"#!/bin/sh\necho '{json.dumps([[3, 9], str(project.site_packages)])}'\n")
    project.fw("integrate python", status=17)
    assert not list(project.site_packages.glob("factorywager*"))


def test_integrate_python_fails_if_the_manifests_service_has_changed(project):
    manifest = project.root / "factorywager.toml"
    manifest.write_text(re.sub(r'(?m)^service = ".*"', 'service = "com.example.other"', manifest.read_text()))
    done = project.fw("integrate python", status=4)
    assert "com.example.other" in done.err
    assert not list(project.site_packages.glob("factorywager*"))


@pytest.mark.long
def test_variable_overridden_by_a_program_reaches_its_child_through_make_or_tox(hooked):
    hooked.write("Makefile", "test:\n\tpython app.py\n")
    hooked.write("test.sh", "#!/bin/sh\nexec python tox\n")
    hooked.write("tox", "import os\nos.system('python app.py')")
    hooked.write(
        "tasks.py",
        "import os, subprocess\n"
        "for command in ('make', './test.sh'):\n"
        "    subprocess.run(command, env={**os.environ, 'DATABASE_URL': 'sqlite://'}, check=True)\n",
    )
    environments, _ = hooked.observe("python tasks.py")
    assert [(each["DATABASE_URL"], each["API_TOKEN"]) for each in environments] == [("sqlite://", TOKEN)] * 2


@pytest.mark.long
@pytest.mark.smoke
def test_hook_suggests_fw_setup_after_the_checkout_moves_and_undo_still_works(hooked):
    hooked.directory = hooked.root.rename(hooked.home / "moved")
    done = hooked.start(".venv/bin/python", "bare.py")
    assert done.status == 0
    assert "fw setup" in done.err
    hooked.fw("integrate python --undo")
    assert not list(hooked.directory.rglob("factorywager_start*"))


def test_undo_needs_no_manifest(hooked):
    (hooked.root / "factorywager.toml").unlink()
    hooked.fw("integrate python --undo")
    assert hooked.expect_no_secrets("python app.py") == ""


@pytest.mark.long
def test_the_hook_warns_once_if_fw_is_uninstalled_unless_its_data_is_gone_too(hooked):
    hooked.replace_program(hooked.home / "uninstalled")
    assert hooked.expect_no_secrets("python app.py").count("no longer exists") == 1
    assert list_states(hooked) == [(True, False)]
    shutil.rmtree(hooked.home / HOOKS)
    assert hooked.expect_no_secrets("python app.py") == ""


@pytest.mark.long
def test_missing_secret_shows_the_error_and_the_program_starts_with_the_others(hooked):
    hooked.fw("delete --yes API_TOKEN")
    (environment,), errors = hooked.observe("python app.py")
    assert environment["DB_PASSWORD"] == PASSWORD
    assert not environment.get("API_TOKEN")
    assert "API_TOKEN" in errors
    assert "fw setup API_TOKEN" in errors


@pytest.mark.long
@pytest.mark.parametrize(
    ("script", "message"),
    [
        ("#!/bin/sh\nexec sleep 1000\n", "did not answer"),
        (f"#!/bin/sh\nprintf 'API_TOKEN={TOKEN}\\0'; echo broken >&2; exit 1\n", "broken"),
        ("#!/gone/python\n", "cannot run"),
        ("#!/bin/sh\nprintf '=\\0'\n", "the start hook failed"),
    ],
    ids=["hangs", "fails", "has no interpreter", "answers nonsense"],
)
def test_python_starts_with_a_broken_fw(hooked, script, message):
    if "sleep" in script:
        module = hooked.site_packages / "factorywager_start.py"
        module.write_text(module.read_text().replace("TIMEOUT = 30", "TIMEOUT = 0"))
    hooked.replace_program(hooked.write("../fw", script))
    errors = hooked.expect_no_secrets("python app.py")
    assert errors.count(message) == 1
    assert "Traceback" not in errors


@pytest.mark.long
def test_the_hook_keeps_stdin_and_works_with_closed_streams_or_ignored_sigchld(hooked):
    hooked.write("cat.py", "print(input())")
    assert hooked.activate("echo text | python cat.py").out == b"text\n"
    hooked.expect_secrets("python app.py >&-; python app.py <&-; python app.py <&- >&- 2>&-")
    hooked.expect_secrets("trap '' CHLD; exec python app.py")


@pytest.mark.long
@pytest.mark.parametrize("folder", ["~", "~/shop"])
def test_hook_imports_nothing_heavy(project, folder):
    project.write("../modules.py", "import sys\nprint(*sys.modules)")
    script = f"cd {folder}; python ~/modules.py"
    before = set(project.activate(script).out.split())
    project.fw("integrate python")
    added = set(project.activate(script).out.split()) - before
    assert added - {b"select"} == {b"factorywager_start"}


@pytest.mark.long
def test_hook_is_installed_once_even_if_site_packages_is_processed_twice(hooked):
    hooked.write(
        "finders.py", f"import site, sys\nsite.addsitedir({str(hooked.site_packages)!r})\nprint(sys.meta_path)"
    )
    assert hooked.activate("python finders.py").out.count(b"ChildGuard") == 1
