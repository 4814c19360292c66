"""While the start hook for Node is on, real shells have its option inside this user's checkouts, and only there."""

import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.model.home import start_hooks_directory
from factorywager.project.dotenv.preload import build_node_options
from harness.command_line import CommandLine
from harness.parts import require
from harness.platforms.powershell import run_powershell
from harness.writers import nushell
from migration.importing.workshop import SECRET, commit, import_files, read, write

pytestmark = pytest.mark.external

_FW = str(Path(sys.executable).with_name("fw"))
_START = {
    "bash": (["--norc", "-u"], 'eval "$(FW hook bash)"; prompt() { eval "$PROMPT_COMMAND"; }\n'),
    "zsh": (["-f", "-u", "-o", "warn_create_global"], 'eval "$(FW hook zsh)"; prompt() { _factorywager_hook; }\n'),
    "fish": (["--no-config"], "FW hook fish | source; function prompt; emit fish_prompt; end\n"),
}
_SHOW = "prompt; printenv NODE_OPTIONS || echo unset\n"
_FILES = {".env": f"API_TOKEN={SECRET}\n"}
_MANIFEST = '[project]\nname = "com.example.shop"\n[secrets.API_TOKEN]\n'
_APPS = {"apps/api/.env": f"API_TOKEN={SECRET}\n", "apps/web/.env": f"WEB_TOKEN={SECRET}\n"}
_CLONE_OTHER = """git init -q ../other; cp factorywager.toml ../other; cd ../other; git add .; git commit -qm other
cd ..; rm -rf shop; git clone -q other shop; cd shop
"""
_SHELLS = pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])


@pytest.fixture(autouse=True)
def _enter_project(command: CommandLine) -> None:
    command.env |= {
        f"GIT_{who}_{part}": "a@example.com" for who in ("AUTHOR", "COMMITTER") for part in ("NAME", "EMAIL")
    }
    command.directory /= "shop"
    command.directory.mkdir()


def _locate_script(command: CommandLine) -> Path:
    return Path(start_hooks_directory(command.env), "start.cjs")


def _turn_on(command: CommandLine) -> None:
    script = _locate_script(command)
    script.parent.mkdir(mode=0o700, parents=True)
    script.write_text("// on\n")


def _split_lines(command: CommandLine, text: str) -> list[str]:
    return text.replace(f'--require "{_locate_script(command)}"', "OURS").splitlines()


def _run_shell(command: CommandLine, script: str, shell: str = "bash") -> tuple[list[str], str]:
    """Return the lines of the output, with `OURS` for the hook's option, and the messages."""
    flags, start = _START[shell]
    argv = [*require(shell), *flags, "-c", (start + script).replace("FW ", f"{_FW} ")]
    done = subprocess.run(
        argv, cwd=command.directory, env=command.env, capture_output=True, text=True, timeout=120, check=True
    )
    return _split_lines(command, done.stdout), done.stderr


@pytest.mark.parametrize("shell", ["bash", *(pytest.param(each, marks=pytest.mark.long) for each in ("zsh", "fish"))])
def test_shell_hook_adds_the_node_hook_to_node_options_in_a_project_and_removes_it_outside(
    command: CommandLine, shell: str
) -> None:
    import_files(command, _FILES)
    _turn_on(command)
    script = (
        f"{_SHOW}cd /; {_SHOW}cd - >/dev/null; prompt; export NODE_OPTIONS='--title=\"a  $$\"'; {_SHOW}cd /; {_SHOW}"
    )
    lines = ["OURS", "unset", 'OURS --title="a  $$"', '--title="a  $$"']
    assert _run_shell(command, script, shell) == (lines, "")


def _is_answered(command: CommandLine, before: str, options: str = "") -> bool:
    """Whether a start hook gets its secrets after these commands."""
    script = f"{before}\nFW run {options} --changes -- node app.js >/dev/null; echo $?"
    lines, messages = _run_shell(command, script)
    assert (lines[-1] == "0") != ("not imported or set up" in messages), messages
    return lines[-1] == "0"


