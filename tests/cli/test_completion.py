"""TAB, as bash, zsh and fish press it."""

import os
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.monorepo import create_monorepo
from harness.terminal import Terminal

# Calls the function that bash itself would call, with what it would set.
_PRESS_TAB = """
eval "$(factorywager completion bash)"
COMP_TYPE=9 COMP_WORDBREAKS=$' \\t\\n"\\'><=;|&(:'
function_name=$(complete -p factorywager | sed 's/.*-F \\([^ ]*\\).*/\\1/')
for COMP_LINE; do
  COMP_POINT=${#COMP_LINE} COMPREPLY=()
  "$function_name" factorywager
  printf '%s\\n' "${COMPREPLY[@]}" ---
done
"""

_MANIFEST = """
[project]
name = "shop"
[secrets.AUTH_SECRET]
[secrets.SMTP_URL]
[profiles.production]
"""


def _offers(line: str, command: CommandLine, **variables: str) -> set[str]:
    return _each_offers([line], command, **variables)[0]


def _each_offers(lines: Sequence[str], command: CommandLine, **variables: str) -> list[set[str]]:
    """What TAB offers behind each line, in one shell."""
    programs = Path(sys.executable).parent
    done = subprocess.run(
        ["bash", "-c", _PRESS_TAB, "bash", *lines],
        cwd=command.directory,
        env={**command.env, "PATH": f"{programs}{os.pathsep}{os.environ['PATH']}", **variables},
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
        stdin=subprocess.DEVNULL,
    )
    assert done.stderr == ""
    parts = done.stdout.split("---\n")[:-1]
    return [{offer.strip() for offer in part.splitlines()} for part in parts]


@pytest.mark.long
def test_tab_completes_command_and_subcommand_names(command: CommandLine) -> None:
    commands, below = _each_offers(["factorywager st", "factorywager vault re"], command)
    assert commands == {"store", "status"}
    assert below == {"rekey", "repair", "restore"}


@pytest.mark.long
def test_tab_completes_option_names_and_their_choices(command: CommandLine) -> None:
    wanted = {
        "factorywager migrate --f": {"--force", "--forget", "--format", "--from-env"},
        "factorywager get --store v": {"vault"},
        "factorywager vault init --mode s": {"sealed"},
        "factorywager help --": {"--all"},
    }
    assert _each_offers([*wanted], command) == [*wanted.values()]


@pytest.mark.long
def test_entry_names_of_the_selected_service_are_offered(command: CommandLine) -> None:
    for service, name in (
        ("com.factorywager.cli", "mine-one"),
        ("com.factorywager.cli", "mine-two"),
        ("com.example.tool", "other"),
    ):
        command.fw("set", name, "--service", service, stdin="made-up")
    wanted = {
        "factorywager get mine-": {"mine-one", "mine-two"},
        "factorywager history mine-t": {"mine-two"},
        "factorywager --service com.example.tool delete o": {"other"},
        "factorywager get ": {"mine-one", "mine-two"},  # options follow a `-`
    }
    assert _each_offers([*wanted], command) == [*wanted.values()]
    assert _offers("factorywager get o", command, FACTORYWAGER_SERVICE="com.example.tool") == {"other"}


@pytest.mark.long
def test_a_projects_own_entries_are_offered_before_the_shared_ones(command: CommandLine) -> None:
    for name, service in (("common", "com.factorywager.cli"), ("own", "shop-api"), ("other", "com.example.tool")):
        command.fw("set", name, "--service", service, stdin="made-up")
    project = command.directory / "factorywager.toml"
    project.write_text('[project]\nname = "shop-api"\n')
    assert _offers("factorywager get ", command) == {"own", "common"}
    project.write_text("a mistake")
    assert _offers("factorywager get ", command) == set()


