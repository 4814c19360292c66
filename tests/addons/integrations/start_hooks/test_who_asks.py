"""Which programs the two hook scripts ask `fw` for, in which folder, and what they do with the answer."""

import os
import runpy
import venv
from unittest.mock import ANY

import pytest

from factorywager.addons.integrations.start_hooks import factorywager_start
from factorywager.project.start_hooks.python_hooks import locate_record
from factorywager.project.start_hooks.switches import LOADED, MARK, OFF, PLACE, PRELOAD_VARIABLE
from rules.user import parse_environment

from .bare_hook import PROGRAMS
from .node_user import TOKEN

pytestmark = pytest.mark.external

_EVENTS = """preinstall install postinstall preuninstall uninstall postuninstall preprepare prepare postprepare
    predependencies dependencies postdependencies prepublish pnpm:devPreinstall"""
_LAUNCHERS = """npm npx pnpm pnpx yarnpkg npm-cli.js pnpm.cjs corepack bun bunx cargo composer uv uvx pipx pipenv poetry
    pdm hatch make lerna concurrently tox nox pre-commit pre_commit fw factorywager factorywager-plain launcher
    printEnvVariables.py printEnvVariablesToFile.py uv.exe npm.cmd"""
_HALF = "#!/bin/sh\nprintf 'API_TOKEN=half\\0'\n"


@pytest.mark.parametrize(
    ("folder", "main", "asked"),
    [
        ("shop", "shop/app", "shop"),
        ("shop/apps/api", "shop/app", "shop/apps/api"),
        (".", "shop/app", "shop"),
        ("blog", "shop/app", "shop"),
        (".", "tool", None),
        ("shop/nested", "shop/nested/app", None),
    ],
)
def test_program_gets_the_secrets_of_its_own_checkout(hook, folder, main, asked):
    hook.write({"shop/nested/.git": "", "shop/apps/api/factorywager.toml": "", "blog/factorywager.toml": ""})
    assert hook.find_asked_folder(hook.start(main, folder=folder, npm_lifecycle_event="dev")) == asked


def test_a_symlink_to_a_program_gets_the_secrets_of_the_target_s_project(hook):
    (hook.home / "link").symlink_to("shop/app")
    assert hook.find_asked_folder(hook.start("link", folder=".")) == "shop"


def test_a_program_below_fw_run_does_not_call_fw_again(hook):
    environment = hook.start(**{MARK: OFF})
    assert (hook.find_asked_folder(environment), environment[MARK]) == (None, OFF)


@pytest.mark.parametrize(
    ("words", "options", "asked"),
    [
        ("shop/app", {}, None),
        ("shop/app", {"folder": "shop/src"}, None),
        ("shop/app", {"folder": "shop/api"}, "shop/api"),
        ("shop/app", {"FACTORYWAGER_PROFILE": "production"}, "shop"),
        ("shop/pytest", {}, "shop"),
        ("shop/manage test", {}, "shop"),
    ],
    ids=["same", "subfolder", "other project", "other profile", "test runner", "test command"],
)
def test_a_child_calls_fw_only_for_another_project_profile_or_mode(hook, words, options, asked):
    hook.write({"shop/api/factorywager.toml": ""})
    inherited = {PLACE: f"{hook.home}/shop|", MARK: "on"}
    assert hook.start()[PLACE] == inherited[PLACE]
    assert hook.find_asked_folder(hook.start(*words.split(), **inherited, **options)) == asked


def test_a_debugger_s_launcher_clears_the_markers_so_its_program_calls_fw(python):
    assert python.start("shop/launcher", **{PLACE: "shop|", LOADED: "API_TOKEN"}).keys().isdisjoint({PLACE, LOADED})


def test_node_hook_copies_the_profile_and_store_variables_to_names_that_turborepo_keeps(node):
    environment = node.start("tool", folder=".", FACTORYWAGER_PROFILE="production", FACTORYWAGER_STORE="vault")
    assert [environment[f"TURBO_FW_{name}"] for name in ("PROFILE", "STORE")] == ["production", "vault"]


