"""Which manifests apply to a directory, and when the compiled manifest's cache is invalidated."""

import os
from collections.abc import Mapping
from pathlib import Path

import pytest

from factorywager import __version__
from factorywager.blocking import Secrets, resolve
from factorywager.errors import AccessDeniedError, ArgumentValueError, ConflictError, NotFoundError
from factorywager.project import project as module
from factorywager.project.project import Project, load_project
from factorywager.project.trust import Trust
from harness.homes import move_home
from harness.runner import git

pytestmark = pytest.mark.external

_HEAD = '[project]\nname = "p"\n'


@pytest.fixture
def home(own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    move_home(monkeypatch, tmp_path)
    return tmp_path


@pytest.fixture
def repository(home: Path) -> Path:
    git(home, "init -q work")
    return home / "work"


def _write(path: Path, text: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def _load(directory: Path, *named: str, environment: Mapping[str, str] | None = None) -> Project:
    return load_project(str(directory), named, environment or {}, "1.4.0.dev0")


def _names(directory: Path, *named: str, environment: Mapping[str, str] | None = None) -> list[str]:
    return list(_load(directory, *named, environment=environment).manifest.declarations)


def test_manifests_are_merged_from_the_repository_root_down(repository: Path) -> None:
    _write(repository / "factorywager.toml", _HEAD + '[secrets.A]\nabout = "root"\n[secrets.B]\n')
    _write(repository / "api/factorywager.toml", '[secrets.A]\nabout = "api"\n[secrets.C]\n')
    (repository / "api/src").mkdir()
    project = _load(repository / "api/src")
    assert project.root == str(repository)
    assert list(project.manifest.declarations) == ["A", "B", "C"]
    assert project.manifest.declarations["A"].about == "api"
    assert _names(repository) == ["A", "B"]


def test_a_file_above_the_repository_is_never_read(repository: Path) -> None:
    _write(repository.parent / "factorywager.toml", _HEAD + "[secrets.PLANTED]\n")
    with pytest.raises(NotFoundError, match="parent directories within the repository") as caught:
        _load(repository)
    assert "fw project init" in str(caught.value.hint)
    _write(repository / "factorywager.toml", _HEAD + "[secrets.A]\n")
    assert _names(repository) == ["A"]


def test_manifest_with_root_true_does_not_inherit_from_parent_folders(repository: Path) -> None:
    _write(repository / "factorywager.toml", _HEAD + "[secrets.A]\n")
    _write(repository / "own/factorywager.toml", '[project]\nname = "own"\nroot = true\n[secrets.B]\n')
    assert _names(repository / "own") == ["B"]


def test_outside_a_repository_only_the_nearest_manifest_is_read(home: Path) -> None:
    _write(home / "a/factorywager.toml", _HEAD + "[secrets.A]\n")
    _write(home / "a/b/factorywager.toml", _HEAD + "[secrets.B]\n")
    (home / "a/b/c").mkdir()
    assert _names(home / "a/b/c") == ["B"]


def test_profile_manifest_overrides_the_main_one_and_the_local_manifest_overrides_both(repository: Path) -> None:
    _write(
        repository / "factorywager.toml", _HEAD + '[profiles.dev]\ninherits = ["default"]\n[secrets.A]\ndefault = "0"\n'
    )
    _write(repository / "factorywager.dev.toml", '[secrets.A]\ndefault = "dev"\n[secrets.D]\n')
    assert _load(repository).manifest.declarations["A"].default == "0"
    assert _load(repository, "dev").manifest.declarations["A"].default == "dev"
    assert _names(repository, "dev") == ["A", "D"]
    _write(repository / "factorywager.local.toml", '[secrets.A]\ndefault = "mine"\n')
    assert _load(repository, "dev").manifest.declarations["A"].default == "mine"


def test_pyproject_can_hold_the_manifest_but_not_beside_factorywager_toml(repository: Path) -> None:
    _write(
        repository / "pyproject.toml",
        '[build-system]\nrequires = []\n[tool.factorywager.project]\nname = "p"\n[tool.factorywager.secrets.A]\n',
    )
    assert _names(repository) == ["A"]
    _write(repository / "pyproject.toml", '[tool.factorywager.project]\nnmae = "p"\n')
    with pytest.raises(ArgumentValueError, match=r"pyproject.toml:2:1: unknown key 'nmae'"):
        _load(repository)
    _write(repository / "factorywager.toml", _HEAD)
    with pytest.raises(ConflictError, match="has both"):
        _load(repository)


def test_an_extended_manifest_is_read_once_and_can_be_overridden(repository: Path) -> None:
    for name in ("left", "right"):
        _write(repository / name / "factorywager.toml", f'[project]\nextends = ["../base"]\n[secrets.{name.upper()}]\n')
    _write(repository / "base/factorywager.toml", '[secrets.BASE]\nabout = "base"\n')
    _write(repository / "app/factorywager.toml", '[project]\nname = "p"\nroot = true\nextends = ["left.toml"]\n')
    _write(
        repository / "factorywager.toml",
        '[project]\nname = "p"\nextends = ["left", "right"]\n[secrets.BASE]\nabout = "here"\n',
    )
    manifest = _load(repository).manifest
    assert list(manifest.declarations) == ["BASE", "LEFT", "RIGHT"]
    assert manifest.declarations["BASE"].about == "here"
    assert len(manifest.origin("BASE", "about")) == 2


def test_extends_accepts_a_sibling_folder_but_not_one_outside_the_repository(repository: Path) -> None:
    """The highest directory with a file is the project's own, and what it extends is beside that."""
    _write(repository / "shared/factorywager.toml", '[secrets.SHARED]\n[sources.team]\nkind = "file"\npath = "a.env"\n')
    _write(repository / "shared/a.env", "SHARED=of the team\n")
    text = '[project]\nname = "p"\nextends = ["../../shared"]\n[defaults]\nchain = ["team"]\n'
    _write(repository / "services/shop/factorywager.toml", text)
    assert resolve("SHARED", directory=repository / "services/shop") == "of the team"
    _write(repository / "services/shop/factorywager.toml", text.replace("../../shared", "../../../else"))
    with pytest.raises(ArgumentValueError, match="which is outside") as caught:
        _load(repository / "services/shop")
    assert str(caught.value).count("which is outside") == 1


def test_file_source_path_is_relative_to_the_manifest_that_declares_it(repository: Path, home: Path) -> None:
    _write(repository / "factorywager.toml", _HEAD + "[secrets.A]\n")
    source = '[sources.mine]\nkind = "file"\npath = "mine.env"\n[defaults]\nchain = ["mine"]\n'
    _write(repository / "api/factorywager.toml", source)
    _write(repository / "api/mine.env", "A=of api\n")
    _write(repository / "mine.env", "A=of the root\n")
    assert resolve("A", directory=repository / "api") == "of api"
    _write(repository / "api/factorywager.toml", source.replace('"mine.env"', '"~/home.env"'))
    _write(home / "home.env", "A=of the home directory\n")
    Trust().allow(load_project(str(repository / "api"), [], os.environ, __version__))
    assert resolve("A", directory=repository / "api") == "of the home directory"


def test_subprojects_share_the_root_s_entries_but_not_each_other_s(repository: Path) -> None:
    """Two parts may each have a DATABASE_URL; before, the first one's value was the other one's too."""
    _write(repository / "factorywager.toml", '[project]\nname = "all"\nservice = "org.all"\n[secrets.SHARED]\n')
    for part in ("api", "web"):
        _write(repository / part / "factorywager.toml", f'[project]\nname = "{part}"\n[secrets.OWN]\n')
    manifest = _load(repository / "api").manifest
    assert manifest.services == ["api", "org.all"]
    assert (manifest.services_of("OWN"), manifest.services_of("SHARED")) == (["api"], ["api", "org.all"])
    assert (manifest.find_home_service("OWN"), manifest.find_home_service("SHARED")) == ("api", "org.all")
    store = Secrets(store="vault")
    store.set("org.all", "shared", "of all")
    store.set("org.all", "own", "of the root")
    store.set("web", "own", "of web")
    assert resolve("SHARED", directory=repository / "api", secrets=store) == "of all"
    assert resolve("OWN", directory=repository / "web", secrets=store) == "of web"
    with pytest.raises(NotFoundError, match="OWN is missing"):
        resolve("OWN", directory=repository / "api", secrets=store)
    store.set("api", "shared", "of api")
    assert resolve("SHARED", directory=repository / "api", secrets=store) == "of api"
    assert resolve("SHARED", directory=repository / "web", secrets=store) == "of all"


def test_profile_manifest_can_override_the_project_s_service_name(repository: Path) -> None:
    _write(repository / "factorywager.toml", _HEAD + "[profiles.dev]\n[secrets.A]\n")
    _write(repository / "factorywager.dev.toml", '[project]\nservice = "org.p"\n')
    manifest = _load(repository, "dev").manifest
    assert (manifest.project, manifest.services, manifest.find_home_service("A")) == ("p", ["org.p/dev"], "org.p/dev")


def test_an_unknown_profile_fails_with_a_suggestion(repository: Path) -> None:
    _write(repository / "factorywager.toml", _HEAD + "[profiles.prod]\n")
    with pytest.raises(ArgumentValueError, match="unknown profile 'prd'") as caught:
        _load(repository, "prd")
    assert caught.value.hint.startswith("did you mean prod? choose from: default, prod; to create")


@pytest.mark.parametrize(
    ("extends", "message"),
    [
        ("../..", r"factorywager.toml:3:12: cannot extend \.\./\.\., which is outside"),
        ("nowhere", "3:12: cannot extend nowhere: file not found"),
        ("empty", "3:12: cannot extend empty: the directory has no factorywager.toml"),
        ("circle", "circle/factorywager.toml:2:12: circular extends: factorywager.toml already extends this file"),
    ],
)
def test_an_invalid_extends_is_rejected(repository: Path, extends: str, message: str) -> None:
    (repository / "empty").mkdir()
    _write(repository / "circle/factorywager.toml", '[project]\nextends = [".."]\n')
    _write(repository / "factorywager.toml", f'[project]\nname = "p"\nextends = ["{extends}"]\n')
    with pytest.raises(ArgumentValueError, match=message):
        _load(repository)


def test_a_file_that_others_own_or_may_write_is_refused_in_a_shared_folder(repository: Path) -> None:
    repository.chmod(0o1777)
    file = _write(repository / "factorywager.toml", _HEAD)
    file.chmod(0o666)
    with pytest.raises(AccessDeniedError, match="writable by all users") as caught:
        _load(repository)
    assert "chmod o-w" in str(caught.value.hint)
    file.chmod(0o644)
    if os.geteuid() == 0:
        os.chown(file, 65_534, -1)
        with pytest.raises(AccessDeniedError, match=r"is owned by .*user 65534") as caught:
            _load(repository)
        assert "--user 65534" in str(caught.value.hint)
    file.unlink()
    file.symlink_to(_write(repository / "elsewhere.toml", _HEAD))
    with pytest.raises(AccessDeniedError, match="symbolic link"):
        _load(repository)


def test_user_level_manifest_sets_the_default_source_chain_of_a_project(repository: Path, home: Path) -> None:
    _write(home / "config/factorywager/factorywager.toml", '[defaults]\nchain = ["env"]\n')
    _write(repository / "factorywager.toml", _HEAD + "[secrets.A]\n")
    environment = {"XDG_CONFIG_HOME": str(home / "config")}
    declaration = _load(repository, environment=environment).manifest.declarations["A"]
    assert [link.source for link in declaration.chain] == ["env"]


def test_every_mistake_of_every_file_is_in_one_error(repository: Path) -> None:
    _write(repository / "factorywager.toml", _HEAD + "x = 1\n[secrets.A]\ntype = 3\n")
    _write(repository / "api/factorywager.toml", "[secrets.A]\ny = 2\n")
    with pytest.raises(ArgumentValueError, match="3 errors") as caught:
        _load(repository / "api")
    assert "2:1: unknown key 'y'" in str(caught.value)


def test_the_manifest_cache_is_used_until_a_file_is_changed_added_or_removed(
    repository: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    compiled: list[str] = []
    compile_anew = module._compile
    monkeypatch.setattr(module, "_compile", lambda *given: compiled.append("") or compile_anew(*given))
    file = _write(repository / "factorywager.toml", _HEAD + "[profiles.dev]\n[secrets.A]\n")

    def times(change: object = None) -> int:
        before = len(compiled)
        _load(repository)
        return len(compiled) - before

    assert [times(), times()] == [1, 0]
    _write(file, _HEAD + "[profiles.dev]\n[secrets.B]\n")
    assert [times(), times()] == [1, 0]
    assert _names(repository) == ["B"]
    local = _write(repository / "factorywager.local.toml", '[secrets.B]\nname = "b"\n')
    assert [times(), times()] == [1, 0]
    local.unlink()
    assert [times(), times()] == [1, 0]
    _write(repository / "pyproject.toml", "[tool.factorywager.secrets.C]\n")
    with pytest.raises(ConflictError):
        _load(repository)
    assert _names(repository, "dev") if not (repository / "pyproject.toml").unlink() else None


def test_a_damaged_manifest_cache_is_rebuilt(repository: Path, home: Path) -> None:
    _write(repository / "factorywager.toml", _HEAD + "[secrets.A]\n")
    digest = _load(repository).digest
    (kept,) = (home / ".cache/factorywager/manifests").iterdir()
    assert kept.stat().st_mode & 0o077 == 0
    for damage in (b"", b"{}", b"[]", b'{"schema": 1}', kept.read_bytes()[:100]):
        kept.write_bytes(damage)
        assert _load(repository).digest == digest
