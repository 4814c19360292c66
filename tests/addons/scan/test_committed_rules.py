"""Hooks exclude the same as a scan of the files: paths in `.fwignore` files that git tracks, and baselines."""

import json
from pathlib import Path

import pytest

from factorywager.project.exclusions import MAX_IGNORE_FILE_SIZE
from harness.command_line import CommandLine

from .hooked_repository import VALUE, Repository

pytestmark = pytest.mark.external


@pytest.fixture
def remote(hooked: Repository, tmp_path: Path) -> None:
    """A remote that has nothing."""
    hooked.git(f"init --quiet --bare {tmp_path}/remote.git")
    hooked.git(f"remote add origin {tmp_path}/remote.git")


@pytest.mark.long
@pytest.mark.usefixtures("remote")
def test_hooks_pass_a_file_in_fwignore_and_report_the_exclusion(hooked: Repository) -> None:
    hooked.write("tests/fixtures/a.json", VALUE)
    hooked.write("tests/.fwignore", "fixtures/\n")
    done = hooked.commit()
    assert done.err.splitlines() == [
        "fw scan: No plaintext copies of 1 secret found (searched 1 staged file; 1 file excluded by tests/.fwignore)."
    ]
    done = hooked.git("push --quiet origin main")
    assert "1 file excluded by tests/.fwignore" in done.err


def _staged(repository: Repository, *options: str) -> tuple[list[str], list[dict[str, object]]]:
    """Where the value was found, and what was left out."""
    done = repository.fw("scan --staged --json", *options, status=(0, 20))
    made = done.json()
    assert done.status == (20 if made["found"] else 0)
    return [each["path"] for each in made["found"]], made["excluded"]


def test_staged_scan_uses_the_staged_fwignore_not_the_working_copy(repository: Repository) -> None:
    repository.write("f", VALUE)
    repository.git("add f")
    repository.write(".fwignore", "*\n")
    assert _staged(repository) == (["f"], [])
    repository.git("add .fwignore")
    repository.write(".fwignore", "")
    assert _staged(repository) == ([], [{"by": ".fwignore", "files": 2, "directories": 0}])


def test_staged_scan_does_not_apply_an_oversized_fwignore(repository: Repository) -> None:
    repository.write("f", VALUE)
    repository.write(".fwignore", "f\n" + "#" * MAX_IGNORE_FILE_SIZE)
    repository.git("add --all")
    assert _staged(repository) == (["f"], [])


def test_staged_scan_finds_an_identical_copy_of_an_ignored_file_at_an_unignored_path(repository: Repository) -> None:
    """Git keeps two files with the same content as one object."""
    for name in ("fixtures/f", "a", "fixtures/g", "z/f"):
        repository.write(name, VALUE)
    repository.write(".fwignore", "/fixtures\nz\n!z\n")
    repository.git("add --all")
    found, excluded = _staged(repository)
    assert found in (["a"], ["z/f"])
    assert excluded == [{"by": ".fwignore", "files": 2, "directories": 0}]
    repository.git("rm --quiet --cached a z/f")
    assert _staged(repository)[0] == []


def test_staged_scan_applies_fwignore_like_a_directory_scan(repository: Repository, command: CommandLine) -> None:
    repository.write(".fwignore", "*.json\n")
    repository.write("a/.fwignore", "!b.json\n")
    repository.write("a/b.json", VALUE)
    repository.write("a/c.json", f"{VALUE} ")
    repository.write("ä/d.json", f"{VALUE}  ")
    repository.write("long/.fwignore", "#" * 70_000)
    repository.write("long/f", f"{VALUE}   ")
    repository.git("add --all")
    files = command.fw("scan", str(repository.directory), "--places=none", "--json", status=20).json()
    found, excluded = _staged(repository)
    assert (
        found
        == ["a/b.json", "long/f"]
        == [each["path"].removeprefix(f"{repository.directory}/") for each in files["found"]]
    )
    assert excluded == [{"by": ".fwignore", "files": 2, "directories": 0}]
    assert files["excluded"][0]["files"] == 2


