"""A value that was changed above a launcher reaches the program below it, as it did with plaintext files."""

import pytest

from .node_user import PASSWORD, PEERS, TOKEN, NodeUser, format_package

pytestmark = [pytest.mark.external, pytest.mark.long]

_TEMPLATE = "postgres://shop:${DB_PASSWORD}@localhost/shop"
_SCRIPTS = {
    "node": "node child.js",
    "python": "python child.py",
    "run": "fw run -- node child.js",
    "twice": "node parent.js '' 'npm run node'",
}
_FILES = {
    ".env": f"API_TOKEN={TOKEN}\nDB_PASSWORD={PASSWORD}\nDATABASE_URL={_TEMPLATE}\n",
    ".env.test": f"DB_PASSWORD={PASSWORD}\nDATABASE_URL={_TEMPLATE}_test\n",
    "package.json": format_package("shop", dependencies={"dotenv": "*", "dotenv-expand": "*"}, scripts=_SCRIPTS),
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
    # A launcher that is a Python program.
    "tox": "import subprocess, sys\nsubprocess.run('python child.py', shell=True, check=True)\n",
    "Makefile": 'show:\n\techo "$$DATABASE_URL" >> ~/report\n',
    "replace.sh": '#!/bin/sh\nAPI_TOKEN="für tests" DATABASE_URL=sqlite:// "$@"\n',
    "cut.sh": '#!/bin/sh\nAPI_TOKEN="${API_TOKEN%?}" DATABASE_URL="${DATABASE_URL%/*}/other" "$@"\n',
}
_FILES |= {
    f"{name}-{to}.sh": f"#!/bin/sh\n./{name}.sh {line}\n"
    for name in ("replace", "cut")
    for to, line in (
        ("npm", "npm run node"),
        ("tox", "python tox"),
        ("again", "python parent.py '' 'uv run --no-sync child.py'"),
    )
}
_LINES = {
    "Node, npm": "node parent.js .env.test 'npm run node'",
    "Node, npm, Python": "node parent.js .env.test 'npm run python'",
    "Node, npm, twice": "node parent.js .env.test 'npm run twice'",
    "Node, npm, fw run": "node parent.js .env.test 'npm run run'",
    "Python, uv": "python parent.py .env.test 'uv run --no-sync child.py'",
    "Python, npm, Node": "python parent.py .env.test 'npm run node'",
    "psql in a Makefile": "python parent.py .env.test 'make -s show'",
    "unchanged": "python parent.py .env 'npm run node'",
    "a script replaces, npm": "node parent.js .env ./replace-npm.sh",
    "a script replaces, tox": "python parent.py .env ./replace-tox.sh",
    "a script replaces, Python, uv": "python parent.py .env ./replace-again.sh",
    "a script cuts, npm": "python parent.py .env ./cut-npm.sh",
    "a script cuts, tox": "node parent.js .env ./cut-tox.sh",
}


def create_project(tmp_path, imports=""):
    user = NodeUser(tmp_path).create_project("shop", _FILES, imports=imports)
    (user.directory / "node_modules").symlink_to(PEERS / "node_modules")
    return user


@pytest.fixture(scope="module")
def plaintext(tmp_path_factory):
    return create_project(tmp_path_factory.mktemp("plain"))


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    return create_project(tmp_path_factory.mktemp("changed"), ".env .env.test")


@pytest.mark.parametrize("way", _LINES)
def test_value_changed_by_a_parent_process_reaches_the_program_as_it_does_without_fw(user, plaintext, way):
    assert user.collect(_LINES[way]) == plaintext.collect(_LINES[way])


def test_fw_agent_run_does_not_pass_on_an_inherited_value_that_contains_a_secret(user):
    done = user.type("python parent.py .env.test 'fw agent run -- env'")
    assert done.status == 0, done.err
    assert PASSWORD.encode() not in done.out, done.err
