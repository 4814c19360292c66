"""`fw run --changes` tells a start hook what `fw run` would give its program."""

import json
import os
import re
import subprocess
import sys

import pytest

from factorywager.model.settings import BROKER, BROKER_ENV
from factorywager.project.dotenv.preload import PRELOAD
from factorywager.project.start_hooks.switches import LOADED, PLACE, PRELOAD_VARIABLE
from factorywager.running.changes import _is_below_run
from harness.mocks.prompter import Prompter
from rules.user import User, parse_environment

from .imported_project import KEY, PASSWORD, import_project, write

pytestmark = pytest.mark.external

MARK = "TURBO_FW_STARTED"
OTHER_KEY = "t3Gh8Yp1Ws6Ke9Uj4Bn7Fa2"
URL = f"postgres://app:{PASSWORD}@db/app"
HOOKS = ".local/share/factorywager/start-hooks"
ASK = "run --changes -- python app.py"
SHOP = {
    "requirements.txt": "python-dotenv\n",
    "app.py": "from dotenv import load_dotenv\nload_dotenv()\n",
    ".env": f"DB_PASSWORD={PASSWORD}\nDATABASE_URL=postgres://app:${{DB_PASSWORD}}@db/app\nAPI_KEY={KEY}\nPORT=3000\n",
    ".env.test": f"API_KEY={OTHER_KEY}\nPORT=3001\n",
}


def append(user, name, text):
    write(user, {name: (user.directory / name).read_text() + text})


def turn_on_hooks(user):
    (user.home / HOOKS).mkdir(0o700, parents=True)
    return user


@pytest.fixture
def user(tmp_path):
    return User(tmp_path / "ada")


@pytest.fixture
def shop(user):
    return turn_on_hooks(import_project(user, SHOP))


def ask(user, line=ASK, **variables):
    """Return the variables that a hook would set."""
    entries = user.fw(line, env=variables).text.split("\0")
    return dict(entry.split("=", 1) for entry in entries if "=" in entry)


def list_marked(given):
    return {*given[LOADED].split(",")}


def read_reference(user, name, file=".env"):
    return re.search(rf"(?m)^{name}=(\$.*)", (user.directory / file).read_text())[1]


def check_nothing_is_loaded(user, reason, command):
    done = user.fw(ASK, status=1)
    assert done.out == b""
    assert reason in done.err
    assert done.err.endswith("starts without this project's secrets\n")
    assert command is None or re.findall(r"`fw (\w+)", done.err) == [command]
    assert len(done.err.splitlines()) <= 6


def check_only_one_is_left_out(user, name, reason, command):
    done = user.fw(ASK)
    assert reason in done.err
    assert done.err.endswith(f"warning: the program starts without {name}\n")
    assert re.findall(r"`fw (\w+)", done.err) == [command]
    given = ask(user)
    assert (given["DATABASE_URL"], given[MARK]) == (URL, "on")
    assert name not in given
    return given


def test_changes_returns_what_run_sets_but_only_once_hooks_are_on(user):
    import_project(user, SHOP)
    check_nothing_is_loaded(user, "no start hook is set up in this home directory", "run")
    before = parse_environment(user.fw("run -- env -0").text)
    assert MARK not in before
    turn_on_hooks(user)
    assert parse_environment(user.fw("run -- env -0").text) == before | {MARK: "off"}
    given = ask(user)
    assert given.popitem() == (MARK, "on")
    different = {name for name, _ in (user.env | given).items() ^ before.items()}
    assert different - {"LC_CTYPE"} == {LOADED, "FACTORYWAGER_DELIVERED"}


def test_run_changes_fills_in_variables_that_were_loaded_with_unresolved_references(shop):
    append(shop, ".env", "REPLICA_URL=postgres://app:${DB_PASSWORD}@replica/app\n")
    references = {name: read_reference(shop, name) for name in ("API_KEY", "DB_PASSWORD")}
    for password, stale in (("", dict.fromkeys(references, "")), ("${DB_PASSWORD}", references)):  # uv, and Node
        urls = {"DATABASE_URL": URL, "REPLICA_URL": URL.replace("@db", "@replica")}
        given = ask(shop, **stale, **{name: url.replace(PASSWORD, password) for name, url in urls.items()})
        assert given.items() >= {"API_KEY": KEY, "DB_PASSWORD": PASSWORD, **urls}.items()
    assert "API_KEY" not in ask(shop, API_KEY="mine")