@pytest.mark.long
def test_tab_with_a_locked_vault_offers_only_manifest_variables_and_does_not_prompt(command: CommandLine) -> None:
    phrase = command.directory / "phrase"
    phrase.touch(0o600)
    phrase.write_text("made up")
    command.fw("vault init --mode passphrase", env={"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(phrase)})
    assert _offers("factorywager get mine-", command, FACTORYWAGER_INTERACTIVE="1") == set()
    (command.directory / "factorywager.toml").write_text(_MANIFEST)
    assert _offers("factorywager get ", command, FACTORYWAGER_INTERACTIVE="1") == {"AUTH_SECRET", "SMTP_URL"}


@pytest.mark.long
@pytest.mark.smoke
def test_a_projects_variables_are_offered_as_they_are_declared(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(_MANIFEST)
    (command.directory / "factorywager.production.toml").write_text("[secrets.LIVE_KEY]\n")
    for name in ("AUTH_SECRET", "undeclared"):
        command.fw("set", name, stdin="made-up")
    wanted = {
        "fw get ": {"AUTH_SECRET", "SMTP_URL", "undeclared"},
        "fw get a": {"auth-secret"},
        "fw --profile production set L": {"LIVE_KEY"},
        "fw run --profile p": {"production"},
        "fw run --except A": {"AUTH_SECRET"},
        "fw get --service com.example.tool ": set(),
        "fw team remove ": set(),
        "fw store restore factorywager.t": {"factorywager.toml"},
    }
    # TAB gives up on the store after two seconds, which a busy machine can exceed.
    site = command.directory / "site"
    site.mkdir()
    (site / "sitecustomize.py").write_text("from factorywager.cli import completion\ncompletion._TIMEOUT = 60\n")
    search_path = os.pathsep.join(filter(None, [str(site), command.env.get("PYTHONPATH")]))
    assert _each_offers([*wanted], command, PYTHONPATH=search_path) == [*wanted.values()]


@pytest.mark.long
def test_a_teams_monorepo_offers_the_variables_of_its_apps(command: CommandLine) -> None:
    command.directory /= "shop"
    create_monorepo(command.directory, 2)
    for line in ("import --yes", "team init ada", "team push NEXTAUTH_SECRET APP0_TOKEN APP1_TOKEN"):
        command.fw(line)
    assert _offers("fw get APP", command) == {"APP0_TOKEN", "APP1_TOKEN"}
    command.directory /= "apps/app1"
    starts = ("get --store team", "team pull", "rotate X --also", "secret restore", "agent run --give", "protect X")
    for offers in _each_offers([f"fw {start} " for start in starts], command):
        assert offers == {"APP1_TOKEN", "NEXTAUTH_SECRET"}


@pytest.mark.long
@pytest.mark.parametrize(
    ("shell", "option", "setup"),
    [
        ("bash", "--norc", 'eval "$(fw completion bash)"'),
        ("zsh", "-f", 'autoload -Uz compinit && compinit -u; eval "$(fw completion zsh)"'),
        ("fish", "--no-config", "fw completion fish | source"),
    ],
    ids=["bash", "zsh", "fish"],
)
def test_tab_at_a_terminal_completes_a_variable(shell: str, option: str, setup: str, command: CommandLine) -> None:
    program, env = _environment(command, shell)
    (command.directory / "factorywager.toml").write_text(_MANIFEST)
    command.fw("set AUTH_SECRET", stdin="made-up")
    terminal = Terminal([program, option, "-i"], env=env, directory=command.directory)
    terminal.type(f'{setup}; echo set"up"\n')
    terminal.expect("setup\n")
    terminal.type("fw get AU\t\n")
    terminal.expect("made-up")
    terminal.type("exit\n")
    terminal.end()


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_script_covers_both_fw_and_factorywager(shell: str, command: CommandLine) -> None:
    script = command.fw("completion", shell).text
    assert "factorywager" in script
    assert "fw" in script.replace("factorywager", "").split()


@pytest.mark.long
def test_option_and_argument_values_are_offered(command: CommandLine) -> None:
    for service in ("com.factorywager.cli", "com.example.tool"):
        command.fw("set mine-one --service", service, stdin="made-up")
    exactly = {
        "factorywager get --service com.e": {"com.example.tool"},
        "factorywager scan --only m": {"mine-one"},
        "factorywager list mine": {"mine-one"},
        "factorywager migrate --only m": set(),
        "factorywager get --color a": {"auto", "always"},
        "factorywager help store re": {"rekey", "repair", "restore"},
    }
    assert _each_offers([*exactly], command) == [*exactly.values()]
    among = {
        "factorywager vault unlock --for ": "15m",
        "factorywager set x --expires ": "90d",
        "factorywager scan --since ": "7d",
        "factorywager migrate --format ": "kube",
    }
    for value, offered in zip(among.values(), _each_offers([*among], command), strict=True):
        assert value in offered


def _environment(command: CommandLine, shell: str) -> tuple[str, dict[str, str]]:
    program = shutil.which(shell)
    if program is None:
        pytest.skip(f"{shell} is not installed")
    programs = Path(sys.executable).parent
    return program, {**command.env, "PATH": f"{programs}{os.pathsep}{os.environ['PATH']}", "TERM": "dumb"}


@pytest.mark.long
@pytest.mark.parametrize("name", ["factorywager", "fw"])
def test_zsh_shows_what_commands_do(name: str, command: CommandLine) -> None:
    program, env = _environment(command, "zsh")
    command.fw("set mine-one", stdin="made-up")
    terminal = Terminal([program, "-f", "-i"], env={**env, "PS1": "ready> "}, directory=command.directory)
    terminal.expect("ready> ")
    terminal.type('autoload -Uz compinit && compinit -u; eval "$(factorywager completion zsh)"; echo set"up"\n')
    terminal.expect("setup\n")
    terminal.type(f"{name} secret re\t\t")
    terminal.expect("-- restore a previous version of a secret")
    terminal.expect("-- revoke a secret's previous values")
    terminal.type(f"\x15{name} get \t")
    terminal.expect("get mine-one ")  # the only offer, so it is typed
    terminal.type("\x15exit\n")
    terminal.end()


@pytest.mark.long
@pytest.mark.parametrize("name", ["factorywager", "fw"])
def test_fish_completes_both_names_and_shows_what_commands_do(name: str, command: CommandLine) -> None:
    program, env = _environment(command, "fish")
    command.fw("set mine-one", stdin="made-up")

    def offers(line: str) -> list[str]:
        code = f"factorywager completion fish | source; complete -C {line!r}"
        done = subprocess.run(
            [program, "--no-config", "-c", code], env=env, capture_output=True, text=True, timeout=60, check=True
        )
        return done.stdout.splitlines()

    assert "status\tshow secrets that have expired, leaked or are due" in offers(f"{name} sta")
    assert [line.partition("\t")[0] for line in offers(f"{name} get ")] == ["mine-one"]
    assert "--no-newline\tdo not print a trailing newline" in offers(f"{name} get --no-n")


_ODD = ("-auth", "with space", "it's", 'quo"te', "do$llar", "back`tick", "semi;colon", "st*r", "p|pe", "caf\u00e9")


@pytest.mark.long
def test_bash_completions_of_special_names_resolve_to_their_entries(command: CommandLine) -> None:
    for name in (*_ODD, "two\nlines", "~", "#x", "=ls"):
        command.fw("set --quiet --", name, stdin=f"value of {name}")
    offers = _offers("factorywager get -- ", command)
    assert len(offers) == len(_ODD)  # names that end the line, or mean something to a shell at its beginning, are not
    for offer in offers:
        done = command.shell(f"factorywager get -- {offer}")
        assert done.out.decode().removesuffix("\n") in {f"value of {name}" for name in _ODD}, offer


@pytest.mark.long
def test_secret_name_starting_with_a_dash_is_completed_only_after_a_double_dash(command: CommandLine) -> None:
    command.fw("set -- -auth", stdin="made-up")
    assert "-auth" not in _offers("factorywager get ", command)
    assert "-auth" in _offers("factorywager get -- ", command)
