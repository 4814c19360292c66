"""A real shell loads a project's values in its directory, and restores the previous ones outside of it."""

import os
import subprocess
import sys
from base64 import urlsafe_b64decode
from pathlib import Path

import pytest

from factorywager.model.settings import HOOK_STATE
from factorywager.testing.waiting import eventually
from harness.command_line import CommandLine
from harness.parts import require
from harness.servers.raw_service import BUN_SCHEMA
from harness.stores import enter_bus
from harness.terminal import Terminal

from .hooked_shell import _SHOW, _SHOW_POSIX, MANIFEST, START, VALUE, find_shell, run_with_hook

pytestmark = pytest.mark.external


@pytest.fixture(params=list(START))
def shell(request: pytest.FixtureRequest) -> str:
    find_shell(request.param)
    return str(request.param)


def _set(shell: str, text: str, name: str = "A") -> str:
    lines = {"fish": f"set -gx {name} {text}", "nushell": f"$env.{name} = '{text}'"}
    return lines.get(shell, f"export {name}={text}")


@pytest.mark.long
def test_the_hook_loads_values_on_entering_a_project_and_restores_them_on_leaving(
    shell: str, command: CommandLine, project: Path
) -> None:
    script = f"""{_set(shell, "before")}
prompt; show
cd work/p; FW allow 2> /dev/null; prompt; show
cd sub; prompt; show
cd ../../..; prompt; show
"""
    shown, errors = run_with_hook(shell, command, script)
    assert shown == ["A=before B=unset", f"A={VALUE} B=unset", f"A={VALUE} B=unset", "A=before B=unset"]
    said = errors.splitlines()[shell in ("zsh", "fish") :]  # these ask on cd, before the project is allowed
    assert said == ["factorywager: loaded A", "factorywager: unloaded A"]  # once for each change


def test_an_unwritable_home_is_an_error_only_inside_a_project(command: CommandLine, project: Path) -> None:
    command.env.update(HOME="/proc/none", XDG_STATE_HOME="/proc/none")
    _, errors = run_with_hook("bash", command, "prompt; cd work; prompt; cd p; prompt; cd /; prompt")
    assert [line.partition(":")[0] for line in errors.splitlines()] == ["error"], errors


_NESTED = {  # starts the shell again, with its hook; `{fw}`, `show` and `prompt` are as in the outer one
    "bash": "bash --norc --noprofile -c '{inner}'\n",
    "zsh": "zsh -f -c '{inner}'\n",
    "fish": "fish --no-config -c '{inner}'\n",
    "nushell": "^{nu} --no-config-file -c r#'{inner}'#\n",
}


@pytest.mark.long
def test_a_subshell_restores_the_previous_value_on_leaving_the_project(
    shell: str, command: CommandLine, project: Path
) -> None:
    program = str(Path(sys.executable).with_name("fw"))
    start = START[shell][1].format(fw=program) + _SHOW.get(shell, _SHOW_POSIX)
    if shell == "nushell":
        start = start.replace("source hook.nu", f"source {command.directory}/hook.nu")
    inner = f"{start}prompt; show\ncd ../..; prompt; show\n".replace("'", "'\\''" if shell != "nushell" else "'")
    if shell == "fish":
        inner = inner.replace("'\\''", "\\'")
    nested = _NESTED[shell].replace("{inner}", inner).replace("{nu}", find_shell(shell) if shell == "nushell" else "")
    script = f"""{_set(shell, "mine")}
cd work/p; FW allow 2> /dev/null; prompt
{nested}"""
    assert run_with_hook(shell, command, script)[0] == [f"A={VALUE} B=unset", "A=mine B=unset"]


@pytest.mark.long
@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_an_unexported_shell_variable_is_restored_as_unexported(
    shell: str, command: CommandLine, project: Path
) -> None:
    own = "set -g A mine" if shell == "fish" else "A=mine"
    warns = "setopt warn_create_global\n" if shell == "zsh" else ""
    script = f"""{warns}{own}; cd work/p; FW allow 2> /dev/null; prompt; show
cd ../..; prompt; show; env | grep ^A=
true
"""
    shown, errors = run_with_hook(shell, command, script)
    assert shown == [f"A={VALUE} B=unset", "A=mine B=unset"]
    assert "global" not in errors


