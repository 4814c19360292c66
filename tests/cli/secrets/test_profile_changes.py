"""A command that changes a secret under a profile leaves the values of inherited profiles alone."""

import pytest

from harness.command_line import CommandLine

_STAGING = {"FACTORYWAGER_PROFILE": "staging"}
_MANIFEST = """\
[project]
name = "shop"

[profiles]
staging = { inherits = ["default"] }

[secrets.API_KEY]
required = false

[secrets.SESSION_KEY]
required = false
rotate = { driver = "generated" }
"""


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_MANIFEST)
    return command


def _store(shop: CommandLine, reference: str, *values: bytes) -> None:
    for value in values:
        shop.fw("set", f"fw://{reference}", stdin=value)


def _read(shop: CommandLine, reference: str) -> bytes:
    return shop.fw("get", f"fw://{reference}").out.strip()


@pytest.mark.long
@pytest.mark.parametrize(
    "line",
    [
        "delete API_KEY",
        "delete API_KEY --missing-ok",
        "delete UNDECLARED",
        "purge API_KEY --yes",
        "rename API_KEY OTHER",
        "restore API_KEY",
        "revoke API_KEY --yes",
        "rotate API_KEY --driver generated",
        "rotate SESSION_KEY",
    ],
)
def test_commands_under_a_profile_do_not_change_a_value_inherited_from_the_default_profile(
    shop: CommandLine, line: str
) -> None:
    reference = "shop/" + line.split()[1].lower().replace("_", "-")
    _store(shop, reference, b"made-up-first", b"made-up-dev")
    done = shop.fw(line, env=_STAGING, status=0 if "--missing-ok" in line else 3)
    assert _read(shop, reference) == b"made-up-dev"
    assert any(text in done.err for text in (f"fw://{reference}", "--service shop ", "--profile default")), done.err


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("set API_KEY", "api-key"),
        ("set UNDECLARED", "undeclared"),
        ("edit UNDECLARED --allow-disk", "undeclared"),
        ("store-token", "tier-api-token"),
        ("generate-jwt --force", "jwt-signing-key"),
    ],
)
def test_commands_under_a_profile_store_new_values_in_that_profile_only(
    shop: CommandLine, line: str, name: str
) -> None:
    _store(shop, f"shop/{name}", b"made-up-dev")
    editor = {"VISUAL": "sh -c 'echo made-up-staging > \"$0\"'"}
    shop.fw(line, stdin="made-up-staging", env=_STAGING | editor)
    assert _read(shop, f"shop/{name}") == b"made-up-dev"
    assert shop.fw("get --service shop/staging", name).out.strip() not in (b"", b"made-up-dev")


@pytest.mark.long
def test_restore_and_delete_under_a_profile_change_that_profiles_own_value(shop: CommandLine) -> None:
    _store(shop, "shop/api-key", b"made-up-first", b"made-up-dev")
    for value in (b"made-up-staging", b"made-up-later"):
        shop.fw("set API_KEY", stdin=value, env=_STAGING)
    for line, expected in [
        ("restore API_KEY", b"made-up-staging\n"),
        ("delete API_KEY", b"made-up-dev\n"),
    ]:
        shop.fw(line, env=_STAGING)
        assert shop.fw("get API_KEY", env=_STAGING).out == expected, line


@pytest.mark.long
def test_rotate_plan_and_undo_do_not_change_an_inherited_value(shop: CommandLine) -> None:
    _store(shop, "shop/session-key", b"made-up-dev")
    shop.fw("rotate SESSION_KEY")
    rotated = _read(shop, "shop/session-key")
    shop.fw("rotate SESSION_KEY --undo", env=_STAGING, status=3)
    assert "inherited" in shop.fw("rotate --plan --json", env=_STAGING).text
    assert _read(shop, "shop/session-key") == rotated


def test_delete_by_fw_reference_removes_a_value_that_the_selected_profile_inherits(shop: CommandLine) -> None:
    _store(shop, "shop/api-key", b"made-up-dev")
    shop.fw("delete fw://shop/api-key", env=_STAGING)
    assert shop.fw("get fw://shop/api-key", status=3).out == b""
