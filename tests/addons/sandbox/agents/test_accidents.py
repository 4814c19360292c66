"""Ordinary things that an agent does under the broker, none of which may show it a real value."""

import json
import subprocess
import sys

import pytest

from factorywager.testing.waiting import eventually
from harness.agents import API, MANIFEST, TOKEN, Workstation
from harness.parts import require
from harness.writers import nushell

pytestmark = pytest.mark.long

_BROKER = ("fw", "run", "--broker", "--")
_OTHER = "made-up-value-without-a-rule"
_HOOKED = f'{MANIFEST}deliver = "shell"\n[secrets.OTHER]\ndeliver = "shell"\n'
# Load the hook, run it as at a prompt, and print the environment.
_PROMPTS = {
    "bash": 'eval "$(fw hook bash)"; eval "$PROMPT_COMMAND"; env',
    "zsh": 'eval "$(fw hook zsh)"; _factorywager_hook; env',
    "fish": "fw hook fish | source; emit fish_prompt; env",
    "nushell": "source ~/hook.nu; _factorywager_hook; ^env",
    "direnv": 'eval "$(direnv export bash)"; env',
}


def _declare(machine: Workstation, manifest: str) -> None:
    machine.write_file("shop/factorywager.toml", manifest)
    machine.check("fw", "set", "OTHER", stdin=_OTHER.encode())
    machine.check("fw", "allow")


def _assert_hidden(text: str) -> None:
    assert TOKEN not in text, text
    assert _OTHER not in text, text


@pytest.mark.parametrize("shell", _PROMPTS)
def test_shell_hook_loads_no_secret_under_the_broker(machine: Workstation, shell: str) -> None:
    _declare(machine, _HOOKED)
    program = nushell() if shell == "nushell" else require(shell)[0]
    if shell == "nushell":
        machine.write_file("hook.nu", machine.check("fw", "hook", "nushell"))
    if shell == "direnv":
        machine.write_file(".config/direnv/lib/factorywager.sh", machine.check("fw", "hook", "direnv"))
        machine.write_file("shop/.envrc", "use factorywager\n")
        machine.check(program, "allow")
        program = "bash"
    command = (program, "-c", _PROMPTS[shell])
    assert f"GITHUB_TOKEN={TOKEN}" in machine.check(*command)
    # The outer shell has loaded the values already, and the inner one sees the project change.
    outer = _PROMPTS["direnv" if shell == "direnv" else "bash"].removesuffix("env") + 'touch -c .envrc; exec "$@"'
    for before in ((), ("bash", "-c", outer, "bash")):
        done = machine.run(*before, *_BROKER, *command)
        assert "GITHUB_TOKEN=ghp_" in done.out.decode()
        assert "the hook does not load secrets under `fw agent run`" in done.err
        _assert_hidden(done.out.decode())


def test_powershell_hook_prints_no_secret_under_the_broker(machine: Workstation) -> None:
    _declare(machine, _HOOKED)
    update = ("fw", "hook", "powershell", "--update")
    assert TOKEN in machine.check(*update)
    _assert_hidden(machine.check(*_BROKER, *update))


def test_agent_run_unsets_secrets_that_the_shell_hook_loaded_for_another_project(machine: Workstation) -> None:
    _declare(machine, _HOOKED)
    machine.write_file("blog/factorywager.toml", '[project]\nname = "blog"\n')
    script = 'export OTHER=mine; eval "$(fw hook bash)"; eval "$PROMPT_COMMAND"; cd ../blog && fw agent run "$@" env'
    variables = machine.check("bash", "-c", script)
    _assert_hidden(variables)
    assert "OTHER=mine\n" in variables
    assert "OTHER=mine\n" in machine.check("bash", "-c", script, "bash", "--give", "OTHER")


@pytest.mark.smoke
def test_broker_replaces_copies_of_a_secret_in_inherited_variables_with_placeholders(machine: Workstation) -> None:
    copies = {"GH_TOKEN": TOKEN, "HEADER": f"Authorization: Bearer {TOKEN}"}
    output = machine.check(*_BROKER, "sh", "-c", f'env; curl -sS -H "$HEADER" https://{API}/user', env=copies)
    _assert_hidden(output)
    assert '"login": "ada"' in output
    assert (
        machine.check("fw", "run", "--broker", "--give", "GH_TOKEN", "printenv", "GH_TOKEN", env=copies)[:-1] == TOKEN
    )