@pytest.mark.long
@_SHELLS
def test_open_shell_updates_node_options_after_import_integrate_node_and_their_undo(
    command: CommandLine, shell: str
) -> None:
    write(command, _FILES)
    steps = ["import", "integrate node", "integrate node --undo", "integrate node", "import --undo", "import"]
    script = _SHOW + "".join(f"FW {step} >/dev/null; {_SHOW}" for step in steps)
    assert _run_shell(command, script, shell)[0] == ["unset", "unset", "OURS", "unset", "OURS", "unset", "OURS"]


@pytest.mark.long
@_SHELLS
def test_shell_hook_keeps_the_user_s_own_node_options_across_load_reload_and_unload(
    command: CommandLine, shell: str
) -> None:
    files = {**_FILES, ".env.test": "API_TOKEN=dummy\n", "package.json": '{"dependencies": {"dotenv": "16"}}'}
    import_files(command, files)
    command.fw("allow --shell")
    _turn_on(command)
    command.env["NODE_OPTIONS"] = "--own"
    back = "cd - >/dev/null; prompt\n"
    reload = f"printf made-up | FW set NEW_TOKEN; {_SHOW}"
    edit = 'export NODE_OPTIONS="$NODE_OPTIONS --new"; prompt\n'
    script = f"{_SHOW}{reload}cd /; {_SHOW}{back}{edit}{_SHOW}cd /; {_SHOW}"
    both = f"OURS {build_node_options({})} --own"
    assert _run_shell(command, script, shell)[0] == [both, both, "--own", f"{both} --new", "--own --new"]


@pytest.mark.long
def test_leaving_the_project_restores_an_empty_node_options_also_in_a_subshell(command: CommandLine) -> None:
    import_files(command, _FILES)
    _turn_on(command)
    subshell = f"bash -c '{_START['bash'][1]}cd /; {_SHOW}'"
    assert _run_shell(command, f"export NODE_OPTIONS=; prompt; {subshell}; cd /; {_SHOW}")[0] == ["", ""]


@pytest.mark.long
def test_node_hook_puts_no_secret_in_the_shell_and_needs_no_update_at_the_next_prompt(command: CommandLine) -> None:
    import_files(command, _FILES)
    _turn_on(command)
    lines, _ = _run_shell(command, "prompt; set; _factorywager_changed || echo unchanged")
    assert SECRET not in "".join(lines)
    assert lines[-1] == "unchanged"


def test_shell_hook_ignores_changes_to_node_options_while_the_node_hook_is_off(command: CommandLine) -> None:
    script = "prompt; export NODE_OPTIONS=--own; _factorywager_changed || echo unchanged"
    assert _run_shell(command, script)[0] == ["unchanged"]


@pytest.mark.long
@pytest.mark.parametrize("runner", ["run", "agent run"])
def test_shell_under_run_or_agent_run_does_not_get_the_node_hook_in_node_options(
    command: CommandLine, runner: str
) -> None:
    import_files(command, _FILES)
    _turn_on(command)
    write(command, {"inner.sh": (_START["bash"][1] + _SHOW).replace("FW", _FW)})
    (line,), _ = _run_shell(command, f"prompt; FW {runner} -- bash inner.sh")
    assert "OURS" not in line


@pytest.mark.long
def test_setup_run_by_an_agent_does_not_give_the_node_hook_access_to_secrets(command: CommandLine) -> None:
    write(command, {"factorywager.toml": '[project]\nname = "com.example.shop"\n'})
    _turn_on(command)
    assert not _is_answered(command, "FW agent run -- FW setup || exit")


@pytest.mark.long
def test_node_options_is_unset_at_the_next_prompt_after_the_hook_script_is_deleted(command: CommandLine) -> None:
    import_files(command, _FILES)
    _turn_on(command)
    assert _run_shell(command, f"{_SHOW}rm '{_locate_script(command)}'; {_SHOW}")[0] == ["OURS", "unset"]


