"""Git history: every object is searched, however it is stored, and reported with its commit and path."""

import os
import shutil
import subprocess
import zlib
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan import scanner
from factorywager.addons.scan.git_objects import CatFileParser
from factorywager.addons.scan.locator import Window
from factorywager.addons.scan.scan import ScanReport
from factorywager.errors import CorruptError, PlatformError
from harness.parts import require
from harness.runner import git

pytestmark = pytest.mark.external

Search = Callable[..., ScanReport]
_VALUE = "madeup_0123456789abcdefghijklmnop"


@pytest.fixture
def repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    require("git")
    for name, value in {"AUTHOR_NAME": "n", "AUTHOR_EMAIL": "e", "COMMITTER_NAME": "n", "COMMITTER_EMAIL": "e"}.items():
        monkeypatch.setenv(f"GIT_{name}", value)
    path = tmp_path / "repository"
    path.mkdir()
    git(path, "init --quiet --initial-branch=main")
    return path


def _commit(path: Path, name: str, text: str, message: str = "a change") -> str:
    (path / name).parent.mkdir(parents=True, exist_ok=True)
    (path / name).write_text(text)
    git(path, "add --all")
    git(path, "commit --quiet --message", message)
    return git(path, "rev-parse HEAD").text.strip()


def _commit_and_remove(path: Path) -> str:
    """The commit that has the value in ``f``; the one after it has it no more."""
    commit = _commit(path, "f", f"{_VALUE}\n")
    _commit(path, "f", "gone")
    return commit


def _in_git(report: ScanReport) -> set[tuple[str, int | None, tuple[str, ...]]]:
    found = [each for each in report.findings if each.target.place == "git"]
    return {(each.target.path.partition(".git:")[2], each.line, each.commits) for each in found}


@pytest.mark.parametrize("packed", [False, True], ids=["loose", "packed"])
def test_deleted_secret_is_found_in_history_with_its_commit_and_path(
    packed: bool, repository: Path, keep: Callable[..., None], search: Search
) -> None:
    keep(entry=_VALUE)
    first = _commit(repository, "src/settings.py", f"one\ntwo = '{_VALUE}'\n")
    _commit(repository, "src/settings.py", "one\n")
    told = _commit(repository, "other", "x", f"the key is\n\n{_VALUE}")
    if packed:
        git(repository, "gc --quiet")
    assert _in_git(search(repository)) == {("src/settings.py", 2, (first,)), ("commit message", 8, (told,))}


def test_secret_is_found_in_unreachable_objects_stashes_and_the_reflog(
    repository: Path, keep: Callable[..., None], search: Search
) -> None:
    keep(entry=_VALUE)
    _commit(repository, "f", "first")
    orphan = git(repository, "hash-object -w --stdin", stdin=_VALUE).text.strip()
    (repository / "f").write_text(f"stashed {_VALUE}")
    git(repository, "stash")
    stash = git(repository, "rev-parse stash").text.strip()
    lost = _commit(repository, "g", f"lost {_VALUE}")
    git(repository, "reset --hard --quiet HEAD~1")
    told = _in_git(search(repository))
    assert (f"{orphan} (nothing refers to it)", 1, ()) in told
    assert ("g", 1, (lost,)) in told  # through the reflog
    assert [commits[-1] for path, _, commits in told if path == "f"] == [stash]
    assert len(told) == 3


def test_secret_is_found_in_branches_tags_merges_and_file_names(
    repository: Path, keep: Callable[..., None], search: Search
) -> None:
    keep(entry=_VALUE)
    _commit(repository, "f", "first")
    git(repository, "switch --quiet --create side")
    side = _commit(repository, "on-side", f"{_VALUE}\n")
    git(repository, "tag --annotate v1 --message", f"tagged {_VALUE}")
    git(repository, "switch --quiet main")
    _commit(repository, f"named-{_VALUE}", "harmless")
    git(repository, "merge --quiet --no-commit side")
    (repository / "evil").write_text(f"only in the merge: {_VALUE} ")
    git(repository, "add --all")
    git(repository, "commit --quiet --message merge")
    merge = git(repository, "rev-parse HEAD").text.strip()
    found = [each for each in search(repository).findings if each.target.place == "git"]
    paths = {each.target.path.partition(".git:")[2]: each.commits for each in found}
    assert side in paths["on-side"]
    assert paths["evil"][0] == merge
    assert len(found) >= 4  # the tag's message and the tree that names the file, too


