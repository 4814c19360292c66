"""The notes below the table of `fw checkup`, run as they are printed."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from harness.command_line import CommandLine

pytestmark = pytest.mark.long

VALUE = "q7Zk2Lm9Xw4Rt8Bv1Nc6Hy3Jd5Fs0PgA"
REMOTE = {"url": "https://mcp.internal/", "headers": {"Authorization": f"Bearer {VALUE}"}}


@pytest.fixture
def laptop(command: CommandLine) -> Path:
    kept = ("HOME", "PATH", "LANG", "FACTORYWAGER_", "XDG_", "PYTHON")
    command.env = {name: value for name, value in command.env.items() if name.startswith(kept)}
    command.env["PATH"] = f"{Path(sys.executable).parent}:{command.env['PATH']}"
    return Path(command.env["HOME"])


def write_file(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"{text}\n")


def list_commands(command: CommandLine) -> list[str]:
    """The commands in the steps of the first row."""
    return re.findall("`(.*?)`", " ".join(command.fw("checkup --json", status=(0, 20)).json()["findings"][0]["steps"]))


def run_line(command: CommandLine, line: str, given: str = "") -> subprocess.CompletedProcess[str]:
    options = {"env": command.env, "cwd": command.env["HOME"], "input": given}
    done = subprocess.run(["bash", "-c", line], capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stderr
    return done


@pytest.mark.parametrize(
    ("name", "text", "program", "variable"),
    [
        ("infra/terraform.tfvars", f'api_token = "{VALUE}"', "COMMAND", "NAME"),
        (".netrc", f"machine a.internal login ada password {VALUE}", "COMMAND", "NAME"),
        (".config/doctl/config.yaml", f"access-token: {VALUE}", "COMMAND", "DIGITALOCEAN_ACCESS_TOKEN"),
        (".config/fish/fish_variables", f"SETUVAR --export API_TOKEN:{VALUE}", "COMMAND", "NAME"),
        (".cursor/mcp.json", json.dumps({"mcpServers": {"a": REMOTE}}), "cursor", "NAME"),
        (".npm/old-npmrc", f"//npm.internal/:_authToken={VALUE}", "npm …", "NPM_TOKEN"),
    ],
)
def test_suggested_commands_store_a_secret_and_pass_it_to_a_program_outside_a_project(
    name: str, text: str, program: str, variable: str, command: CommandLine, laptop: Path
) -> None:
    """`printenv` stands in for the program."""
    write_file(laptop / name, text)
    store, use = list_commands(command)
    assert "generic" not in run_line(command, store, VALUE).stderr
    (laptop / name).unlink()
    assert run_line(command, use.replace(program, f"printenv {variable}")).stdout == f"{VALUE}\n"
    command.fw("checkup")


def test_checkup_passes_after_the_reported_shell_history_lines_are_deleted(command: CommandLine, laptop: Path) -> None:
    lines = ["ls", f"export API_TOKEN={VALUE}", "cd", f"mysql -p{VALUE}"]
    write_file(laptop / ".bash_history", "\n".join(lines))
    (listing,) = list_commands(command)
    names = json.loads(run_line(command, f"{listing} || true").stdout)["findings"][0]["names"]
    write_file(laptop / ".bash_history", "\n".join(x for at, x in enumerate(lines, 1) if f"line {at}" not in names))
    command.fw("checkup")
    assert (laptop / ".bash_history").read_text() == "ls\ncd\n"


def test_suggested_protect_command_runs_as_printed(command: CommandLine, laptop: Path) -> None:
    command.fw("set --service a.b c", stdin=VALUE)
    (line,) = list_commands(command)
    run_line(command, line.replace("SERVICE", "a.b").replace("NAME", "c") + " --dry-run")


def test_checkup_table_fits_80_columns_and_prints_each_note_once(command: CommandLine, laptop: Path) -> None:
    for name in (".config/doctl/config.yaml", ".config/hcloud/cli.toml", f".config/{'long' * 12}/config", ".zshrc"):
        write_file(laptop / name, f'api_token="{VALUE}"')
    write_file(laptop / ".config/gh/hosts.yml", f"github.com:\n  oauth_token: {VALUE}")
    table = command.fw("checkup", status=20).text
    assert max(map(len, table.splitlines())) <= 80
    assert (table.count("fw set "), table.count("gh auth login")) == (1, 1)


def test_a_clean_result_says_what_was_not_searched(command: CommandLine, laptop: Path) -> None:
    write_file(laptop / "shop/server.log", f"api_token={VALUE}")
    done = command.fw("checkup")
    assert "files checked" in done.err
    assert "logs" in done.err
    assert "logs" in command.fw("checkup --json").json()["not_searched"]
    (line,) = re.findall("`(.*?)`", done.err)
    assert "server.log" in run_line(command, line.replace("PATH", "shop") + " || true").stdout


def test_advice_for_a_password_in_a_git_remote_url_makes_git_use_the_store(command: CommandLine, laptop: Path) -> None:
    """`git credential` does what git does after a login, and before the next one."""
    run_line(command, f"git init -q shop && git -C shop remote add origin https://ada:{VALUE}@git.internal/shop")
    (line,) = list_commands(command)
    run_line(command, f"git -C shop remote set-url origin https://git.internal/shop && {line}")
    run_line(command, "git credential approve", f"url=https://ada:{VALUE}@git.internal\n")
    assert VALUE in run_line(command, "git credential fill", "url=https://git.internal\n").stdout
    command.fw("checkup")


@pytest.mark.smoke
def test_a_tool_s_own_dotenv_file_is_not_taken_for_a_project(command: CommandLine, laptop: Path) -> None:
    write_file(laptop / ".gemini/.env", f"GEMINI_API_KEY={VALUE}")
    write_file(laptop / ".work/shop/.env", f"API_KEY={VALUE[::-1]}")
    run_line(command, "git init -q .work/shop")
    tool, checkout = (row["command"] for row in command.fw("checkup --json", status=20).json()["findings"])
    assert checkout.endswith("fw import")
    run_line(command, tool)
    assert run_line(command, "fw run --env-file ~/.gemini/.env -- printenv GEMINI_API_KEY").stdout == f"{VALUE}\n"


def test_step_for_a_browser_export_stores_its_passwords(command: CommandLine, laptop: Path) -> None:
    write_file(laptop / "Downloads/Chrome Passwords.csv", f"name,url,username,password\nBank,,ada,{VALUE}")
    (line,) = list_commands(command)
    run_line(command, line)
    assert command.fw("get --service my.logins bank.password").text == f"{VALUE}\n"
