"""Real launchers, task runners and neighbouring projects give a program what they give its plaintext copy."""

import zipfile

import pytest

from addons.integrations.versions.copies import of_python
from harness.parts import require

from .node_user import PASSWORD, PEERS, TOKEN, NodeUser, format_package, write_files

pytestmark = [pytest.mark.external, pytest.mark.long]

_REPORT_PY = """import os
def main():
    with open(os.path.expanduser("~/report"), "a") as file:
        print(*map(os.getenv, ("API_TOKEN", "DB_PASSWORD", "GREETING")), file=file)
"""
_REPORT_JS = """const { API_TOKEN, DB_PASSWORD, GREETING, HOME } = process.env;
require("fs").appendFileSync(`${HOME}/report`, `${API_TOKEN} ${DB_PASSWORD} ${GREETING}\\n`);"""
_PYPROJECT = """[project]
name = "shop"
version = "1"
requires-python = ">=3.10"
[tool.poetry.scripts]
serve = "shop:main"
"""
# It loads .env if the first argument says so. The second one is Python that changes `env`.
_PARENT = """import dotenv, os, subprocess, sys
load, change, *words = sys.argv[1:]
load == "load" and dotenv.load_dotenv()
env = dict(os.environ)
exec(change)
subprocess.run(words, env=env, check=True)
"""
_FILES = {
    ".env": f"API_TOKEN={TOKEN}\nDB_PASSWORD={PASSWORD}\nGREETING=hello\n",
    "package.json": format_package("shop", dependencies={"dotenv": "*"}, scripts={"sync": "node bare.js"}),
    "pnpm-workspace.yaml": "verifyDepsBeforeRun: false\n",
    "pyproject.toml": _PYPROJECT,
    "requirements.txt": "python-dotenv\n",
    "Makefile": 'deploy:\n\techo "$$API_TOKEN" >> ~/report\n',
    "report.py": _REPORT_PY,
    "shop.py": "import dotenv\ndotenv.load_dotenv()\nfrom report import main\n__name__ == '__main__' and main()\n",
    "test_bare.py": "from report import main as test_report\n",
    "parent.py": _PARENT,
    "app.js": f'require("dotenv").config({{ quiet: true }});{_REPORT_JS}',
    "bare.js": _REPORT_JS,
    "parent.js": """const [cwd, ...words] = process.argv.slice(2);
      require("child_process").execFileSync(words[0], words.slice(1), { cwd, stdio: "inherit" });""",
}
_OTHER = {".env": "API_TOKEN=example-other-3d7f1b9e5a\nDB_PASSWORD=example-other-6c2e8a4d\nGREETING=hi\n"}
# With it, the password is behind a reference, which the loader expands.
_PRODUCTION = {".env.production": "DB_PASSWORD=example-production-1a5c9e3b\nGREETING=welcome\n", ".env.test": ""}
_ONLY_KEY = """'env = {key: env[key] for key in ("PATH", "HOME", "API_TOKEN", "UV_OFFLINE")}'"""
_LINES = {
    "a key for npx": f"python parent.py load {_ONLY_KEY} npx --yes --package ~/server.tgz server",
    "a key for uvx": f"python parent.py load {_ONLY_KEY} uvx --from ~/server-1-py3-none-any.whl server",
    "a sentence with make": """python parent.py load '' sh -c 'echo $API_TOKEN >> ~/report' x 'please make coffee'""",
    "dotenv run, make": "python -m dotenv run -- make -s deploy",
    "dotenv run, pytest": "python -m dotenv run -- python -m pytest -q test_bare.py",
    "a secret removed for tests": "python parent.py load '' env -u API_TOKEN python -m pytest -q test_bare.py",
    "a script named like a verb": "python parent.py load '' pnpm sync",
    "another project, Python": "node parent.js ../other .venv/bin/python shop.py",
    "another project from Python": "python parent.py '' 'os.chdir(\"../other\")' .venv/bin/python shop.py",
    "another project, Node": "node parent.js ../other node app.js",
    "uv run --with": "uv run --no-sync --with ~/server-1-py3-none-any.whl shop.py",
    "poetry run SCRIPT": '"$POETRY" run serve',
}


def pack_servers(user):
    """Create an MCP server's packages, which only report."""
    script = f"#!/usr/bin/env node\n{_REPORT_JS}"
    user.pack("server", {"package.json": format_package("server", bin="main.js"), "main.js": script})
    with zipfile.ZipFile(user.home / "server-1-py3-none-any.whl", "w") as wheel:
        wheel.writestr("server.py", _REPORT_PY)
        wheel.writestr("server-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: server\nVersion: 1\n")
        wheel.writestr("server-1.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr("server-1.dist-info/entry_points.txt", "[console_scripts]\nserver = server:main\n")
        wheel.writestr("server-1.dist-info/RECORD", "")


def create_projects(tmp_path, files, imports=""):
    require("make")
    user = NodeUser(tmp_path)
    for name, own in (("other", _OTHER), ("shop", files)):
        user.create_project(name, _FILES | own, imports=imports if name == "shop" else ".env" * bool(imports))
        (user.directory / "node_modules").symlink_to(PEERS / "node_modules")
    pack_servers(user)
    user.env |= {"POETRY": of_python("poetry", "newest", "poetry").words[0], "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    return user


@pytest.fixture(scope="module")
def plaintext(tmp_path_factory):
    return create_projects(tmp_path_factory.mktemp("plain"), {})


@pytest.fixture(scope="module", params=["comments", "references"])
def user(tmp_path_factory, request):
    files = {".env.test": "DB_PASSWORD=test\n"} if request.param == "references" else {}
    return create_projects(tmp_path_factory.mktemp("user"), files, ".env")


@pytest.mark.parametrize("way", _LINES)
def test_program_started_by_each_launcher_gets_the_same_values_as_without_fw(user, plaintext, way):
    done = user.type(_LINES[way])
    report = user.read_report()
    assert report == plaintext.collect(_LINES[way]), done.err
    assert "warning:" not in done.err, done.err
    assert "example-" in user.read_report()


@pytest.mark.parametrize("line", ["node app.js", "python shop.py"])
def test_program_gets_the_secrets_on_a_git_branch_that_predates_fw_import(tmp_path, plaintext, line):
    user = create_projects(tmp_path, {}, ".env")
    user.shell("git add -A; git commit -qm import; git switch -q old")
    assert user.collect(line) == plaintext.collect(line)


def test_hook_does_not_give_pytest_a_secret_that_dotenv_test_overrides(tmp_path):
    user = create_projects(tmp_path, {}, ".env")
    assert user.collect("python -m pytest -q test_bare.py") == f"{TOKEN} {PASSWORD} None"
    write_files(user.directory, {".env.test": "DB_PASSWORD=test\n"})
    assert user.collect("python -m pytest -q test_bare.py") == f"{TOKEN} None None"


@pytest.mark.parametrize("load", ["load", "skip"])
def test_profile_that_a_program_selects_for_its_child_applies(tmp_path, load):
    user = create_projects(tmp_path, _PRODUCTION, ".env .env.production")
    lines = (
        f"""python parent.py {load} 'env["FACTORYWAGER_PROFILE"] = "default,production"' {program}"""
        for program in ("python shop.py", "node app.js")
    )
    report = user.collect(*lines, f"python parent.py {load} '' fw run --profile default,production -- python shop.py")
    assert report.splitlines() == [f"{TOKEN} example-production-1a5c9e3b welcome"] * 3
