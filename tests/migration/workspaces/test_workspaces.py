"""After each change of a workspace, every app gets what it gets in plaintext, and `fw check` says so.

``--junitxml FILE`` keeps the number of cells and every fault.
"""

import json
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import pytest

from harness.parts import require
from harness.release import ROOT
from harness.runner import git

from .authors import Author, ImportedAuthor
from .changes import CHANGES, Change
from .files import WEB
from .team import Team, create_checkout
from .verdicts import Judge, View, read_plaintext

pytestmark = [pytest.mark.long, pytest.mark.linux("network namespaces")]


class Variant(NamedTuple):
    """How the workspace was imported.

    Attributes:
        tools: what starts the apps at the root. npm takes as long as the others together, so one variant has it.
        release: the commit of the `fw` that made the import, if it is not today's.
    """

    tools: Sequence[str] = ("pnpm", "turbo")
    has_keyrings: bool = False
    release: str | None = None


VARIANTS = {
    "vault": Variant(),
    "without-turbo": Variant(tools=("npm", "pnpm")),  # the import writes other lines
    "keyring": Variant(has_keyrings=True),
    "1.8.5": Variant(release="3676a6c"),
}
SMOKE = (("vault", "copy-app"), ("vault", "rename-app"))  # about 30 s of CPU time, with the import


def _list_rows() -> Iterator[object]:
    for variant in VARIANTS:
        for change in CHANGES:
            marks = [pytest.mark.xdist_group(f"workspace {variant}")]
            if (variant, change) in SMOKE:
                marks.append(pytest.mark.smoke)
            yield pytest.param(variant, change, marks=marks)


@pytest.fixture(scope="module")
def restore_team(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[Variant], Team]]:
    teams: dict[Variant, Team] = {}
    cleanup = ExitStack()

    def restore(variant: Variant) -> Team:
        if variant not in teams:
            require("ssh-keygen")
            folder = tmp_path_factory.mktemp("team")
            release = _extract_release(variant.release, folder) if variant.release else []
            teams[variant] = Team(
                folder, release, cleanup, has_turbo="turbo" in variant.tools, has_keyrings=variant.has_keyrings
            )
        teams[variant].restore()
        return teams[variant]

    with cleanup:
        yield restore


def _extract_release(commit: str, folder: Path) -> list[str]:
    """Return the words that start it."""
    subprocess.run(["tar", "-x"], input=git(ROOT, "archive", commit, "src").out, cwd=folder, check=True)
    source = str(folder / "src")
    launcher = f"import runpy, sys; sys.path[0] = {source!r}; runpy.run_module('factorywager', None, '__main__')"
    return [sys.executable, "-c", launcher]


def _make_judge(folder: Path, variant: Variant, change: Change) -> Judge:
    plaintext = create_checkout(folder, has_turbo="turbo" in variant.tools)
    for step in change.steps:
        step(Author(plaintext))

    expected = read_plaintext(plaintext, variant.tools, "dev")
    if change.job_profile:
        expected |= read_plaintext(plaintext, variant.tools, "start")
    return Judge(expected, variant.tools)


@pytest.mark.parametrize(("variant_name", "change_name"), list(_list_rows()))
def test_apps_get_the_values_of_plaintext_after_a_change(
    tmp_path, record_property, restore_team, variant_name, change_name
):
    variant, change = VARIANTS[variant_name], CHANGES[change_name]
    judge = _make_judge(tmp_path, variant, change)

    team = restore_team(variant)
    for number, step in enumerate(change.steps):
        if number:
            team.teammate.fw("setup")
        step(ImportedAuthor(team.author))
        team.share()
        team.pull()

    judge.compare(View("author", team.author))
    judge.set_up_and_compare(View("teammate", team.teammate))
    judge.set_up_and_compare(View("job", team.start_job("job")))
    if change.job_profile:
        judge.compare(View("author, production", team.author, change.job_profile))
        judge.set_up_and_compare(View("teammate, production", team.teammate, change.job_profile))
        deployment = team.start_job("deployment")
        judge.set_up_and_compare(View("job, production", deployment, change.job_profile, has_settings=False))
    if variant.release:
        judge.set_up_and_compare(View("worktree", team.add_worktree()))
        judge.set_up_and_compare(View("sparse", team.start_job("sparse", only=WEB)))

    record_property("cells", judge.cells)
    record_property("faults", json.dumps(judge.faults))
    assert judge.faults == []