@pytest.mark.long
@pytest.mark.smoke
def test_run_changes_gives_a_variable_loaded_from_env_test_the_secret_of_env_test(user):
    turn_on_hooks(import_project(user, SHOP, ".env", ".env.test"))
    assert ask(user, API_KEY=read_reference(user, "API_KEY", ".env.test"))["API_KEY"] == OTHER_KEY
    assert ask(user, API_KEY="", PORT="3001")["API_KEY"] == OTHER_KEY
    assert ask(user, API_KEY="", PORT="3000")["API_KEY"] == KEY
    assert "API_KEY" not in ask(user, API_KEY="")


def test_an_empty_variable_of_unknown_origin_is_replaced_with_a_warning(shop):
    done = shop.fw(ASK, env={"API_KEY": "", "PORT": "1"})
    assert f"\0API_KEY={KEY}\0".encode() in b"\0" + done.out
    assert "ignoring the empty API_KEY" in done.err


def test_run_says_once_that_it_replaces_an_empty_variable(shop):
    first, second = (
        shop.fw("run --only API_KEY -- printenv API_KEY", env={"API_KEY": "", "PORT": "1"}) for _ in range(2)
    )
    assert (first.out, second.out) == (f"{KEY}\n".encode(),) * 2
    assert "ignoring the empty API_KEY" in first.err
    assert "ignoring" not in second.err


def test_run_changes_marks_delivered_and_loader_set_variables_as_secret_but_not_the_caller_s(shop):
    append(shop, ".env", "REPLICA_URL=${DATABASE_URL}-replica\n")
    given = ask(shop)
    listed = list_marked(given)
    assert "API_KEY" not in given
    assert {"API_KEY", "REPLICA_URL", LOADED} <= listed
    assert {name for name, value in given.items() if PASSWORD in value or KEY in value} <= listed
    assert "PORT" not in listed
    assert "API_KEY" not in list_marked(ask(shop, API_KEY="mine"))
    assert "OUTER" in list_marked(ask(shop, **{LOADED: "OUTER"}))


@pytest.mark.long
@pytest.mark.smoke
def test_changes_at_a_monorepo_root_covers_the_secrets_of_its_apps(user):
    files = {"package.json": json.dumps({"workspaces": ["apps/*"]})}
    for app, key in (("api", KEY), ("web", OTHER_KEY)):
        files[f"apps/{app}/package.json"] = json.dumps({"dependencies": {"next": "15"}})
        files[f"apps/{app}/.env"] = f"API_KEY={key}\n{app.upper()}_URL=https://${{API_KEY}}@example.com\n"
    turn_on_hooks(import_project(user, files))
    assert {"API_KEY", "API_URL", "WEB_URL"} <= list_marked(ask(user))
    assert ask(user, API_KEY=read_reference(user, "API_KEY", "apps/web/.env"))["API_KEY"] == OTHER_KEY
    assert "API_KEY" not in ask(user, API_KEY="")


def test_run_changes_reports_many_missing_secrets_as_a_count(shop):
    append(shop, "factorywager.toml", "".join(f"TOKEN_{number} = {{ required = true }}\n" for number in range(9)))
    messages = shop.fw(ASK).err
    assert "9 variables are missing" in messages
    assert "and 7 more" in messages
    assert len(messages.splitlines()) <= 6


def test_run_changes_passes_the_other_secrets_if_one_is_missing(shop):
    assert shop.fw(ASK).err == ""
    shop.fw("delete --yes API_KEY")
    given = check_only_one_is_left_out(shop, "API_KEY", "API_KEY is missing", "setup")
    assert given[read_reference(shop, "API_KEY").strip("${}")] == ""  # and the app does not get the reference's text

    shop.fw("set API_KEY", stdin=KEY)
    assert shop.fw(ASK).err == ""


