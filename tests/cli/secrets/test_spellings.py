"""In a project's services, `STRIPE_KEY` and `stripe-key` are one secret for every command, and `run` follows it."""

from __future__ import annotations

import json
import re
import shlex

import pytest

from harness.command_line import CommandLine, Done

SHOP = ("--service", "local.shop")
MANIFEST = """\
[project]
name = "shop"
service = "local.shop"

[profiles]
live = { inherits = ["default"] }

[secrets.STRIPE_KEY]
"""


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(MANIFEST)
    assert command("set", "STRIPE_KEY", stdin=b"example-old").status == 0
    return command


def _extend(shop: CommandLine, text: str) -> None:
    (shop.directory / "factorywager.toml").write_text(MANIFEST + text)


def _run(shop: CommandLine, variable: str = "STRIPE_KEY", *options: str) -> str:
    return shop("run", *options, "--", "printenv", variable).out.decode().strip()


def _list_all(shop: CommandLine) -> list[str]:
    return shop("list", "--all", "--names").out.decode().split()


def _set_outside(shop: CommandLine, name: str, value: bytes) -> Done:
    """Write an exact name, as the library or an earlier version does."""
    inside, shop.directory = shop.directory, shop.directory.parent
    try:
        return shop("set", name, *SHOP, stdin=value)
    finally:
        shop.directory = inside


def _follow(shop: CommandLine, message: str) -> Done:
    done = shop(*shlex.split(re.findall(r"run `fw (.*?)`", message)[-1]))
    assert done.status == 0, done.err
    return done


@pytest.mark.parametrize(
    ("words", "env"),
    [
        (("STRIPE_KEY", *SHOP), {}),
        (("stripe_key",), {}),
        (("fw://local.shop/STRIPE_KEY",), {}),
        (("STRIPE_KEY",), {"FACTORYWAGER_SERVICE": "local.shop"}),
    ],
)
def test_env_style_snake_case_and_reference_forms_of_a_name_address_the_same_secret(
    shop: CommandLine, words: tuple[str, ...], env: dict[str, str]
) -> None:
    assert shop("set", *words, stdin=b"example-new", env=env).status == 0
    assert (_run(shop), _list_all(shop)) == ("example-new", ["local.shop/stripe-key"])
    assert shop("get", *words, env=env).out == b"example-new\n"
    assert shop("get", *words, "--version", "1", env=env).out == b"example-old\n"
    for line in ("history", "diff", "restore", "rotate --driver generated", "delete"):
        done = shop(*line.split(), *words, env=env)
        assert done.status == 0, (line, done.err)
    assert _list_all(shop) == []


def test_value_set_in_a_profiles_service_is_used_by_run(shop: CommandLine) -> None:
    assert shop("set", "STRIPE_KEY", "--service", "local.shop/live", stdin=b"example-live").status == 0
    assert _list_all(shop) == ["local.shop/stripe-key", "local.shop/live/STRIPE_KEY"]
    assert _run(shop, "STRIPE_KEY", "--profile", "live") == "example-live"
    assert "the profile live" in shop("list").err


@pytest.mark.parametrize("target", [("STRIPE_KEY", *SHOP), ("fw://local.shop/STRIPE_KEY",)])
def test_copy_to_an_env_style_name_overwrites_the_kebab_case_secret_instead_of_duplicating_it(
    shop: CommandLine, target: tuple[str, ...]
) -> None:
    shop("set", "other", stdin=b"example-new")
    assert shop("copy", "other", *target, "--yes").status == 0
    assert (_run(shop), _list_all(shop)) == ("example-new", ["local.shop/other", "local.shop/stripe-key"])


def test_spellings_of_an_undeclared_name_share_one_entry(shop: CommandLine) -> None:
    _set_outside(shop, "HF_TOKEN", b"example-old")
    assert shop("set", "hf-token", stdin=b"example-new").status == 0
    assert shop("get", "HF_TOKEN").out == shop("get", "hf-token").out == b"example-new\n"
    assert len(_list_all(shop)) == 2


def test_set_offers_to_declare_a_variable_as_it_was_typed(shop: CommandLine) -> None:
    done = shop("set", "openai_api_key", stdin=b"example-key")
    assert (shop.directory / "factorywager.toml").read_text() == MANIFEST
    _follow(shop, done.err.replace("Run `", "run `"))
    assert _run(shop, "openai_api_key") == "example-key"
    assert shop("set", "OPENAI_API_KEY", stdin=b"example-new").status == 0
    assert (_run(shop, "openai_api_key"), len(_list_all(shop))) == ("example-new", 2)


