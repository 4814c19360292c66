"""Both sides of the conditions under which a sandbox reads the store, shows a file, or moves one of git's aside."""

import os
import sys
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup import cargo
from factorywager.addons.sandbox.git.policy import GitConfigPolicy
from factorywager.addons.sandbox.git.sweep import GitSweeper
from factorywager.addons.sandbox.mounts import Mounts
from factorywager.addons.sandbox.programs import ProgramSearch
from factorywager.addons.sandbox.project import Workspace
from factorywager.addons.sandbox.tree import scan_tree
from harness.parts import require

from .installs.prepared_sandbox import prepare
from .installs.projects import write_files

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the sandbox")

INDEX = {"$CARGO_REGISTRIES_A_INDEX": "https://a.test"}
CARGO_HELPER = {".cargo/config.toml": f'registry.global-credential-providers = ["{cargo.PROGRAM}"]'}
GIT_HELPER = {".gitconfig": "[credential]\nhelper = factorywager\n"}
PROJECT_INDEX = {"shop/.cargo/config.toml": 'registries.a.index = "https://a.test"'}


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (INDEX, []),
        (INDEX | CARGO_HELPER, ["madeUpStored"]),
        (INDEX | CARGO_HELPER | {"$CARGO_REGISTRIES_A_TOKEN": "madeUpOwn"}, ["madeUpOwn"]),
        (INDEX | GIT_HELPER, ["madeUpStored"]),
        (INDEX | GIT_HELPER | {".git-credentials": "https://ada:madeUpOwn@a.test"}, ["madeUpOwn"]),
        (PROJECT_INDEX | CARGO_HELPER | GIT_HELPER, []),
    ],
)
def test_sandbox_reads_stored_credentials_only_if_a_helper_would_be_asked(
    home: Path, settings: dict[str, str], expected: list[str]
) -> None:
    sandbox, visible = prepare(home, settings)
    assert [value for _, value, _ in sandbox.describe()["logins"] if "madeUp" in value] == expected
    assert "madeUp" not in visible


@pytest.mark.parametrize(("target", "is_emptied"), [("keys.txt", True), (".env.example", False), ("folder", False)])
def test_target_of_a_dotenv_symlink_is_empty_in_the_sandbox_unless_it_is_an_example_or_folder(
    home: Path, target: str, is_emptied: bool
) -> None:
    (home / "shop/.env").symlink_to(target)
    sandbox, _ = prepare(home, dict.fromkeys(["shop/keys.txt", "shop/.env.example", "shop/folder/a"], "A=madeUp"))
    assert (sandbox._tools.texts.get(f"{home}/shop/{target}") == "") is is_emptied


@pytest.mark.parametrize("text", ["no program", "#!/bin/sh\nexport API_TOKEN=made-up-7Qb2Xd93kQz4\n"])
@pytest.mark.parametrize("is_chosen", [False, True])
def test_executable_that_is_no_program_or_has_a_secret_is_shared_only_if_it_is_the_command(
    home: Path, text: str, is_chosen: bool
) -> None:
    program = home / "deploy"
    program.write_text(text)
    program.chmod(0o755)
    search = ProgramSearch([f"{home}/shop"])
    search.add_program(str(program), is_chosen=is_chosen)
    assert search.is_shared(str(program)) is is_chosen


@pytest.mark.parametrize(
    ("before", "name", "text", "is_kept"),
    [
        ({}, ".git/worktrees/a/commondir", "../..", True),
        ({}, "unchecked/worktrees/a/commondir", "../..", False),
        ({}, ".git/commondir", "../other", False),
        ({".git/commondir": "../other"}, ".git/commondir", "../other", True),
        ({}, ".git/commondir/not-a-pointer", "", False),
        ({}, "a/.git", "gitdir: ../.git", True),
        ({}, "a/.git", "gitdir: ../other", False),
        ({"a/.git": "gitdir: ../other"}, "a/.git", "gitdir: ../other", True),
        ({".git/hooks/old": ""}, ".git/hooks/added-by-the-user", "", True),
        ({}, ".git/hooks/in-a-new-folder", "", False),
    ],
)
def test_git_sweeper_disables_only_new_git_hooks_and_pointers_that_bypass_the_checked_git_dir(
    home: Path, before: dict[str, str], name: str, text: str, is_kept: bool
) -> None:
    shop = home / "shop"
    repository = [".git/HEAD", ".git/objects/a", ".git/worktrees/a/HEAD", "unchecked/worktrees/a/HEAD"]
    write_files(shop, dict.fromkeys(repository, "") | before)
    roots = [str(shop)]
    sweeper = GitSweeper(None, GitConfigPolicy(roots, roots))
    snapshot = sweeper.take_snapshot(scan_tree(roots), covered=[f"{shop}/.git"])

    write_files(shop, {name: text})
    warnings = [*sweeper.disable_changes(scan_tree(roots), snapshot)]
    assert (shop / name).exists() is is_kept
    assert bool(warnings) is not is_kept


def test_pyproject_without_a_factorywager_table_stays_writable_in_the_sandbox(home: Path) -> None:
    sandbox, _ = prepare(home, {"shop/pyproject.toml": "[project]"})
    assert sandbox._mounts.is_writable(f"{home}/shop/pyproject.toml")


@pytest.mark.external
def test_sandbox_cannot_replace_a_manifest_or_dot_git_symlink_outside_the_project(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", os.defpath)
    require("git")
    names = ["shop/factorywager.toml", "shared/factorywager.toml"]
    write_files(home, dict.fromkeys([*names, "shop/.git/a", "shared/real/a"], ""))
    (home / "shared/.git").symlink_to("real")
    inner, outer = (f"{home}/{name}" for name in names)
    mounts = Mounts()
    mounts.bind(f"{home}/shared")

    workspace = Workspace(mounts, f"{home}/shop", [inner, outer])
    workspace.protect()
    workspace.finish()
    assert mounts.is_writable(inner)
    assert not mounts.is_writable(outer)
    assert mounts.pinned_links == [f"{home}/shared/.git"]