def test_shell_hook_skips_and_reports_a_variable_name_reserved_by_the_shell(
    command: CommandLine, project: Path
) -> None:
    with (project / "factorywager.toml").open("a") as file:
        file.write('[secrets.UID]\nsecret = false\ndefault = "1"\ndeliver = "shell"\n')
    shown, errors = run_with_hook("zsh", command, "cd work/p; FW allow 2> /dev/null; prompt; show; id -u\n")
    assert shown == [f"A={VALUE} B=unset", str(os.getuid())]
    assert errors.count("skipped UID (reserved by the shell)") == 1


@pytest.mark.long
def test_the_hook_loads_nothing_before_allow_or_after_the_manifest_changes(
    shell: str, command: CommandLine, project: Path
) -> None:
    script = """cd work/p; prompt; show
prompt; prompt
FW allow 2> /dev/null; prompt; show
echo '[secrets.C]' >> factorywager.toml; prompt; show
FW deny 2> /dev/null; prompt; show
"""
    shown, errors = run_with_hook(shell, command, script)
    assert shown == ["A=unset B=unset", f"A={VALUE} B=unset", "A=unset B=unset", "A=unset B=unset"]
    assert errors.count("not trusted yet") == 2  # once at the beginning, however many prompts follow; once after deny
    assert errors.count("has changed since you trusted it") == 1


@pytest.mark.long
def test_shell_hook_loads_a_value_changed_with_fw_set_at_the_next_prompt(
    shell: str, command: CommandLine, project: Path
) -> None:
    script = """cd work/p; FW allow 2> /dev/null; prompt; show
echo new | FW set --quiet --service com.example.p a; prompt; show
prompt; cd ../..; prompt; show
"""
    assert run_with_hook(shell, command, script)[0] == [f"A={VALUE} B=unset", "A=new B=unset", "A=unset B=unset"]


@pytest.mark.long
def test_shell_hook_loads_a_value_changed_in_a_file_source_at_the_next_prompt(
    command: CommandLine, project: Path
) -> None:
    source = '[sources.dotenv]\nkind = "file"\npath = ".env"\n[secrets.A]\nchain = ["dotenv"]\ndeliver = "shell"\n'
    (project / "factorywager.toml").write_text(f'[project]\nname = "com.example.p"\n{source}')
    (project / ".env").write_text("A=one\n")
    script = """cd work/p; FW allow 2> /dev/null; prompt; show
echo A=two > .env; touch -d '+2 seconds' .env; prompt; show
"""
    assert run_with_hook("bash", command, script)[0] == ["A=one B=unset", "A=two B=unset"]


@pytest.mark.long
def test_shell_hook_loads_secrets_at_the_next_prompt_after_vault_unlock(command: CommandLine, project: Path) -> None:
    phrase = command.directory / "phrase"
    phrase.touch(0o600)
    phrase.write_text("made up of several words\n")
    given = {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(phrase)}
    command.fw("vault rekey --mode passphrase", env=given)
    script = f"""cd work/p; FW allow 2> /dev/null; prompt; show
FACTORYWAGER_VAULT_PASSPHRASE_FILE={phrase} FW vault unlock --for 5m 2> /dev/null; prompt; show
"""
    try:
        assert run_with_hook("bash", command, script)[0] == ["A=unset B=unset", f"A={VALUE} B=unset"]
    finally:
        command.fw("vault lock")


@pytest.mark.long
def test_a_variable_that_the_user_changed_is_kept_on_leaving_the_project(
    shell: str, command: CommandLine, project: Path
) -> None:
    script = f"""cd work/p; FW allow 2> /dev/null; prompt
{_set(shell, "mine")}
cd ..; prompt; show
"""
    assert run_with_hook(shell, command, script)[0] == ["A=mine B=unset"]