def test_two_declared_variables_may_differ_only_in_case(shop: CommandLine) -> None:
    _extend(shop, "[secrets.stripe_key]\n")
    assert shop("delete", "stripe_key", *SHOP).status == 3
    assert "also has" not in shop("set", "stripe_key", stdin=b"example-own").err
    assert (_run(shop), _run(shop, "stripe_key")) == ("example-old", "example-own")


def test_variables_with_the_same_legacy_alias_keep_separate_values(shop: CommandLine) -> None:
    for name in ("DATABASE_PASSWORD", "DB_PASSWORD"):
        shop("set", name, stdin=name.encode())
    assert [_run(shop, name) for name in ("DATABASE_PASSWORD", "DB_PASSWORD")] == ["DATABASE_PASSWORD", "DB_PASSWORD"]
    assert [shop("delete", "DB_PASSWORD").status for _ in range(2)] == [0, 3]


def test_existing_duplicate_spellings_stay_readable_and_cause_a_warning(shop: CommandLine) -> None:
    assert "also has stripe-key" in _set_outside(shop, "STRIPE_KEY", b"example-twin").err
    assert shop("get", "STRIPE_KEY").out == shop("get", "stripe-key", *SHOP).out == b"example-old\n"
    assert shop("get", "STRIPE_KEY", *SHOP).out == b"example-twin\n"
    done = shop("set", "STRIPE_KEY", *SHOP, stdin=b"example-new")
    assert "`fw run` still takes STRIPE_KEY from the vault (local.shop/stripe-key)" in done.err
    _follow(shop, done.err)
    assert (_run(shop), len(_list_all(shop))) == ("example-new", 1)


def test_service_outside_a_project_matches_names_exactly(shop: CommandLine) -> None:
    tool = ("--service", "com.example.tool")
    shop("set", "HF_TOKEN", *tool, stdin=b"example-one")
    assert shop("get", "hf-token", *tool).status == 3
    assert "also has HF_TOKEN" in shop("set", "hf-token", *tool, stdin=b"example-two").err
    assert shop("get", "HF_TOKEN", *tool).out == b"example-one\n"


def test_list_and_audit_show_patterns_match_both_env_style_and_kebab_case_names(shop: CommandLine) -> None:
    assert shop("audit", "on").status == 0
    shop("get", "STRIPE_KEY")
    for pattern in ("STRIPE_KEY", "STRIPE_*", "stripe-key", "stripe_key"):
        assert shop("list", pattern, "--names").out == shop("list", pattern, "--names", *SHOP).out == b"stripe-key\n"
        assert b"local.shop/stripe-key" in shop("audit", "show", pattern).out


def test_delete_with_missing_ok_flag_reports_the_kebab_case_name_of_a_deleted_variable(shop: CommandLine) -> None:
    shop("delete", "STRIPE_KEY")
    assert json.loads(shop("delete", "STRIPE_KEY", "--missing-ok", "--json").out)["name"] == "stripe-key"


def test_jwt_signing_key_is_the_same_entry_for_every_command(shop: CommandLine) -> None:
    assert shop("generate-jwt").status == 0
    first = shop("get", "jwt-signing-key").out
    assert shop("rotate", "jwt-signing-key").status == 0
    assert shop("get", "jwt-signing-key").out not in (first, b"")
    assert shop("restore", "jwt-signing-key").status == 0
    assert shop("get", "jwt-signing-key").out == first
    assert shop("delete", "jwt-signing-key").status == 0
    assert _list_all(shop) == ["local.shop/stripe-key"]


def test_get_prints_the_same_value_that_fw_run_passes_for_file_and_json_field_sources(shop: CommandLine) -> None:
    _extend(
        shop,
        '[sources.local]\nkind = "file"\npath = "local.env"\n[secrets.FIRST]\nchain = ["local", "store"]\n'
        '[secrets.PART]\nname = "login"\nfield = "/password"\n',
    )
    (shop.directory / "local.env").write_text("FIRST=example-file\n")
    assert "`fw run` still takes FIRST from local" in shop("set", "FIRST", stdin=b"example-stored").err
    shop("set", "login", stdin=b'{"password": "example-part"}')
    for variable, value in (("FIRST", "example-file"), ("PART", "example-part")):
        assert shop("get", variable).out.decode().strip() == _run(shop, variable) == value
    assert shop("get", "login").out == b'{"password": "example-part"}\n'
    assert shop("get", "STRIPE_KEY", env={"STRIPE_KEY": "example-exported"}).out == b"example-old\n"


