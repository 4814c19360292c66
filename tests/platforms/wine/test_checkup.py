"""`fw checkup` under Wine, and the commands that it and others print for each of Windows' shells."""

import json
import os
import re
import sys
from pathlib import Path
from typing import Any

import pytest

from factorywager.model.shell import chain_commands, join_command, quote_argument
from harness.platforms.powershell import run_powershell
from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine
from harness.runner import Result

pytestmark = pytest.mark.long

ROOT = Path(__file__).parents[3]
VALUE = "q7Zk2Lm9Xw4Rt8Bv1Nc6Hy3Jd5Fs0PgA"
LINE = f"API_TOKEN={VALUE}\n"
CLAUDE = "AppData/Local/Packages/Claude_pzs8sxrjxfjjc/LocalCache/Roaming/Claude"
FOLDERS = ["my shop", "it's $5", "app[1]", "a`b", "a&b;(c)"]

# A mock of what Wine 8 lacks.  JUNCTIONS are directories with a mount point's reparse tag; the system's own cannot be
# listed.  Windows keeps ntuser.dat.LOG1 open.  A file in the folder "cloud" is a OneDrive placeholder.
_WINDOWS = """
import os, stat, sys
from contextlib import contextmanager
from factorywager.cli.main import program

JUNCTIONS = {"Application Data": 0x416, "Cookies": 0x416, "My Documents": 0x416, "linked": 0x410}

def is_placeholder(path): return os.path.basename(os.path.dirname(str(path))) == "cloud"

class Status:
    def __init__(self, status, path, follows):
        self._status = status
        if not follows and (attributes := JUNCTIONS.get(os.path.basename(str(path)))):
            self.st_reparse_tag, self.st_file_attributes = stat.IO_REPARSE_TAG_MOUNT_POINT, attributes
        if is_placeholder(path):
            self.st_file_attributes = 0x400020
    def __getattr__(self, name): return getattr(self._status, name)

class Entry:
    def __init__(self, entry): self._entry = entry
    def __getattr__(self, name): return getattr(self._entry, name)
    def stat(self, follow_symlinks=True): return Status(self._entry.stat(), self.path, follow_symlinks)

class Listing:
    def __init__(self, path="."): self._listing = scandir(path)
    def __enter__(self): return self
    def __exit__(self, *_): self._listing.close()
    def __iter__(self): return self
    def __next__(self): return Entry(next(self._listing))

def guard(event, arguments):
    if event in ("open", "os.scandir"):
        name = os.path.basename(str(arguments[0]))
        if is_placeholder(arguments[0]):
            print("DOWNLOADED", file=sys.stderr)
        if JUNCTIONS.get(name) == 0x416 or name == "ntuser.dat.LOG1":
            raise PermissionError(13, "Access is denied")

scandir, plain_stat, lstat = os.scandir, os.stat, os.lstat
os.scandir = Listing
os.stat = lambda path, **more: Status(plain_stat(path, **more), path, True)
os.lstat = lambda path, **more: Status(lstat(path, **more), path, False)
sys.addaudithook(guard)
del sys.argv[0]
os.environ.update(USERPROFILE=sys.argv.pop(0))
os.environ.update({name: os.environ["USERPROFILE"] + "\\\\AppData\\\\" + folder
                   for name, folder in (("APPDATA", "Roaming"), ("LOCALAPPDATA", "Local"))})
os.chdir(os.environ["USERPROFILE"])
program()
"""

# Prints the lines that do not parse, or use what is new in PowerShell 7, or call a program that Windows lacks.
_REJECT = """
foreach ($line in Get-Content -Raw lines.json | ConvertFrom-Json) {
  $tokens = $problems = $null
  $tree = [Management.Automation.Language.Parser]::ParseInput($line, [ref]$tokens, [ref]$problems)
  $new = $tokens | Where-Object Kind -match '^(AndAnd|OrOr|Question.*)$'
  $calls = $tree.FindAll({ $args[0] -is [Management.Automation.Language.CommandAst] }, $true)
  $unix = $calls | Where-Object { $_.GetCommandName() -match '=|^(export|unset|chmod|sudo|eval|source|rm|fw)$' }
  if ($problems -or $new -or $unix) { $line }
}
"""