def test_an_entry_point_that_poetry_starts_with_inline_code_calls_fw(python):
    python.write({"shop/app.py": PROGRAMS["python"]})
    code = "import sys; from importlib import import_module; sys.argv = ['serve']; import_module('app')"
    assert python.find_asked_folder(parse_environment(python.run("-c", code))) == "shop"


def test_the_python_hook_calls_fw_from_an_overlay_environment(python):
    """`uv run --with` makes one."""
    venv.create(python.home / "cache", symlinks=True)
    (site_packages,) = python.home.glob("cache/lib/*/site-packages")
    python.write({site_packages / "overlay.pth": f"import site; site.addsitedir({str(python.script.parent)!r})"})
    python.interpreter = python.home / "cache/bin/python"
    assert python.find_asked_folder(python.start()) == "shop"


def test_hooks_stay_disabled_in_a_package_manager_that_inherits_the_off_marker(hook):
    assert hook.start("shop/npm", **{MARK: OFF})[MARK] == OFF


@pytest.mark.parametrize(
    "options",
    [{"npm_lifecycle_event": "postinstall"}, {"PIP_BUILD_TRACKER": "/tracker"}, {"folder": "shop/node_modules/gyp"}],
    ids=["npm", "pip", "in a package"],
)
def test_package_install_step_does_not_call_fw_and_disables_the_hooks_for_its_children(hook, options):
    environment = hook.start(**options)
    assert (hook.find_asked_folder(environment), environment[MARK]) == (None, OFF)


@pytest.mark.parametrize("event", _EVENTS.split())
def test_no_step_of_an_install_gets_secrets(python, event):
    assert python.find_asked_folder(python.start(npm_lifecycle_event=event)) is None


def test_pnpm_preinstall_gets_nothing_from_the_node_hook(node):
    assert node.find_asked_folder(node.start(npm_lifecycle_event="pnpm:devPreinstall")) is None


def test_npm_run_does_not_call_fw_but_leaves_the_hooks_enabled_for_its_children(hook):
    environment = hook.start("shop/npm", "run", "dev")
    assert hook.find_asked_folder(environment) is None
    assert MARK not in environment


def test_has_launcher_name_matches_only_whole_program_names(python):
    settings = runpy.run_path(python.script)
    names = [*_LAUNCHERS.split(), "turbo", "uvicorn", "my-npm", "app"]
    assert list(filter(settings["has_launcher_name"], names)) == _LAUNCHERS.split()


def test_hook_passes_fw_the_command_line_but_no_stdin_and_applies_the_returned_variables(hook):
    hook.answer_with("KEY=a=b\nc", "EMPTY=", "STALE", f"{MARK}=KEY,{MARK}")
    environment = hook.start("shop/app", "--test", stdin="typed", STALE="old", KEY="")
    assert [environment.get(name) for name in ("KEY", "EMPTY", "STALE")] == ["a=b\nc", "", None]
    assert environment["ASKED_FOR"] == f"run --changes -- {hook.interpreter} {hook.home}/shop/app --test"
    assert (environment["MARK_OF_FW"], environment["INPUT_OF_FW"]) == (OFF, "")


@pytest.mark.parametrize(
    "ending", ["echo broken >&2; exit 1", "echo killed >&2; kill -9 $$", "exec tail -f /dev/null", None]
)
def test_a_truncated_response_from_fw_loads_nothing_and_is_reported(hook, ending):
    hook.write({"fw": f"{_HALF}{ending}"})
    if ending is None:
        (hook.home / "fw").unlink()
    elif "tail" in ending:  # it never ends, so any time limit is reached
        text = hook.script.read_text()
        hook.script.write_text(text.replace("TIMEOUT = 30", "TIMEOUT = 0").replace('"seconds": 30', '"seconds": 0.01'))
    environment = hook.start()
    assert "API_TOKEN" not in environment
    assert PLACE in environment
    assert hook.errors


def test_hook_prints_hook_failed_if_it_cannot_apply_fws_response(hook):
    hook.answer_with("=" if hook.runtime == "python" else f"{PRELOAD_VARIABLE}=/gone", f"{MARK}=on")
    hook.start()
    assert "hook failed" in hook.errors