@pytest.mark.long
def test_shell_hook_follows_profile_changes_but_keeps_a_variable_that_the_user_set(
    shell: str, command: CommandLine, project: Path
) -> None:
    (project / "factorywager.toml").write_text(MANIFEST + "[profiles.production]\n")
    command.fw("set --service com.example.p/production a", stdin="live")
    command.shell("cd work/p; factorywager allow; factorywager allow --profile production")
    production, default = (_set(shell, name, "FACTORYWAGER_PROFILE") for name in ("production", "default"))
    script = f"""{_set(shell, "before")}; cd work/p; prompt
{production}; prompt; show
{_set(shell, "misspelled", "FACTORYWAGER_PROFILE")}; prompt; show
{default}; prompt; show
{_set(shell, "mine")}; {production}; prompt; show
{_set(shell, "misspelled", "FACTORYWAGER_PROFILE")}; prompt
{default}; prompt; show
cd ..; prompt; show
"""
    shown, errors = run_with_hook(shell, command, script)
    assert shown == [f"A={value} B=unset" for value in ("live", "before", VALUE, "mine", "mine", "mine")]
    assert "factorywager: kept your own A" in errors


@pytest.mark.long
def test_shell_hook_reloads_at_the_next_prompt_after_factorywager_store_changes(
    command: CommandLine, project: Path
) -> None:
    script = "cd work/p; FW allow; prompt\n"
    script += "for name in memory vault misspelled; do export FACTORYWAGER_STORE=$name; prompt; show; done"
    assert run_with_hook("bash", command, script)[0] == [f"A={value} B=unset" for value in ("unset", VALUE, "unset")]


def test_a_mistake_in_the_file_is_reported_once_and_breaks_no_prompt(
    shell: str, command: CommandLine, project: Path
) -> None:
    (project / "factorywager.toml").write_text("nonsense = 1\n")
    _, errors = run_with_hook(shell, command, "cd work/p; prompt; prompt; prompt\n")
    assert errors.count("factorywager.toml:1:1: unknown key 'nonsense'") == 1


@pytest.mark.long
def test_direnv_loads_an_allowed_project_and_watches_its_manifest(command: CommandLine, project: Path) -> None:
    (direnv,) = require("direnv")
    home = Path(command.env["HOME"])
    (home / ".config/direnv/lib").mkdir(parents=True)
    fw = str(Path(sys.executable).with_name("fw"))
    env = {name: value for name, value in command.env.items() if not name.startswith("XDG_CONFIG")}
    (project / ".envrc").write_text("use factorywager\n")

    def run(*words: str, cwd: Path = project) -> subprocess.CompletedProcess[str]:
        return subprocess.run(words, cwd=cwd, env=env, capture_output=True, text=True, timeout=60, check=False)

    (home / ".config/direnv/lib/factorywager.sh").write_text(run(fw, "hook", "direnv").stdout)
    assert run(direnv, "allow").returncode == 0
    assert "not trusted yet" in run(direnv, "exec", ".", "true").stderr
    assert run(fw, "allow").returncode == 0
    assert run(direnv, "exec", ".", "printenv", "A").stdout == f"{VALUE}\n"
    assert run(direnv, "exec", ".", "printenv", "B").stdout == ""  # `deliver` does not let it into a shell
    watched = run(direnv, "exec", ".", "sh", "-c", "direnv status").stdout
    assert "factorywager.toml" in watched


