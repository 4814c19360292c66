"""`import` and `setup` offer the start hooks, and `check` and `doctor` say when one has stopped working."""

import json
import os
import re
import shutil
import sys
import venv
from pathlib import Path

import pytest

from harness.default_store import remember_vault
from harness.parts import require
from harness.shell import Question, Shell
from rules.user import User

pytestmark = pytest.mark.external

SECRET = "k3Jd8sLq0Zx7Vb2Nm5Tg"
ENV = {".env": f"API_TOKEN={SECRET}\nPORT=3000\n", ".gitignore": ".env\n.venv\n"}
NODE = {
    "package.json": json.dumps({"scripts": {"dev": "node --env-file=.env app.js"}}),
    "app.js": "console.log(`got ${process.env.API_TOKEN}`)\n",
}
PYTHON = {
    "requirements.txt": "python-dotenv\n",
    "settings.py": "from dotenv import load_dotenv\n\nload_dotenv()\n",
    "main.py": "import os\n\nprint('got', os.environ.get('API_TOKEN'))\n",
}
OVERWRITING = {"dev": "NODE_OPTIONS=--no-warnings PATH=${PATH#*:} node --env-file=.env app.js"}
SHELL_READERS = {
    "Makefile": "include .env\nexport\n\ndev:\n\t.venv/bin/python main.py\n",
    "scripts/a.sh": "set -a; . ./.env; set +a\n",
    "scripts/b.sh": "source .env\n",
    "scripts/other.sh": "python main.py\n",
    ".envrc": "dotenv\n",
}
STILL_NEEDED = "you still need `fw run --` for Makefile, scripts/a.sh, scripts/b.sh"
MOVE = Question("[Y/n/choose]: ", "")
YES = Question("[y/N]: ", "y")


@pytest.fixture
def user(tmp_path):
    require("node", "npm", "git")
    user = User(tmp_path / "ada")
    user.env |= {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "npm_config_update_notifier": "false"}
    user.directory = user.home / "shop"
    user.directory.mkdir()
    remember_vault(user.home / ".local/share/factorywager")
    user.shell("git init -q")
    return user


@pytest.fixture
def shell(user):
    shell = Shell({**user.env, "LANG": "C.UTF-8", "SHELL": "/bin/bash", "FACTORYWAGER_READY": "0"}, user.directory)
    yield shell
    shell.close()


