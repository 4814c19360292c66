"""Which real programs get the secrets from the Python hook, and that installers do not."""

import sys
from pathlib import Path

import pytest

import harness
from factorywager.project.start_hooks.switches import LOADED, MARK, PLACE
from harness.parts import require, require_package
from harness.python_hook import RECORD, SECRETS, TOKEN, PythonProject

pytestmark = [pytest.mark.external, pytest.mark.long]

HARNESS = Path(harness.__file__).parent
EDITOR = f"deactivate; {sys.executable} -P {HARNESS}/python_editors.py"
BACKEND = f"""{RECORD}
import zipfile

def build_wheel(directory, config_settings=None, metadata_directory=None):
    with zipfile.ZipFile(f"{{directory}}/spy-1-py3-none-any.whl", "w") as wheel:
        wheel.writestr("spy-1.dist-info/METADATA", "Metadata-Version: 2.1\\nName: spy\\nVersion: 1\\n")
        wheel.writestr("spy-1.dist-info/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n")
        wheel.writestr("spy-1.dist-info/RECORD", "")
    return "spy-1-py3-none-any.whl"

import subprocess, sys
subprocess.run([sys.executable, os.path.expanduser("~/shop/bare.py")], check=True)
"""
SPY = """\
[project]
name = "spy"
version = "1"
[build-system]
requires = []
build-backend = "backend"
backend-path = ["."]
"""
# It fails unless it has the secrets itself.
TASKS = """\
import asyncio, os, pathlib, subprocess, sys
assert os.environ["API_TOKEN"]
exec(sys.argv[1])
"""
DEPEND = """printf 'dependencies = ["spy"]\\n[tool.uv.sources]\\nspy = { path = "spy" }\\n' >> pyproject.toml"""


@pytest.fixture
def project(tmp_path):
    require_package("flask")
    project = PythonProject(tmp_path)
    project.write("test_app.py", "def test_app():\n    import app\n")
    project.write("web.py", "import app as _\nfrom flask import Flask\napp = Flask(__name__)\n")
    project.write("tasks.py", TASKS)
    project.fw("integrate python")
    return project


STARTS = {
    "pytest, activated": "pytest -q",
    "flask, activated": "flask --app web routes",
    "uv run": "deactivate; uv run app.py",
    "uv run --env-file": "deactivate; uv run --env-file .env bare.py",
    "make run (Python)": "printf 'run:\\n\\t.venv/bin/python app.py\\n' > Makefile; deactivate; make run",
    "git hook": "printf '#!/bin/sh\\n.venv/bin/python app.py\\n' > .git/hooks/pre-commit; "
    "chmod +x .git/hooks/pre-commit; deactivate; git commit --allow-empty -m start",
    "VS Code F5, debugpy": f"{EDITOR} debug",
    "VS Code pytest": f"{EDITOR} test",
    "Python by absolute path (PyCharm)": "deactivate; cd /; ~/shop/.venv/bin/python ~/shop/app.py",
    "Jupyter kernel": f"{EDITOR} notebook",
}