@pytest.mark.long
def test_a_keyring_change_by_another_program_is_loaded_at_the_next_prompt(
    request: pytest.FixtureRequest, command: CommandLine
) -> None:
    (program,) = require("secret-tool")
    daemon = enter_bus(request.getfixturevalue)
    command.env |= {
        "DBUS_SESSION_BUS_ADDRESS": daemon.bus.address,
        "FACTORYWAGER_STORE": "secret-service",
        "XDG_DATA_HOME": str(daemon.bus.home / ".local/share"),
    }
    directory = command.directory / "work"
    directory.mkdir()
    (directory / "factorywager.toml").write_text(MANIFEST.replace("com.example.p", "com.example.hook"))
    script = f"""cd work; echo -n one | FW set --quiet --service com.example.hook a; FW allow 2> /dev/null; prompt; show
echo -n two | {program} store --label=x xdg:schema {BUN_SCHEMA} service com.example.hook account a; prompt; show
"""
    assert run_with_hook("bash", command, script)[0] == ["A=one B=unset", "A=two B=unset"]


def test_shell_hook_s_state_variable_contains_no_plaintext_value(command: CommandLine, project: Path) -> None:
    shown, _ = run_with_hook(
        "bash", command, f"export A=mine; cd work/p; FW allow 2> /dev/null; prompt; printenv {HOOK_STATE}; printenv\n"
    )
    state = urlsafe_b64decode(shown[0])
    assert b'"A"' in state
    assert VALUE.encode() not in state
    assert b"mine" not in state
    assert sum(VALUE in line for line in shown[1:]) == 1  # the variable itself
    key = Path(os.environ["HOME"], ".local/state/factorywager/hook/key")
    assert key.stat().st_mode & 0o077 == 0


_AT_TERMINAL = {
    "bash": ["--norc", "--noprofile", "--noediting"],
    "zsh": ["-f", "+Z"],
    "fish": ["--no-config", "--interactive"],
}


@pytest.mark.long
@pytest.mark.parametrize("shell", _AT_TERMINAL)
def test_ctrl_c_while_the_hook_loads_a_project_still_unloads_the_previous_project(
    shell: str, command: CommandLine, project: Path
) -> None:
    slow = command.directory / "slow"
    slow.mkdir()
    source = '[sources.slow]\nkind = "command"\ncommand = ["sh", "-c", "touch asked; exec sleep 1000"]\n'
    declared = '[secrets.C]\nchain = ["slow"]\ndeliver = "shell"\n'
    (slow / "factorywager.toml").write_text(f'[project]\nname = "com.example.slow"\n{source}{declared}')
    program = Path(sys.executable).with_name("fw")
    for directory in (project, slow):
        subprocess.run([program, "allow"], cwd=directory, env=command.env, capture_output=True, check=True, timeout=60)
    at = Terminal(
        [find_shell(shell), *_AT_TERMINAL[shell]], env={**command.env, "TERM": "dumb"}, directory=command.directory
    )
    start = f"{program} hook fish | source" if shell == "fish" else f'eval "$({program} hook {shell})"'
    at.type(f"{start}\n")
    at.type("cd work/p\n")
    at.expect("loaded A")
    at.type("cd ../../slow\n")
    eventually((slow / "asked").exists, "the source is asked")
    at.type("\x03")
    at.expect("unloaded A")
    at.type("printenv A || echo no''ne; exit\n" if shell != "fish" else "printenv A; or echo no''ne; exit\n")
    at.expect("none")
    at.end()


def test_exported_prompt_command_prints_no_error_in_a_subshell_without_the_hook(command: CommandLine) -> None:
    (bash,) = require("bash")
    command.env["PROMPT_COMMAND"] = "echo mine"
    inner = f"""{bash} --norc --noprofile -c 'eval "$PROMPT_COMMAND"'"""
    assert run_with_hook("bash", command, f"prompt; {inner}\n") == (["mine", "mine"], "")


def test_the_hook_does_not_call_fw_again_if_nothing_has_changed(command: CommandLine, project: Path) -> None:
    """The shell starts the program only after something has changed."""
    script = """cd work/p; FW allow 2> /dev/null; prompt
eval() { echo asked; }; _factorywager_hook; _factorywager_hook; show
cd ..; _factorywager_hook 2> /dev/null
"""
    shown, errors = run_with_hook("bash", command, script)
    assert shown == [f"A={VALUE} B=unset", "asked"]  # only after `cd`
    assert errors == "factorywager: loaded A\n"
