"""The workflow of docs/start/ci.md: checked by actionlint, and its steps run by a mock of the runner."""

import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from harness.command_line import CommandLine
from harness.pages.transcript import check_transcripts
from harness.parts import require, require_from_conda
from harness.runner import Result

pytestmark = pytest.mark.long

ROOT = Path(__file__).parents[3]
PAGE = (ROOT / "docs/start/ci.md").read_text()
TOKEN = "example-token-17-aZ93kQ"

# Mocks of the gh commands that `fw push` calls, and of `npm`, whose test prints the secret.
_GH = """#!/bin/sh
if [ "$1" = --version ]; then echo "gh version 2.70.0"; exit; fi
if [ "$1" = repo ]; then echo '{"id": "R_1", "url": "https://github.com/example/shop"}'; exit; fi
if [ "$2" = set ]; then cat > "$SECRETS/$3"; exit; fi
echo "[$(ls "$SECRETS" | sed 's/.*/{"name": "&", "updatedAt": "today"}/' | paste -sd,)]"
"""
_NPM = '#!/bin/sh\nif [ "$1" = test ]; then echo "token: $API_TOKEN"; else test -z "$API_TOKEN"; fi\n'
_COMMIT = "git add . && git -c user.name=Alice -c user.email=alice@example.com commit -qm change"


def _find_block(language: str, containing: str) -> str:
    (block,) = [each for each in re.findall(rf"^```{language}\n(.*?)^```", PAGE, re.M | re.S) if containing in each]
    return str(block)


def _load_workflow(*, team: bool) -> dict[Any, Any]:
    workflow: dict[Any, Any] = yaml.safe_load(_find_block("yaml", "jobs:"))
    workflow["on"] = workflow.pop(True)  # YAML 1.1 reads the key as a boolean
    if team:
        replacements = {step["name"]: step for step in yaml.safe_load(_find_block("yaml", "FW_TEAM_KEY"))}
        job = workflow["jobs"]["test"]
        job["steps"] = [replacements.pop(step.get("name"), step) for step in job["steps"]]
        assert not replacements
    return workflow


def _run_on_laptop(laptop: CommandLine, script: str) -> None:
    laptop.shell(f"set -e\n{script}")


@pytest.fixture
def laptop(command: CommandLine) -> CommandLine:
    """A developer's clone of the example project."""
    root = command.directory
    for name in ("shop", "secrets", "laptop"):
        (root / name).mkdir()
    laptop = CommandLine(root / "shop")
    laptop.env |= {"SECRETS": str(root / "secrets"), "HOME": str(root / "laptop")}
    laptop.env["PATH"] = f"{root / 'laptop'}:{laptop.env['PATH']}"
    (root / "laptop/gh").write_text(_GH)
    (root / "laptop/gh").chmod(0o755)
    (laptop.directory / "factorywager.toml").write_text(_find_block("toml", "[project]"))
    (laptop.directory / "app.js").write_text("connect(process.env.API_TOKEN);\n")
    _run_on_laptop(laptop, f"git init -q && {_COMMIT}")
    return laptop


def _run_job(laptop: CommandLine, *, team: bool, profile: str = "default") -> dict[str, Result]:
    """Run the steps in a fresh clone and home directory, up to the first failure. `fw` is installed already."""
    root = laptop.directory.parent
    home = root / "runner"
    home.mkdir()
    laptop.git("clone -q .", home / "work")
    (home / "npm").write_text(_NPM)
    (home / "npm").chmod(0o755)
    job = _load_workflow(team=team)["jobs"]["test"]
    runner = CommandLine(home / "work")
    runner.env = {"PATH": f"{home}:{runner.env['PATH']}", "HOME": str(home), "FACTORYWAGER_READY": "0", **job["env"]}
    runner.env |= {"GITHUB_ACTIONS": "true", "RUNNER_TEMP": str(home), "GITHUB_ENV": str(home / "env")}
    runner.env["FACTORYWAGER_PROFILE"] = profile
    secrets = {path.name: path.read_text().rstrip("\n") for path in (root / "secrets").iterdir()}
    results = {}
    for step in job["steps"]:
        if "run" not in step or step["name"] == "Install fw":
            continue
        (home / "env").write_text("")
        shared = runner.env
        runner.env = shared | {
            name: re.sub(r"\$\{\{ secrets\.(\w+) }}", lambda found: secrets.get(found[1], ""), text)
            for name, text in step.get("env", {}).items()
        }
        # Any step may fail. The tests check which one did, and its status.
        results[step["name"]] = done = runner.shell(f"set -e\n{step['run']}", status=None)
        if done.status != 0:
            break
        lines = re.findall(r"^(\w+)(?:=([^\n]*)|<<(\S+)\n(.*?)\n\3)$", (home / "env").read_text(), re.M | re.S)
        runner.env = shared | {name: value or multiline for name, value, _, multiline in lines}
    return results