def test_bare_repository_is_searched(
    repository: Path, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    first = _commit_and_remove(repository)
    git(tmp_path, "clone --quiet --bare", str(repository), "bare")
    assert [each.commits for each in search(tmp_path / "bare").findings] == [(first,)]


def _in_history(report: ScanReport, gits: str) -> list[tuple[str, tuple[str, ...]]]:
    """Path and commits of what was found in one repository."""
    paths = [(each.target.path, each.commits) for each in report.findings if each.target.place == "git"]
    return [(path.removeprefix(f"{gits}:"), commits) for path, commits in paths if path.startswith(f"{gits}:")]


def test_scan_of_a_linked_worktree_searches_its_repository_once(
    repository: Path, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    first = _commit_and_remove(repository)
    linked = tmp_path / "linked"
    git(repository, "worktree add --quiet --detach", str(linked))
    lost = _commit(linked, "g", f"lost {_VALUE}")
    git(linked, "reset --hard --quiet HEAD~1")
    wanted = [("f", (first,)), ("g", (lost,))]  # the latter through the reflog of the linked tree alone
    for paths in ([linked], [linked, linked / "."], [tmp_path]):
        report = search(*paths)
        assert sorted(_in_history(report, str(repository / ".git"))) == wanted
        assert len(report.findings) == 2
        assert report.searched["git"] == 9  # three commits with a tree and a blob each: once


def test_scan_of_a_submodule_searches_its_history(
    repository: Path, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    inner = tmp_path / "inner"
    git(tmp_path, "init --quiet --initial-branch=main", str(inner))
    first = _commit_and_remove(inner)
    _commit(repository, "f", "nothing")
    git(repository, "-c protocol.file.allow=always submodule --quiet add", str(inner), "sub")
    gits = str(repository / ".git/modules/sub")
    for path in (repository / "sub", repository):
        report = search(path)
        assert _in_history(report, gits) == [("f", (first,))]
        assert len(report.findings) == 1


def test_scan_searches_the_history_and_config_of_a_separate_git_dir(
    repository: Path, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    first = _commit_and_remove(repository)
    git(repository, "remote add origin", f"https://me:{_VALUE}@example.com/")
    gits = tmp_path / "elsewhere.git"
    git(repository, "init --quiet", f"--separate-git-dir={gits}")
    report = search(repository)
    assert _in_history(report, str(gits)) == [("f", (first,))]
    files = [(each.target.path, each.kind) for each in report.findings if each.target.place == "file"]
    assert files == [(str(gits / "config"), "url")]


@pytest.mark.parametrize("text", ["gitdir: ../nowhere\n", "gitdir: /\n", "gitdir: \n", "something else", ""])
def test_broken_git_file_is_reported_as_skipped(text: str, search: Search, tmp_path: Path) -> None:
    (tmp_path / ".git").write_text(text)
    (tmp_path / "f").write_text("nothing")
    report = search(tmp_path)
    assert [(Path(each.path).name, each.why) for each in report.skipped] == [(".git", "does not lead to a repository")]
    assert report.searched == {"file": 2}


@pytest.mark.parametrize("size", [0, 1, 4095, 4096, 4097, 20_000])
def test_line_numbers_are_correct_in_blobs_larger_than_the_read_buffer(
    size: int, repository: Path, keep: Callable[..., None], search: Search, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scanner, "_BUFFER_SIZE", 4096)
    keep(entry=_VALUE)
    for number in range(8):
        (repository / f"f{number}").write_text("line\n" * (size // 5 + number) + f"{_VALUE}\n" + "line\n" * number)
    git(repository, "add --all")
    git(repository, "commit --quiet --message all")
    lines = {path: line for path, line, _ in _in_git(search(repository))}
    assert lines == {f"f{number}": size // 5 + number + 1 for number in range(8)}


def test_since_excludes_older_commits(
    repository: Path, keep: Callable[..., None], search: Search, monkeypatch: pytest.MonkeyPatch
) -> None:
    from factorywager.addons.scan.files import FileLimits

    keep(entry=_VALUE)
    monkeypatch.setenv("GIT_COMMITTER_DATE", "2020-01-01T00:00:00Z")
    _commit(repository, "old", f"old {_VALUE}")
    _commit(repository, "old", "nothing")
    monkeypatch.setenv("GIT_COMMITTER_DATE", "2024-01-01T00:00:00Z")
    new = _commit(repository, "new", f"new {_VALUE}")
    since_2022 = FileLimits(since=1_640_995_200)
    assert _in_git(search(repository, limits=since_2022)) == {("new", 1, (new,))}


def test_damaged_git_object_is_skipped_and_reported(
    repository: Path, keep: Callable[..., None], search: Search
) -> None:
    keep(entry=_VALUE)
    _commit(repository, "f", _VALUE)
    blob = git(repository, "rev-parse HEAD:f").text.strip()
    loose = repository / ".git/objects" / blob[:2] / blob[2:]
    loose.chmod(0o600)
    loose.write_bytes(b"damage")
    report = search(repository)
    assert {each.path.partition(".git:")[2] for each in report.skipped} >= {blob}
    assert [each.target.place for each in report.findings] == ["file"]


def test_history_is_not_searched_if_places_exclude_git(
    repository: Path, keep: Callable[..., None], search: Search
) -> None:
    keep(entry=_VALUE)
    _commit(repository, "f", _VALUE)
    assert [each.target.place for each in search(repository, places=frozenset()).findings] == ["file"]


_MARK = "0123456789abcdef" * 2


def _printed(*bodies: bytes) -> bytes:
    """What `git cat-file --batch` prints in our format."""
    return b"".join(b"%s %s blob %d\n%s\n" % (_MARK.encode(), b"a" * 40, len(body), body) for body in bodies)


def _window(data: bytes, base: int = 0, filled: int | None = None) -> Window:
    window = Window(len(data))
    window.buffer[:] = data
    window.base = base
    window.filled = len(data) if filled is None else filled
    return window


def test_cat_file_parser_accepts_any_chunk_size() -> None:
    sizes = [0, 1, 49, 50, 1000]
    lie = b"\n" + b"b" * 40 + b" missing\n" + _MARK[:31].encode() + b" " + b"c" * 40 + b" blob 3\n"
    bodies = [(lie * 21)[:size] for size in sizes]
    missing = b"d" * 40 + b" missing\n"
    output = _printed(*bodies[:2]) + missing + _printed(*bodies[2:])
    begins = [output.index(b" blob %d\n" % size) + len(b" blob %d\n" % size) for size in sizes]
    for step in (1, 7, 64, 5000):
        batch = CatFileParser(_MARK)
        for end in range(step, len(output) + step, step):
            batch.read(_window(output, filled=min(end, len(output))))
        assert batch.count == 5
        assert batch.missing == ["d" * 40]
        for begin, size in zip(begins[1:], sizes[1:], strict=True):
            for inside in ((begin, begin + size), (begin, begin + 1), (begin + size - 1, begin + size)):
                found = batch.at(_window(output), *inside)
                assert found is not None
                assert (found.begin, found.end) == (begin, begin + size)
            for outside in ((begin - 1, begin + 1), (begin, begin + size + 1), (begin - 2, begin - 1)):
                assert batch.at(_window(output), *outside) is None


def test_cat_file_parser_tracks_an_object_after_its_header_leaves_the_buffer() -> None:
    output = _printed(b"x" * 30, b"y" * 300)
    header, body = output.rindex(_MARK.encode()), output.index(b"y")
    for size in range(len(output) - 10):
        batch = CatFileParser(_MARK)
        batch.read(_window(output))
        going_on = batch.forget(_window(output), size)
        assert (going_on is not None and going_on.begin == body) == (size > header)
        rest = _window(output[size:], base=size)
        batch.read(rest)
        assert batch.count == 2
        found = batch.at(rest, rest.filled - 5, rest.filled - 1)
        assert found is not None
        assert (found.begin, found.end) == (body, body + 300)


@pytest.mark.parametrize("text", [b"fatal: something else\n", b"x" * 200])
def test_cat_file_parser_rejects_unexpected_output(text: bytes) -> None:
    with pytest.raises(CorruptError):
        CatFileParser(_MARK).read(_window(text))


def test_cat_file_parser_rejects_a_truncated_header() -> None:
    text = _printed(b"x")[:50]
    with pytest.raises(CorruptError):
        CatFileParser(_MARK).at(_window(text), 48, 50)


def test_match_does_not_span_git_objects_or_their_headers(
    repository: Path, keep: Callable[..., None], search: Search
) -> None:
    """The values are what git prints from the end of one blob to the beginning of the same one, and its name."""
    text = "blob-end"
    blob = git(repository, "hash-object -w --stdin", stdin=text).text.strip()
    keep(name=blob, size=f"{blob} blob {len(text)}", header=f"blob {len(text)}\n{text}", both=f"{text}\n{blob}")
    assert search(repository).findings == []


def test_staged_scan_searches_only_staged_changes(
    repository: Path, keep: Callable[..., None], search: Search, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep(entry=_VALUE)
    monkeypatch.chdir(repository)
    assert search(staged=True).findings == []
    _commit(repository, "committed", f"{_VALUE}")
    (repository / "not-staged").write_text(_VALUE)
    (repository / "with space").write_text(f"a\n{_VALUE}")
    (repository / "gone").write_text("x")
    git(repository, "add", "with space")
    (repository / "with space").write_text("changed since")
    (finding,) = search(staged=True).findings
    assert (finding.target.place, finding.target.path, finding.line) == ("staged", "with space", 2)


def test_scan_of_a_partial_clone_does_not_run_the_remotes_upload_pack_program(
    keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Git before 2.44 fetches what is missing with the program that the repository's settings name."""
    keep(entry="madeup_0123456789abcdefghijklmnop")
    remote, clone, program = tmp_path / "remote", tmp_path / "clone", tmp_path / "upload-pack"
    program.write_text(f'#!/bin/sh\ntouch {tmp_path}/ran\nexec git-upload-pack "$@"\n')
    program.chmod(0o755)
    remote.mkdir()
    (remote / "f").write_text("absent")
    for line in (
        f"-C {remote} init --quiet",
        f"-C {remote} config uploadpack.allowFilter true",
        f"-C {remote} add f",
        f"-C {remote} -c user.name=n -c user.email=e commit --quiet --message m",
        f"clone --quiet --no-checkout --filter=blob:none file://{remote} {clone}",
        f"-C {clone} config remote.origin.uploadpack {program}",
        f"-C {clone} reset --quiet --soft HEAD",
    ):
        git(tmp_path, line)
    monkeypatch.chdir(clone)
    git(clone, "read-tree --empty")
    absent = git(clone, "rev-parse HEAD:f").text.strip()
    index = f"100644,{absent},elsewhere"
    git(clone, "update-index --add --cacheinfo", index)
    older = tmp_path / "bin" / "git"
    older.parent.mkdir()
    older.write_text(f'#!/bin/sh\nunset GIT_NO_LAZY_FETCH\nexec {shutil.which("git")} "$@"\n')
    older.chmod(0o755)
    monkeypatch.setenv("PATH", f"{older.parent}:{os.environ['PATH']}")
    search(clone)
    with pytest.raises(PlatformError):  # what is not here cannot be searched, and that is a failure
        search(staged=True)
    assert not (tmp_path / "ran").exists()


def _tar(path: Path, name: str) -> None:
    """A packed archive with the value, made by tar."""
    (path / "inner").write_text(f"first\n{_VALUE}\n")
    subprocess.run(["tar", "-czf", str(path / name), "inner"], cwd=path, check=True, timeout=60)
    (path / "inner").unlink()


def test_archives_in_the_history_are_unpacked(keep: Callable[..., None], search: Search, repository: Path) -> None:
    keep(entry=_VALUE)
    for name in ("large", "a/b.tgz"):
        (repository / name).parent.mkdir(exist_ok=True)
        _tar(repository, name)
        first = _commit(repository, "beside", name)
        git(repository, "rm --quiet", name)
        git(repository, "commit --quiet --message removed")
        (finding,) = search(repository).findings
        assert finding.target.path == f"{repository}/.git:{name}!!inner"
        assert (finding.line, finding.commits) == (2, (first,))
        shutil.rmtree(repository / ".git")
        git(repository, "init --quiet --initial-branch=main")


def test_a_staged_archive_is_unpacked(
    keep: Callable[..., None], search: Search, repository: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep(entry=_VALUE)
    _tar(repository, "packed")
    git(repository, "add packed")
    monkeypatch.chdir(repository)
    (finding,) = search(staged=True).findings
    assert (finding.target.place, finding.target.path, finding.line) == ("staged", "packed!!inner", 2)


def test_archive_across_a_buffer_boundary_is_unpacked(
    keep: Callable[..., None], search: Search, repository: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep(entry=_VALUE)
    monkeypatch.setattr(scanner, "_BUFFER_SIZE", 1 << 12)
    for number in range(20):
        (repository / f"f{number}").write_text(f"{number}" * 700)
    _tar(repository, "packed")
    _commit(repository, "beside", "text")
    (repository / "packed").unlink()
    (finding,) = search(repository).findings
    assert finding.target.path.endswith(":packed!!inner")


def test_git_object_of_unknown_type_is_skipped_and_all_other_objects_are_searched(
    keep: Callable[..., None], search: Search, repository: Path
) -> None:
    keep(entry=_VALUE)
    for number in range(40):
        git(repository, "hash-object -w --stdin", stdin=f"{number} {_VALUE}\n")
    for first in ("00", "80", "ff"):
        path = repository / ".git/objects" / first / ("0" * 38)
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(zlib.compress(b"strange 5\0hello"))
    report = search(repository)
    assert len(report.findings) == 40
    assert sum("git cannot read" in each.why for each in report.skipped) == 3


@pytest.mark.parametrize(
    ("options", "why", "mend"),
    [
        ("--depth=1", "a shallow clone", "fetch --unshallow"),
        ("--filter=blob:none", "a partial clone", "fetch --refetch --no-filter"),
    ],
)
def test_shallow_or_partial_clone_is_reported_with_the_fetch_command(
    options: str, why: str, mend: str, repository: Path, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    """Nothing is found in such a clone, although the value is in the history."""
    keep(entry=_VALUE)
    _commit_and_remove(repository)
    git(repository, "config uploadpack.allowFilter true")
    git(tmp_path, "clone --quiet", options, f"file://{repository}", "clone")
    report = search(tmp_path / "clone")
    assert report.findings == []
    assert [each.why.partition(":")[0] for each in report.skipped] == [why]
    assert f"`git {mend}`" in report.skipped[0].why
    assert report.is_clean  # CI systems make such clones
    git(tmp_path / "clone", *mend.split(), "--quiet")
    report = search(tmp_path / "clone")
    assert (len(report.findings), report.skipped) == (1, [])


def test_mercurial_history_is_reported_as_unsupported(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    (tmp_path / ".hg/store").mkdir(parents=True)
    report = search(tmp_path)
    assert [each.why for each in report.skipped] == ["unsupported history format (Mercurial)"]
    assert not report.is_clean
