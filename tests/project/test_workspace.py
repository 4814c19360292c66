"""An app is a folder with a manifest, whether ``members`` lists it or not."""

import os
import shutil
from pathlib import Path

import pytest

from factorywager.model import __version__
from factorywager.project import app_search
from factorywager.project.project import Project, load_project
from factorywager.project.workspace import find_apps, find_original
from harness.runner import git


def add_app(root: Path, folder: str, keys: str = "") -> None:
    (root / folder).mkdir(parents=True, exist_ok=True)
    name = Path(folder).name
    (root / folder / "factorywager.toml").write_text(f'[project]\nname = "{name}"\nmember = true\n{keys}')


def move(root: Path, old: str, new: str) -> None:
    (root / new).parent.mkdir(exist_ok=True)
    (root / old).rename(root / new)


def load(folder: Path) -> Project:
    return load_project(str(folder), (), os.environ, __version__)


def list_apps(root: Path) -> list[str]:
    app_search._searches.clear()  # as in a new process
    return [Path(folder).relative_to(root).as_posix() for folder in load(root).list_member_folders()]


def commit(root: Path) -> None:
    git(root, "add", "--all")
    git(root, "commit", "-qm", "a")


@pytest.fixture
def plain(tmp_path: Path) -> Path:
    root = tmp_path.resolve() / "shop"
    add_app(root, "apps/api")
    add_app(root, "apps/web")
    (root / "factorywager.toml").write_text('[project]\nname = "shop"\nmembers = ["apps/api", "apps/web"]\n')
    assert list_apps(root) == ["apps/api", "apps/web"]
    return root


@pytest.fixture
def repository(plain: Path) -> Path:
    git(plain, "init", "-q")
    commit(plain)
    assert list_apps(plain) == ["apps/api", "apps/web"]
    return plain


@pytest.fixture(params=["plain", pytest.param("repository", marks=pytest.mark.external)])
def root(request: pytest.FixtureRequest) -> Path:
    return request.getfixturevalue(request.param)


@pytest.mark.parametrize("new", ["apps/backend", "apps/templates", "services/backend", "examples/api"])
def test_a_moved_app_is_found(root: Path, new: str) -> None:
    move(root, "apps/api", new)
    assert list_apps(root) == ["apps/web", new]


def test_a_new_app_is_found_beside_the_others(root: Path) -> None:
    add_app(root, "apps/admin")
    assert list_apps(root) == ["apps/api", "apps/web", "apps/admin"]


def test_a_folder_that_has_lost_its_manifest_is_no_app(root: Path) -> None:
    (root / "apps/api/factorywager.toml").unlink()
    assert list_apps(root) == ["apps/web"]


def test_an_app_that_a_thorough_search_found_stays_known(root: Path) -> None:
    add_app(root, "tools/seed")
    find_apps(load(root), is_thorough=True)
    add_app(root, "apps/admin")
    assert list_apps(root) == ["apps/api", "apps/web", "apps/admin", "tools/seed"]


@pytest.mark.parametrize(
    ("folder", "keys"), [("apps/api/tests/demo", ""), ("apps/other", "root = true"), ("apps/new", "{{"), ("apps", "")]
)
def test_a_fixture_a_template_or_another_project_is_no_app(root: Path, folder: str, keys: str) -> None:
    add_app(root, folder, keys)
    assert len(find_apps(load(root), is_thorough=True)) == 2


@pytest.mark.parametrize(("folder", "is_app"), [("libs/parser", False), ("parser", False), ("apps/parser", True)])
def test_a_manifest_with_an_unrelated_service_is_an_app_only_beside_the_apps(
    root: Path, folder: str, is_app: bool
) -> None:
    add_app(root, folder, 'service = "github.acme.parser"')
    assert (str(root / folder) in find_apps(load(root), is_thorough=True)) == is_app


def test_an_app_with_an_unrelated_service_is_found_when_moved_or_copied(root: Path) -> None:
    add_app(root, "apps/api", 'service = "local.api"')
    shutil.copytree(root / "apps/api", root / "tools/worker")
    assert find_original(load(root / "tools/worker")) == str(root / "apps/api")
    shutil.rmtree(root / "apps/api")
    assert list_apps(root) == ["apps/web", "tools/worker"]


def test_a_broken_template_is_no_app_after_an_app_was_deleted(root: Path) -> None:
    add_app(root, "scaffold/service", "{{")
    shutil.rmtree(root / "apps/api")
    assert list_apps(root) == ["apps/web"]


def test_a_fixture_with_the_service_of_an_app_is_no_copy(root: Path) -> None:
    shutil.copytree(root / "apps/web", root / "tests/browser")
    assert find_original(load(root / "tests/browser")) is None


def test_a_renamed_app_with_a_broken_manifest_is_not_skipped(root: Path) -> None:
    move(root, "apps/api", "apps/backend")
    add_app(root, "apps/backend", "{{")
    assert list_apps(root) == ["apps/web", "apps/backend"]


@pytest.mark.external
def test_a_committed_app_is_found_anywhere_also_in_a_worktree(repository: Path) -> None:
    worktree = repository.with_name("feature")
    git(repository, "worktree", "add", "-q", str(worktree))
    assert list_apps(worktree) == ["apps/api", "apps/web"]
    (worktree / "tools/seed").mkdir(parents=True)
    (worktree / "tools/seed/pyproject.toml").write_text('[tool.factorywager.project]\nname = "seed"\n')
    commit(worktree)
    assert list_apps(worktree) == ["apps/api", "apps/web", "tools/seed"]


@pytest.mark.external
def test_an_ignored_folder_is_no_app(repository: Path) -> None:
    (repository / ".gitignore").write_text("*.bak\n")
    shutil.copytree(repository / "apps/web", repository / "apps/web.bak")
    assert list_apps(repository) == ["apps/api", "apps/web"]


@pytest.mark.external
def test_a_sparse_checkout_has_only_its_own_apps(repository: Path) -> None:
    add_app(repository, "libs/parser", 'service = "github.acme.parser"')
    commit(repository)
    git(repository, "sparse-checkout", "set", "apps/web", "libs")
    assert list_apps(repository) == ["apps/web"]


@pytest.mark.external
def test_git_is_not_asked_again_while_nothing_changes(repository: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(app_search, "_ask_git")
    assert list_apps(repository) == ["apps/api", "apps/web"]


def test_an_unlisted_app_with_the_service_of_another_is_a_copy(root: Path) -> None:
    shutil.copytree(root / "apps/web", root / "apps/admin")
    assert find_original(load(root / "apps/admin")) == str(root / "apps/web")
    assert find_original(load(root / "apps/web")) is None


def test_a_renamed_app_is_no_copy_but_its_copy_is(root: Path) -> None:
    move(root, "apps/api", "apps/backend")
    assert find_original(load(root / "apps/backend")) is None
    shutil.copytree(root / "apps/backend", root / "apps/admin")
    assert find_original(load(root / "apps/admin")) == str(root / "apps/backend")


@pytest.mark.parametrize(("keys", "is_copy"), [("", False), ('[dotenv]\nfiles = [".env"]', True)])
def test_another_name_for_a_service_marks_a_copy_only_if_it_is_imported(root: Path, keys: str, is_copy: bool) -> None:
    add_app(root, "apps/e2e", f'service = "web"\n{keys}')
    assert (find_original(load(root / "apps/e2e")) is not None) == is_copy


def test_two_listed_apps_share_a_service(root: Path) -> None:
    shutil.copy(root / "apps/web/factorywager.toml", root / "apps/api")
    assert find_original(load(root / "apps/api")) is None
