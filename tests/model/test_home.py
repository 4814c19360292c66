"""The folders on Windows for a process without LOCALAPPDATA. platforms/wine has real vaults in them."""

import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from factorywager.model import home
from harness.homes import move_home

USUAL, FORMER = "AppData/Local/factorywager", "factorywager"


@pytest.mark.parametrize(
    ("files", "chosen"),
    [
        ([], USUAL),
        ([f"{FORMER}/README.md"], USUAL),  # a clone of this repository
        ([f"{FORMER}/vault.header"], FORMER),
        ([f"{FORMER}/vault.header", f"{USUAL}/default-store"], FORMER),
        ([f"{FORMER}/vault.header", f"{USUAL}/vault.header"], USUAL),
    ],
)
def test_windows_data_folder_is_the_default_one_unless_only_the_legacy_folder_has_a_vault(
    files: list[str], chosen: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    move_home(monkeypatch, tmp_path)
    monkeypatch.setattr(home, "os", SimpleNamespace(**vars(os) | {"name": "nt"}))
    for file in files:
        (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / file).touch()
    assert home.vault_directory_without_env() == home.state_directory({}) == str(tmp_path / chosen)
    assert home.state_directory({"LOCALAPPDATA": str(tmp_path / "moved")}) == str(tmp_path / "moved/factorywager")
