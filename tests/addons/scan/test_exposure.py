"""Who can read a copy, judged by file and folder permissions and by a repository's remote branches."""

from pathlib import Path

import pytest

from factorywager.addons.scan.exposure import add_exposure
from factorywager.addons.scan.finding import Finding, ScanTarget
from harness.command_line import CommandLine
from harness.runner import git

_VALUE = "madeup_0123456789abcdefghijklmnop"


@pytest.mark.parametrize(
    ("folder", "file", "exposure"),
    [(0o755, 0o644, "users"), (0o711, 0o604, "users"), (0o755, 0o640, "own"), (0o750, 0o644, "own")],
)
@pytest.mark.posix("file modes")
def test_file_exposure_depends_on_the_permissions_of_every_parent_folder(folder: int, file: int, exposure: str) -> None:
    place = Path("/var/tmp") / f"{folder}-{file}-{id(exposure)}"  # below folders that every user may enter
    (place / "below").mkdir(parents=True)
    try:
        (place / "below" / "f").touch(file)
        (place / "below" / "f").chmod(file)
        (place / "below").chmod(0o755)
        place.chmod(folder)
        for path in (f"{place}/below/f", f"{place}/below/f!member"):
            assert add_exposure([_found("file", path)])[0].exposure == exposure
    finally:
        (place / "below" / "f").unlink()
        (place / "below").rmdir()
        place.rmdir()


@pytest.mark.linux("paths of 3,000 characters")
def test_exposure_of_a_file_in_a_very_deep_folder(tmp_path: Path) -> None:
    folder = tmp_path
    for _ in range(1100):
        folder /= "d"
        folder.mkdir()
    (folder / "f").touch()
    (folder / "f").chmod(0o644)
    tmp_path.chmod(0o700)
    assert add_exposure([_found("file", f"{folder}/f")])[0].exposure == "own"


def test_command_line_is_exposed_to_all_users_but_the_environment_is_not() -> None:
    """proc(5): not what it has in its environment."""
    found = add_exposure(
        [_found("process", "/proc/7/cmdline"), _found("process", "/proc/7/environ"), _found("journal", "x")]
    )
    assert [each.exposure for each in found] == ["users", "own", None]


def _found(place: str, path: str) -> Finding:
    return Finding(ScanTarget(place, path), "plain", 1, 0, (), "f", "i")


@pytest.mark.external
def test_finding_in_a_commit_on_a_remote_is_marked_as_pushed(command: CommandLine) -> None:
    command.fw("set entry", stdin=_VALUE)
    work = command.directory / "work"

    def commit(name: str) -> None:
        (work / name).write_text(f"{name} {_VALUE}")
        git(work, "add", name)
        git(work, "commit --message", name)

    def exposures() -> dict[str, str]:
        found = command.fw("scan work --json", status=20).json()["found"]
        return {each["path"].partition(":")[2]: each["exposure"] for each in found if each["place"] == "git"}

    work.mkdir()
    git(work, "init --initial-branch=main")
    commit("old")
    assert exposures() == {"old": "own"}
    git(work, "init --bare ../remote.git")
    git(work, "remote add origin ../remote.git")
    git(work, "push origin main")
    commit("new")
    assert exposures() == {"old": "pushed", "new": "own"}
    assert b"git, pushed" in command.fw("scan work", status=20).out
    assert "visible to anyone with access to a git remote" in command.fw("prove work", status=20).text