def write(user, *groups):
    for name, text in (item for files in groups for item in files.items()):
        (user.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (user.directory / name).write_text(text)


def create_environment(user, name=".venv"):
    venv.create(user.directory / name, clear=True, symlinks=True)


def set_up_python(user, *groups):
    write(user, ENV, PYTHON, *groups)
    create_environment(user)
    user.fw("import")
    user.fw("integrate python")


def gets_secret(user, python=".venv/bin/python"):
    return user.shell(f"{python} main.py") == f"got {SECRET}\n"


def find_start(text):
    return re.search(r"Start your app: +(.*)", text)[1]


def list_warnings(user):
    return user.fw("check --json").json()["warnings"]


def follow_hint(user, warning):
    user.shell(re.findall(r"run `(fw [^`]+)`", warning)[-1])


@pytest.mark.long
@pytest.mark.smoke
def test_an_accepted_python_hook_starts_the_app_until_the_undo(user, shell):
    write(user, ENV, PYTHON)
    create_environment(user)
    shell.type("VIRTUAL_ENV_DISABLE_PROMPT=1 . .venv/bin/activate")
    imported = shell.type("fw import", [MOVE, YES])
    assert imported.status == 0
    assert find_start(imported.text) == "fw run -- python main.py"
    assert imported.text.index("Moved 1 secret") < imported.text.index("[y/N]") < imported.text.index(".env.test")
    assert imported.text.count(".env.test") == 1
    assert shell.type("python main.py").text == f"got {SECRET}\n"
    assert "Would turn off the Python hook" in user.fw("import --undo --dry-run").err
    assert gets_secret(user)
    assert "Turned off the Python hook in .venv." in shell.type("fw import --undo").text
    assert not list(user.directory.rglob("factorywager_start*"))


@pytest.mark.long
@pytest.mark.parametrize("files", [{}, {"package.json": json.dumps({"scripts": OVERWRITING})}])
def test_accepted_node_hook_starts_the_app_or_a_warning_says_why_not(user, shell, files):
    write(user, ENV, NODE, files)
    shell.type('eval "$(fw hook bash)"')
    imported = shell.type("fw import", [MOVE, YES])
    assert imported.status == 0
    assert ("overwrites NODE_OPTIONS" in " ".join(imported.text.split())) == bool(files)
    assert (f"got {SECRET}" in shell.type("npm run dev").text) == (not files)


@pytest.mark.long
@pytest.mark.parametrize("answer", ["", "\x03"], ids=["Enter", "Ctrl-C"])
def test_start_hook_prompt_defaults_to_no_and_is_not_repeated_by_import_or_setup(user, shell, answer):
    write(user, ENV, NODE)
    imported = shell.type("fw import", [MOVE, Question("[y/N]: ", answer)])
    assert imported.status == 0
    assert find_start(imported.text) == "fw run -- npm run dev"
    assert not list(user.home.rglob("start.cjs"))
    if not answer:
        write(user, {".env": (user.directory / ".env").read_text() + f"STRIPE_SECRET={SECRET[::-1]}\n"})
        assert "integrate" not in shell.type("fw import", [MOVE]).text
        assert "integrate" not in shell.type("fw setup").text


@pytest.mark.long
@pytest.mark.smoke
def test_no_hook_is_turned_on_without_a_yes(user, shell):
    write(user, ENV, NODE, PYTHON)
    create_environment(user)
    assert shell.type("fw import", [MOVE, Question("[y/N]: ", ""), Question("checkouts? [y/N]: ", "")]).status == 0
    assert not [*user.home.rglob("start.cjs"), *user.home.rglob("factorywager_start*")]


@pytest.mark.long
@pytest.mark.parametrize("line", ["fw import --yes", "fw import --only API_TOKEN", "fw import </dev/null"])
def test_non_interactive_import_only_suggests_fw_integrate(user, shell, line):
    write(user, ENV, NODE, PYTHON)
    create_environment(user)
    text = shell.type(line).text
    assert "To skip the prefix:  fw integrate python && fw integrate node\n" in text
    assert find_start(text).startswith("fw run -- ")


@pytest.mark.long
@pytest.mark.smoke
def test_no_hook_is_offered_without_a_virtual_environment_or_to_an_agent(user):
    write(user, ENV, PYTHON)
    assert "integrate" not in user.fw("import").text
    create_environment(user)
    shutil.rmtree(user.home / ".local/state/factorywager/folders")  # as in a new clone
    done = user.fw("agent run -- fw setup")
    assert "integrate" not in done.err
    assert "fw integrate python" in user.fw("setup").err


@pytest.mark.long
@pytest.mark.smoke
def test_a_failing_integration_leaves_the_import_successful(user, shell):
    write(user, ENV, PYTHON, {".venv/pyvenv.cfg": "home = /nowhere\n"})
    imported = shell.type("fw import", [MOVE, YES])
    assert imported.status == 0
    assert find_start(imported.text) == "fw run -- python main.py"
    assert "warning: the Python hook is not on" in imported.text


@pytest.mark.long
@pytest.mark.smoke
def test_setup_offers_the_hook_in_a_new_clone(user, shell):
    write(user, ENV, PYTHON)
    user.fw("import")
    user.shell("git add . && git commit -qm a && git worktree add -q ../other && cp .env ../other")
    user.directory = user.home / "other"
    create_environment(user)
    assert shell.type("cd ../other && fw setup", [YES]).status == 0
    assert gets_secret(user)


@pytest.mark.long
@pytest.mark.smoke
def test_setup_puts_the_hook_back_into_a_new_environment(user):
    set_up_python(user)
    create_environment(user)
    user.fw("setup --dry-run")
    assert not gets_secret(user)
    user.fw("setup")
    assert gets_secret(user)


@pytest.mark.long
@pytest.mark.smoke
def test_undo_keeps_the_python_hook_until_no_dotenv_file_is_imported(user):
    set_up_python(user)
    write(user, {".env.production": f"API_TOKEN={SECRET[::-1]}\n"})
    user.fw("import .env.production")
    user.fw("import --undo")
    assert gets_secret(user)
    user.shell("git add factorywager.toml && git commit -qm a")
    user.fw("import --undo --all")
    assert (user.directory / "factorywager.toml").exists()
    assert not list(user.directory.rglob("factorywager_start*"))


@pytest.mark.long
@pytest.mark.parametrize("name", [".venv", "venv"])
def test_check_warns_that_a_recreated_virtualenv_lacks_the_python_hook(user, name):
    set_up_python(user)
    assert list_warnings(user) == []
    shutil.rmtree(user.directory / ".venv")
    create_environment(user, name)
    (warning,) = list_warnings(user)
    assert "have the Python hook" in warning or "has the Python hook" in warning
    follow_hint(user, warning)
    assert list_warnings(user) == []
    assert gets_secret(user, f"{name}/bin/python")


@pytest.mark.long
@pytest.mark.parametrize("runtime", ["python", "node"])
def test_check_and_doctor_warn_if_a_start_hook_points_to_a_deleted_fw_executable(user, runtime):
    write(user, ENV, PYTHON, NODE)
    create_environment(user)
    user.fw("import")
    old = user.home / "old"
    old.mkdir()
    for name in ("fw", "factorywager"):
        (old / name).write_text(
            f"#!{sys.executable}\nimport runpy\nrunpy.run_module('factorywager', {{}}, '__main__')\n"
        )
        (old / name).chmod(0o755)
    user.shell(f"PATH={old}:$PATH fw integrate {runtime}")
    shutil.rmtree(old)
    (warning,) = list_warnings(user)
    assert "a copy of fw that no longer exists" in warning
    assert "a copy of fw that no longer exists" in user.fw("doctor").text
    follow_hint(user, warning)
    assert list_warnings(user) == []
    assert "no longer exists" not in user.fw("doctor").text


@pytest.mark.long
def test_check_warns_if_the_node_hook_is_on_but_the_worktree_was_not_set_up(user):
    write(user, ENV, NODE)
    user.fw("import")
    user.shell("git add . && git commit -qm a && git worktree add -q ../other && cp .env ../other")
    user.directory = user.home / "other"
    assert list_warnings(user) == []
    user.fw("integrate node")
    (warning,) = list_warnings(user)
    follow_hint(user, warning)
    assert list_warnings(user) == []


@pytest.mark.long
def test_check_names_a_worktree_that_lacks_the_python_hook(user):
    set_up_python(user)
    user.shell("git add . && git commit -qm a && git worktree add -q ../other && cp .env ../other")
    user.directory = user.home / "other"
    create_environment(user)
    warnings = list_warnings(user)
    assert "does not have the Python hook" in warnings[-1]
    for warning in warnings:
        follow_hint(user, warning)
    assert list_warnings(user) == []
    assert gets_secret(user)


@pytest.mark.long
@pytest.mark.smoke
def test_setup_run_by_an_agent_does_not_make_start_hooks_trust_the_worktree(user):
    set_up_python(user)
    user.shell("git add . && git commit -qm a && git worktree add -q ../other && cp .env ../other")
    user.directory = user.home / "other"
    user.fw("agent run -- fw setup")
    create_environment(user)
    user.fw("agent run -- fw integrate python", status=4)
    assert "you have not imported or set up this checkout" in user.fw("run --changes -- python main.py", status=1).err


@pytest.mark.long
def test_check_warns_of_an_npm_script_that_overwrites_node_options(user):
    write(user, ENV, NODE, {"package.json": json.dumps({"scripts": OVERWRITING})})
    user.fw("import")
    assert list_warnings(user) == []
    user.fw("integrate node")
    (warning,) = list_warnings(user)
    assert warning.startswith("package.json overwrites NODE_OPTIONS in dev,")
    kept = OVERWRITING["dev"].replace("--no-warnings", '"$NODE_OPTIONS --no-warnings"')
    write(user, {"package.json": json.dumps({"scripts": {"dev": kept}})})
    assert list_warnings(user) == []


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize("reason", ["protected", "passed as a file"])
def test_check_warns_that_start_hooks_cannot_load_a_protected_or_file_secret(user, reason):
    set_up_python(user)
    if reason == "protected":
        user.prepare_protection()
        user.fw("protect API_TOKEN")
    else:
        with (user.directory / "factorywager.toml").open("a") as manifest:
            manifest.write('\n[secrets.TLS_KEY]\nas = { file = "tls.key" }\n')
        user.fw("set TLS_KEY", stdin=SECRET)
    assert gets_secret(user) == (reason != "protected")  # API_TOKEN, which a file's secret does not affect
    (warning,) = list_warnings(user)
    assert f"is {reason}; start your programs with `fw run`" in warning


@pytest.mark.long
def test_doctor_finds_an_interpreter_that_skips_the_hook(user):
    assert "start hooks" not in user.fw("doctor --json").json()["sections"]
    set_up_python(user)
    assert ".venv runs the hook" in user.fw("doctor").text
    next(user.directory.rglob("factorywager_start.pth")).write_text("")
    (finding,) = user.fw("doctor --json").json()["sections"]["start hooks"]
    assert "does not run factorywager_start.pth" in finding["detail"]
    follow_hint(user, finding["hint"])
    assert gets_secret(user)


@pytest.mark.long
def test_import_mentions_a_python_launch_json_but_check_does_not_warn_of_it(user):
    launch = {"type": "debugpy", "request": "launch", "program": "main.py", "envFile": "${workspaceFolder}/.env"}
    write(user, ENV, PYTHON, {".vscode/launch.json": json.dumps({"configurations": [launch]})})
    create_environment(user)
    assert "launch.json (editor)" in user.fw("import").err
    assert "fw integrate python" in " ".join(user.fw("import --dry-run").err.split())
    assert list_warnings(user) == []


@pytest.mark.long
@pytest.mark.smoke
def test_import_warns_once_of_scripts_that_still_need_fw_run_with_a_hook(user, shell):
    write(user, ENV, PYTHON, SHELL_READERS)
    create_environment(user)
    text = " ".join(shell.type("fw import", [MOVE, YES]).text.split())
    assert text.count(STILL_NEEDED) == 1
    assert text.index("[y/N]") < text.index(STILL_NEEDED)
    assert find_start(shell.type("fw import --undo && fw import --yes").text) == "fw run -- make dev"


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize("command", ["import", "migrate"])
def test_undo_removes_the_python_hook_even_if_the_manifest_is_kept(user, command):
    set_up_python(user, SHELL_READERS)
    user.fw("set NEW_TOKEN", stdin=SECRET[::-1])
    user.shell("git add . && git commit -qm a && git worktree add -q ../other && cp .env ../other")
    done = user.fw(f"{command} --undo")
    assert (user.directory / "factorywager.toml").exists()
    assert user.start(".venv/bin/python", "main.py").err == ""
    assert "Turned off the Python hook in .venv." in done.err


@pytest.mark.long
def test_check_and_doctor_warn_of_a_python_hook_installed_for_another_home_directory(user, tmp_path):
    set_up_python(user)
    shutil.copytree(user.home / ".local", tmp_path / "new/.local", ignore=shutil.ignore_patterns("start-hooks"))
    user.env["HOME"] = str(tmp_path / "new")
    assert not gets_secret(user)
    (warning,) = list_warnings(user)
    assert "was turned on for another home directory" in user.fw("doctor").text
    follow_hint(user, warning)
    assert list_warnings(user) == []
    assert gets_secret(user)


def run_as_agent(user, script):
    """`agent run` needs a project, so the agent comes from another one."""
    checkout = user.directory
    user.directory = user.home / "blog"
    write(user, ENV)
    user.fw("import")
    user.fw("agent run -- sh -ec", f"cd {checkout}; {script}")
    user.directory = checkout


@pytest.mark.long
@pytest.mark.parametrize("step", ["setup", "integrate python"])
def test_import_run_by_an_agent_does_not_make_start_hooks_trust_the_checkout(user, step):
    write(user, ENV, PYTHON)
    create_environment(user)
    user.fw("integrate node")
    run_as_agent(user, "fw import --yes")
    assert "you have not imported or set up this checkout" in user.fw("run --changes -- python main.py", status=1).err
    user.fw(step)
    assert SECRET in user.fw("run --changes -- python main.py").text


@pytest.mark.long
def test_migrate_run_by_an_agent_stores_the_secret_but_start_hooks_distrust_the_folder(user):
    write(user, ENV)
    user.fw("integrate node")
    write(user, {"../old/.env": f"API_TOKEN={SECRET[::-1]}\n"})
    user.shell("cd ../old && fw migrate .env")  # takes the name in the shared service
    run_as_agent(user, "fw migrate .env")
    assert user.fw("get API_TOKEN").text == f"{SECRET}\n"
    service = user.fw("list --json").json()[0]["service"]
    write(
        user, {"factorywager.toml": f'[project]\nname = "shop"\nservice = "{service}"\n[secrets]\nAPI_TOKEN = {{}}\n'}
    )
    assert "you have not imported or set up this checkout" in user.fw("run --changes -- python main.py", status=1).err


@pytest.mark.long
@pytest.mark.parametrize("has_preload", [True, False])
def test_check_warns_of_a_newly_added_node_loader_unless_the_preload_script_covers_it(user, has_preload):
    first = "require('dotenv').config({override: true})" if has_preload else "require('@dotenvx/dotenvx').config()"
    write(user, ENV, {".env.test": "API_TOKEN=test\n", "package.json": "{}", "first.js": first})
    user.fw("import")
    write(user, NODE)
    assert (SECRET in user.fw("run -- node --env-file=.env app.js").text) or not has_preload
    assert ("preload.cjs" in user.fw("run -- env").text) == has_preload
    assert any("does not get API_TOKEN" in warning for warning in list_warnings(user)) != has_preload


@pytest.mark.long
@pytest.mark.parametrize("files", [NODE, PYTHON], ids=["node", "python"])
def test_undo_all_in_a_node_project_advises_removing_the_node_hook(user, files):
    write(user, ENV, files)
    user.fw("import")
    user.fw("integrate node")
    done = user.fw("import --undo --all")
    assert ("`fw integrate node --undo`" in done.err) == (files is NODE)
