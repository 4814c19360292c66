"""`fw checkup` knows where tools keep their files on Windows and macOS, and waits for macOS's privacy dialogs."""

import json
import os
import sys
import threading
from pathlib import Path
from typing import Any

import pytest

from factorywager.addons.diagnostics.checkup import reading, search
from factorywager.addons.diagnostics.checkup.advice import list_fixes
from factorywager.addons.diagnostics.checkup.findings import Exposure
from factorywager.addons.diagnostics.checkup.search import search_files
from factorywager.flow.progress import Progress, ignore_progress
from harness.homes import move_home

VALUE = "q7Zk2Lm9Xw4Rt8Bv1Nc6Hy3Jd5Fs0PgA"
MCP = json.dumps({"mcpServers": {"a": {"command": "a", "env": {"API_TOKEN": VALUE}}}})
JSON = json.dumps({"token": VALUE})
PIP = f"[global]\nindex-url = https://u:{VALUE}@pypi.internal/simple"
PROFILE = f'$env:API_TOKEN = "{VALUE}"'
HISTORY = f"gh auth login --with-token ghp_{VALUE}u8Ke"
PYTHON = "AppData/Local/Packages/PythonSoftwareFoundation.Python.3.12_qbz5n2kfra8p0/LocalCache"
CLAUDE = "AppData/Local/Packages/Claude_pzs8sxrjxfjjc/LocalCache/Roaming/Claude"

# The tool or kind that each file is reported as, and its text.
PLACES = {
    f"{CLAUDE}/claude_desktop_config.json": ("mcp", MCP),
    f"{PYTHON}/Roaming/pypoetry/auth.toml": ("poetry", f'[pypi-token]\npassword = "{VALUE}"'),
    "AppData/Local/glab-cli/config.yml": ("glab", f"hosts:\n  gitlab.com:\n    token: {VALUE}"),
    "AppData/Local/pnpm/config/rc": ("pnpm", f"//npm.internal/:_authToken={VALUE}"),
    "AppData/Roaming/Code/User/mcp.json": ("mcp", MCP.replace("mcpServers", "servers")),
    "AppData/Roaming/com.vercel.cli/Data/auth.json": ("vercel", JSON),
    "AppData/Roaming/Microsoft/Windows/PowerShell/PSReadLine/ConsoleHost_history.txt": ("history", HISTORY),
    "AppData/Roaming/pip/pip.ini": ("pip", PIP),
    "AppData/Roaming/tofu.rc": ("terraform", f'credentials "a.internal" {{\n  token = "{VALUE}"\n}}'),
    "AppData/Roaming/uv/credentials/credentials.toml": ("uv", f'[[credential]]\npassword = "{VALUE}"'),
    "AppData/Roaming/xdg.config/.wrangler/config/default.toml": ("wrangler", f'oauth_token = "{VALUE}"'),
    "AppData/Roaming/xdg.data/com.vercel.cli/auth.json": ("vercel", JSON),
    "OneDrive/Dokumente/WindowsPowerShell/Microsoft.PowerShell_profile.ps1": ("powershell", PROFILE),
    "OneDrive/Desktop/shop/.env": ("dotenv", f"API_TOKEN={VALUE}"),
    "Library/Application Support/Claude/claude_desktop_config.json": ("mcp", MCP),
    "Library/Application Support/com.vercel.cli/auth.json": ("vercel", JSON),
    "Library/Preferences/.wrangler/config/default.toml": ("wrangler", f'oauth_token = "{VALUE}"'),
    "Library/Preferences/pnpm/rc": ("pnpm", f"//npm.internal/:_authToken={VALUE}"),
    ".local/share/powershell/PSReadLine/ConsoleHost_history.txt": ("history", HISTORY),
}


@pytest.fixture
def laptop() -> Path:
    return Path(os.environ["HOME"])


def _write_file(path: Path, text: str = f"API_TOKEN={VALUE}") -> str:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text + "\n")
    return str(path)


