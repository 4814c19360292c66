"""With an emptied, removed or rebuilt environment, a program gets what its plaintext copy gets, or a warning."""

import pytest

from harness.parts import require

from .node_user import PASSWORD, PEERS, TOKEN, NodeUser, format_package

pytestmark = [pytest.mark.external, pytest.mark.long]

_URL = f"postgres://shop:{PASSWORD}@localhost/shop_dev"
_SCRIPTS = {
    "child": "node child.js",
    "bare": "node child.js bare",
    "shadow": "DATABASE_URL=${DATABASE_URL}_shadow node child.js",
}
_FILES = {
    ".env": f"API_TOKEN={TOKEN}\nDATABASE_URL={_URL}\nPORT=3000\n",
    "package.json": format_package("shop", dependencies={"dotenv": "*"}, scripts=_SCRIPTS),
    "pyproject.toml": '[project]\nname = "shop"\nversion = "1"\nrequires-python = ">=3.10"\n',
    "requirements.txt": "python-dotenv\n",
    "parent.js": """require("dotenv").config({ quiet: true });
      const env = { ...process.env };
      eval(process.argv[2]);
      require("child_process").execSync(process.argv[3], { stdio: "inherit", env });""",
    "child.js": """if (!process.argv[2]) require("dotenv").config({ quiet: true });
      require("fs").appendFileSync("../report", `[${process.env.DATABASE_URL}] [${process.env.API_TOKEN}]\\n`);""",
    "parent.py": "import dotenv, os, subprocess, sys\ndotenv.load_dotenv()\nenv = dict(os.environ)\nexec(sys.argv[1])\n"
    "subprocess.run(sys.argv[2], shell=True, check=True, env=env)\n",
    "child.py": "import dotenv, os, sys\nsys.argv[1:] or dotenv.load_dotenv()\nwith open('../report', 'a') as file:\n"
    "    print([os.getenv('DATABASE_URL'), os.getenv('API_TOKEN')], file=file)\n",
    "npm.sh": "#!/bin/sh\nnpm run child\n",
}
_RIVAL = {".env.test": "DATABASE_URL=sqlite://\n"}  # it makes that line a reference, and API_TOKEN stays a comment
_READERS = {
    "Makefile": "include .env\nexport\ntest:\n\tDATABASE_URL=$(subst _dev,_test,$(DATABASE_URL)) python child.py\n",
    "test.sh": "#!/bin/bash\nset -a\n. ./.env\nset +a\nDATABASE_URL=${DATABASE_URL/_dev/_test} python child.py\n",
}
_UV = "uv run --no-sync child.py"
_LINES = {
    "emptied, Python": f"DATABASE_URL= API_TOKEN= {_UV}",
    "emptied, Node": "DATABASE_URL= API_TOKEN= npm run child",
    "emptied, fw run": "DATABASE_URL= $RUN python child.py",
    "Python empties": f"""python parent.py 'env.update(DATABASE_URL="", API_TOKEN="")' '{_UV}'""",
    "Node empties": """node parent.js 'env.DATABASE_URL = env.API_TOKEN = ""' 'npm run child'""",
    "Python empties, a script launches": """python parent.py 'env.update(DATABASE_URL="")' ./npm.sh""",
    "Python removes": f"""python parent.py 'del env["API_TOKEN"]' '{_UV} bare'""",
    "Node removes": "node parent.js 'delete env.API_TOKEN' 'npm run bare'",
    "Node replaces the options": """node parent.js 'env.NODE_OPTIONS = "--no-warnings"' 'npm run child'""",
    "Python replaces the options": """python parent.py 'env["NODE_OPTIONS"] = "--no-warnings"' 'npm run child'""",
    "Python starts afresh": f"""python parent.py 'env = {{key: env[key] for key in ("PATH", "HOME")}}' '{_UV}'""",
    "a script appends": "node parent.js '' 'npm run shadow'",
}


def create_project(tmp_path, files, *, is_imported):
    require("make")
    user = NodeUser(tmp_path).create_project("shop", _FILES | files, imports=".env" * is_imported)
    (user.directory / "node_modules").symlink_to(PEERS / "node_modules")
    user.env["RUN"] = "fw run --" * is_imported
    return user


@pytest.fixture(scope="module")
def plaintext(tmp_path_factory):
    return create_project(tmp_path_factory.mktemp("plain"), _RIVAL | _READERS, is_imported=False)


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    return create_project(tmp_path_factory.mktemp("user"), _RIVAL, is_imported=True)


@pytest.fixture(scope="module", params=[{}, _RIVAL], ids=["comment", "reference"])
def scripted(tmp_path_factory, request):
    return create_project(tmp_path_factory.mktemp("scripted"), _READERS | request.param, is_imported=True)


@pytest.mark.parametrize("way", _LINES)
def test_program_gets_the_same_values_as_without_fw_if_its_environment_is_cleared_or_rebuilt(user, plaintext, way):
    done = user.type(_LINES[way])
    report = user.read_report()
    assert report == plaintext.collect(_LINES[way]), done.err
    assert "warning" not in done.err, done.err


def test_hook_warns_once_that_it_is_not_set_up_if_home_points_to_another_directory(user):
    done = user.type(f"HOME=~/other {_UV}")
    assert done.err.count("no start hook is set up in this home directory") == 1


@pytest.mark.parametrize(
    ("line", "reader", "names"),
    [("make test", "make", "get DATABASE_URL;"), ("./test.sh", "a shell script", "API_TOKEN, DATABASE_URL")],
)
def test_a_script_that_reads_dotenv_gets_a_warning_to_use_fw_run(scripted, plaintext, line, reader, names):
    [warning] = scripted.type(line).err.splitlines()
    assert all(part in warning for part in (reader, names, "`fw run`"))
    assert scripted.collect(f"fw run -- {line}") == plaintext.collect(line)


@pytest.mark.parametrize(
    "line", ["uv run --no-sync --env-file .env child.py bare", "node --env-file=.env child.js bare"]
)
def test_uv_and_node_with_env_file_option_get_the_secrets_without_a_warning(scripted, plaintext, line):
    assert scripted.type(line).err == ""
    assert scripted.read_report() == plaintext.collect(line)