def test_set_warns_if_the_manifest_makes_fw_run_read_the_variable_from_another_source(shop: CommandLine) -> None:
    _extend(shop, '[secrets.FROM_CI]\nchain = ["env"]\n')
    assert "`fw run` does not read local.shop/from-ci" in shop("set", "FROM_CI", stdin=b"example-value").err


def test_doctor_reports_duplicate_spellings_with_a_command_to_remove_one(shop: CommandLine) -> None:
    _set_outside(shop, "STRIPE_KEY", b"example-twin")
    (twins,) = json.loads(shop("doctor", "--json").out)["sections"]["project"]
    assert twins["detail"] == "local.shop has both stripe-key and STRIPE_KEY; `fw run` uses stripe-key"
    _follow(shop, twins["hint"])
    assert (_run(shop), _list_all(shop)) == ("example-old", ["local.shop/stripe-key"])


def test_set_and_delete_warn_of_an_overriding_dotenv_line(command: CommandLine) -> None:
    (command.directory / "package.json").write_text('{"dependencies": {"dotenv": "16.4.5"}}')
    (command.directory / "app.js").write_text('require("dotenv").config()\n')
    (command.directory / ".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4aa\n")
    assert command("import").status == 0
    assert "still" not in command("set", "API_TOKEN", stdin=b"example-new").err
    (command.directory / ".env").write_text("API_TOKEN=Zq81mmTTa0291xx\n")
    assert "API_TOKEN is set in .env:1" in command("set", "API_TOKEN", stdin=b"example-newer").err
    assert "API_TOKEN still has a value in .env" in command("delete", "API_TOKEN").err


def test_list_fails_if_a_source_cannot_be_read(shop: CommandLine) -> None:
    _extend(shop, '[sources.far]\nkind = "no-such-kind"\n[secrets.FAR]\nchain = ["far"]\n')
    done = shop("list")
    assert done.status != 0
    assert b"stripe-key" in done.out
    assert "could not read far" in done.err
    assert shop("list", "--names") == (0, b"stripe-key\n", "")


@pytest.mark.long
def test_commands_find_a_variable_stored_only_in_the_team_file(command: CommandLine) -> None:
    (command.directory / ".git").mkdir()
    (command.directory / ".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4aa\n")
    assert command("team", "init", "alice").status == command("import", "--store", "team").status == 0
    (listed,) = json.loads(command("list", "--json", "--show").out)
    assert (listed["name"], listed["store"], listed["value"]) == ("api-token", "team", "Vx8Rm2Kq9TzLw4aa")
    assert command("rotate", "API_TOKEN", "--driver", "generated").status == 0
    assert command("get", "API_TOKEN").out.decode().strip() == _run(command, "API_TOKEN") != "Vx8Rm2Kq9TzLw4aa"
    assert "add `--store team`" in command("history", "API_TOKEN").err
    _follow(command, command("set", "NEW_TOKEN", stdin=b"example-new").err)
    assert command("get", "NEW_TOKEN", "--store", "team").out == b"example-new\n"
    assert "add `--store team`" in command("delete", "API_TOKEN").err
    assert command("delete", "API_TOKEN", "--store", "team").status == 0
    assert command("get", "API_TOKEN").status == 3


@pytest.mark.long
def test_commands_at_a_monorepo_root_find_the_variables_of_its_apps(command: CommandLine) -> None:
    (command.directory / ".git").mkdir()
    (command.directory / "package.json").write_text('{"workspaces": ["apps/*"]}')
    (app := command.directory / "apps/web").mkdir(parents=True)
    (app / "package.json").write_text("{}")
    (app / ".env").write_text("WEB_TOKEN=Vx8Rm2Kq9TzLw4aa\n")
    assert command("import").status == 0
    assert command("get", "WEB_TOKEN").out == b"Vx8Rm2Kq9TzLw4aa\n"
    assert "apps/web" in command("list").err
    (entry,) = _list_all(command)
    assert command("set", "WEB_TOKEN", "--service", entry.rpartition("/")[0], stdin=b"example-new").status == 0
    assert (_list_all(command), command("get", "WEB_TOKEN").out) == ([entry], b"example-new\n")
    assert "keeps its own value in apps/web" in command("set", "WEB_TOKEN", stdin=b"example-root").err
