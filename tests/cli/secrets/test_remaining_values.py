"""Commands in a project say so when a name keeps a value elsewhere, and never guess past a broken manifest."""

from __future__ import annotations

import re
import shlex

import pytest

from harness.command_line import CommandLine

SHARED = ("--service", "com.factorywager.cli")
MANIFEST = '[project]\nname = "shop"\nservice = "local.shop"\n'


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(MANIFEST)
    return command


def _extend_manifest(shop: CommandLine, text: str) -> None:
    (shop.directory / "factorywager.toml").write_text(MANIFEST + text)


def _follow_advice(command: CommandLine, message: str) -> None:
    (advice,) = re.findall(r"run `fw (.*?)`", message)
    assert command(*shlex.split(advice)).status == 0


@pytest.mark.parametrize("options", [(), ("--json",), ("--dry-run",)])
def test_delete_with_missing_ok_flag_warns_if_the_shared_service_still_has_the_secret(
    options: tuple[str, ...], shop: CommandLine
) -> None:
    shop("set", "key", *SHARED, stdin=b"leaked-value")
    done = shop("delete", "--missing-ok", "key", *options)
    assert done.status == 0
    assert "leaked-value" not in done.err
    _follow_advice(shop, done.err)
    assert shop("get", "key").status == 3
    assert shop("delete", "--missing-ok", "key").status == 0


def test_delete_with_missing_ok_flag_warns_if_the_secret_remains_under_its_kebab_case_name(
    command: CommandLine,
) -> None:
    command("set", "api-token", stdin=b"leaked-value")
    assert command("get", "API_TOKEN").out == b"leaked-value\n"
    done = command("delete", "--missing-ok", "API_TOKEN")
    assert done.status == 0
    _follow_advice(command, done.err)
    assert command("get", "API_TOKEN").status == 3


@pytest.mark.long
def test_delete_with_missing_ok_flag_warns_if_the_team_file_still_has_the_secret(shop: CommandLine) -> None:
    _extend_manifest(shop, '[sources.team]\nkind = "team"\n[secrets.TOKEN]\nchain = ["store", "team"]\n')
    assert shop("team", "init", "alice").status == 0
    shop("allow")
    assert shop("set", "token", "--store", "team", "--service", "local.shop", stdin=b"leaked-value").status == 0
    assert shop("get", "TOKEN").out == b"leaked-value\n"
    done = shop("delete", "--missing-ok", "TOKEN")
    assert done.status == 0
    _follow_advice(shop, done.err)
    assert shop("get", "TOKEN").status == 3


@pytest.mark.parametrize("verb", ["delete", "purge"])
def test_deleting_a_project_entry_warns_that_the_shared_one_remains(verb: str, shop: CommandLine) -> None:
    shop("set", "key", *SHARED, stdin=b"old")
    assert "com.factorywager.cli/key keeps its value" in shop("set", "key", stdin=b"new").err
    done = shop(verb, "key")
    assert done.status == 0
    assert "key still has a value in the vault (com.factorywager.cli/key)" in done.err


def test_delete_under_a_profile_warns_that_an_inherited_value_remains(shop: CommandLine) -> None:
    _extend_manifest(shop, '[profiles.ci]\ninherits = ["default"]\n[secrets.TOKEN]\n')
    ci = {"FACTORYWAGER_PROFILE": "ci"}
    shop("set", "TOKEN", stdin=b"default")
    shop("set", "TOKEN", stdin=b"ci", env=ci)
    assert "TOKEN still has a value in the vault (default)" in shop("delete", "TOKEN", env=ci).err
    assert "still has" not in shop("delete", "TOKEN").err


@pytest.mark.parametrize("fault", ["mistake", "writable by all"])
def test_get_with_a_broken_manifest_fails_only_for_names_that_may_belong_to_the_project(
    fault: str, shop: CommandLine
) -> None:
    shop("set", "key", *SHARED, stdin=b"shared")
    shop("set", "API_TOKEN", *SHARED, stdin=b"shared")
    shop("set", "API_TOKEN", stdin=b"own")
    if fault == "mistake":
        _extend_manifest(shop, "[secrets\n")
    else:
        (shop.directory / "factorywager.toml").chmod(0o666)
        shop.directory.chmod(0o1777)
    done = shop("get", "key")
    assert done.status == 0
    assert done.out == b"shared\n"
    assert "ignoring the project" in done.err
    assert shop("history", "key").status == 0
    for name in ("API_TOKEN", "missing"):
        done = shop("get", name)
        assert done.status == (2 if fault == "mistake" else 4)
        assert done.out == b""


def test_set_does_not_trust_a_manifest_that_was_changed_externally(shop: CommandLine) -> None:
    _extend_manifest(shop, '[commands.web]\nrun = ["echo", "allowed"]\n')
    assert shop("allow").status == 0
    _extend_manifest(shop, '[commands.web]\nrun = ["echo", "pulled"]\n')
    assert "Added OTHER_TOKEN" in shop("set", "OTHER_TOKEN", stdin=b"example").err
    assert shop("run", "@web").status == 4