@pytest.mark.long
@pytest.mark.usefixtures("remote")
def test_pre_push_blocks_a_leak_unless_the_committed_fwignore_covers_its_path(hooked: Repository) -> None:
    hooked.write("f", VALUE)
    hooked.git("add f")
    hooked.git("commit --quiet --no-verify --message leak")
    hooked.write(".fwignore", "f\n")  # of the work tree
    hooked.git("push --quiet origin main", status=1)
    hooked.git("mv f fixture")
    hooked.write(".fwignore", "fixture\n")
    hooked.commit()
    hooked.git("push --quiet origin main", status=1)  # it was `f`, too
    hooked.write(".fwignore", "f\nfixture\n")
    hooked.commit()
    hooked.git("push --quiet origin main")


@pytest.mark.long
@pytest.mark.usefixtures("remote")
def test_hooks_allow_committing_and_pushing_a_finding_that_the_baseline_accepts(
    hooked: Repository, command: CommandLine
) -> None:
    hooked.write("f", VALUE)
    baseline = str(hooked.directory / "baseline.json")
    command.fw("scan", str(hooked.directory / "f"), "--write-baseline", baseline)
    hooked.install("--baseline", "baseline.json")
    for text in (VALUE, f"moved\n{VALUE}"):
        hooked.write("f", text)
        hooked.commit()
        hooked.git("push --quiet origin main")
    command.fw("scan", str(hooked.directory), "--places=git", "--baseline", baseline)
    hooked.write("g", f"{VALUE} ")
    hooked.git("add --all")
    hooked.git("commit --quiet --no-verify --message leak")
    hooked.git("push --quiet origin main", status=1)


@pytest.mark.long
def test_baseline_without_a_fingerprint_key_accepts_only_the_recorded_version_of_a_secret(
    hooked: Repository, command: CommandLine
) -> None:
    """The baseline identifies each version by the time at which it was stored."""
    for number in (2, 3):
        hooked.fw("set entry", stdin=f"another_{number}_0123456789")
    hooked.write("f", "another_2_0123456789")
    baseline = hooked.directory.parent / "baseline.json"
    baseline.write_bytes(command.fw("scan", str(hooked.directory / "f"), "--json", status=20).out)
    assert json.loads(baseline.read_text())["fingerprint_key"] is None
    for text, status in (("another_2_0123456789", 0), (VALUE, 20)):
        hooked.write("f", text)
        hooked.git("add --all")
        hooked.git("commit --quiet --no-verify --message m")
        hooked.write("f", "")
        command.fw("scan", str(hooked.directory), "--places=git", "--baseline", str(baseline), status=status)


def test_exclude_and_no_fwignore_apply_to_a_staged_scan(repository: Repository) -> None:
    repository.write("a/f", VALUE)
    repository.write(".fwignore", "a\n")
    repository.git("add --all")
    assert _staged(repository, "--no-fwignore") == (["a/f"], [])
    repository.write(".fwignore", "")
    repository.git("add --all")
    assert _staged(repository, "--exclude", "/a/") == ([], [{"by": "--exclude /a/", "files": 1, "directories": 0}])


@pytest.mark.long
def test_installed_hooks_apply_the_exclude_and_no_fwignore_options(repository: Repository) -> None:
    repository.install("--exclude", "a/")
    repository.write("a/f", VALUE)
    repository.commit()
    repository.install("--no-fwignore")
    repository.write(".fwignore", "b\n")
    repository.write("b", f"{VALUE} ")
    repository.commit(status=1)


@pytest.mark.long
def test_fwignore_also_excludes_a_file_from_the_history_scan(repository: Repository, command: CommandLine) -> None:
    repository.write("a/f", VALUE)
    repository.write(".fwignore", "a\n")
    repository.commit()
    top = str(repository.directory)
    command.fw("scan", top)
    command.fw("scan", top, "--no-fwignore", status=20)
    command.fw("prove", top, status=20)
