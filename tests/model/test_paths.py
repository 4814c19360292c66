"""A path's identity where the disk ignores case, and its form in messages."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from factorywager.model.paths import format_path, identify_path
from factorywager.records.journal import HomeRelocation


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """``Shop/Café/.env`` in WSL, on a mock of a drive that finds these names in any case."""
    (tmp_path / "Shop" / "Café").mkdir(parents=True)
    (tmp_path / "Shop" / "Café" / ".env").touch()
    known = {str(path).lower() for path in tmp_path.rglob("*")}
    lexists = os.path.lexists
    monkeypatch.setattr(os.path, "lexists", lambda path: str(path).lower() in known or lexists(path))
    monkeypatch.setenv("WSL_DISTRO_NAME", "Debian")
    return tmp_path / "Shop"


def test_the_identity_has_the_case_of_the_disk(shop: Path) -> None:
    assert identify_path(shop.with_name("shop") / "CAFÉ" / ".ENV") == str(shop / "Café" / ".env")
    assert identify_path(shop.with_name("shop") / "New") == str(shop / "New")


def test_names_that_differ_in_case_stay_apart_on_linux(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("WSL_DISTRO_NAME", "Debian")
    for name in ("shop", "SHOP"):
        (tmp_path / name).mkdir()
    for name in ("shop", "SHOP", "Shop", "sHOP"):
        assert identify_path(tmp_path / name) == str(tmp_path / name)


def test_a_journal_s_path_in_the_typed_case_is_respelled(shop: Path) -> None:
    relocate = HomeRelocation.from_saved_home(None)
    assert relocate(str(shop.with_name("shop") / "café" / ".env")) == str(shop / "Café" / ".env")
    assert relocate("shop/.env") == "shop/.env"


def test_a_path_is_shown_without_a_current_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "gone").mkdir()
    monkeypatch.chdir(tmp_path / "gone")
    assert format_path(tmp_path / ".env") == os.path.join("..", ".env")
    (tmp_path / "gone").rmdir()
    assert format_path(tmp_path / ".env") == str(tmp_path / ".env")
