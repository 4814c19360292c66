"""Where a project begins and ends, which service it gets, and whose files it may be made of."""

import os
from pathlib import Path

import pytest

from factorywager.system.files.exchange import _set_owner
from harness.command_line import CommandLine

from .workshop import NEXT, OTHER, SECRET, commit, import_files, read_manifest, run_env, write

pytestmark = pytest.mark.external

STRANGER = 65_534
needs_root = pytest.mark.skipif(not hasattr(os, "geteuid") or os.geteuid() != 0, reason="only root gives files away")


def _enter(folder: Path, *, is_repository: bool = False) -> CommandLine:
    (folder / ".git" if is_repository else folder).mkdir(parents=True, exist_ok=True)
    return CommandLine(folder)


def _change_all(folder: Path, *, owner: int = -1, mode: int | None = None) -> None:
    for path in (folder, *folder.rglob("*")):
        os.chown(path, owner, -1)
        if mode is not None:
            path.chmod(mode)


def _add_worktree(shop: CommandLine) -> CommandLine:
    import_files(shop, {**NEXT, ".env": f"API_TOKEN={SECRET}\n", ".gitignore": ".env\n.worktrees\n"})
    commit(shop, "package.json", "factorywager.toml", ".gitignore")
    shop.git("worktree add -q .worktrees/feat")
    feature = CommandLine(shop.directory / ".worktrees/feat")
    write(feature, {".env": (shop.directory / ".env").read_text() + f"NEW_TOKEN={OTHER}\n"})
    return feature


def test_import_in_a_nested_git_worktree_does_not_make_it_a_monorepo_member(tmp_path: Path) -> None:
    shop = _enter(tmp_path / "shop")
    feature = _add_worktree(shop)
    import_files(feature, {})
    assert run_env(feature) == {"API_TOKEN": SECRET, "NEW_TOKEN": OTHER}
    assert "members" not in read_manifest(shop)["project"]


def test_an_import_that_was_undone_leaves_nothing_stored(tmp_path: Path) -> None:
    feature = _add_worktree(_enter(tmp_path / "shop"))
    manifest = feature.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("API_TOKEN = {}", 'API_TOKEN = { type = "int" }'))
    done = feature.fw("import", status=14)
    assert "the import was undone" in done.err, done.err
    assert [each["name"] for each in feature.fw("list --all --json").json()] == ["api-token"]


def test_import_keeps_the_secrets_of_a_nested_git_repository_separate_from_the_outer_project(tmp_path: Path) -> None:
    outer = _enter(tmp_path / "outer", is_repository=True)
    import_files(outer, {**NEXT, ".env": f"API_TOKEN={SECRET}\n"})
    inner = _enter(outer.directory / "inner", is_repository=True)
    import_files(outer, {"inner/.env": f"INNER_TOKEN={OTHER}\n"}, "inner/.env")
    assert "members" not in read_manifest(outer)["project"]
    assert (run_env(outer), run_env(inner)) == ({"API_TOKEN": SECRET}, {"INNER_TOKEN": OTHER})


def test_nested_git_repository_does_not_use_the_service_that_migrate_gave_its_parent_folder(tmp_path: Path) -> None:
    for name, value in (("first", SECRET), ("second", OTHER)):
        folder = _enter(tmp_path / name)
        write(folder, {".env": f"API_TOKEN={value}\n"})
        folder.fw("migrate")
    assert _enter(tmp_path / "second/docs").fw("get API_TOKEN").text.strip() == OTHER
    assert _enter(tmp_path / "second/clone", is_repository=True).fw("get API_TOKEN").text.strip() == SECRET


@pytest.mark.parametrize("parent", [".tool", "dotfiles"])
@pytest.mark.parametrize("is_repository", [True, False])
def test_every_project_gets_its_own_service(parent: str, *, is_repository: bool) -> None:
    home = Path.home()
    _enter(home, is_repository=parent == "dotfiles")
    apps = {value: _enter(home / parent / value[0] / "app", is_repository=is_repository) for value in (SECRET, OTHER)}
    for value, app in apps.items():
        import_files(app, {".env": f"API_TOKEN={value}\n"})
        assert read_manifest(app)["project"]["service"].startswith("local.app")
    assert [run_env(app)["API_TOKEN"] for app in apps.values()] == [SECRET, OTHER]