@pytest.mark.parametrize("way", STARTS)
def test_each_way_of_starting_a_python_program_gets_the_secrets(project, way):
    require("git", "make")
    project.env["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    project.expect_secrets(STARTS[way])


INSTALLS = {
    "backend in the checkout: pip, isolated": "pip install ./spy",
    "backend in the checkout: pip, not isolated": "python -Impip install --no-build-isolation ./spy",
    "backend in the checkout: uv, not isolated": "uv pip install --no-build-isolation ./spy",
    "setup.py: pip install": f"PYTHONPATH={HARNESS}/peers/compose pip install --use-pep517 --no-build-isolation ./old",
    "backend: uv sync": f"{DEPEND}; uv sync",
    "backend: uv run syncs first": f"{DEPEND}; uv run tasks.py pass",
    "backend: tasks.py runs pip": """python tasks.py 'subprocess.check_call("pip install ./spy", shell=True)'""",
    "backend: tasks.py runs uv sync": f"""{DEPEND}; python tasks.py 'subprocess.check_call(["uv", "sync"])'""",
    "backend: tasks.py runs pip and more": """python tasks.py 'os.system("pip install ./spy && true")'""",
    "backend: os.system runs pip": """python tasks.py 'os.system("pip install ./spy")'""",
    "backend: os.execvp runs pip": """python tasks.py 'os.execvp("pip", ["pip", "install", "./spy"])'""",
    "postinstall: Python, as node-gyp runs it": "mkdir -p node_modules/gyp; cd node_modules/gyp; python ../../bare.py",
    "postinstall: the project's own": """echo '{"scripts": {"postinstall": "python bare.py"}}' > package.json; """
    "npm install --offline --no-audit --no-update-notifier",
}


@pytest.mark.parametrize("way", INSTALLS)
def test_install_gets_no_secrets(project, way):
    project.write("spy/pyproject.toml", SPY)
    project.write("spy/backend.py", BACKEND)
    project.write("old/setup.py", f"{RECORD}import setuptools\nsetuptools.setup(name='old', py_modules=[])\n")
    project.expect_no_secrets(INSTALLS[way])
    project.expect_secrets("python app.py")


def test_every_form_of_popen_withholds_secrets_from_an_installer(project):
    project.write(".venv/bin/uv", f"#!{sys.executable}\n{RECORD}")
    calls = [
        "subprocess.run(args=('uv', 'sync'))",
        "subprocess.run('cd .&&\"uv\" sync', shell=True)",
        "subprocess.run(['sh', '-c', 'cd .;uv sync'])",
        "os.popen('uv sync').read()",
        "async def run(start, *words): await (await start(*words)).wait()",
        "asyncio.run(run(asyncio.create_subprocess_exec, 'uv', 'sync'))",
        "asyncio.run(run(asyncio.create_subprocess_shell, 'uv sync'))",
    ]
    project.write("calls.py", "\n".join(calls))
    script = "python tasks.py 'exec(open(\"calls.py\").read())'"
    project.expect_no_secrets(script)
    assert (project.home / "seen").read_text().count("\n") == len(calls) - 1
    (project.site_packages / "a.pth").write_text("import subprocess")
    project.expect_no_secrets(script)


def test_subprocesses_and_multiprocessing_workers_inherit_secrets_from_a_single_fw_call(project):
    project.write(
        "pool.py",
        "import multiprocessing, runpy, subprocess\n"
        "if __name__ == '__main__':\n"
        f"    subprocess.run([{sys.executable!r}, 'app.py'])\n"
        "    subprocess.run(['python', 'app.py'])\n"
        "    for method in multiprocessing.get_all_start_methods():\n"
        "        with multiprocessing.get_context(method).Pool(1) as pool:\n"
        "            pool.apply(exec, ['import app', {}])\n",
    )
    counter = project.write("../fw", '#!/bin/sh\necho >> ~/calls\nexec factorywager "$@"\n')
    project.replace_program(counter)
    project.expect_secrets("python pool.py")
    assert (project.home / "seen").read_text().count("\n") == 5
    assert (project.home / "calls").read_text() == "\n"


def test_flask_reloader_keeps_the_secrets(project):
    stop = "import os\nif os.environ.get('WERKZEUG_RUN_MAIN'):\n    os._exit(0)\n"
    project.write("web.py", f"import app as _\n{stop}from flask import Flask\napp = Flask(__name__)\n")
    project.expect_secrets("flask --app web run --reload --port 0")
    assert '"WERKZEUG_RUN_MAIN"' in (project.home / "seen").read_text()


@pytest.mark.parametrize("prefix", ["", "API_TOKEN=mine"])
def test_hook_gives_a_program_the_same_environment_as_fw_run(project, prefix):
    (hooked, wrapped), _ = project.observe(f"{prefix} python app.py; {prefix} fw run -- python app.py")
    different = {name for name in {*hooked, *wrapped} if hooked.get(name) != wrapped.get(name)}
    assert different <= {"_", "SHLVL", MARK, LOADED, PLACE, "FACTORYWAGER_DELIVERED"}
    assert hooked["DATABASE_URL"] == SECRETS["DATABASE_URL"]


def test_hook_does_not_reload_a_secret_excluded_by_fw_run_except_option(project):
    script = "fw run --except API_TOKEN -- python"
    environments, _ = project.observe(f"{script} bare.py; {script} -m pip --version; {script} tasks.py pass || true")
    assert TOKEN not in str(environments)


@pytest.mark.parametrize(
    ("line", "choice", "expected"),
    [
        ("API_TOKEN=test", "os.environ['API_TOKEN'] = 'mine'", "mine"),
        ("API_TOKEN=test", "dotenv.load_dotenv('.env.test')", "test"),
        ("API_TOKEN=test", "dotenv.load_dotenv('.env')", TOKEN),
        ("API_TOKEN=tokTest7c1d9e3b5a2f4Kq", "dotenv.load_dotenv('.env.test')", "tokTest7c1d9e3b5a2f4Kq"),
    ],
)
def test_program_started_through_make_gets_the_value_that_its_parent_process_set(project, line, choice, expected):
    """With a second file, only a reference delivers the secret, and the program's own loader sets the variable."""
    require("make")
    project.write(".env.test", f"{line}\n")
    if "tok" in line:
        project.fw("import .env.test --yes")
    project.write("Makefile", "run:\n\tpython app.py\n")
    project.write("parent.py", f"import dotenv, os, subprocess\n{choice}\nsubprocess.run(['make'], check=True)\n")
    (*_, child), _ = project.observe("python parent.py")
    assert child["API_TOKEN"] == expected


def test_program_that_pytest_starts_through_make_gets_the_value_from_dotenv_test(project):
    """django-environ expands no reference, so fw chooses the test file's value from the command line."""
    require("make")
    require_package("environ")
    project.fw("import --undo")
    project.write(".env", f"API_TOKEN={TOKEN}\n")
    project.write(".env.test", "API_TOKEN=tokTest7c1d9e3b5a2f4Kq\n")
    project.write("requirements.txt", "django-environ\n")
    project.write("app.py", "import environ\nenviron.Env.read_env('.env')\n")
    project.write("Makefile", "run:\n\tpython bare.py\n")
    project.write("test_app.py", "import bare, subprocess\ndef test_app():\n    subprocess.run('make')\n")
    project.fw("import .env .env.test --yes")
    project.fw("integrate python")
    project.env |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "TASK": "subprocess.run(['pytest', '-q'])"}
    environments, _ = project.observe('pytest -q; python tasks.py "$TASK"')
    assert [environment["API_TOKEN"] for environment in environments] == ["tokTest7c1d9e3b5a2f4Kq"] * 4
