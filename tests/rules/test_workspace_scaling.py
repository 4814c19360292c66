"""Commands do a fixed amount of work for each app, and `check` parses no recorded response."""

from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.project import workspace
from factorywager.project.dotenv import layout
from factorywager.project.start_hooks import checkouts
from factorywager.project.survey import defaults
from factorywager.stores.team import access
from harness.in_process import fw
from harness.monorepo import create_recorded_app, create_workspace

pytestmark = pytest.mark.external


def _count_reads(folder: Path, apps: int, monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Return how many dotenv files and manifests each command reads."""
    create_workspace(folder, apps)
    monkeypatch.chdir(folder)
    fw("import --yes")
    counts = []
    for command in ("setup", "status"):
        with (
            patch.object(layout, "index_lines", wraps=layout.index_lines) as index_lines,
            patch.object(checkouts, "_load_project", wraps=checkouts._load_project) as load_project,
        ):
            fw(command)
        counts += [index_lines.call_count, load_project.call_count]
    return counts


@pytest.mark.long
@pytest.mark.smoke
def test_reads_grow_no_faster_than_the_apps(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    small = _count_reads(tmp_path / "small", 2, monkeypatch)
    large = _count_reads(tmp_path / "large", 6, monkeypatch)
    assert all(after <= 3 * before for before, after in zip(small, large, strict=True)), (small, large)


def _count_workspace_work(folder: Path, apps: int, monkeypatch: pytest.MonkeyPatch) -> dict[str, tuple[int, int]]:
    """Return how often each command unlocks the team file, and searches for the apps."""
    create_workspace(folder, apps)
    monkeypatch.chdir(folder)
    names = "SERVICE0_TOKEN SERVICE1_TOKEN SERVICE2_TOKEN"
    for command in ("import --yes", "team init ada", "allow", f"team push --yes {names}"):
        fw(command)

    counts = {}
    for command in ("team push --yes", "team pull --yes", "check", "setup", "status", "import --undo --all --yes"):
        with (
            patch.object(access, "_decrypt_team_keys", wraps=access._decrypt_team_keys) as unlock,
            patch.object(workspace, "find_unlisted_manifests", wraps=workspace.find_unlisted_manifests) as search,
        ):
            fw(command)
        counts[command] = unlock.call_count, search.call_count
    return counts


@pytest.mark.long
@pytest.mark.smoke
def test_no_app_repeats_the_work_for_the_whole_workspace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    small = _count_workspace_work(tmp_path / "small", 2, monkeypatch)
    assert _count_workspace_work(tmp_path / "large", 4, monkeypatch) == small


def test_the_search_for_defaults_skips_yaml_data_but_not_a_compose_file(tmp_path: Path) -> None:
    create_recorded_app(tmp_path, 3)
    compose = tmp_path / "spec/compose.yml"
    compose.write_text("services:\n  app:\n    command: ${SERVICE0_TOKEN:-own}\n")
    with (
        patch.object(defaults, "find_defaults", wraps=defaults.find_defaults) as find_defaults,
        patch("factorywager.project.survey.nearby.find_defaults", find_defaults),
    ):
        assert defaults.find_files_with_defaults(str(tmp_path), ["SERVICE0_TOKEN", "SERVICE1_TOKEN"], []) == [
            str(compose)
        ]
    assert find_defaults.call_count == 1