def _write_files(home: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_text(text)


def _make_command_line(wine: Wine, home: Path) -> WindowsCommandLine:
    """The command line of a user with this home folder, on the mock of Windows."""
    program = [wine.path(wine.python_home / "python.exe"), "-c", _WINDOWS, wine.path(home), "factorywager"]
    return WindowsCommandLine(wine, {"FACTORYWAGER_STORE": "vault"}, program)


def _list_findings(done: Result) -> list[dict[str, Any]]:
    return [each for each in done.json()["findings"] if each["kind"] != "store"]


def _list_rejected(lines: list[str], folder: Path) -> list[str]:
    (folder / "lines.json").write_text(json.dumps(lines))
    done = run_powershell(_REJECT, os.environ, folder)
    assert done.returncode == 0
    assert done.stderr == ""
    return done.stdout.splitlines()


def test_checkup_exits_with_0_for_a_windows_user_folder_without_secrets(wine: Wine, tmp_path: Path) -> None:
    names = ["Cookies/a", "My Documents/a", "AppData/Local/Application Data/a", "ntuser.dat.LOG1"]
    _write_files(tmp_path, dict.fromkeys(names, "a"))
    _make_command_line(wine, tmp_path).fw("checkup")


def test_checkup_finds_uv_credential_files_in_appdata(wine: Wine, tmp_path: Path) -> None:
    login = f'[[credential]]\nservice = "https://pkgs.example.com/"\nusername = "ada"\npassword = "{VALUE}"\n'
    names = [f"AppData/Roaming/uv/{folder}/credentials.toml" for folder in ("credentials", "data/credentials")]
    _write_files(tmp_path, dict.fromkeys(names, login))
    findings = _list_findings(_make_command_line(wine, tmp_path).fw("checkup --json --timeout 100", status=20))
    assert {file for each in findings for file in each["files"]} == {wine.path(tmp_path / name) for name in names}


def test_checkup_follows_only_junctions_directly_in_the_home_folder(wine: Wine, tmp_path: Path) -> None:
    _write_files(tmp_path, {"linked/.env": LINE, "shop/linked/.env": LINE})
    (finding,) = _list_findings(_make_command_line(wine, tmp_path).fw("checkup --json", status=20))
    assert finding["files"] == [wine.path(tmp_path / "linked/.env")]


def test_scan_enters_no_junction_and_downloads_nothing(wine: Wine, tmp_path: Path) -> None:
    _write_files(tmp_path, {"a/linked/.env": LINE, "a/Cookies/a": "", "b/cloud/.env": LINE})
    cli = _make_command_line(wine, tmp_path)
    cli.fw("scan --unknown a")
    for line in ("scan --unknown b", "checkup b"):
        done = cli.fw(line, status=21)
        assert "DOWNLOADED" not in done.err, done
        assert "only in the cloud" in done.output


def test_commands_suggested_by_checkup_and_import_are_valid_in_windows_powershell(wine: Wine, tmp_path: Path) -> None:
    local = {"command": "node", "env": {"API_TOKEN": VALUE}}
    remote = {"url": "https://mcp.test/", "headers": {"Authorization": f"Bearer {VALUE}"}}
    files = {f"{folder}/.env": LINE for folder in FOLDERS} | {
        f"{CLAUDE}/claude_desktop_config.json": json.dumps({"mcpServers": {"a": local}}),
        ".claude.json": json.dumps({"mcpServers": {"b": remote}}),
        ".bashrc": f"export {LINE}",
        ".vault-token": VALUE,
        "my shop/.npmrc": f"//npm.internal/:_authToken={VALUE}",
        "Elsewhere/WindowsPowerShell/profile.ps1": f'$env:API_TOKEN = "{VALUE}"',
    }
    home = tmp_path / "Ada O'Neil"
    _write_files(home, files)
    modules = wine.path(home / "Elsewhere/WindowsPowerShell/Modules")
    cli = _make_command_line(wine, home)
    findings = _list_findings(cli.fw("checkup --json", env={"PSModulePath": modules, "PROMPT": "$P$G"}, status=20))
    assert {each["where"] for each in findings} == {wine.path(home / name) for name in files}
    assert "powershell" in [each["tool"] for each in findings]
    steps = " ".join(step for each in findings for step in each["steps"])
    lines = [each["command"] for each in findings if each["command"]] + re.findall("`(.*?)`", steps)
    imported = cli.fw("import --yes", "my shop/.env")
    lines += re.findall(r"Start your app: +(.*)", imported.text)
    assert "cd " in lines[-1], imported
    wrong = ["cd a && b", "A=b c", "a < b", "export A=b"]
    assert _list_rejected([*lines, *wrong], tmp_path) == wrong


def test_windows_powershell_accepts_the_examples_in_the_docs(tmp_path: Path) -> None:
    pages = [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]
    blocks = [block for page in pages for block in re.findall(r"(?s)```powershell\n(.*?)```", page.read_text())]
    assert blocks
    assert _list_rejected(blocks, tmp_path) == []


@pytest.mark.parametrize("shell", ["powershell", "cmd"])
def test_chain_commands_output_runs_in_the_given_folder_and_stops_at_the_first_failure(
    shell: str, wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "mark.py").write_text("import os, sys; open(sys.argv[1], 'w').write(os.environ['NAME']); sys.exit(1)")
    spell = wine.path if shell == "cmd" else str
    python = spell(wine.python_home / "python.exe" if shell == "cmd" else Path(sys.executable))
    for folder in FOLDERS:
        (tmp_path / folder).mkdir()
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "win32")
        patch.setenv("PROMPT", "$P$G") if shell == "cmd" else patch.delenv("PROMPT", raising=False)
        commands = [join_command([python, spell(tmp_path / "mark.py"), name]) for name in ("first", "second")]
        lines = [
            chain_commands(*commands, directory=quote_argument(spell(tmp_path / name)), variables={"NAME": "fw://a/b"})
            for name in [*FOLDERS, "missing"]
        ]
    if shell == "cmd":  # Wine 8 goes on after a failure, whatever the && says
        code = (
            "import os, subprocess, sys; os.chdir(sys.argv[1]); [subprocess.call(a, shell=True) for a in sys.argv[2:]]"
        )
        wine.python("-c", code, wine.path(tmp_path), *lines[:-1])
    else:
        run_powershell("\n".join(lines), os.environ, tmp_path)
    marks = {path: path.read_text() for path in tmp_path.rglob("first")}
    assert shell == "cmd" or not list(tmp_path.rglob("second"))
    assert marks == {tmp_path / folder / "first": "fw://a/b" for folder in FOLDERS}
