"""Advice with several steps, or with an edit, names the right step first, and the app then gets its value."""

import re
import sys

import pytest

from harness.terminal import Terminal

from .situations import make_value, write_project
from .user import User

pytestmark = pytest.mark.external

TOKEN, OTHER = make_value("token"), make_value("other")
FILES = {".gitignore": ".env*\n", ".env": f"API_TOKEN={TOKEN}\nPORT=3000\n"}
NEXT = {"package.json": '{"dependencies": {"next": "16.0.0"}}'}
PRINT = "-- printenv API_TOKEN"


@pytest.fixture
def ada(tmp_path):
    user = User(tmp_path / "ada")
    user.directory = user.home / "shop"
    return user


def write(user, files):
    write_project(user, user.directory, files)


def list_commands(message):
    return re.findall("`fw (.+?)`", message)


def answer(user, line, question, text):
    terminal = Terminal([sys.executable, "-m", "factorywager", *line.split()], env=user.env, directory=user.directory)
    terminal.expect(question)
    terminal.type(f"{text}\n")
    assert terminal.end() == 0, terminal.screen


def test_run_and_check_give_one_advice_for_a_shadowed_line(ada):
    write(ada, {**FILES, **NEXT, ".env.local": f"API_TOKEN={OTHER}\n"})
    ada.fw("import")
    (ada.directory / ".env.local").unlink()
    warning = ada.fw("run -- true").err
    report = ada.fw("check").err
    assert warning in report
    assert report.count("used to override") == 1
    answer(ada, list_commands(warning)[-1], "[y/N]", "y")
    assert ada.shell("fw run -- sh -c '. ./.env; echo $API_TOKEN' 2>&1").strip() == OTHER


def test_hint_after_deleting_env_local_is_to_remove_the_stale_placeholder_then_run_setup(ada):
    write(ada, {**FILES, ".env.local": f"API_TOKEN={OTHER}\n"})
    ada.fw("import")
    (ada.directory / ".env.local").unlink()
    app = "from factorywager.contrib.dotenv import dotenv_values; print(dotenv_values('.env')['API_TOKEN'])"
    assert "remove that line, and run `fw setup`" in ada.start("python", "-c", app).err
    ada.shell("sed -i /API_TOKEN/d .env; fw setup")
    done = ada.start("python", "-c", app)
    assert (done.text.strip(), done.err) == (OTHER, "")


def test_importing_env_keys_advises_dotenvx_decrypt(ada):
    write(ada, {**FILES, ".env.keys": f"DOTENV_PRIVATE_KEY={(TOKEN + OTHER).encode().hex()[:64]}\n"})
    done = ada.fw("import .env.keys", status=20)
    assert "its name" not in done.err
    assert "`dotenvx decrypt`" in done.err
    ada.fw(list_commands(done.err)[0])  # .env is as that command leaves it
    assert ada.fw(f"run {PRINT}").text.strip() == TOKEN


def test_the_first_hint_on_a_new_computer_is_to_restore_the_backup(ada, tmp_path):
    write(ada, FILES)
    for line in ("import", "team init ada", "team push API_TOKEN --yes"):
        ada.fw(line)
    ada.shell("fw store backup ../saved/ --sheet > ../sheet")
    laptop = User(tmp_path / "laptop")
    laptop.directory = ada.directory
    (first,) = {
        list_commands(laptop.fw(line, status=3).err)[0] for line in (f"run {PRINT}", "get API_TOKEN --store team")
    }
    laptop.fw(first.replace("FILE", "../saved --key ../sheet"))
    assert laptop.fw("get API_TOKEN --store team").text.strip() == TOKEN


