"""What `integrate` writes on Windows, read by the tools that run here."""

from pathlib import Path

import pytest

from factorywager.addons.integrations import registry
from factorywager.addons.integrations.helpers import askpass
from factorywager.addons.integrations.setup import bazel, google, pnpm, ssh
from factorywager.errors import ArgumentValueError
from harness.parts import require

from .conftest import Helpers
from .integrating import prepared

WINDOWS = {"APPDATA": "C:/roaming"}


@pytest.mark.long
def test_ssh_config_line_written_for_windows_loads_the_key_into_the_agent(helpers: Helpers, tmp_path: Path) -> None:
    """As the ssh of Git for Windows does.  Here, ``C:`` is a folder in the current directory."""
    require("ssh", "ssh-agent", "ssh-keygen")
    place = prepared(helpers, tmp_path)
    key = "C:/Users/Zoë O'Neil & 100%/.ssh/id_ed25519"
    place.write(key, "").unlink()
    place.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "made up", "-f", key])
    (place.home / "C:/bin").symlink_to(helpers.path)
    change = ssh.change(["config"], ["Host *\n  User bob\n"], [key.replace("/", "\\")], "C:\\bin\\factorywager-askpass")
    place.write("config", change.texts[0])
    connect = ["ssh-agent", "sh", "-c", "ssh -F config -G example.com && ssh-add -l"]
    said = place.run(connect, **WINDOWS)
    assert "store its passphrase" in said
    assert "user bob" in said
    assert "(ED25519)" not in said
    helpers.set(change.entry, "made up")
    assert "(ED25519)" in place.run(connect, **WINDOWS)
    assert "error" not in place.run(["ssh", "-F", "config", "-G", "example.com"], SSH_AUTH_SOCK="", **WINDOWS)


@pytest.mark.parametrize(
    "path",
    ["C:\\Users\\a b/.ssh/id", "c:\\\\Users\\\\a b\\\\.ssh\\\\id", "/c/Users/a b/.ssh/id", "C:/Users/a b/.ssh/id"],
)
def test_askpass_maps_every_windows_spelling_of_a_key_path_to_one_store_entry(path: str) -> None:
    question = askpass.question([f"Enter passphrase for key '{path}': "], b"", WINDOWS)
    assert question.places == ("C:/Users/a b/.ssh/id",)


@pytest.mark.parametrize(("key", "program"), [("id_rsa", "C:\\bin\\x.exe"), ("C:\\id_rsa", "C:\\no short name\\x.exe")])
def test_a_path_that_ssh_cannot_use_is_rejected(key: str, program: str) -> None:
    with pytest.raises(ArgumentValueError):
        ssh.change(["config"], [None], [key], program)


def test_bazel_pnpm_and_google_configs_get_the_helper_path_with_forward_slashes() -> None:
    program = "C:\\tools\\new.exe"
    assert "=C:/tools/new.exe\n" in bazel.change(["rc"], [None], (), program).texts[0]
    assert "=C:/tools/new.exe helper" in pnpm.change(["a", "b", "c"], [None] * 3, (), program).texts[0]
    assert '"C:/tools/new.exe helper' in google.change(["a"], ['{"type": "external_account"}'], (), program).texts[0]


@pytest.mark.parametrize(
    ("tool", "variables", "path"),
    [
        ("git", {"HOME": "D:/own"}, "D:/own/.gitconfig"),
        ("git", {"HOMEDRIVE": "H:", "HOMEPATH": "/a"}, "H:/a/.gitconfig"),
        ("git", {"HOMEDRIVE": "X:", "HOMEPATH": "/offline"}, "C:/profile/.gitconfig"),
        ("npm", {"HOME": "D:/own"}, "D:/own/.npmrc"),
        ("kubectl", {"HOME": "D:/own", "HOMEDRIVE": "H:", "HOMEPATH": "/a"}, "H:/a/.kube/config"),
    ],
)
def test_config_path_follows_home_variables_for_tools_that_prefer_them_to_userprofile(
    tool: str, variables: dict[str, str], path: str
) -> None:
    there = ("H:/a", "H:/a/.kube/config")
    assert path in registry.integration(tool).paths(WINDOWS | variables, "C:/profile", there.__contains__)
