"""Names that shells and runners keep for themselves are left out and named; each shell is asked for all its names."""

import re
import subprocess
from pathlib import Path

import pytest

from factorywager.running.exports.hooks import HOOKS
from factorywager.running.exports.registry import EXPORTS
from factorywager.running.exports.reserved_names import ZSH_RESERVED, select_reserved
from harness.command_line import CommandLine

from .awkward_values import in_shell

_MODULES = "datetime zleparameter parameter system sched terminfo termcap"
_ASKED = {
    "bash": "compgen -v",
    "zsh": f"zmodload {' '.join(f'zsh/{name}' for name in _MODULES.split())}; print -l ${{(k)parameters}}",
    "fish": "set -n",
    "nushell": "$env | columns | to text",
}
_FORM = {"bash": "sh", "zsh": "sh", "fish": "fish", "nushell": "nushell"}
_NUMBER = "1000"  # some variables take nothing else


@pytest.mark.long
@pytest.mark.parametrize("shell", _ASKED)
def test_export_can_set_every_shell_variable_that_is_not_listed_as_reserved(shell: str, tmp_path: Path) -> None:
    argv = in_shell(shell)
    env = {"PATH": "/usr/bin:/bin", "HOME": str(tmp_path), "LC_ALL": "C.UTF-8", "TERM": "dumb"}

    def ask(script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*argv, script], env=env, capture_output=True, timeout=60, check=False, text=True)

    names = [name for name in ask(_ASKED[shell]).stdout.split() if re.fullmatch(r"[A-Za-z_]\w*", name, re.ASCII)]
    assert len(names) > 5
    # the last command is found by its path, and a locale must exist
    free = [name for name in names if name not in select_reserved(shell, names) and not name.startswith("LC_")]
    script = EXPORTS[_FORM[shell]].write({**dict.fromkeys(free, _NUMBER), "AFTER": "after"})
    script = script.replace('[ -n "${ZSH_VERSION-}" ] || ', "")
    done = ask(f"{script}{'^' if shell == 'nushell' else ''}/usr/bin/env")
    got = dict(line.partition("=")[::2] for line in done.stdout.splitlines())
    assert got.get("AFTER") == "after", done.stderr
    assert [name for name in free if got.get(name) != _NUMBER] == []


_FILE = """[project]
name = "uid"
[defaults]
secret = false
[secrets.UID]
default = "1000"
[secrets.USERNAME]
default = "other"
[secrets.NODE_OPTIONS]
default = "--no-warnings"
[secrets.AFTER]
default = "after"
"""


@pytest.fixture
def allowed(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_FILE)
    command.fw("allow")
    return command


@pytest.mark.external
@pytest.mark.parametrize("shell", ["bash", "zsh", "dash"])
def test_export_skips_uid_so_that_the_script_does_not_fail(shell: str, allowed: CommandLine) -> None:
    command = allowed
    done = command.fw("export")
    assert "skipped UID (reserved by the shell); use `fw run` instead" in done.err
    assert "in zsh only: skipped USERNAME" in done.err
    unset = command.fw("export --unset").out
    for script in (done.out, done.out + unset):
        ran = subprocess.run(
            [*in_shell(shell)[:-1], "-ec", f'{script.decode()}\necho "${{AFTER-gone}} ${{USERNAME-none}}"; id -u'],
            capture_output=True, text=True, timeout=60, check=False, env={"PATH": "/usr/bin:/bin"},
        )  # fmt: skip
        shown = "after" if script == done.out else "gone"
        name = ("none" if shown == "gone" else "other") if shell != "zsh" else ran.stdout.split()[1]
        assert (ran.stdout.split()[:2], ran.stderr) == ([shown, name], "")
        assert ran.stdout.split()[2] == subprocess.run(["id", "-u"], capture_output=True, text=True).stdout.strip()
    assert command.fw("run -- printenv UID").out == b"1000\n"


def test_github_gets_no_name_that_its_runner_refuses(allowed: CommandLine) -> None:
    command = allowed
    file = command.directory / "github_env"
    file.write_text("")
    done = command.fw("export --format github", env={"GITHUB_ENV": str(file)})
    assert "skipped NODE_OPTIONS (reserved by the GitHub Actions runner)" in done.err
    assert [line.partition("<<")[0] for line in file.read_text().splitlines() if "<<" in line] == [
        "UID", "USERNAME", "AFTER",
    ]  # fmt: skip


def test_select_reserved_knows_the_reserved_names_of_each_shell() -> None:
    assert {"UID", "PPID"} <= set(select_reserved("bash", ["UID", "PPID", "GID"])) < {*ZSH_RESERVED, "UID", "PPID"}
    assert all(select_reserved(shell, ["PWD"]) for shell in HOOKS if shell != "powershell")
