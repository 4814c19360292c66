"""A value that was changed above a launcher reaches the program below it, as it did with plaintext files."""

from __future__ import annotations

import re

import pytest

from harness.python_hook import create_environment

from .node_user import PASSWORD, PEERS, TOKEN, NodeUser, format_package, write_files

pytestmark = [pytest.mark.external, pytest.mark.long]

DEVELOPMENT = f"postgres://shop:{PASSWORD}@localhost/shop"
_TEMPLATE = "postgres://shop:${DB_PASSWORD}@localhost/shop"
_SCRIPTS = {
    "node": "node child.js",
    "python": "python child.py",
    "run": "fw run -- node child.js",
    "twice": "node parent.js '' 'npm run node'",
}
_FILES = {
    ".gitignore": "node_modules\n.venv\n.env\n",
    ".env": f"API_TOKEN={TOKEN}\nDB_PASSWORD={PASSWORD}\nDATABASE_URL={_TEMPLATE}\n",
    ".env.test": f"DB_PASSWORD={PASSWORD}\nDATABASE_URL={_TEMPLATE}_test\n",
    "package.json": format_package(
        "shop",
        dependencies={"dotenv": "*", "dotenv-expand": "*"},
        scripts=_SCRIPTS | {f"pre{name}": 'env >> "$HOME/launchers"' for name in _SCRIPTS},
    ),
    "pyproject.toml": '[project]\nname = "shop"\nversion = "1"\nrequires-python = ">=3.10"\n',
    "requirements.txt": "python-dotenv\n",
    "load.js": """module.exports = (path) =>
      require("dotenv-expand").expand(require("dotenv").config({ path, quiet: true }));""",
    "parent.js": """if (process.argv[2]) require("./load")(process.argv[2]);
      require("child_process").execSync(process.argv[3], { stdio: "inherit" });""",
    "child.js": """require("./load")(".env");
      require("fs").appendFileSync(`${process.env.HOME}/report`,
        `${process.env.DATABASE_URL} ${process.env.API_TOKEN}\\n`);""",
    "parent.py": "import dotenv, subprocess, sys\nsys.argv[1] and dotenv.load_dotenv(sys.argv[1])\n"
    "subprocess.run(sys.argv[2], shell=True, check=True)\n",
    "child.py": "import dotenv, os\ndotenv.load_dotenv()\nwith open(os.path.expanduser('~/report'), 'a') as file:\n"
    "    print(os.environ['DATABASE_URL'], os.environ['API_TOKEN'], file=file)\n",
    "uv.sh": '#!/bin/sh\nenv >> "$HOME/launchers"\nexec uv run --no-sync "$@"\n',
    # A launcher that is a Python program.
    "tox": "import subprocess, sys\nsubprocess.run('env >> ~/launchers; python child.py', shell=True, check=True)\n",
    "replace.sh": '#!/bin/sh\nAPI_TOKEN="für tests" DATABASE_URL=sqlite:// "$@"\n',
    "cut.sh": '#!/bin/sh\nAPI_TOKEN="${API_TOKEN%?}" DATABASE_URL="${DATABASE_URL%/*}/other" "$@"\n',
}
_FILES |= {
    f"{name}-{to}.sh": f"#!/bin/sh\n./{name}.sh {line}\n"
    for name in ("replace", "cut")
    for to, line in (
        ("npm", "npm run node"),
        ("tox", "python tox"),
        ("again", "python parent.py '' './uv.sh child.py # uv'"),
    )
}
_LINES = {
    "Node, npm": "node parent.js .env.test 'npm run node'",
    "Node, npm, Python": "node parent.js .env.test 'npm run python'",
    "Node, npm, twice": "node parent.js .env.test 'npm run twice'",
    "Node, npm, fw run": "node parent.js .env.test 'npm run run'",
    "Python, uv": "python parent.py .env.test './uv.sh child.py # uv'",
    "Python, npm, Node": "python parent.py .env.test 'npm run node'",
    "unchanged": "python parent.py .env 'npm run node'",
    "a script replaces, npm": "node parent.js .env ./replace-npm.sh",
    "a script replaces, tox": "python parent.py .env ./replace-tox.sh",
    "a script replaces, Python, uv": "python parent.py .env ./replace-again.sh",
    "a script cuts, npm": "python parent.py .env ./cut-npm.sh",
    "a script cuts, tox": "node parent.js .env ./cut-tox.sh",
}


def create_project(tmp_path):
    user = NodeUser(tmp_path)
    user.directory = user.home / "shop"
    write_files(user.directory, _FILES)
    (user.directory / "node_modules").symlink_to(PEERS / "node_modules")
    create_environment(user.directory / ".venv")
    user.env |= {"PATH": f"{user.directory}/.venv/bin:{user.env['PATH']}", "UV_OFFLINE": "1", "UV_NO_CACHE": "1"}
    user.shell("git init -q")
    return user


@pytest.fixture(scope="module")
def twin(tmp_path_factory):
    return create_project(tmp_path_factory.mktemp("twin"))


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    user = create_project(tmp_path_factory.mktemp("changed"))
    for line in ("import --yes .env .env.test", "integrate node", "integrate python"):
        user.do(line)
    return user


def read_launchers(user):
    text = (user.home / "launchers").read_text()
    (user.home / "launchers").unlink()
    return text


@pytest.mark.parametrize("way", _LINES)
def test_program_gets_the_changed_value_and_its_launcher_does_not(user, twin, way):
    assert user.collect(_LINES[way]) == twin.collect(_LINES[way])
    launchers = read_launchers(user)
    assert PASSWORD not in launchers
    assert TOKEN[:-1] not in launchers
    assert ("API_TOKEN=${FW_SEALED_" in launchers) == ("script" in way)


@pytest.mark.parametrize("outer", ["run --except DB_PASSWORD", "run --only API_TOKEN", "agent run"])
def test_run_that_withholds_secrets_ignores_the_value_and_says_so(user, outer):
    done = user.type(f"python parent.py .env.test 'fw {outer} -- env'")
    assert done.status == 0, done.err
    assert "ignoring the value that an outer program gave DATABASE_URL" in done.err
    assert b"shop_test" not in done.out
    assert b"FW_SEALED_" not in done.out
    assert PASSWORD.encode() not in done.out


def test_damaged_value_is_not_replaced_by_the_development_one(user):
    sealed = re.search(r"DATABASE_URL=(.*)", user.type("python parent.py .env.test 'env # uv'").out.decode())[1]
    assert user.collect(f"DATABASE_URL='{sealed}2' python child.py") == f"{DEVELOPMENT}_test2 {TOKEN}"
    done = user.type(f"DATABASE_URL='{sealed[:-3]}}}' python child.py")
    assert "cannot decrypt the value of DATABASE_URL" in done.err
    assert "postgres" not in user.read_report()