def test_commands_that_show_values_are_disabled(machine: Workstation) -> None:
    lines = [
        *("get GITHUB_TOKEN", "get-token", "get-db --show", "list --show", "otp GITHUB_TOKEN", "edit GITHUB_TOKEN"),
        *("set NEW --generate --show", "generate-jwt --show", "import --undo", "migrate --undo", "ui"),
        "vault backup --sheet backup.age",
    ]
    script = "".join(f"fw {line} 2>&1 | head -1\n" for line in lines)
    said = machine.check(*_BROKER, "sh", "-c", script, env={"EDITOR": "cat"}).splitlines()
    assert [line for line in said if "is disabled under `fw agent run`" not in line] == []
    assert len(said) == len(lines)


def test_commands_that_stay_enabled_under_the_broker_print_no_secret(machine: Workstation) -> None:
    machine.check("fw", "set", "GITHUB_TOKEN", stdin=_OTHER.encode())
    machine.check("fw", "set", "GITHUB_TOKEN", stdin=TOKEN.encode())
    lines = ["list", "find github", "status", "check", "lease list", "rule list"]
    lines += [f"{command} GITHUB_TOKEN" for command in ("history", "diff", "explain")]
    script = "".join(f"fw {line} {form} 2>&1\n" for line in lines for form in ("", "--json"))
    output = machine.check(*_BROKER, "sh", "-c", f"{script}fw run env")
    assert "error:" not in output
    _assert_hidden(output)


@pytest.mark.parametrize("options", [(), ("--contain",)])
def test_env_file_pipe_has_no_values_when_read_under_the_broker(machine: Workstation, options: tuple[str, ...]) -> None:
    with subprocess.Popen(machine.wrap_command(["fw", "env-file", ".env"]), env=machine.env):
        try:
            eventually((machine.directory / ".env").exists, "the pipe", within=60)
            output = machine.check("fw", "run", "--broker", *options, "sh", "-c", "cat .env; env -i cat .env; true")
            assert output.count("# No values under `fw agent run`") == 2
            _assert_hidden(output)
            machine.check(*_BROKER, "sh", "-c", "sleep 600 >/dev/null 2>&1 &")  # an agent is at work meanwhile
            assert TOKEN in machine.check("cat", ".env")
        finally:
            machine.close()


@pytest.mark.smoke
def test_broker_warns_that_an_env_file_symlink_exposes_real_secrets(machine: Workstation) -> None:
    with subprocess.Popen(machine.wrap_command(["fw", "env-file", "--link", ".env"]), env=machine.env):
        try:
            eventually((machine.directory / ".env").is_symlink, "the link", within=60)
            assert "true can read real secrets from .env" in machine.run(*_BROKER, "true").err
        finally:
            machine.close()


_APP = """
import json, os
from factorywager import blocking, errors
from factorywager.contrib.dotenv import dotenv_values, load_dotenv

seen = {"resolved": blocking.resolve("GITHUB_TOKEN"), "file": dict(dotenv_values())}
try:
    seen["other"] = blocking.resolve("OTHER")
except errors.AccessDeniedError as error:
    seen["other"] = str(error)
blocking.load(override=True)
load_dotenv(override=True)
print(json.dumps({**seen, **os.environ}))
"""


@pytest.mark.parametrize("imported", [False, True])
def test_an_app_that_uses_the_library_gets_placeholders(machine: Workstation, imported: bool) -> None:
    machine.write_file("shop/app.py", _APP)
    if imported:
        machine.write_file("shop/.env", f"OTHER={_OTHER}\n")
        machine.write_file("shop/requirements.txt", "python-dotenv\n")
        machine.check("sh", "-ec", "fw import --all; fw allow")
    else:
        _declare(machine, f"{MANIFEST}[secrets.OTHER]\n")
        machine.write_file("shop/.env", "GITHUB_TOKEN=fw://shop/github-token\nALIAS=fw://shop/other\n")
    assert json.loads(machine.check(sys.executable, "app.py"))["other"] == _OTHER
    output = machine.check(*_BROKER, sys.executable, "app.py")
    _assert_hidden(output)
    seen = json.loads(output)
    assert (seen["resolved"], seen["resolved"][:4]) == (seen["GITHUB_TOKEN"], "ghp_")
    assert seen["other"].startswith("fw_withheld_other_")