@pytest.mark.long
def test_node_options_is_set_in_the_whole_repository_but_not_in_a_nested_repository(command: CommandLine) -> None:
    write(command, _APPS)
    _turn_on(command)
    script = f"git init -q; git init -q nested; cd apps/api; FW import >&2; cd ../..; {_SHOW}cd nested; {_SHOW}"
    script += f"git init -q inner; cd inner; cp ../../apps/web/.env .; FW import >&2; cd ..; {_SHOW}"
    assert _run_shell(command, script)[0] == ["OURS", "unset", "unset"]


@pytest.mark.long
@pytest.mark.parametrize("start", ["", "git init -q ~; "], ids=["no git", "home in git"])
def test_node_options_is_set_in_a_project_but_not_in_a_sibling_folder_or_home(command: CommandLine, start: str) -> None:
    _turn_on(command)
    script = f"{start}mkdir -p ~/a/src ~/b; cd ~/a; echo API_TOKEN={SECRET} > .env; FW import >&2\n"
    visits = "".join(f"cd ~/{folder}; {_SHOW}" for folder in ("a/src", "b", ""))
    assert _run_shell(command, script + visits)[0] == ["OURS", "unset", "unset"]


@pytest.mark.long
@pytest.mark.parametrize("has_dotenv", [True, False], ids=["imported", "no dotenv file"])
def test_new_worktree_suggests_setup_once_and_gets_node_options_after_setup(
    command: CommandLine, has_dotenv: bool
) -> None:
    if has_dotenv:
        import_files(command, _FILES)
    else:
        write(command, {"factorywager.toml": _MANIFEST})
        command.fw("set API_TOKEN", stdin=SECRET)
    write(command, {".gitignore": ".env\n"})
    commit(command, "factorywager.toml", ".gitignore")
    _turn_on(command)
    assert not _is_answered(command, "git worktree add -q ../tree; cd ../tree")
    assert "Node" not in _run_shell(command, f"cd ../tree; {_SHOW}")[1]
    write(command, {"../tree/package.json": "{}"})
    script = f"cd ../tree; {_SHOW}cd /; prompt; cd - >&2; FW setup --dry-run; {_SHOW}FW setup; {_SHOW}"
    lines, messages = _run_shell(command, script)
    assert (lines, messages.count("run `fw setup`")) == (["unset", "unset", "OURS"], 1)
    assert _is_answered(command, "cd ../tree")


@pytest.mark.long
def test_import_with_an_existing_manifest_sets_node_options_and_undo_unsets_it(command: CommandLine) -> None:
    write(command, {**_FILES, "factorywager.toml": f'{_MANIFEST}[dotenv]\nfiles = [".env"]\n'})
    _turn_on(command)
    script = f"{_SHOW}FW import >&2; {_SHOW}FW import --undo >&2; {_SHOW}"
    assert _run_shell(command, script)[0] == ["unset", "OURS", "unset"]


@pytest.mark.long
def test_the_hook_gets_secrets_in_every_folder_and_profile_of_a_monorepo(command: CommandLine) -> None:
    _run_shell(command, "git init -q; mkdir -p packages/db")
    import_files(command, _APPS, *_APPS)
    write(
        command, {"factorywager.toml": read(command, "factorywager.toml") + '[profiles.ci]\ninherits = ["default"]\n'}
    )
    _turn_on(command)
    for folder in (".", "apps/api", "packages/db"):
        assert _is_answered(command, f"cd {folder}")
        assert _is_answered(command, f"cd {folder}", "--profile ci")


