"""The hook, `export`, `doctor` and the command line in real PowerShell."""

import json
import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from factorywager.model.powershell import HOOK_LINE
from harness.command_line import CommandLine
from harness.platforms.powershell import PowerShell, install_powershell, locate_profile, run_powershell

pytestmark = pytest.mark.long

_VALUE = "it's \u2018made\u2019 \u201cup\u201d: $x `n \\u0041 Paßwort-€-🔑\r\nsecond line"
_MANIFEST = """[project]
name = "com.example.p"
[secrets.A]
deliver = "shell"
[commands.dev]
run = ["echo", "started"]
"""
_STRICT = """Set-StrictMode -Version Latest
$ErrorActionPreference = 'Stop'
$PSNativeCommandUseErrorActionPreference = $true
[Console]::OutputEncoding = [Text.Encoding]::GetEncoding(437)
"""
_ALIAS_OF_5_1 = "Set-Alias fw Format-Wide -Option ReadOnly, AllScope -Force -Scope Global\n"
_HOOK = f"{HOOK_LINE}\n"
_PROMPT = 'function global:prompt { "[$? $global:LASTEXITCODE]" }\n'
_MODULE_PROMPT = f"$null = New-Module theme {{ {_PROMPT} }}\n"  # as starship and oh-my-posh define theirs
_WRAPPER = "$inner = (Get-Command prompt).ScriptBlock\nfunction prompt { & $inner }\n"

Start = Callable[[str], PowerShell]