@pytest.mark.parametrize("files", [NEXT, {}], ids=["app", "plain folder"])
@pytest.mark.parametrize("from_home", [True, False])
def test_import_does_not_add_a_projects_secrets_to_the_manifest_in_the_home_directory(
    files: dict[str, str], *, from_home: bool
) -> None:
    home = _enter(Path.home())
    import_files(home, {".env": f"HOME_TOKEN={OTHER}\n"})
    assert read_manifest(home)["project"]["service"].startswith("local.")
    shop = _enter(home.directory / "code/shop")
    write(shop, {**files, ".env": f"API_TOKEN={SECRET}\n"})
    import_files(*((home, {}, "code/shop/.env") if from_home else (shop, {})))
    assert run_env(shop) == {"API_TOKEN": SECRET}
    assert run_env(_enter(home.directory / "Downloads/demo")) == {"HOME_TOKEN": OTHER}


@pytest.mark.parametrize(
    ("owner", "mode"),
    [(-1, 0o777), pytest.param(STRANGER, None, marks=needs_root), pytest.param(STRANGER, 0o777, marks=needs_root)],
)
def test_commands_work_in_a_checkout_that_is_world_writable_or_owned_by_another_user(
    tmp_path: Path, owner: int, mode: int | None
) -> None:
    shop = _enter(tmp_path / "shop", is_repository=True)
    below = _enter(shop.directory / "src")
    import_files(shop, {".env": f"API_TOKEN={SECRET}\n"})
    shop.fw("team init alice")
    write(shop, {".env": (shop.directory / ".env").read_text() + f"NEW_TOKEN={OTHER}\n"})
    _change_all(shop.directory, owner=owner, mode=mode)
    assert "Moved 1 secret" in import_files(shop, {}, "--store", "team")
    below.fw("set THIRD_TOKEN", stdin="example")
    below.fw("check")
    assert below.fw("get NEW_TOKEN").text.strip() == OTHER
    assert run_env(below) == {"API_TOKEN": SECRET, "NEW_TOKEN": OTHER, "THIRD_TOKEN": "example"}
    if mode is None:
        assert run_env(_enter(shop.directory / "build"))["API_TOKEN"] == SECRET


@pytest.mark.skipif(os.name == "nt", reason="Windows has no such owners")
@pytest.mark.parametrize("mode", [0o666, 0o777, 0o644])
def test_a_failed_chown_is_ignored_only_for_a_world_writable_file(monkeypatch: pytest.MonkeyPatch, mode: int) -> None:
    def refuse(*_: int) -> None:
        raise PermissionError

    monkeypatch.setattr(os, "fchown", refuse)
    own = os.stat(".")
    if mode == 0o644:
        with pytest.raises(PermissionError):
            _set_owner(0, own, own.st_uid + 1, own.st_gid, mode)
    else:
        _set_owner(0, own, own.st_uid + 1, own.st_gid, mode)


@needs_root
@pytest.mark.parametrize("with_git", [True, False])
@pytest.mark.parametrize(
    ("owner", "mode"), [(0, 0o1777), (0, 0o777), (0, 0o775), (STRANGER, 0o777), (STRANGER, 0o1777)]
)
def test_commands_exit_with_4_for_another_users_manifest_in_a_shared_parent_folder(
    tmp_path: Path, owner: int, mode: int, *, with_git: bool
) -> None:
    shared = _enter(tmp_path / "shared", is_repository=with_git)
    import_files(shared, {".env": f"API_TOKEN={SECRET}\n"})
    shared.fw("team init mallory")
    _change_all(shared.directory, owner=STRANGER)
    os.chown(shared.directory, owner, -1)
    shared.directory.chmod(mode)
    work = _enter(shared.directory / "work")
    for place in (work, shared) if owner == 0 else (work,):
        for words in (("run", "--", "true"), ("team", "list")):
            done = place.fw(*words, status=4)
            assert "owned by another user" in done.err, done.err
    clone = _enter(shared.directory / "clone", is_repository=True)
    clone.fw("set token", stdin="example")