def test_run_changes_passes_one_app_s_secret_if_that_of_another_is_invalid(user):
    files = {"package.json": json.dumps({"workspaces": ["apps/*"]})}
    for app, key in (("api", KEY), ("web", OTHER_KEY)):
        files[f"apps/{app}/package.json"] = json.dumps({"dependencies": {"next": "15"}})
        files[f"apps/{app}/.env"] = f"{app.upper()}_KEY={key}\n"
    turn_on_hooks(import_project(user, files))
    manifest = user.directory / "apps/web/factorywager.toml"
    manifest.write_text(manifest.read_text().replace("WEB_KEY = {}", "WEB_KEY = { min_length = 99 }"))

    done = user.fw(ASK)
    assert KEY in done.text
    assert OTHER_KEY not in done.text
    assert "the program starts without WEB_KEY" in done.err


@pytest.mark.long
@pytest.mark.smoke
def test_a_protected_value_brings_up_no_prompt(shop):
    shop.prepare_protection()
    shop.fw("protect API_KEY")
    check_only_one_is_left_out(shop, "API_KEY", "API_KEY could not be read: this secret is protected", "run")


def test_run_changes_leaves_out_an_optional_leased_secret_without_requesting_the_lease(shop):
    lease = '[sources.lender]\nkind = "lease"\ncommand = ["touch", "asked"]\n'
    append(shop, "factorywager.toml", f'TOKEN = {{ chain = ["lender"], required = false }}\n{lease}')
    shop.fw("allow")
    check_only_one_is_left_out(shop, "TOKEN", "TOKEN is leased", "run")
    assert not (shop.directory / "asked").exists()


def test_run_changes_leaves_out_an_optional_file_secret_once_it_has_a_value(shop):
    append(shop, "factorywager.toml", 'TLS_KEY = { as = { file = "key.pem" }, required = false }\n')
    assert ask(shop)["DATABASE_URL"] == URL
    shop.fw("set TLS_KEY", stdin=OTHER_KEY)
    check_only_one_is_left_out(shop, "TLS_KEY", "TLS_KEY is passed as a file", "run")


@pytest.mark.long
@pytest.mark.smoke
def test_a_locked_keyring_brings_up_no_dialog(keyring, tmp_path):
    user = User(tmp_path / "ada", keyring.start().bus)
    user.env |= {"FACTORYWAGER_STORE": "secret-service", "FACTORYWAGER_INTERACTIVE": "1", "DISPLAY": ":made-up"}
    turn_on_hooks(import_project(user, SHOP))
    keyring.lock()
    prompter = Prompter(keyring.bus, "cancel")
    try:
        check_nothing_is_loaded(user, "locked", None)
        assert prompter.prompts_after(keyring) == []
    finally:
        prompter.stop()


def test_changes_returns_nothing_in_an_unrecorded_checkout(shop):
    shop.shell("cp -r . ../copy")
    shop.directory = shop.home / "copy"
    check_nothing_is_loaded(shop, "not imported or set up", "setup")
    shop.directory = shop.home
    done = shop.fw(ASK, status=1)
    assert (done.out, done.err) == (b"", "")


def test_run_changes_updates_the_dotenv_file_once_a_new_env_test_sets_the_same_secret(user):
    turn_on_hooks(import_project(user, {**SHOP, ".env": f"SESSION_SECRET={KEY}\n"}))
    append(user, ".env.test", "SESSION_SECRET=test\n")
    first = user.fw(ASK)
    assert ".env was updated" in first.err
    assert KEY.encode() in first.out
    assert user.fw(ASK).err == ""


def test_the_audit_log_records_a_start_like_a_run(shop):
    shop.fw("audit on")
    shop.fw("run -- true")
    shop.fw("run --changes -- true")
    records = shop.fw("audit show --json").json()
    run, start = ((each["operation"], each["names"], each["purpose"]) for each in records if each["command"] == "run")
    assert start == run