@pytest.fixture(autouse=True)
def project(command: CommandLine) -> Path:
    command.env["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    directory = command.directory / "pr\u00f6j\u2019ect [1]"
    directory.mkdir()
    (directory / "factorywager.toml").write_text(_MANIFEST)
    (command.directory / "p").symlink_to(directory)
    command.fw("set --service com.example.p a", stdin=_VALUE)
    command.shell("cd p && factorywager allow")
    return directory


@pytest.fixture
def start(command: CommandLine) -> Iterator[Start]:
    """Starts an interactive PowerShell with this profile."""
    shells: list[PowerShell] = []

    def start_shell(profile: str) -> PowerShell:
        locate_profile(command.env).write_text(profile)
        shells.append(PowerShell(command.env, command.directory))
        return shells[-1]

    yield start_shell
    for shell in shells:
        shell.close()


def _run_script(command: CommandLine, script: str) -> str:
    done = run_powershell(script, command.env, command.directory)
    assert done.returncode == 0, done.stderr
    return done.stdout


def _read_variable(shell: PowerShell, name: str = "A") -> str | None:
    """The value that a program gets."""
    text = shell.type(f"""python -Sc 'import json, os; print(json.dumps(os.environ.get("{name}")))'""").text
    return json.loads(text.splitlines()[0])


@pytest.mark.parametrize("alias", ["", _ALIAS_OF_5_1], ids=["7", "5.1"])
@pytest.mark.parametrize("call", [HOOK_LINE, "./outer.ps1"], ids=["directly", "nested script"])
def test_hook_removes_powershell_s_builtin_fw_alias_in_every_scope(command: CommandLine, alias: str, call: str) -> None:
    (command.directory / "outer.ps1").write_text("function setup { ./inner.ps1 }; setup; (Get-Command fw).CommandType")
    (command.directory / "inner.ps1").write_text(f"$WhatIfPreference = $true\n{_HOOK}(Get-Command fw).CommandType")
    kinds = _run_script(command, f"{_STRICT}{alias}(Get-Command fw).CommandType; {call}; (Get-Command fw).CommandType")
    before, *after = kinds.split()
    assert (before, set(after)) == ("Alias", {"Application"})


def test_hook_in_constrained_language_mode_warns_but_makes_the_fw_command_work(command: CommandLine) -> None:
    script = f"$ExecutionContext.SessionState.LanguageMode = 'ConstrainedLanguage'\n{_HOOK}fw version"
    warning, version = _run_script(command, script).splitlines()
    assert "cannot load variables" in warning
    assert version == command.fw("version").text.strip()


def test_hook_keeps_the_users_own_alias(command: CommandLine) -> None:
    assert _run_script(command, f"Set-Alias fw Get-Date -Force\n{_HOOK}(Get-Alias fw).Definition") == "Get-Date\n"


def test_values_load_and_unload_under_strict_settings(start: Start) -> None:
    shell = start(f"{_STRICT}$env:A = 'before'\n{_HOOK}{_HOOK}")
    assert shell.type("cd -LiteralPath (Get-Item pr*)") == ("factorywager: loaded A\n", 0)
    assert _read_variable(shell) == _VALUE
    shell.type("cd ..")
    assert _read_variable(shell) == "before"
    assert shell.type("$Error.Count").text == "0\n"


def test_hook_follows_profile_changes_but_keeps_a_variable_that_the_user_set(
    start: Start, command: CommandLine, project: Path
) -> None:
    (project / "factorywager.toml").write_text(_MANIFEST + "[profiles.production]\n")
    command.fw("set --service com.example.p/production a", stdin="live")
    command.shell("cd p; factorywager allow; factorywager allow --profile production")
    shell = start(_STRICT + _HOOK)
    shell.type("cd p")
    shell.type("$env:FACTORYWAGER_PROFILE = 'production'")
    assert _read_variable(shell) == "live"
    shell.type("$env:A = 'mine'; $env:FACTORYWAGER_PROFILE = $null")
    assert _read_variable(shell) == "mine"


def test_hook_restores_the_user_s_value_on_leaving_even_after_the_powershell_profile_is_reloaded(start: Start) -> None:
    shell = start(_STRICT + _HOOK)
    shell.type("$env:A = 'before'; cd p")
    assert shell.type(". $PROFILE") == ("", 0)
    assert _read_variable(shell) == _VALUE
    assert shell.type("cd ..") == ("factorywager: unloaded A\n", 0)
    assert _read_variable(shell) == "before"


@pytest.mark.parametrize(
    "profile",
    [_PROMPT + _HOOK, _HOOK + _PROMPT, _HOOK + _MODULE_PROMPT, _PROMPT + _HOOK + _WRAPPER + _HOOK],
    ids=["before", "after", "module", "wrapped"],
)
def test_hook_preserves_the_last_exit_status_for_the_user_s_prompt_function(start: Start, profile: str) -> None:
    shell = start(f"Set-StrictMode -Version Latest\n{profile}")
    assert shell.type("sh -c 'exit 7'") == ("[False 7]", 7)
    assert shell.type("cd p; sh -c 'exit 5'") == ("factorywager: loaded A\n[False 5]", 5)
    assert shell.type(". $PROFILE; sh -c 'exit 4'") == ("[False 4]", 4)
    assert shell.type("cd ..") == ("factorywager: unloaded A\n[True 4]", 0)
    assert shell.type("$Error.Count").text == "0\n[True 4]"


def test_hook_reports_an_untrusted_project_on_entering_it(start: Start, command: CommandLine) -> None:
    command.shell("cd p && factorywager deny")
    assert "not trusted yet" in start(_STRICT + _HOOK).type("cd p").text


def test_failing_program_does_not_break_the_prompt(start: Start, command: CommandLine) -> None:
    shell = start(_STRICT + _PROMPT + _HOOK)
    text = shell.type("$env:XDG_STATE_HOME = '/proc/none'; cd p").text
    assert text.startswith("error: ")
    assert text.endswith("[True 0]")
    assert shell.type("$Error.Count").text == "0\n[True 0]"


def test_uninstalled_program_does_not_break_the_prompt(start: Start, command: CommandLine) -> None:
    copy = command.directory / "copy"
    copy.write_text(f"#!{sys.executable}\nfrom factorywager.cli.main import program\nprogram()\n")
    copy.chmod(0o700)
    shell = start(_STRICT + _PROMPT + _HOOK.replace("factorywager", str(copy)))
    copy.unlink()
    text = shell.type("cd p").text
    assert "cannot update the variables" in text
    assert text.endswith("[True 0]")
    assert shell.type("1").text == "1\n[True 0]"


def test_the_hook_keeps_working_in_a_location_outside_the_file_system(start: Start) -> None:
    shell = start(_STRICT + _HOOK)
    assert shell.type("cd p; cd Env:") == ("factorywager: loaded A\n", 0)
    asked = shell.type("$_factorywager_since.Ticks").text
    assert shell.type("$_factorywager_since.Ticks").text == asked  # the program is not started at every prompt
    assert "loaded A" in shell.type("'new' | fw set --quiet a").text
    assert _read_variable(shell) == "new"


def test_hook_restores_variables_whose_names_differ_only_in_case_separately(start: Start, project: Path) -> None:
    with (project / "factorywager.toml").open("a") as file:
        for name in ("HTTP_PROXY", "http_proxy"):
            file.write(f'[secrets.{name}]\nsecret = false\ndefault = "proxy"\nchain = ["store"]\ndeliver = "shell"\n')
    shell = start(_HOOK)
    shell.type("$env:HTTP_PROXY = 'upper'; $env:http_proxy = 'lower'; cd p; fw allow")
    assert shell.type("$env:HTTP_PROXY, $env:http_proxy").text == "proxy\nproxy\n"
    shell.type("cd ..")
    assert shell.type("$env:HTTP_PROXY, $env:http_proxy").text == "upper\nlower\n"


def test_hook_reloads_a_file_source_when_its_symlink_target_changes(start: Start, project: Path) -> None:
    source = '[sources.f]\nkind = "file"\npath = "values"\n[secrets.A]\nchain = ["f"]\ndeliver = "shell"\n'
    (project / "factorywager.toml").write_text(f'[project]\nname = "com.example.p"\n{source}')
    (project / "shared").write_text("A=one\n")
    (project / "values").symlink_to("shared")
    shell = start(_HOOK)
    shell.type("cd p; fw allow")
    assert _read_variable(shell) == "one"
    shell.type("'A=two' > shared")
    assert _read_variable(shell) == "two"


def test_ctrl_c_unloads_the_previous_project(start: Start, command: CommandLine) -> None:
    shell = start(_HOOK)
    slow = command.directory / "slow"
    slow.mkdir()
    terminal = shell.type("tty").text.strip()
    script = f"import signal; print('waiting', file=open('{terminal}', 'w'), flush=True); signal.pause()"
    source = f'[sources.slow]\nkind = "command"\ncommand = ["{sys.executable}", "-c", "{script}"]\n'
    declared = '[secrets.C]\nchain = ["slow"]\ndeliver = "shell"\n'
    (slow / "factorywager.toml").write_text(f'[project]\nname = "com.example.slow"\n{source}{declared}')
    command.shell("cd slow && factorywager allow")
    shell.type("cd p")
    shell.type("cd ../slow", until="waiting")
    assert _read_variable(shell) is None


def test_hook_leaves_no_per_session_files_in_its_state_folder(start: Start, command: CommandLine) -> None:
    start(_HOOK).type("cd p")
    assert sorted(os.listdir(Path(command.env["HOME"], ".local/state/factorywager/hook"))) == ["changes", "key"]


def test_export_sets_and_removes_exact_values(command: CommandLine) -> None:
    show = """python -Sc 'import json, os; print(json.dumps(os.environ.get("A")))'"""
    unset = "factorywager export --unset --format powershell | Invoke-Expression"
    script = f"""{_STRICT}cd p
factorywager export --secrets --format powershell | Invoke-Expression; {show}
{unset}; {unset}; {show}; $Error.Count"""
    assert [json.loads(line) for line in _run_script(command, script).splitlines()] == [_VALUE, None, 0]


def test_doctor_prints_the_hook_setup_command_only_in_a_session_without_the_hook(command: CommandLine) -> None:
    assert "PowerShell" not in command.fw("doctor --all").text
    assert HOOK_LINE in _run_script(command, "factorywager doctor")
    after = _run_script(command, f"{_HOOK}fw doctor")
    assert "PowerShell" not in after
    assert "FACTORYWAGER_POWERSHELL" not in after
    assert HOOK_LINE in _run_script(command, f"{_HOOK}{install_powershell()} -NoProfile -Command 'factorywager doctor'")


def test_doctor_does_not_wrap_the_hook_setup_command_at_a_terminal(start: Start) -> None:
    assert HOOK_LINE in start("").type("factorywager doctor").text


@pytest.mark.parametrize("words", ["@dev", "@dev --port 3000"])
def test_run_suggests_quotes_if_powershell_swallows_an_unquoted_at_command_name(
    command: CommandLine, words: str
) -> None:
    done = run_powershell(f"cd p; factorywager run {words}", command.env, command.directory)
    assert "run '@dev'" in done.stderr
    assert "PowerShell" not in command.fw("run", status=2).err


def test_run_receives_arguments_unchanged_with_the_documented_powershell_quoting(command: CommandLine) -> None:
    script = """cd p; factorywager run '@dev'
function start-it { factorywager run @args }
start-it echo '--' 'a,b' '{{ A }}' '-x.y'"""
    assert _run_script(command, script) == "started\n-- a,b {{ A }} -x.y\n"


def test_piped_value_loses_its_bom_and_crlf(command: CommandLine) -> None:
    _run_script(command, '$OutputEncoding = [Text.Encoding]::UTF8; "Paßwort`r" | factorywager set piped')
    assert command.fw("get piped").text.removesuffix("\n") == "Paßwort"