def test_node_reports_that_fw_was_killed(node):
    node.write({"fw": f"{_HALF}kill -9 $$"})
    node.start()
    assert "SIGKILL" in node.errors


@pytest.mark.parametrize(
    "main",
    [
        "node_modules/npm/bin/cli.js",
        "node_modules/tool/node_modules/yarn/cli.js",
        ".npm/_npx/0123456789abcdef/tool.js",
        ".cache/dlx/0123456789abcdef/tool.js",
        "tmp/dlx-4711/tool.js",
        "tmp/bunx-1000-tool@latest/tool.js",
    ],
)
def test_node_gives_nothing_to_a_package_manager_or_download(node, main):
    assert node.find_asked_folder(node.start(f"shop/{main}")) is None


@pytest.mark.parametrize(
    ("link", "target", "asked"), [("tool", "npm", None), ("npm", "tool", None), ("lint", "../store", "shop")]
)
def test_the_node_hook_checks_both_a_symlink_s_name_and_its_target(node, link, target, asked):
    (node.home / "shop" / link).symlink_to(target)
    assert node.find_asked_folder(node.start(f"shop/{link}")) == asked


@pytest.mark.parametrize(
    "option", ["-e CODE", "-p CODE", "-pe CODE", "--eval CODE", "--print CODE", "--eval=CODE", "-"]
)
def test_node_gives_nothing_to_inline_code(node, option):
    code = "process.stdout.write(`${process.env.API_TOKEN} `)"
    words = [word.replace("CODE", code) for word in option.split()]
    assert (node.run(*words, node.home / "shop/app", stdin=code).split()[0], node.errors) == ("undefined", "")


def test_the_node_test_runner_calls_fw_on_behalf_of_its_test_files(node):
    node.write({"shop/a.test.js": "console.log(`[${process.env.ASKED_FOR}]`);"})
    assert " --test]" in node.run("--test")


def test_hook_loads_every_variable_of_a_one_megabyte_response_from_fw(hook):
    names = [f"KEY_{number}" for number in range(11)]
    hook.answer_with(*(f"{name}={'x' * 100_000}" for name in names), f"{MARK}={MARK}")
    assert hook.start().keys() >= {*names}


@pytest.mark.parametrize(("package", "asked"), [("turbo", "shop"), ("turbo-tool", None)])
def test_of_the_global_programs_only_turborepo_gets_the_checkout_s_secrets(node, package, asked):
    assert node.find_asked_folder(node.start(f"global/node_modules/{package}/bin/main")) == asked


def test_node_passes_its_own_options_to_fw(node):
    node.write({"shop/app": PROGRAMS["node"]})
    assert " --no-warnings " in parse_environment(node.run("--no-warnings", "app"))["ASKED_FOR"]


@pytest.mark.parametrize(
    ("name", "text", "asked"),
    [
        ("factorywager.local.toml", "", "blog"),
        ("pyproject.toml", "[tool.factorywager]", "blog"),
        (".env", "KEY=${FW_KEY_0123ABCD}", "blog"),
        (".env.local", "KEY=${TURBO_FW_KEY_0123ABCD}", "blog"),
        (".env", "# KEY=fw://blog/key", "blog"),
        (".env", "KEY=plain", None),
        ("pyproject.toml", "[project]", None),
        (".env/pyvenv.cfg", "", None),
    ],
)
def test_node_recognizes_a_project_by_its_files(node, name, text, asked):
    node.write({f"blog/{name}": text})
    assert node.find_asked_folder(node.start("blog/app", folder="blog")) == asked


@pytest.mark.parametrize(
    ("folder", "main", "asked"),
    [
        ("shop", "tool", None),
        ("notes", "tool", None),
        (".", "shop/apps/api/app", "shop/apps/api"),
        (".", "shop/node_modules/lint/cli.js", "shop"),
    ],
    ids=["global tool", "home in git", "nearest project", "package with a manifest"],
)
def test_node_hook_calls_fw_in_the_project_that_contains_the_main_script(node, folder, main, asked):
    projects = ("notes", "shop/apps/api", "shop/node_modules/lint")
    node.write({".git/HEAD": "", **{f"{project}/factorywager.toml": "" for project in projects}})
    assert node.find_asked_folder(node.start(main, folder=folder)) == asked


