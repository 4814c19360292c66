"""The records of the Python hook: which environment is chosen, and for which checkouts it may ask."""

import os
from pathlib import Path

import pytest

from factorywager.errors import CorruptError, UnavailableError
from factorywager.project.start_hooks.python_hooks import (
    find_environment,
    find_unrecorded_environment,
    list_python_hooks,
    locate_record,
    read_record,
    remove_python_hooks,
)

from .hook_files import plant_environment, plant_python_hook


@pytest.mark.posix("file modes")
def test_python_hook_s_record_file_and_its_folder_are_accessible_only_to_the_owner(tmp_path: Path) -> None:
    record = Path(locate_record(plant_python_hook(tmp_path / ".venv", tmp_path).environment))
    assert [path.stat().st_mode & 0o777 for path in (record, record.parent)] == [0o600, 0o700]


def test_remove_python_hooks_keeps_a_shared_venv_s_hook_until_its_last_project_is_removed(tmp_path: Path) -> None:
    shop, blog = tmp_path / "shop", tmp_path / "blog"
    hook = plant_python_hook(shop / ".venv", shop, blog)
    assert remove_python_hooks(str(tmp_path)) == []
    assert remove_python_hooks(str(blog), dry_run=True) == remove_python_hooks(str(blog)) == [hook]
    assert list_python_hooks(str(blog)) == []
    assert hook.has_files is True
    for name in ("factorywager_start.start", "__pycache__/factorywager_start.cpython-312.pyc"):
        Path(hook.site_packages, name).parent.mkdir(exist_ok=True)
        Path(hook.site_packages, name).touch()
    remove_python_hooks(str(shop))
    assert (list_python_hooks(str(shop)), list(shop.rglob("factorywager*"))) == ([], [])


@pytest.mark.parametrize("extension", ["py", "pth"])
def test_has_files_is_false_if_the_hook_s_py_or_pth_file_is_missing(tmp_path: Path, extension: str) -> None:
    hook = plant_python_hook(tmp_path / ".venv", tmp_path)
    Path(hook.site_packages, f"factorywager_start.{extension}").unlink()
    assert not hook.has_files


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ("x /venv /site /fw /shop ", CorruptError),
        ("1 /venv /site /fw ", CorruptError),
        ("1 /venv /site /fw /shop /sh", CorruptError),
        ("2 /venv /site /fw /shop ", UnavailableError),
    ],
)
def test_read_record_rejects_a_damaged_record_or_a_newer_format(
    tmp_path: Path, fields: str, error: type[Exception]
) -> None:
    record = locate_record(plant_python_hook(tmp_path / ".venv", tmp_path).environment)
    Path(record).write_text(fields.replace(" ", "\0"))
    with pytest.raises(error):
        read_record(record)


@pytest.mark.parametrize(
    ("paths", "found"),
    [
        ("shop/venv/pyvenv.cfg active/pyvenv.cfg", "shop/venv"),
        (".venv/pyvenv.cfg .git", ".venv"),
        (".venv/pyvenv.cfg", None),
        ("active/pyvenv.cfg", "active"),
        ("conda/conda-meta/history", "conda"),
        ("conda/conda-meta/history conda/condabin/conda", None),
    ],
)
def test_find_environment_prefers_the_project_s_venv_to_the_activated_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, paths: str, found: str | None
) -> None:
    for path in paths.split():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).touch()
    monkeypatch.setenv("VIRTUAL_ENV", str(tmp_path / "active"))
    monkeypatch.setenv("CONDA_PREFIX", str(tmp_path / "conda"))
    assert find_environment(str(tmp_path / "shop")) == (found and str(tmp_path / found))


def test_find_unrecorded_environment_finds_a_venv_whose_hook_has_lost_its_record(tmp_path: Path) -> None:
    plant_environment(tmp_path / "blog/.venv")
    hook = plant_python_hook(tmp_path / "shop/.venv", tmp_path / "shop")
    assert [find_unrecorded_environment(str(tmp_path / name)) for name in ("blog", "shop")] == [None, None]
    os.unlink(locate_record(hook.environment))
    assert find_unrecorded_environment(str(tmp_path / "shop")) == hook.environment
