"""``~`` and wildcards in path arguments, which no Windows shell expands."""

import json
from pathlib import Path
from typing import Any

import pytest

from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long

ENV = {"FACTORYWAGER_STORE": "credential-manager", "FACTORYWAGER_SERVICE": "com.example.wildcards"}
FILES = [".env", ".env.local", "-", "a.log", "B.LOG", "[a].log", "[x]/c.log", "sub/deep/d.log", "~$e.docx", "README"]

READ = """
import json, os, sys
from factorywager.cli.reader import parse_options, split_command_line
from factorywager.cli.registry import load
os.chdir(os.environ["USERPROFILE"])
found = []
for words, field in json.load(sys.stdin):
    line = split_command_line(words)
    found.append(getattr(parse_options(load(line.command).Options, line.arguments, "fw"), field))
print(json.dumps(found))
"""


def check_arguments(wine: Wine, directory: Path, cases: list[tuple[list[str], str, Any]]) -> None:
    """Each case is a command line, an option's field and its expected value; one process reads them all."""
    for name in FILES:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).touch()
    home = f"import os; os.environ['USERPROFILE'] = {wine.path(directory)!r}"
    env = {"PYTHONPATH": wine.path(Path(__file__).parents[3] / "src")}
    done = wine.python("-c", home + READ, stdin=json.dumps([case[:2] for case in cases]).encode(), env=env)
    assert done.status == 0, done.err
    assert done.json() == [case[2] for case in cases]


def test_wildcards_are_expanded_wherever_several_paths_are_allowed(wine: Wine, tmp_path: Path) -> None:
    logs, envs = ["[a].log", "a.log", "B.LOG"], [".env", ".env.local"]
    extended = f"\\\\?\\{wine.path(tmp_path)}"
    everything = [".\\-", *envs, "[a].log", "[x]", "a.log", "B.LOG", "README", "sub", "~$e.docx"]
    cases = [
        *(([command, "*.log"], "paths", logs) for command in ("scan", "prove", "status")),
        *(([command, ".env*"], "files", envs) for command in ("import", "migrate")),
        (["init", "--from", ".env*"], "files", envs),
        (["run", "--env-file=.env*", "--", "x"], "env_file", envs),
        (["scan", "?.log", "-", "missing"], "paths", ["a.log", "B.LOG", "-", "missing"]),
        (["scan", "[a].log", "[a]*", "[x]/*"], "paths", ["[a].log", "[a].log", "[x]\\c.log"]),
        (["scan", "sub/**/*.log"], "paths", ["sub\\deep\\d.log"]),
        (["scan", "*"], "paths", everything),
        (["scan", "*.*"], "paths", everything),
        (["scan", extended, f"{extended}\\a.*"], "paths", [extended, f"{extended}\\a.log"]),
    ]
    check_arguments(wine, tmp_path, cases)


def test_names_patterns_and_commands_are_not_expanded(wine: Wine, tmp_path: Path) -> None:
    cases = [
        (["list", "*.log"], "pattern", "*.log"),
        (["get", "~"], "name", "~"),
        (["set", "name", "*"], "value", "*"),
        (["adopt", "*"], "names", ["*"]),
        (["scan", "--exclude", "*.log"], "exclude", ["*.log"]),
        (["scan", "--only", "*"], "only", ["*"]),
        (["scan", "--", "https://example.com/r?x"], "paths", ["https://example.com/r?x"]),
        (["run", "--", "type", "*.log", "~"], "command", ["type", "*.log", "~"]),
        (["inject", "--output", "*.log", "x"], "output", "*.log"),
    ]
    check_arguments(wine, tmp_path, cases)


def test_a_tilde_is_the_home_directory(wine: Wine, tmp_path: Path) -> None:
    directory = tmp_path / "[home]"
    home = wine.path(directory)
    cases = [
        (
            ["scan", "~", "~/a.*", "~\\README", "~$e.docx"],
            "paths",
            [home, f"{home}\\a.log", f"{home}\\README", "~$e.docx"],
        ),
        (["vault", "backup", "~/backups"], "file", f"{home}\\backups"),
        (["vault", "backup", "x", "--to", "~/.ssh/id.pub"], "to", [f"{home}\\.ssh\\id.pub"]),
    ]
    check_arguments(wine, directory, cases)


def test_migrate_takes_every_matching_file(wine: Wine, windows: WindowsCommandLine, tmp_path: Path) -> None:
    (tmp_path / ".env").write_text("FIRST_TOKEN=one\n")
    (tmp_path / ".env.local").write_text("SECOND_TOKEN=two\n")
    windows.fw("migrate", wine.path(tmp_path / ".env*"), "--all", env=ENV)
    assert [windows.fw("get -n", f"{n}-token", env=ENV).out for n in ("first", "second")] == [b"one", b"two"]


def test_scan_exits_with_3_if_a_wildcard_matches_no_file(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    done = windows.fw("scan", wine.path(tmp_path / "*.log"), env=ENV, status=3)
    assert "no file matches" in done.err
