"""A hook stops a new copy of a secret, and passes one that the file already had."""

import subprocess

import pytest

from factorywager.addons.scan.git_changes import PushedObjects
from harness.parts import require

from .hooked_repository import VALUE

pytestmark = pytest.mark.external

TOKEN = "ghp_" + "u8Kq2Zr7Lx9Vb3Nc6Kd1Wm5Tg4Hs0Jp2Ye7A"
START = """
git init -qb main; git config user.name n; git config user.email e
save() { git add -A; git commit -qm m; }
publish() { save; git update-ref refs/remotes/origin/$(git branch --show-current) HEAD; }
{ seq 99; echo $VALUE; } > old; publish
"""
MERGE = "git checkout -qb b; echo $VALUE > theirs; publish; git checkout -q main; git merge -q --no-ff --no-commit b"
CHANGES = {
    "edit": ("echo 1 >> old", False),
    "rename": ("mv old 'new\té'; echo 1 >> new*", False),
    "merge": (MERGE, False),
    "edit in a merge": (f"{MERGE}; echo 1 >> theirs", False),
    "copy in a merge": (f"{MERGE}; echo $VALUE 1 > new", True),
    "another file": ("echo 1 >> old; echo $VALUE > new", True),
    "identical file": ("echo 1 >> old; cp old new", True),
    "second copy": ("echo $VALUE >> old", True),
    "another value": ("{ seq 99; echo $OTHER; } > old", True),
    "first commit": ("git checkout -q --orphan b; echo 1 >> old", True),
    "deleted before": ("seq 99 > old; publish; echo $VALUE 1 >> old", True),
}


def run_shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True, capture_output=True, timeout=60)


@pytest.fixture
def check(keep, search, tmp_path, monkeypatch):
    """Returns whether a hook rejects a change."""
    require("git")
    keep(entry=VALUE, other=VALUE[::-1])
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.setenv("VALUE", VALUE)
    monkeypatch.setenv("OTHER", VALUE[::-1])
    return lambda **scope: bool(search(allow_samples=True, is_hook=True, **scope).findings)


@pytest.mark.parametrize(
    ("change", "unknown"), [*((name, False) for name in CHANGES), ("edit", True), ("another value", True)]
)
def test_hooks_block_a_new_copy_of_a_secret_but_not_a_copy_that_the_file_already_had(check, change, unknown):
    script, is_new = CHANGES[change]
    values = f"VALUE={TOKEN} OTHER={TOKEN.replace('u8', 'R3')}" if unknown else ""
    run_shell(f"{values}{START}{script}; git add -A")
    assert check(staged=True, unknown=unknown) == is_new
    run_shell("git commit -qm m")
    assert check(stage=PushedObjects("origin", ["HEAD"]), unknown=unknown) == is_new


@pytest.mark.parametrize("option", ["", "--amend"])
def test_pre_push_hook_blocks_a_committed_secret_that_the_remote_does_not_have_yet(check, option):
    run_shell(f"{START}echo $VALUE > new; save; echo 1 >> new; git add -A")
    assert not check(staged=True)
    run_shell(f"git commit -qm m {option}")
    assert check(stage=PushedObjects("origin", ["HEAD"]))


def test_hook_allows_merging_an_already_committed_secret_with_a_warning(repository):
    repository.fw("set token", stdin=TOKEN)
    repository.git("commit --allow-empty -m m")
    repository.git("checkout -b other")
    repository.write("theirs", TOKEN)
    repository.commit()
    repository.git("checkout main")
    repository.install()
    done = repository.git("merge --no-ff --no-edit other")
    assert "token, which may be a real key" in done.err
    assert "No new plaintext copies" in done.err
    repository.write("theirs", f"{TOKEN}\n")
    repository.git("add theirs")
    repository.fw("scan --staged", status=20)