def _share_with_ci(laptop: CommandLine, *, team: bool) -> None:
    if team:
        require("ssh-keygen")
        _run_on_laptop(laptop, f"fw team init alice && printf {TOKEN} | fw set --store team API_TOKEN")
        _run_on_laptop(laptop, _find_block("sh", "fw team add ci") + _COMMIT)
    else:
        _run_on_laptop(laptop, f"printf {TOKEN} | fw set API_TOKEN\n{_find_block('sh', 'fw push').strip()} --yes")


@pytest.mark.parametrize("team", [False, True], ids=["repository secrets", "team file"])
def test_actionlint_accepts_the_workflow(team: bool, tmp_path: Path) -> None:
    (tmp_path / "test.yml").write_text(yaml.safe_dump(_load_workflow(team=team)))
    argv = [require_from_conda("actionlint"), "test.yml"]
    done = subprocess.run(argv, cwd=tmp_path, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("team", [False, True], ids=["repository secrets", "team file"])
def test_the_job_passes_and_masks_the_secret(laptop: CommandLine, team: bool) -> None:
    _share_with_ci(laptop, team=team)
    results = _run_job(laptop, team=team)
    assert [done.status for done in results.values()] == [0] * 5, results
    assert results.pop("Load secrets").out.decode() == f"::add-mask::{TOKEN}\n"
    assert results["Run the tests"].out == b"token: [masked:API_TOKEN]\n"
    assert TOKEN not in repr(results)


@pytest.mark.parametrize(
    ("team", "leaked"),
    [(False, "postgresql://app:q7Zr2LpX9vKd4TnB@db.shop.internal/shop"), (True, TOKEN), (False, TOKEN)],
    ids=["looks like a secret", "in the team file", "a repository secret"],
)
def test_the_scan_finds_a_secret_in_the_history(laptop: CommandLine, team: bool, leaked: str) -> None:
    _share_with_ci(laptop, team=team)
    _run_on_laptop(laptop, f"echo {leaked} > notes.txt && {_COMMIT} && rm notes.txt && {_COMMIT}")
    assert _run_job(laptop, team=team)["Scan for leaked secrets"].status == 20


@pytest.mark.parametrize(("content", "status"), [("nothing", 0), (TOKEN, 20)], ids=["clean", "leaked"])
def test_scan_step_works_without_a_team_key_if_ci_does_not_use_the_team_file(
    laptop: CommandLine, content: str, status: int
) -> None:
    _share_with_ci(laptop, team=False)
    _run_on_laptop(laptop, f"fw team init alice && fw team push API_TOKEN && echo {content} > notes.txt && {_COMMIT}")
    done = _run_job(laptop, team=False)["Scan for leaked secrets"]
    assert done.status == status, done.err


def test_a_missing_repository_secret_fails_the_job(laptop: CommandLine) -> None:
    *_, (name, done) = _run_job(laptop, team=False).items()
    assert name == "Load secrets"
    assert done.status == 14, done.err  # GitHub passes an empty value, which min_length rejects
    assert "API_TOKEN" in done.err


def test_offline_check_for_pull_requests_from_forks_prints_the_documented_output(laptop: CommandLine) -> None:
    check_transcripts(PAGE, laptop.shell)


def test_ci_job_reads_the_restricted_production_profile_only_with_the_deployment_key(laptop: CommandLine) -> None:
    manifest = laptop.directory / "factorywager.toml"
    manifest.write_text(f'{manifest.read_text()}\n[profiles.production]\ninherits = ["default"]\n')
    _share_with_ci(laptop, team=True)
    secret = laptop.directory.parent / "secrets/FW_TEAM_KEY"
    keys = [secret.read_text()]
    _run_on_laptop(laptop, _find_block("sh", "fw team restrict"))  # the mock has no environments
    keys.append(secret.read_text())
    _run_on_laptop(laptop, f"printf live-value | fw set --store team --profile production API_TOKEN && {_COMMIT}")
    results = []
    for key in keys:
        secret.write_text(key)
        results.append(_run_job(laptop, team=True, profile="production")["Load secrets"])
        shutil.rmtree(laptop.directory.parent / "runner")
    assert [(done.status, done.out) for done in results] == [(4, b""), (0, b"::add-mask::live-value\n")]
