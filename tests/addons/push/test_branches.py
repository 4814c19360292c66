"""A variable that only another branch has declared is not "removed", so nothing prunes it."""

import pytest

from factorywager.model import __version__
from factorywager.project import newer_declarations
from factorywager.project.newer_declarations import find_newer_declarations
from factorywager.project.project import load_project
from harness.runner import git

pytestmark = pytest.mark.external

HEAD = '[project]\nname = "shop"\n[secrets.KEPT]\n'
TARGET = "github --only KEPT --only ADDED --yes"


def commit(folder, text, name="factorywager.toml"):
    (folder / name).parent.mkdir(exist_ok=True)
    (folder / name).write_text(text)
    git(folder, "add -A")
    git(folder, "commit -m change")


def find(folder, *names):
    return find_newer_declarations(load_project(str(folder), (), {}, __version__), names or ["ADDED"])


@pytest.fixture
def repository(tmp_path):
    folder = tmp_path / "repository"
    folder.mkdir()
    git(folder, "init -b main")
    return folder


@pytest.mark.parametrize("name", ["factorywager.toml", "pyproject.toml"])
def test_variable_counts_as_added_by_another_branch_only_if_this_branch_never_declared_it(repository, name):
    def declare(text):
        commit(repository, text.replace("[", "[tool.factorywager.") if name == "pyproject.toml" else text, name)

    declare(f"{HEAD}[secrets.REMOVED]\n")
    git(repository, "branch old")
    declare(f'{HEAD}[secrets.REMOVED]\n[secrets.ADDED]\n[secrets.NAMED]\nname = "entry"\n# MENTIONED\n')
    git(repository, "switch old")
    declare(f"{HEAD}# ADDED\n")
    found = find(repository, "KEPT", "ADDED", "added", "entry", "REMOVED", "MENTIONED", "ADD")
    assert list(found) == ["ADDED", "added", "entry"]
    assert "`git merge main`" in found["ADDED"]


def test_squash_merged_branch_does_not_block_pruning_a_variable(repository):
    commit(repository, HEAD)
    git(repository, "switch -c feature")
    commit(repository, f"{HEAD}[secrets.ADDED]\n")
    git(repository, "switch main")
    git(repository, "merge --squash feature")
    git(repository, "commit -m squashed")
    (repository / "factorywager.toml").write_text(HEAD)
    assert not find(repository)
    commit(repository, HEAD)
    assert not find(repository)


def test_declaration_in_another_apps_manifest_is_ignored(repository):
    commit(repository, HEAD)
    commit(repository, '[project]\nname = "api"\n[secrets.ADDED]\n', "api/factorywager.toml")
    commit(repository, '[project]\nname = "web"\n', "web/factorywager.toml")
    git(repository, "branch old")
    commit(repository, '[project]\nname = "web"\n[secrets.ADDED]\n', "web/factorywager.toml")
    git(repository, "switch old")
    assert find(repository / "web")
    assert not find(repository)


def test_uncommitted_declaration_in_another_worktree_is_found(repository):
    commit(repository, HEAD)
    git(repository, "worktree add ../second")
    (repository / "factorywager.toml").write_text(f"{HEAD}[secrets.ADDED]\n")
    assert "worktree" in find(repository.with_name("second"))["ADDED"]


def test_variable_added_on_a_remote_branch_is_found_in_a_shallow_clone(repository, monkeypatch):
    commit(repository, HEAD)
    git(repository, "branch old")
    commit(repository, f"{HEAD}[secrets.ADDED]\n")
    git(repository.parent, f"clone --depth 1 --no-single-branch --branch old {repository.as_uri()} shallow")
    assert "`git merge origin/main`" in find(repository.with_name("shallow"))["ADDED"]
    monkeypatch.setenv("PATH", str(repository))  # which has no git
    assert not find(repository.with_name("shallow"))


def test_variable_declared_uncommitted_here_does_not_count_as_added_by_another_branch(repository):
    commit(repository, HEAD)
    git(repository, "branch old")
    commit(repository, f"{HEAD}[secrets.ADDED]\n[secrets.ENTRY]\n[secrets.OTHER]\n")
    git(repository, "switch old")
    (repository / "factorywager.toml").write_text(f'{HEAD}[secrets.ADDED]\nname = "entry"\n')
    assert list(find(repository, "ADDED", "ENTRY", "OTHER")) == ["OTHER"]


def test_declaration_in_a_profile_manifest_on_another_branch_is_found(repository):
    commit(repository, f"{HEAD}[profiles.production]\n")
    git(repository, "branch old")
    commit(repository, "[secrets.ADDED]\n", "factorywager.production.toml")
    git(repository, "switch old")
    assert find_newer_declarations(load_project(str(repository), ("production",), {}, __version__), ["ADDED"])


def test_declarations_in_a_local_manifest_or_planted_repository_are_ignored(repository, monkeypatch):
    commit(repository, HEAD)
    git(repository, "worktree add ../second")
    commit(repository.with_name("second"), "[secrets.ADDED]\n", "factorywager.local.toml")
    assert not find(repository)
    commit(repository.with_name("second"), f"{HEAD}[secrets.ADDED]\n")
    assert find(repository)
    monkeypatch.setattr(newer_declarations, "may_be_planted", lambda *_: True)
    assert not find(repository)


@pytest.mark.long
@pytest.mark.smoke
def test_push_prune_keeps_a_variable_that_only_a_newer_branch_declares(shop):
    shop.git("init -b main")
    commit(shop.root, HEAD)
    shop.git("branch old")
    commit(shop.root, f"{HEAD}[secrets.ADDED]\n")
    for name in ("KEPT", "ADDED"):
        shop.fw(f"set {name}", stdin=f"value-of-{name}")
    shop.fw(f"push {TARGET}")

    shop.git("switch old")
    status = shop.fw("status").unwrapped
    assert "`git merge main`" in status
    assert "--prune" not in status
    assert shop.plan("--check", status=20)["ADDED"] == "older"
    assert shop.plan("--prune --force --yes", status=22)["ADDED"] == "older"
    assert "ADDED" in shop.values

    shop.git("merge main")
    assert set(shop.plan("--check").values()) == {"unchanged"}
    commit(shop.root, HEAD)
    assert shop.plan("--prune --yes")["ADDED"] == "delete"
    assert "ADDED" not in shop.values