@pytest.mark.parametrize(
    "outer", ["run --except API_KEY", pytest.param("agent run", marks=[pytest.mark.long, pytest.mark.smoke])]
)
def test_changes_fails_below_a_run_even_if_its_marker_variable_is_unset(shop, outer):
    hidden = f"-u {MARK} -u FACTORYWAGER_BROKER -u FACTORYWAGER_BROKER_ENV"
    script = f"env {hidden} sh -c 'fw {ASK} 2>&1; echo $?'; true"
    assert shop.fw(outer, "--", "sh", "-c", script).text == "1\n"


@pytest.mark.long
@pytest.mark.smoke
def test_run_treats_variables_from_a_start_hook_like_those_from_an_outer_run(shop):
    outer = parse_environment(shop.fw("run -- env -0").text)
    given = ask(shop)
    shop.fw("set DB_PASSWORD", stdin=OTHER_KEY)
    for options in ("", "--except DB_PASSWORD", "--only API_KEY"):
        below_run, below_hook = (
            parse_environment(
                shop.fw(f"run {options} -- env -0 -u FACTORYWAGER_DELIVERED -u {LOADED}", env=variables).text
            )
            for variables in (outer, given)
        )
        assert below_hook == below_run
        assert PASSWORD not in str(below_hook)


@pytest.mark.parametrize(
    ("variables", "is_below"),
    [({MARK: "off"}, True), ({BROKER: "1"}, True), ({BROKER_ENV: "1"}, True), ({MARK: "offline_key"}, False)],
)
def test_is_below_run_detects_a_process_started_with_hooks_off_or_under_the_broker(variables, is_below):
    with subprocess.Popen(["cat"], env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        process.stdin.write(b".")
        process.stdout.read(1)  # /proc has its environment only once it runs
        assert _is_below_run(process.pid) == is_below


def test_run_changes_exits_with_1_and_prints_nothing_under_an_agent(shop):
    done = shop.fw(ASK, env={BROKER_ENV: "1"}, status=1)
    assert (done.out, done.err) == (b"", "")


def test_run_changes_exits_with_2_if_stdout_is_a_terminal(shop):
    ours, terminal = os.openpty()
    with open(ours, "rb"), open(terminal, "wb") as output:
        words = [sys.executable, "-m", "factorywager", *ASK.split()]
        done = subprocess.run(
            words, cwd=shop.directory, env=shop.env, stdout=output, stderr=subprocess.PIPE, timeout=60
        )
    assert done.returncode == 2
    assert b"--changes" in done.stderr


def test_a_delivered_setting_is_not_marked_as_a_secret(user):
    given = ask(turn_on_hooks(import_project(user, {".env": f"API_KEY={KEY}\nPORT=3000\n"})))
    assert (given["PORT"], list_marked(given)) == ("3000", {"API_KEY", LOADED})


@pytest.fixture
def blog(user):
    """No other file sets TITLE, so `fw run` does. API_KEY is behind a reference."""
    files = {
        "package.json": json.dumps({"dependencies": {"dotenv": "*"}}),
        "app.js": 'require("dotenv").config();',
        ".env": f"API_KEY={KEY}\nTITLE=blog\nPORT=3000\n",
        ".env.production": f"API_KEY={OTHER_KEY}\nPORT=80\n",
        ".env.test": "API_KEY=test\n",
    }
    return turn_on_hooks(import_project(user, files, ".env", ".env.production"))


def test_settings_are_left_to_the_loader_unless_a_profile_is_selected(blog):
    assert "TITLE" not in ask(blog)
    assert ask(blog, FACTORYWAGER_PROFILE="production").items() >= {"TITLE": "blog", "PORT": "80"}.items()
    outer = parse_environment(blog.fw("run -- env -0").text)
    assert "TITLE" not in blog.fw(ASK, env=outer | {MARK: "on"}).text.split("\0")


def test_variables_that_the_dotenv_loader_set_are_replaced_only_if_a_profile_is_selected(blog):
    loaded = ask(blog) | {"API_KEY": KEY, "TITLE": "blog", "PORT": "3000"}
    assert {"API_KEY", "TITLE", "PORT"}.isdisjoint(blog.fw("run --changes -- jest", env=loaded).text.split("\0"))
    assert "TITLE" not in list_marked(loaded | ask(blog, **loaded))
    line = "run --profile production -- printenv API_KEY PORT"
    assert blog.fw(line, env=loaded).text.split() == [OTHER_KEY, "80"]
    assert blog.fw(line, env=loaded | {"PORT": "1"}).text.split() == [OTHER_KEY, "1"]


def test_run_changes_does_not_refill_a_secret_emptied_after_an_earlier_start_hook(blog):
    done = blog.fw(ASK, env=ask(blog) | {"API_KEY": "", "TITLE": "blog", "PORT": "3000"})
    assert done.err == ""
    assert b"\0API_KEY=" not in b"\0" + done.out


def test_run_changes_does_not_restore_a_secret_unset_after_an_earlier_start_hook(shop):
    given = ask(shop)
    assert given.pop("DATABASE_URL") == URL
    assert "DATABASE_URL" not in ask(shop, **given)
    assert "DATABASE_URL" in ask(shop, **given | {LOADED: ""})
    shop.directory = shop.home / "blog"
    write(shop, {".env": f"DATABASE_URL={URL}\n"})
    shop.fw("import --yes")
    assert "DATABASE_URL" in ask(shop, **given)


def test_turbo_fw_profile_selects_the_profile_only_in_a_turborepo_task(blog):
    copied = {"TURBO_FW_PROFILE": "production"}
    assert ask(blog, **copied, TURBO_HASH="1")["API_KEY"] == OTHER_KEY
    assert "API_KEY" not in ask(blog, **copied)
    assert "API_KEY" not in ask(blog, **copied, TURBO_HASH="1", FACTORYWAGER_PROFILE="default")


def test_run_changes_does_not_add_the_preload_to_node_options_if_the_node_hook_is_on(blog):
    script = blog.home / HOOKS / "start.cjs"
    hooked = {"NODE_OPTIONS": f'--require "{script}"', PLACE: "blog|"}
    assert PRELOAD in ask(blog, **hooked)["NODE_OPTIONS"]  # it is off
    script.write_text("// on")
    given = hooked | ask(blog, **hooked)
    assert (given["NODE_OPTIONS"], given[PRELOAD_VARIABLE]) == (hooked["NODE_OPTIONS"], PRELOAD)
    for name in hooked:  # a terminal without the hook, and the hook of 1.6.0
        assert PRELOAD in ask(blog, **{name: hooked[name]})["NODE_OPTIONS"]


def test_run_changes_ignores_hook_control_variables_in_a_dotenv_file(user):
    lines = "".join(f"{name}=./x\n" for name in (PRELOAD_VARIABLE, "TURBO_FW_PROFILE", "TURBO_FW_STORE", "TITLE"))
    given = ask(turn_on_hooks(import_project(user, {".env": f"API_KEY={KEY}\n{lines}"})))
    assert [name for name in given if given[name] == "./x"] == ["TITLE"]


def test_run_changes_unsets_a_deliver_never_secret_but_not_factorywager_passphrase(shop):
    append(shop, "factorywager.toml", 'DEPLOY_KEY = { deliver = "never", required = false }\n')
    entries = shop.fw(ASK, env={"DEPLOY_KEY": KEY, "FACTORYWAGER_PASSPHRASE": "example"}).text.split("\0")[:-1]
    assert [entry for entry in entries if "=" not in entry] == ["DEPLOY_KEY"]


def test_run_changes_warns_if_a_shell_script_sourced_the_dotenv_file_without_secrets(user):
    turn_on_hooks(import_project(user, {".env": f"API_KEY={KEY}\nPORT=3000\n", "start.sh": "source .env\n"}))
    read = {"API_KEY": "", "PORT": "3000"}
    assert "API_KEY" in user.fw(ASK, env=read).err
    assert user.fw("run --changes -- node --env-file=.env app.js", env=read).err == ""
    assert user.fw(ASK, env=ask(user) | read).err == ""