@pytest.mark.long
@pytest.mark.parametrize(
    ("manifest", "old", "new", "folder"),
    [
        (".", "local.shop", "local.sho", "packages"),
        (".", "local.shop", "local.blog", "apps/api"),
        ("apps/api", "apps.api", "apps.web", "apps/api"),
        ("apps/api", "local.shop.apps.api", "local.blog", "."),
    ],
)
def test_the_hook_gets_no_secrets_after_a_monorepo_s_service_changes(
    command: CommandLine, manifest: str, old: str, new: str, folder: str
) -> None:
    _run_shell(command, "git init -q; mkdir packages")
    import_files(command, _APPS, *_APPS)
    _turn_on(command)
    path = f"{manifest}/factorywager.toml"
    write(command, {path: read(command, path).replace(old, new)})
    assert not _is_answered(command, f"cd {folder}")


@pytest.mark.long
def test_node_hook_gets_no_secrets_in_a_new_subfolder_whose_manifest_names_another_project(
    command: CommandLine,
) -> None:
    command.git("init -q")
    import_files(command, _FILES)
    _turn_on(command)
    write(command, {"app/factorywager.toml": '[project]\nname = "blog"\n'})
    assert not _is_answered(command, "cd app")


@pytest.mark.long
def test_the_hook_gets_a_changed_service_s_secrets_after_setup(command: CommandLine) -> None:
    import_files(command, _FILES)
    _turn_on(command)
    write(command, {"factorywager.toml": read(command, "factorywager.toml").replace("local.shop", "local")})
    assert not _is_answered(command, "")
    assert _is_answered(command, f"printf {SECRET} | FW setup API_TOKEN")


@pytest.mark.long
def test_node_hook_is_off_in_a_different_repository_cloned_to_an_imported_project_s_path(command: CommandLine) -> None:
    write(command, {"README": "shop"})
    commit(command, "README")
    import_files(command, _FILES)
    _turn_on(command)
    assert _run_shell(command, _CLONE_OTHER + _SHOW)[0] == ["unset"]
    assert not _is_answered(command, "")


@pytest.mark.long
def test_powershell_hook_adds_and_removes_the_node_hook_in_node_options(command: CommandLine) -> None:
    import_files(command, _FILES)
    _turn_on(command)
    steps = ["", "cd /", "cd -", "$env:NODE_OPTIONS = '--own'", "cd /"]
    script = f"Set-StrictMode -Version Latest; & '{_FW}' hook powershell | Out-String | Invoke-Expression\n"
    script += "".join(f'{step}\n$null = prompt; "[$env:NODE_OPTIONS]"\n' for step in steps)
    done = run_powershell(script, command.env, command.directory)
    assert _split_lines(command, done.stdout) == ["[OURS]", "[]", "[OURS]", "[OURS --own]", "[--own]"], done.stderr


@pytest.mark.long
def test_nushell_hook_adds_and_removes_the_node_hook_in_node_options(command: CommandLine) -> None:
    import_files(command, _FILES)
    _turn_on(command)
    steps = ["source hook.nu", "cd /", "cd -", "$env.NODE_OPTIONS = '--own'", "cd /"]
    script = "".join(f"{step}; _factorywager_hook; print ($env.NODE_OPTIONS? | default unset)\n" for step in steps)
    write(command, {"hook.nu": command.fw("hook nushell").text, "steps.nu": script})
    lines, _ = _run_shell(command, f"'{nushell()}' --no-config-file steps.nu")
    assert lines == ["OURS", "unset", "OURS", "OURS --own", "--own"]


@pytest.mark.long
def test_direnv_adds_and_removes_the_node_hook_in_node_options(command: CommandLine) -> None:
    (direnv,) = require("direnv")
    import_files(command, _FILES)
    _turn_on(command)
    write(command, {".envrc": f"{command.fw('hook direnv').text}use factorywager\n"})
    show = f'eval "$({direnv} export bash)"; printenv NODE_OPTIONS\n'
    lines, messages = _run_shell(command, f"export NODE_OPTIONS=--own; {direnv} allow; {show}cd /; {show}")
    assert lines == ["OURS --own", "--own"]
    assert "--shell" not in messages
