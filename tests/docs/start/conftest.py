"""Machines of people who have installed the program and nothing else, in five settings."""

import os
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from harness.default_store import remember_vault
from harness.mocks.issuers import GitHub
from harness.pages.journey import README
from harness.platforms.powershell import PowerShell, locate_profile
from harness.platforms.windows_shell import WindowsShell
from harness.shell import Shell, Zsh

_GIT = """\
[user]
name = Made Up
email = made-up@example.com
[init]
defaultBranch = main
[url "{remotes}/"]
insteadOf = https://git.example.com/
"""

_OTHER_SETTINGS = ("powershell", "darwin", "windows")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run each journey in every setting, or in those of its ``settings`` mark.

    Outside bash and zsh on Linux, a journey is left to ``.ci/full`` unless it has the ``smoke`` mark.
    """
    if "setting" not in metafunc.fixturenames:
        return
    chosen = metafunc.definition.get_closest_marker("settings")
    slow = [pytest.mark.long] + ([] if metafunc.definition.get_closest_marker("smoke") else [pytest.mark.release])
    names = chosen.args if chosen else ("bash", *_OTHER_SETTINGS)
    metafunc.parametrize(
        "setting", [pytest.param(name, marks=slow if name in _OTHER_SETTINGS else ()) for name in names]
    )


@pytest.fixture
def tmp_path() -> Iterator[Path]:
    """A path as short as that of a home, because it is shown on 80 columns."""
    with TemporaryDirectory(prefix="fw") as directory:
        yield Path(directory)


@pytest.fixture
def machine(
    setting: str, tmp_path: Path, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Callable[..., Shell]]:
    """Opens a shell in a new home: ``machine("nina")``.  All have the same git server, whose repositories are in
    ``tmp_path / "remotes"``.

    The store is the vault on Linux, the Keychain's mock on ``darwin``, and Wine's Credential Manager on ``windows``.
    PowerShell's profile has the PowerShell guide's line for the hook, unless ``has_hook`` is false.
    """
    shells: list[Shell] = []

    def open_shell(environment: dict[str, str], directory: Path, has_hook: bool) -> Shell:
        if setting == "darwin":
            return request.getfixturevalue("darwin_like").open_shell(environment, directory)
        if setting == "windows":
            return WindowsShell(environment, directory, tmp_path_factory.mktemp("windows"))
        data = environment.get("XDG_DATA_HOME", f"{environment['HOME']}/.local/share")
        remember_vault(Path(data, "factorywager"))  # the pages show no fallback notice
        if setting == "bash":
            return Shell(environment, directory)
        if setting == "zsh":
            return Zsh(environment, directory)
        if has_hook:
            guide = (README.parent / "docs/guides/powershell.md").read_text()
            locate_profile(environment).write_text(re.search(r"^factorywager hook .*", guide, re.M)[0])
        return PowerShell(environment, directory)

    def make(name: str, folder: str = "", *, has_hook: bool = True, **variables: str) -> Shell:
        home = tmp_path / name
        (home / folder).mkdir(parents=True, exist_ok=True)
        (home / ".gitconfig").write_text(_GIT.format(remotes=tmp_path / "remotes"))
        environment = {
            "HOME": str(home),
            "PATH": f"{home}/bin:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "LANG": "C.UTF-8",
            "npm_config_update_notifier": "false",
            **{name: value for name, value in os.environ.items() if name.startswith(("PYTHONPATH", "COVERAGE_"))},
            **variables,
        }
        shells.append(open_shell(environment, home / folder, has_hook))
        return shells[-1]

    yield make
    for shell in shells:
        shell.close()


@pytest.fixture
def github() -> Iterator[GitHub]:
    """A double on this machine."""
    double = GitHub()
    yield double
    double.stop()