@pytest.mark.parametrize(
    ("name", "keys"),
    [("HTTPS_PROXY", "{}"), ("API_TOKEN", '{ chain = ["own"] }\n[sources.own]\nkind = "store"\nservice = "personal"')],
    ids=["a dangerous variable", "another service"],
)
def test_fw_run_and_check_suggest_fw_allow_before_fw_setup_if_setup_needs_permission(ada, name, keys):
    write(ada, {"factorywager.toml": f'[project]\nname = "shop"\n[secrets]\n{name} = {keys}\n'})
    allow, setup = list_commands(ada.fw("run -- true", status=3).err)
    assert list_commands(ada.fw("check", status=3).err) == [allow, setup]
    assert list_commands(ada.fw(setup, stdin=TOKEN, status=4).err) == [allow]
    ada.fw(allow)
    ada.fw(setup, stdin=TOKEN)
    assert ada.fw(f"run -- printenv {name}").text.strip() == TOKEN


@pytest.mark.parametrize("call", ["import factorywager; factorywager.load()", "from factorywager import load; load()"])
def test_import_recognizes_factorywager_load_as_a_loader(ada, call):
    write(ada, {**FILES, "src/app.py": "import factorywager\n"})
    assert "Found nothing that loads" in ada.fw("import --dry-run").err
    (ada.directory / "src/app.py").write_text(f"{call}\nimport os\nprint(os.environ['API_TOKEN'], os.environ['PORT'])")
    assert "Found nothing that loads" not in ada.fw("import").err
    assert ada.shell("python src/app.py").split() == [TOKEN, "3000"]


def test_import_counts_a_script_that_exports_the_file_as_its_loader(ada):
    write(ada, {**FILES, "src/app.py": "", "start.sh": "export $(grep -v '^#' .env | xargs)\n"})
    assert "Found nothing that loads" not in ada.fw("import").err


def test_run_stops_if_a_teammate_has_neither_the_file_nor_the_secrets_of_a_profile(ada, tmp_path):
    write(ada, {**FILES, ".env.production": f"API_TOKEN={OTHER}\nPORT=80\n"})
    bob = User(tmp_path / "bob")
    key = bob.fw("team key").text.strip()
    for line in ("import .env .env.production", "team init ada", f"team add bob {key}", "team push API_TOKEN --yes"):
        ada.fw(line)
    bob.directory = ada.directory
    bob.shell("mv .env.production ..")
    start = f"run --profile production {PRINT} PORT"
    done = bob.fw(start, status=3)
    assert done.text == ""
    assert "API_TOKEN" in done.err
    bob.shell("mv ../.env.production .")
    answer(bob, list_commands(bob.fw(start, status=3).err)[0], "Value for API_TOKEN", OTHER)
    assert bob.fw(start).text.split() == [OTHER, "80"]


@pytest.mark.parametrize(
    ("file", "profile", "start", "why"),
    [
        (".env", "default", r"a\$", "read its value differently"),
        (".env.production", "production", r"a\$", "read its value differently"),
        (".env.production", "production", "a$", "`fw set DB_PASSWORD --profile production < FILE`"),
    ],
)
def test_the_advice_for_a_line_that_loaders_parse_differently_works(ada, file, profile, start, why):
    seed = f"require('dotenv').config({{ path: '{file}' }})\n"
    write(ada, {**FILES, **NEXT, "seed.js": seed, file: f"API_TOKEN={TOKEN}\nDB_PASSWORD={start}{OTHER}\n"})
    assert why in ada.fw(f"import {file} --json", status=20).text
    advice = ada.fw(f"import {file}", status=20).err
    assert "remove it from this line" in advice
    ada.shell(f"sed -i 's/^DB_PASSWORD=.*/DB_PASSWORD=/' {file}")
    for command in list_commands(advice.partition("this line")[2]):
        ada.fw(command.removesuffix("< FILE"), stdin=f"a${OTHER}")
    assert ada.fw(f"get DB_PASSWORD --profile {profile}").text.strip() == f"a${OTHER}"
    assert "DB_PASSWORD" not in ada.fw(f"check --profile {profile}").err
    ada.fw("get DB_PASSWORD", status=0 if profile == "default" else 3)