def test_node_hook_runs_the_preload_script_from_fw_with_secrets_in_main_and_worker_threads(node):
    app = 'const { Worker, isMainThread } = require("worker_threads"); if (isMainThread) new Worker(__filename);'
    node.write({"preload.cjs": 'require("fs").writeSync(1, `${process.env.API_TOKEN} `);', "shop/app": app})
    node.answer_with(f"API_TOKEN={TOKEN}", f"{PRELOAD_VARIABLE}={node.home}/preload.cjs", f"{MARK}=on")
    assert node.run("app").split() == [TOKEN, TOKEN]


@pytest.mark.parametrize(
    ("words", "asked", "mark"),
    [
        ("-m app", "shop", ANY),
        ("-m pip", None, OFF),
        ("-Bmpip", None, OFF),
        ("-m pip.__main__", None, OFF),
        ("pip/", None, OFF),
        ("pip/__main__.py", None, OFF),
        ("pip/__pip-runner__.py", None, OFF),
        ("pip3.12", None, OFF),
        ("pip.exe", None, OFF),
        ("setup.py", None, OFF),
        ("_in_process.py", None, OFF),
        ("-c __import__('app')", None, OFF),
        ("-", None, None),
        ("", None, None),
    ],
)
def test_python_gives_nothing_to_a_build_or_inline_code(python, words, asked, mark):
    names = "app.py pip/__main__.py pip/__pip-runner__.py pip3.12 pip.exe setup.py _in_process.py"
    python.write({"shop/pip/__init__.py": "", **{f"shop/{name}": PROGRAMS["python"] for name in names.split()}})
    environment = parse_environment(python.run(*words.split(), stdin=PROGRAMS["python"]))
    assert (python.find_asked_folder(environment), environment.get(MARK)) == (asked, mark)


@pytest.mark.parametrize(
    ("name", "asked"),
    [(".git", None), ("factorywager.toml", None), ("pyproject.toml", None), ("README", "shop/.venv/bin")],
)
def test_venv_tool_run_from_another_projects_folder_does_not_call_fw(python, name, asked):
    python.write({f"blog/{name}": ""})
    assert python.find_asked_folder(python.start("shop/.venv/bin/pytest", folder="blog/tests")) == asked


def test_the_python_hook_calls_fw_for_a_folder_run_as_a_program(python):
    python.write({"shop/__main__.py": PROGRAMS["python"]})
    assert python.find_asked_folder(parse_environment(python.run("shop", folder="."))) == "shop"


def test_python_hook_does_not_call_fw_if_the_venvs_setup_record_is_missing(python):
    os.unlink(locate_record(str(python.home / "shop/.venv")))
    assert python.find_asked_folder(python.start()) is None


def test_python_reports_an_fw_that_cannot_start(python):
    python.write({"fw": "#!/gone/python\n"})
    assert "API_TOKEN" not in python.start()
    assert python.errors


@pytest.mark.parametrize(("mark", "expected"), [(f"{MARK}={MARK}", TOKEN), ("PORT=1", None)])
def test_python_hook_with_sigchld_ignored_loads_secrets_only_from_a_complete_fw_response(python, mark, expected):
    python.answer_with(f"API_TOKEN={TOKEN}", mark)
    assert python.start(shell="trap '' CHLD; exec \"$@\"").get("API_TOKEN") == expected


def test_python_with_closed_streams_gets_the_secrets(python):
    python.write({"shop/app": "import os\nprint(os.environ['API_TOKEN'], file=open('report', 'w'), flush=True)"})
    python.run("app", shell='exec "$@" <&- >&-')
    assert (python.home / "shop/report").read_text() == f"{TOKEN}\n"


@pytest.mark.parametrize("status", [0, 1])
def test_python_hook_on_windows_discards_fws_output_if_fw_exits_nonzero(tmp_path, status):
    answer = factorywager_start.ask_on_windows(["sh", "-c", f"echo $A $PWD; exit {status}"], str(tmp_path), {"A": "a"})
    assert answer == (b"" if status else f"a {tmp_path}\n".encode())
