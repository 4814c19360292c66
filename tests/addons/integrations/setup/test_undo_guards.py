"""Both sides of the conditions under which an undo writes a credential in plaintext. No tool runs here."""

import pytest

from factorywager.addons.integrations import registry
from factorywager.addons.integrations.setup import git, npm
from factorywager.addons.integrations.setup.logins import StoredLogins
from factorywager.flow.blocking import run

from .conftest import SERVICE

_GIT = "[credential]\nhelper = factorywager\n"
_PNPM = "//a.test/:tokenHelper=factorywager helper pnpm a.test\n"
_NEWER = "//a.test/:_authToken=newer\n"
_LISTED = npm.change(["0", "1"], [None, _NEWER], (), "factorywager").texts[0]


def _list_files_with_value(tool: str, texts: list[str | None], name: str, source: str | None) -> list[str]:
    """Undo a setup whose journal says that the entry came from the file ``source``. Files are named by number."""
    paths = [str(number) for number in range(len(texts))]
    logins = StoredLogins({"PATH": "/example"}, None, {(SERVICE, name): "made-up"}, moved=[])
    if source is not None:
        logins.moved = [(SERVICE, name)]
        logins.changed = [source]
    undone = run(registry.integration(tool).revert(paths, texts, logins))
    return [path for path, text in zip(paths, undone, strict=True) if "made-up" in (text or "")]


@pytest.mark.parametrize(("source", "expected"), [("1", ["1"]), ("2", ["2"]), (None, [])])
def test_undo_writes_a_git_login_only_to_the_file_that_it_came_from(source: str | None, expected: list[str]) -> None:
    assert _list_files_with_value("git", [_GIT, "", ""], "git:https://ada@a.test", source) == expected


@pytest.mark.parametrize(("source", "expected"), [("0", ["0"]), (None, [])])
def test_undo_writes_a_docker_login_beside_a_creds_store_only_if_it_came_from_that_file(
    source: str | None, expected: list[str]
) -> None:
    config = '{"credsStore": "pass", "credHelpers": {"a.test": "factorywager"}}'
    assert _list_files_with_value("docker", [config], "docker:%3Ctoken%3E@a.test", source) == expected


@pytest.mark.parametrize(
    ("texts", "source", "expected"),
    [
        pytest.param([_PNPM, None, None], "0", ["0"], id="from its own file"),
        pytest.param([_PNPM, _LISTED, ""], "2", ["2"], id="from .npmrc"),
        pytest.param([_PNPM, _LISTED, ""], "0", ["0"], id="from its own file, and listed for npm"),
        pytest.param([_PNPM, _LISTED, ""], None, [], id="moved by npm's setup"),
        pytest.param([_PNPM, None, _NEWER], "0", [], id="replaced since"),
        pytest.param(["//a.test/:tokenHelper=other\n", None, None], "0", [], id="another helper"),
    ],
)
def test_undo_writes_a_pnpm_token_to_the_file_that_it_came_from(
    texts: list[str | None], source: str | None, expected: list[str]
) -> None:
    assert _list_files_with_value("pnpm", texts, "npm:a.test", source) == expected


def test_integrate_git_leaves_a_hosts_second_token_without_a_username_in_the_file() -> None:
    """It would have the first one's entry, so no undo could bring it back."""
    first, second = (f"https://ghp_{'madeUp7Qb' * 4}{number}:@a.test\n" for number in (1, 2))
    change = git.change(["0", "1", "2"], [None, first, first + second], (), "factorywager")
    assert change.texts[1:] == ("", second)
