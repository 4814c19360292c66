"""The hint for a missing package names a command that works here; no public index has this package."""

import importlib.metadata
import json
import shlex
import sys
from pathlib import Path
from typing import Any

import pytest

from factorywager.model import installation

METADATA = """Metadata-Version: 2.4
Name: factorywager
Version: 1.4.0
Requires-Dist: cryptography>=48
Provides-Extra: team
Requires-Dist: pyrage>=1.2.1; extra == 'team'
Provides-Extra: scan
Requires-Dist: hyperscan>=0.9.1; extra == 'scan'
Requires-Dist: zstandard>=0.23; extra == 'scan'
"""


@pytest.fixture
def place(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An environment with this package and no other."""
    info = tmp_path / "factorywager-1.4.0.dist-info"
    info.mkdir()
    (info / "METADATA").write_text(METADATA)
    there = {"factorywager": importlib.metadata.PathDistribution(info)}

    def distribution(name: str) -> Any:
        if name not in there:
            raise importlib.metadata.PackageNotFoundError(name)
        return there[name]

    monkeypatch.setattr(installation, "distribution", distribution)
    monkeypatch.setattr(sys, "prefix", str(tmp_path))
    monkeypatch.setattr(installation, "_has_pip", lambda: True)
    return info


def _came(info: Path, **said: Any) -> None:
    (info / "direct_url.json").write_text(json.dumps(said))


PIP = f"run: {shlex.quote(sys.executable)} -m pip install"
PIPX = f"run: pipx install --python {shlex.quote(sys._base_executable)}"


@pytest.mark.parametrize(
    ("owner", "install"),
    [
        (None, PIP),
        ("pipx_metadata.json", f"{PIPX} --force"),
        ("uv-receipt.toml", "run: uv tool install --compile-bytecode --force"),
    ],
)
def test_install_hint_uses_pip_pipx_or_uv_tool_according_to_how_fw_was_installed(
    place: Path, owner: str | None, install: str
) -> None:
    if owner is not None:
        (place.parent / owner).touch()
    clone = place.parent / "the clone"
    clone.mkdir()
    _came(place, url=clone.as_uri(), dir_info={})
    assert installation.format_extra_hint("team") == f"{install} '{clone}[team]'"
    _came(place, url=clone.as_uri(), dir_info={"editable": True})
    assert installation.format_extra_hint("team") == f"{install} --editable '{clone}[team]'"
    for login in ("user:made-up@", "made-up@", ""):
        _came(place, url=f"https://{login}example.com/a.git", vcs_info={"vcs": "git", "requested_revision": "v1"})
        assert (
            installation.format_extra_hint("team")
            == f"{install} 'factorywager[team] @ git+https://example.com/a.git@v1'"
        )
    _came(place, url="ssh://git@example.com/a.git", vcs_info={"vcs": "git"})
    assert installation.format_extra_hint("team") == f"{install} 'factorywager[team] @ git+ssh://git@example.com/a.git'"
    _came(place, url="https://example.com/a.zip", archive_info={}, subdirectory="python")
    assert (
        installation.format_extra_hint("team")
        == f"{install} 'factorywager[team] @ https://example.com/a.zip#subdirectory=python'"
    )


@pytest.mark.parametrize(
    "said", [None, "", "{", "[]", '{"url": 1}', '{"url": "file:///no/such/clone", "dir_info": {}}']
)
def test_install_hint_names_only_the_missing_dependencies_if_the_install_source_is_unknown(
    place: Path, said: str | None
) -> None:
    if said is not None:
        (place / "direct_url.json").write_text(said)
    assert installation.format_extra_hint("scan") == f"{PIP} 'hyperscan>=0.9.1' 'zstandard>=0.23'"
    (place.parent / "pipx_metadata.json").touch()
    expected = f"run: pipx inject {shlex.quote(place.parent.name)} 'pyrage>=1.2.1'"
    assert installation.format_extra_hint("team") == expected


def test_install_hint_names_the_cli_extra_instead_of_the_extras_that_it_includes(
    place: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    included = "".join(f"Requires-Dist: {name}; extra == 'cli'\n" for name in ("pyrage", "hyperscan", "zstandard"))
    (place / "METADATA").write_text(f"{METADATA}{included}Requires-Dist: pykeepass; extra == 'keepass'\n")
    (place.parent / "uv-receipt.toml").touch()
    _came(place, url="https://example.com/a.whl", archive_info={})
    monkeypatch.setattr(installation, "_is_installed", lambda package: package != "pykeepass")
    assert "'factorywager[cli,keepass] @ " in installation.format_extra_hint("keepass")


def test_reinstall_hint_for_uv_tool_keeps_the_extras_that_are_already_installed(
    place: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """pipx and `uv tool` recreate the environment."""
    (place.parent / "uv-receipt.toml").touch()
    _came(place, url="https://example.com/a.whl", archive_info={})
    monkeypatch.setattr(installation, "_is_installed", lambda package: package == "pyrage")
    assert "'factorywager[scan,team] @ " in installation.format_extra_hint("scan")


def test_install_hint_uses_uv_pip_if_the_environment_has_no_pip(place: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(installation, "_has_pip", lambda: False)
    python = shlex.quote(sys.executable)
    assert installation.format_extra_hint("team") == f"run: uv pip install --python {python} 'pyrage>=1.2.1'"
    assert installation.format_replace_hint("apsw", "apsw-sqlite3mc") == (
        f"run: uv pip uninstall --python {python} apsw; "
        f"uv pip install --python {python} --force-reinstall apsw-sqlite3mc"
    )


def test_a_uv_project_adds_the_extra_to_its_lock(place: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "prefix", str(place.parent / ".venv"))
    (place.parent / "uv.lock").touch()
    _came(place, url="https://example.com/a.whl", archive_info={})
    assert installation.format_extra_hint("team").startswith("run: uv add ")


def test_a_uv_project_keeps_the_relative_path_of_its_vendored_wheel(place, monkeypatch) -> None:
    monkeypatch.setattr(sys, "prefix", str(place.parent / ".venv"))
    (place.parent / "uv.lock").touch()
    wheel = place.parent / "a.whl"
    wheel.touch()
    _came(place, url=wheel.as_uri(), archive_info={})
    command = shlex.split(installation.format_extra_hint("team"))
    assert command == ["run:", "uv", "add", "--directory", str(place.parent), "a.whl[team]"]


def test_hint_for_an_externally_managed_python_does_not_use_pip(place: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(installation, "_is_externally_managed", lambda: True)
    assert installation.format_extra_hint("team") == "install pyrage with your system's package manager"
    _came(place, url="https://example.com/a.whl", archive_info={})
    assert installation.format_extra_hint("team") == f"{PIPX} 'factorywager[team] @ https://example.com/a.whl'"


def test_no_source_file_suggests_installing_factorywager_by_name_from_an_index() -> None:
    source = Path(installation.__file__).parents[1]
    for path in source.rglob("*.py"):
        text = path.read_text()
        assert "install 'factorywager" not in text, path
        assert "install factorywager`" not in text, path


def test_global_install_hint_names_the_path_that_the_package_was_installed_from(place: Path) -> None:
    assert installation.format_global_install_hint() == "install factorywager with pipx or `uv tool install`"
    _came(place, url=place.parent.as_uri(), dir_info={})
    path = shlex.quote(f"{place.parent}[cli]")
    assert installation.format_global_install_hint() == f"{PIPX} {path}, or: uv tool install --compile-bytecode {path}"
