"""What a sandbox shares and what it leaves behind. The test itself writes what the command would."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager import __version__
from factorywager.addons.sandbox import Sandbox, untrusted
from factorywager.addons.sandbox.git.config import GitRunner, format_commands
from factorywager.addons.sandbox.git.layout import find_repository
from factorywager.addons.sandbox.git.user_config import select_user_settings, show_user_files
from factorywager.addons.sandbox.manifests import check_manifests
from factorywager.addons.sandbox.mounts import Mounts
from factorywager.addons.sandbox.redaction import has_secret, redact_settings
from factorywager.addons.sandbox.state import locate_state
from factorywager.addons.sandbox.storage import SandboxStorage
from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.project.project import load_project
from harness.parts import require

from .installs.projects import write_files

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the sandbox")

TOKEN = "ghp_" + "madeUp7Qb2Xd93kQz4" * 2


def shell(script: str) -> str:
    require("git")
    return subprocess.check_output(["sh", "-ec", script], text=True)


def plan_sandbox(*shared: str) -> Sandbox:
    Path("factorywager.toml").write_text(f'[project]\nname = "shop"\n[agents]\nfiles = {[*shared]}\n')
    sandbox = Sandbox("bwrap", None)
    sandbox.plan_mounts(load_project(None, [], os.environ, __version__), ["true"])
    return sandbox


def test_private_directories_are_never_shared(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_files(home, {".local/share/keyrings/login": ""})
    (home / "link").symlink_to(home)
    mounts = Mounts()
    for path in ("~/", "~/link", "relative", "/run", "~/.local/share/keyrings/login", "~/.local/share/factorywager"):
        with pytest.raises(ArgumentValueError, match="cannot share"):
            mounts.share([path], str(home))
    for path in ("~/", "~/.local", "~/.local/share/keyrings/login"):
        show_user_files(mounts, {"core.hookspath": [path]}, str(home))
    assert mounts.list_arguments() == []
    mounts.bind(str(home))
    with pytest.raises(ArgumentValueError, match="symbolic link"):
        mounts.protect(f"{home}/link")
    monkeypatch.chdir(home)
    with pytest.raises(ArgumentValueError, match="whole home directory"):
        plan_sandbox()


@pytest.mark.external
def test_keyrings_stay_hidden_and_envrc_and_git_stay_read_only_inside_a_shared_directory(home: Path) -> None:
    fixed = ["fixed/a", "lib/fixed", "lib/.envrc", "lib/.git"]
    write_files(home, dict.fromkeys([*fixed, ".local/share/keyrings/login", ".claude/ide/token", "lib/a"], ""))
    mounts = plan_sandbox("~/fixed:ro", "~/lib", "~/lib/fixed:ro", "~/.local/share", "~/.claude")._mounts
    assert [name for name in [*fixed, "lib/a"] if mounts.is_writable(f"{home}/{name}")] == ["lib/a"]
    for name in (".local/share/keyrings", ".claude/ide"):
        assert f"--tmpfs {home}/{name}" in " ".join(mounts.list_arguments())


def test_copied_settings_and_scripts_have_no_credentials() -> None:
    entries = ["user.name\nAda", "url.https://a@a.test/.insteadof\na:", "alias.a\nclone https://a@a.test"]
    entries += ["credential.helper\nstore", "credential.username\nfactorywager", "http.cookiefile\na"]
    entries += ["core.askpass\na", f"alias.b\n!A={TOKEN} a", "alias.c\n!API_TOKEN=madeUp7Qb2Xd93kQz4 a"]
    assert select_user_settings([("global", "", entry) for entry in entries]) == {"user.name": ["Ada"]}
    assert TOKEN not in format_commands({"github.token": [TOKEN]})
    assert redact_settings("a.toml", f'other = "{TOKEN}"\notp = 123456') == ""
    assert all(map(has_secret, [f"login {TOKEN}", "curl https://ada:password@a.test"]))


def test_host_file_operations_do_not_follow_symlinks_left_by_the_sandboxed_command(home: Path) -> None:
    write_files(home, {"private/key": "madeUp"})
    Path("folder").symlink_to(home / "private")
    Path("file").symlink_to(home / "private/key")
    assert untrusted.read_file(f"{home}/shop/file") is untrusted.read_file(f"{home}/shop/folder/key") is None
    assert untrusted.list_names(f"{home}/shop/folder") == []
    untrusted.write_file(f"{home}/shop/file", b"other")
    assert Path("file").stat().st_mode & 0o077 == 0
    untrusted.remove_tree(f"{home}/shop")
    assert (home / "private/key").read_text() == "madeUp"


@pytest.mark.parametrize("is_killed", [False, True])
def test_shared_file_keeps_changes_from_inside_and_outside_the_sandbox(home: Path, is_killed: bool) -> None:
    write_files(home, {"inside": "old", "both": "old", "neither": "old"})
    (home / "inside").chmod(0o600)
    storage = SandboxStorage(f"{home}/shop", "contain")
    private, temporary = Path(storage.locate(str(home))), Path(storage.locate("/var/tmp"))
    write_files(private, {"both": "earlier"})
    storage.attach([word for name in ("inside", "both", "neither") for word in ("--bind", *[f"{home}/{name}"] * 2)])
    write_files(private, {"inside": "new", "both": "new"})
    write_files(temporary, {"left": ""})
    write_files(home, {"both": "outside"})
    if is_killed:
        os.close(storage._state._running)
        storage = SandboxStorage(f"{home}/shop", "contain")
        storage.attach([])
        assert (home / "inside").read_text() == "new"
    assert "exists only there" in storage.finish()[0]
    assert [(home / name).read_text() for name in ("inside", "both")] == ["new", "outside"]
    assert sorted(path.read_text() for path in private.iterdir()) == ["earlier", "new"]
    assert not (temporary / "left").exists()
    assert (home / "inside").stat().st_mode & 0o077 == os.stat(storage._state.directory).st_mode & 0o077 == 0
    assert locate_state(f"{home}/other/shop", "contain") != storage._state.directory


@pytest.mark.external
def test_find_repository_ignores_a_git_file_whose_repository_does_not_point_back(home: Path) -> None:
    shell("git init -q ~; git init -q ~/other")
    git = GitRunner(*require("git"))
    assert find_repository(git, f"{home}/shop", str(home)) is None
    write_files(home / "other/.git/worktrees/a", {"HEAD": "", "commondir": "../..", "gitdir": f"{home}/a/.git"})
    write_files(home / "shop/a", {"HEAD": "", "commondir": f"{home}/other/.git", "gitdir": f"{home}/shop/.git"})
    for target in ("../other/.git", "../other/.git/worktrees/a", "a"):
        Path(".git").write_text(f"gitdir: {target}")
        assert find_repository(git, f"{home}/shop", str(home)) is None


@pytest.mark.external
def test_git_hooks_and_program_settings_made_in_the_sandbox_are_reported_and_not_applied(home: Path) -> None:
    shell("git init -q --template=; git remote add origin https://a.test")
    copy = Path(locate_state(f"{home}/shop/.git", "git"))
    plan_sandbox()._workspaces[0].finish()
    assert not (copy / "factorywager/config").exists()
    sandbox = plan_sandbox()
    assert {f"{copy}/hooks", f"{copy}/factorywager"} <= {*sandbox._mounts.list_arguments()}
    for setting in ("core.pager planted", "user.name inside", "remote.origin.url https://b.test"):
        shell(f"git config -f {copy}/factorywager/config {setting}")
    shell(f"git config user.name outside; touch {copy}/hooks/pre-commit")
    warnings = str(sandbox._workspaces[0].finish())
    assert all(name in warnings for name in ("core.pager", "user.name", "remote.origin.url", "pre-commit"))
    assert shell("git config user.name; git remote get-url origin; ls .git/hooks") == "outside\nhttps://b.test\n"
    assert "planted" not in Path(".git/config").read_text()
    assert not Path(".git/config").is_symlink()


@pytest.mark.external
@pytest.mark.parametrize("is_killed", [False, True])
def test_planted_git_files_are_disabled_or_reported(home: Path, is_killed: bool) -> None:
    shell("git init -q --template=; git config core.hooksPath .husky/_; git config include.path ../included")
    shell("git init -q a; git init -q b; touch a/.git/hooks/own")
    workspace = plan_sandbox()._workspaces[0]
    shell("git -C a config core.pager planted; echo >> factorywager.toml")
    disabled = ["a/.git/hooks/pre-commit", "b/.git/commondir", "b/.git/config", "c/.git"]
    reported = [".envrc", ".husky/pre-commit", "included"]
    write_files(home / "shop", dict.fromkeys(disabled, "gitdir: /elsewhere") | dict.fromkeys(reported, "# planted"))
    if is_killed:
        workspace = plan_sandbox()._workspaces[0]
    assert f"{', '.join(reported)} changed" in str(workspace.finish())
    assert [*filter(os.path.exists, [*disabled, "a/.git/hooks/own"])] == ["a/.git/hooks/own"]
    assert "planted" not in Path("a/.git/config").read_text()


@pytest.mark.external
def test_check_manifests_rejects_a_manifest_loaded_from_a_different_git_branch(home: Path) -> None:
    shell("git init -q --template=")
    plan_sandbox()
    project = load_project(None, [], os.environ, __version__)
    check_manifests(project)
    with pytest.raises(FactoryWagerError, match="manifest of main"):
        check_manifests(project._replace(branch="main"))


@pytest.mark.external
def test_check_manifests_rejects_a_manifest_that_changed_while_a_sandbox_ran(home: Path) -> None:
    shell("git init -q --template=")
    workspace = plan_sandbox()._workspaces[0]
    shell("echo >> factorywager.toml")
    with pytest.raises(FactoryWagerError, match="changed since a sandbox"):
        check_manifests(load_project(None, [], os.environ, __version__))
    workspace.finish()


@pytest.mark.external
def test_git_files_that_cannot_be_copied_are_read_only(home: Path) -> None:
    shell("git init -q --template=; git config include.path more; touch .git/more; ln -s ../hooks .git/hooks")
    shell("git -c user.name=a -c user.email=a commit -q --allow-empty -m a; git worktree add -q ../other")
    mounts = plan_sandbox()._mounts
    assert mounts.pinned_links == [f"{home}/shop/.git/config", f"{home}/shop/.git/hooks"]
    assert not any(mounts.is_writable(f"{home}/shop/.git/{name}") for name in ("more", "worktrees/other/commondir"))
    plan_sandbox()._workspaces[0].finish()
    assert Path(".git/config").is_symlink()  # the first sandbox still needs it


@pytest.mark.external
def test_parent_repository_is_not_shared_if_it_gitignores_the_project(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shell("git init -q; echo inner > .gitignore; mkdir inner")
    monkeypatch.chdir("inner")
    assert plan_sandbox()._mounts.find_mount(f"{home}/shop") is None
