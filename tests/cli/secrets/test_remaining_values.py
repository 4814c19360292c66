"""Commands in a project say so when a name keeps a value elsewhere, and never guess past a broken manifest."""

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
    command.fw(*shlex.split(advice))


@pytest.mark.parametrize("options", [(), ("--json",), ("--dry-run",)])
def test_delete_with_missing_ok_flag_warns_if_the_shared_service_still_has_the_secret(
    options: tuple[str, ...], shop: CommandLine
) -> None:
    shop.fw("set key", *SHARED, stdin="leaked-value")
    done = shop.fw("delete --missing-ok key", *options)
    assert "leaked-value" not in done.err
    _follow_advice(shop, done.err)
    shop.fw("get key", status=3)
    shop.fw("delete --missing-ok key")


def test_delete_with_missing_ok_flag_warns_if_the_secret_remains_under_its_kebab_case_name(
    command: CommandLine,
) -> None:
    command.fw("set api-token", stdin="leaked-value")
    assert command.fw("get API_TOKEN").out == b"leaked-value\n"
    done = command.fw("delete --missing-ok API_TOKEN")
    _follow_advice(command, done.err)
    command.fw("get API_TOKEN", status=3)


@pytest.mark.long
def test_delete_with_missing_ok_flag_warns_if_the_team_file_still_has_the_secret(shop: CommandLine) -> None:
    _extend_manifest(shop, '[sources.team]\nkind = "team"\n[secrets.TOKEN]\nchain = ["store", "team"]\n')
    shop.fw("team init alice")
    shop.fw("allow")
    shop.fw("set token --store team --service local.shop", stdin="leaked-value")
    assert shop.fw("get TOKEN").out == b"leaked-value\n"
    done = shop.fw("delete --missing-ok TOKEN")
    _follow_advice(shop, done.err)
    shop.fw("get TOKEN", status=3)


@pytest.mark.parametrize("verb", ["delete", "purge"])
def test_deleting_a_project_entry_warns_that_the_shared_one_remains(verb: str, shop: CommandLine) -> None:
    shop.fw("set key", *SHARED, stdin="old")
    assert "com.factorywager.cli/key keeps its value" in shop.fw("set key", stdin="new").err
    done = shop.fw(verb, "key")
    assert "key still has a value in the vault (com.factorywager.cli/key)" in done.err


def test_delete_under_a_profile_warns_that_an_inherited_value_remains(shop: CommandLine) -> None:
    _extend_manifest(shop, '[profiles.ci]\ninherits = ["default"]\n[secrets.TOKEN]\n')
    ci = {"FACTORYWAGER_PROFILE": "ci"}
    shop.fw("set TOKEN", stdin="default")
    shop.fw("set TOKEN", stdin="ci", env=ci)
    assert "TOKEN still has a value in the vault (default)" in shop.fw("delete TOKEN", env=ci).err
    assert "still has" not in shop.fw("delete TOKEN").err


@pytest.mark.parametrize("fault", ["mistake", "writable by all"])
def test_broken_manifest_stops_reads_unless_they_name_a_service(fault: str, shop: CommandLine) -> None:
    shop.fw("set key", *SHARED, stdin="shared")
    shop.fw("set API_TOKEN", *SHARED, stdin="shared")
    shop.fw("set API_TOKEN", stdin="own")
    if fault == "mistake":
        _extend_manifest(shop, "[secrets\n")
    else:
        (shop.directory / "factorywager.toml").chmod(0o666)
        shop.directory.chmod(0o1777)
    for line in ("get key", "get API_TOKEN", "history key", "list --names"):
        assert shop.fw(line, status=2 if fault == "mistake" else 4).out == b""
    assert shop.fw("get key", *SHARED).out == b"shared\n"
    assert b"/key\n" in shop.fw("list --all --names").out


def test_set_does_not_trust_a_manifest_that_was_changed_externally(shop: CommandLine) -> None:
    _extend_manifest(shop, '[commands.web]\nrun = ["echo", "allowed"]\n')
    shop.fw("allow")
    _extend_manifest(shop, '[commands.web]\nrun = ["echo", "pulled"]\n')
    assert "Added OTHER_TOKEN" in shop.fw("set OTHER_TOKEN", stdin="example").err
    shop.fw("run @web", status=4)