def test_search_finds_credentials_in_each_tools_windows_and_macos_folder(laptop: Path) -> None:
    expected = {_write_file(laptop / name, text): tool for name, (tool, text) in PLACES.items()}
    found = search_files([str(laptop)], {"ONEDRIVE": str(laptop / "OneDrive")}, 300, ignore_progress)
    assert {each.files[0]: each.tool or each.kind for each in found.exposures} == expected


@pytest.mark.long
def test_search_does_not_skip_the_first_file_if_the_secret_detector_starts_slowly(
    laptop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = _write_file(laptop / "AppData/Roaming/uv/credentials/credentials.toml", f'password = "{VALUE}"')
    detector, is_compiled, waits = reading.SecretDetector(), threading.Event(), []

    def compile_slowly() -> Any:
        is_compiled.wait()
        return detector

    def watch(progress: Progress) -> None:
        waits.append(progress)
        if len(waits) > 30:  # each takes at least 0.1 s
            is_compiled.set()

    monkeypatch.setattr(reading, "SecretDetector", compile_slowly)
    monkeypatch.setattr(search, "_STALL_SECONDS", 2)
    reading._start_detector.cache_clear()
    try:
        found = search_files([str(laptop)], {}, 300, watch)
    finally:
        is_compiled.set()
    assert ([each.files for each in found.exposures], found.gaps) == ([(path,)], [])


@pytest.mark.parametrize("folder", ["", "notes"])
def test_repository_above_the_home_is_not_treated_as_the_project(
    folder: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    home = tmp_path / "outer/home"
    (tmp_path / "outer/.git").mkdir(parents=True)
    _write_file(home / folder / ".env")
    move_home(monkeypatch, home)
    (row,) = search_files([str(home)], {}, 300, ignore_progress).exposures
    assert row.project == str(home / folder)


@pytest.mark.posix("file modes")
def test_a_key_on_a_windows_drive_gets_no_chmod(laptop: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """WSL's drive is a mock: a mount point where everything has mode 777."""
    key = _write_file(laptop / "c/id_rsa")
    for path in (laptop / "c", laptop / "c/id_rsa"):
        path.chmod(0o777)
    monkeypatch.setattr(os.path, "ismount", lambda path: Path(path).name == "c")
    (fix,) = list_fixes([Exposure("ssh-key", "key without a passphrase", (key,))])
    assert fix.command is None
    assert "`ssh-keygen.exe -p -f id_rsa`" in fix.steps[0]


@pytest.mark.long
@pytest.mark.parametrize(("may_wait", "answers"), [(True, True), (True, False), (False, False)])
def test_search_waits_for_a_macos_privacy_dialog_and_reports_the_folder_on_timeout(
    may_wait: bool, answers: bool, laptop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The dialog is a mock: a listing that blocks.  The answer comes after both time limits have passed."""
    _write_file(laptop / "Documents/shop/.env")
    answered, scandir, waits = threading.Event(), os.scandir, []

    def ask(path: Any) -> Any:
        if str(path).startswith(str(laptop / "Documents")):
            answered.wait()
        return scandir(path)

    def watch(progress: Progress) -> None:
        waits.extend([progress] if "dialog" in progress.what else [])
        if answers and len(waits) > 40:  # each takes at least 0.1 s
            answered.set()

    monkeypatch.setattr(os, "scandir", ask)
    monkeypatch.setattr(sys, "platform", "darwin")
    monkeypatch.setattr(search, "_STALL_SECONDS", 2)
    monkeypatch.setattr(search, "DIALOG_SECONDS", 300 if answers else 0.5)
    try:
        found = search_files([str(laptop)], {}, 4 if answers else 300, watch, may_wait=may_wait)
    finally:
        answered.set()
    gaps = [(gap.where, "if macOS asks for access" in gap.why) for gap in found.gaps]
    assert len(found.exposures) == (1 if answers else 0)
    assert gaps == ([] if answers else [(str(laptop / "Documents"), True)])
