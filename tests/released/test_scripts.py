"""Scripts that were written for 1.4.0 print, return and store what they did then, and with 1.6.0.

Those that 1.6.0 broke do what they did with 1.5.0. The results were recorded with the released programs: `scripts.py`.
"""

from __future__ import annotations

import ast
import json
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import pytest

from harness.command_line import CommandLine
from released.recordings import list_recordings
from released.scripts import OTHER_PROGRAMS, RESTORED, SCRIPTS, list_scripts, play_script, read_recording

FIRST: Final = read_recording("3ef5fb5")
SECOND: Final = read_recording("0e615b9")
COMMITS: Final = [path.parent.name for path in list_recordings("scripts.json")]
SINCE_1_6: Final = [read_recording(commit) for commit in COMMITS[2:]]
ENTRIES: Final = "list --all --names"  # the last line of every script

# The commands for which the result of 1.5.0 is kept. README.md gives the reasons.
LATER: Final[dict[str, tuple[str, ...]]] = {
    "names: two spellings in a project": ("get token-a", "copy token_a TOKEN_A --to-service local.shop", ENTRIES),
    "names: another spelling of a declared variable": ("run -- printenv API_TOKEN", ENTRIES),
    "list: JSON": ("list 'API_*' --names",),
    "list: JSON with a team file": ("list --json",),
    "list: JSON in CI": ("API_TOKEN=example list --json",),
    "set: store if missing": ("delete SESSION_KEY --missing-ok --json", "delete OTHER_KEY --missing-ok --json"),
    "get: a shared secret from a project": ("delete npm_token --missing-ok",),
    "scan: with a command source": ("scan clean.txt", "scan --unknown clean.txt", "prove clean.txt"),
    "scan: in CI": ("CI=true API_TOKEN=example-7Qb2aZ93 scan clean.txt",),
    "shortcuts: in a project with JWT_SECRET": ("generate-jwt", ENTRIES),
    "run: after a change within run": (
        "run -- sh -c 'printf example-new | fw set API_TOKEN; fw get API_TOKEN; fw run -- printenv API_TOKEN'",
    ),
    "setup: a fresh clone": ("CI=true run -- printenv API_TOKEN",),
    "team: change and read": ("delete TEAM_ONLY --missing-ok",),
    "team: rotate and copy a team's secret": ("status --json",),
    "mixed: a pinned service in a project": ("get API_TOKEN", ENTRIES),
    "mixed: database names in a project": ("get db-password", ENTRIES),
}

# Results that were wrong in every release, each with today's. README.md gives the reasons.
_RESOLVE: Final = """API_TOKEN=caller python 'from factorywager.blocking import resolve; print(resolve("API_TOKEN"))'"""
CORRECTED: Final = {rf"{_RESOLVE} => 0 'tok8d7f6g5h4j3k2l1ZxQ\n'": rf"{_RESOLVE} => 0 'caller\n'"}

# The scripts that CI runs; the others are `long`.
ALWAYS: Final = (
    "names: with a project's service",
    "names: plain, in a project",
    "names: copy and rename",
    "names: a declared variable with its service, on a new machine",
    "list: with a team file",
    "list: with sources",
    "list: in CI",
    "backup: copy a variable, replace it, delete the copy",
    "backup: rename a variable, and store a new value",
)

# CI runs one of these scripts of 1.5.0, since what they restore has cheaper tests. It runs all of the others.
SAMPLED: Final = (
    "export: later steps of a GitHub job",
    "rotate: and then push",
    "push: an old gh, two profiles, and forgetting both",
    "team: a runner that keeps its home",
    "team: a second one while a branch has the first",
)


def _drop_new_keys(value: Any, released: Any) -> Any:
    if isinstance(value, dict) and isinstance(released, dict):
        return {key: _drop_new_keys(value[key], released[key]) for key in released if key in value}
    if isinstance(value, list) and isinstance(released, list) and len(value) == len(released):
        return list(map(_drop_new_keys, value, released))
    return value


def _is_compatible(result: str, released: str) -> bool:
    """Whether two results are the same, except for keys that were added to a `--json` document."""
    if result == released or "--json" not in released:
        return result == released
    (status, document), (released_status, released_document) = map(_parse_document, (result, released))
    return status == released_status and _drop_new_keys(document, released_document) == released_document


def _parse_document(result: str) -> tuple[str, Any]:
    status, _, output = result.partition(" => ")[2].partition(" ")
    return status, json.loads(ast.literal_eval(output) or "null")


def _list_expected(name: str) -> list[str]:
    pairs = zip(FIRST[name]["results"], SECOND[name]["results"], strict=True)
    return [second if first.partition(" => ")[0] in LATER.get(name, ()) else first for first, second in pairs]


def _play(name: str, command: CommandLine) -> list[str]:
    command.env["PATH"] = f"{Path(sys.executable).parent}:/usr/bin:/bin"
    command.env.pop("CI", None)

    def run(words: Sequence[str], given: bytes, directory: Path, variables: Mapping[str, str]) -> tuple[int, bytes]:
        if words[0] in OTHER_PROGRAMS:
            argv = [words[0], "-c", *words[1:]]
            env = {**command.env, **variables}
            ended = subprocess.run(argv, input=given, stdout=subprocess.PIPE, cwd=directory, env=env, timeout=60)
            return ended.returncode, ended.stdout
        command.directory = directory
        done = command.fw("", *words, stdin=given, env=variables, status=None)  # compared with the recorded one
        return done.status, done.out

    return play_script(name, Path(command.env["HOME"]), run)


def _check_results(results: Sequence[str], expected: Sequence[str]) -> None:
    pairs = zip(results, [CORRECTED.get(result, result) for result in expected], strict=True)
    differences = [f"{now}\n  was {then}" for now, then in pairs if not _is_compatible(now, then)]
    assert not differences, "\n".join(differences)


@pytest.mark.long
@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.smoke] * (name in ALWAYS)) for name in SCRIPTS])
def test_script_has_its_released_results(name: str, command: CommandLine) -> None:
    results = _play(name, command)
    _check_results(results, _list_expected(name))
    for recording in SINCE_1_6:  # they have the JSON keys added since 1.4.0
        _check_results(results, recording[name]["results"])


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[pytest.mark.sampled(1)] * (name in SAMPLED)) for name in RESTORED]
)
def test_script_has_the_results_of_1_5_0(name: str, command: CommandLine) -> None:
    _check_results(_play(name, command), SECOND[name]["results"])


def test_every_script_is_recorded_as_it_is_written() -> None:
    for commit in COMMITS:
        assert {name: recorded["lines"] for name, recorded in read_recording(commit).items()} == list_scripts(commit)
    assert set(ALWAYS) <= SCRIPTS.keys()
    assert set(SAMPLED) <= RESTORED.keys()


def test_1_5_0_is_preferred_only_where_the_releases_differ() -> None:
    for name, commands in LATER.items():
        pairs = zip(FIRST[name]["results"], SECOND[name]["results"], strict=True)
        assert set(commands) <= {old.partition(" => ")[0] for old, new in pairs if not _is_compatible(new, old)}, name
