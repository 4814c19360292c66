"""Where tools have their files on Windows and on macOS, as their sources say; `paths` finds out without either."""

from collections.abc import Sequence

import pytest

from factorywager.addons.integrations import registry
from factorywager.errors import NotFoundError

WINDOWS = {"APPDATA": "C:/roaming", "LOCALAPPDATA": "C:/local"}


def _paths(tool: str, environment: dict[str, str], *there: str) -> Sequence[str]:
    return registry.integration(tool).paths(environment, "/home", lambda path: path in there)


@pytest.mark.parametrize(
    ("tool", "there", "first"),
    [
        ("terraform", [], "C:/roaming/terraform.rc"),
        ("pip", [], "C:/roaming/pip/pip.ini"),
        ("pip", ["/home/pip/pip.ini"], "/home/pip/pip.ini"),
        ("uv", [], "C:/roaming/uv/uv.toml"),
        ("google", [], "C:/roaming/gcloud/application_default_credentials.json"),
        ("pnpm", [], "C:/local/pnpm/config/auth.ini"),
        ("git", [], "/home/.gitconfig"),
        ("git", ["C:/roaming/Git/config"], "C:/roaming/Git/config"),
    ],
)
def test_each_tool_s_config_path_is_correct_on_windows(tool: str, there: list[str], first: str) -> None:
    assert _paths(tool, WINDOWS, *there)[0] == first


def test_path_lists_are_split_at_semicolons_on_windows() -> None:
    assert _paths("kubectl", {**WINDOWS, "KUBECONFIG": "C:/a;D:/b"}) == ["C:/a", "D:/b"]
    assert _paths("kubectl", {"KUBECONFIG": "/a:/b"}) == ["/a", "/b"]
    keyring = _paths("uv", {**WINDOWS, "PATH": "C:/x;C:/y"}, "C:/y/factorywager-keyring.exe")[1]
    assert keyring == "C:/y/keyring.exe"


@pytest.mark.parametrize(
    ("tool", "there", "first"),
    [
        ("pip", "/home/Library/Application Support/pip", "/home/Library/Application Support/pip/pip.conf"),
        ("pip", "/home/Library", "/home/.config/pip/pip.conf"),
        ("pnpm", "/home/Library/Preferences", "/home/Library/Preferences/pnpm/auth.ini"),
    ],
)
def test_each_tool_s_config_path_is_correct_on_macos(tool: str, there: str, first: str) -> None:
    assert _paths(tool, {}, there)[0] == first


def test_terraform_config_paths_include_tofu_rc_on_windows() -> None:
    assert "C:/roaming/tofu.rc" in _paths("terraform", WINDOWS, "C:/roaming/tofu.rc")


@pytest.mark.parametrize("tool", ["terraform", "pip", "uv"])
def test_integrate_on_windows_fails_until_the_helper_exe_is_copied_to_the_expected_path(tool: str) -> None:
    module = registry.integration(tool)
    paths = _paths(tool, WINDOWS)
    texts: list[str | None] = [None] * len(paths)
    with pytest.raises(NotFoundError) as caught:
        module.change(paths, texts, (), "C:/own.exe")
    assert caught.value.hint == "copy C:/own.exe to that path, then try again"
    texts[1] = "MZ factorywager"
    assert module.change(paths, texts, (), "C:/own.exe").texts[1] == texts[1]
