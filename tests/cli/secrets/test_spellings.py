"""In a project's services, `STRIPE_KEY` and `stripe-key` are one secret for every command, and `run` follows it."""

import re
import shlex

import pytest

from harness.command_line import CommandLine
from harness.runner import Result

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
    command.fw("set STRIPE_KEY", stdin="example-old")
    return command


def _extend(shop: CommandLine, text: str) -> None:
    (shop.directory / "factorywager.toml").write_text(MANIFEST + text)


def _read_variable(shop: CommandLine, variable: str = "STRIPE_KEY", *options: str) -> str:
    return shop.fw("run", *options, "--", "printenv", variable).text.strip()


def _list_all(shop: CommandLine) -> list[str]:
    return shop.fw("list --all --names").text.split()


def _set_outside(shop: CommandLine, name: str, value: bytes) -> Result:
    """Write an exact name, as the library or an earlier version does."""
    inside, shop.directory = shop.directory, shop.directory.parent
    try:
        return shop.fw("set", name, *SHOP, stdin=value)
    finally:
        shop.directory = inside


def _follow(shop: CommandLine, message: str) -> Result:
    return shop.fw(*shlex.split(re.findall(r"run `fw (.*?)`", message)[-1]))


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
    shop.fw("set", *words, stdin="example-new", env=env)
    assert (_read_variable(shop), _list_all(shop)) == ("example-new", ["local.shop/stripe-key"])
    assert shop.fw("get", *words, env=env).out == b"example-new\n"
    assert shop.fw("get", *words, "--version", "1", env=env).out == b"example-old\n"
    for line in ("history", "diff", "restore", "rotate --driver generated", "delete"):
        shop.fw(line, *words, env=env)
    assert _list_all(shop) == []


def test_value_set_in_a_profiles_service_is_used_by_run(shop: CommandLine) -> None:
    shop.fw("set STRIPE_KEY --service local.shop/live", stdin="example-live")
    assert _list_all(shop) == ["local.shop/stripe-key", "local.shop/live/STRIPE_KEY"]
    assert _read_variable(shop, "STRIPE_KEY", "--profile", "live") == "example-live"
    assert "the profile live" in shop.fw("list").err


@pytest.mark.parametrize("target", [("STRIPE_KEY", *SHOP), ("fw://local.shop/STRIPE_KEY",)])
def test_copy_to_an_env_style_name_overwrites_the_kebab_case_secret_instead_of_duplicating_it(
    shop: CommandLine, target: tuple[str, ...]
) -> None:
    shop.fw("set other", stdin="example-new")
    shop.fw("copy other", *target, "--yes")
    assert (_read_variable(shop), _list_all(shop)) == ("example-new", ["local.shop/other", "local.shop/stripe-key"])


def test_spellings_of_an_undeclared_name_share_one_entry(shop: CommandLine) -> None:
    _set_outside(shop, "HF_TOKEN", b"example-old")
    shop.fw("set hf-token", stdin="example-new")
    assert shop.fw("get HF_TOKEN").out == shop.fw("get hf-token").out == b"example-new\n"
    assert len(_list_all(shop)) == 2


def test_set_offers_to_declare_a_variable_as_it_was_typed(shop: CommandLine) -> None:
    done = shop.fw("set openai_api_key", stdin="example-key")
    assert (shop.directory / "factorywager.toml").read_text() == MANIFEST
    _follow(shop, done.err.replace("Run `", "run `"))
    assert _read_variable(shop, "openai_api_key") == "example-key"
    shop.fw("set OPENAI_API_KEY", stdin="example-new")
    assert (_read_variable(shop, "openai_api_key"), len(_list_all(shop))) == ("example-new", 2)


def test_two_declared_variables_may_differ_only_in_case(shop: CommandLine) -> None:
    _extend(shop, "[secrets.stripe_key]\n")
    shop.fw("delete stripe_key", *SHOP, status=3)
    assert "also has" not in shop.fw("set stripe_key", stdin="example-own").err
    assert (_read_variable(shop), _read_variable(shop, "stripe_key")) == ("example-old", "example-own")


def test_variables_with_the_same_legacy_alias_keep_separate_values(shop: CommandLine) -> None:
    for name in ("DATABASE_PASSWORD", "DB_PASSWORD"):
        shop.fw("set", name, stdin=name)
    assert [_read_variable(shop, name) for name in ("DATABASE_PASSWORD", "DB_PASSWORD")] == [
        "DATABASE_PASSWORD",
        "DB_PASSWORD",
    ]
    shop.fw("delete DB_PASSWORD")
    shop.fw("delete DB_PASSWORD", status=3)


def test_existing_duplicate_spellings_stay_readable_and_cause_a_warning(shop: CommandLine) -> None:
    assert "also has stripe-key" in _set_outside(shop, "STRIPE_KEY", b"example-other").err
    assert shop.fw("get STRIPE_KEY").out == shop.fw("get stripe-key", *SHOP).out == b"example-old\n"
    assert shop.fw("get STRIPE_KEY", *SHOP).out == b"example-other\n"
    done = shop.fw("set STRIPE_KEY", *SHOP, stdin="example-new")
    assert "`fw run` still takes STRIPE_KEY from the vault (local.shop/stripe-key)" in done.err
    _follow(shop, done.err)
    assert (_read_variable(shop), len(_list_all(shop))) == ("example-new", 1)


def test_service_outside_a_project_matches_names_exactly(shop: CommandLine) -> None:
    tool = ("--service", "com.example.tool")
    shop.fw("set HF_TOKEN", *tool, stdin="example-one")
    shop.fw("get hf-token", *tool, status=3)
    assert "also has HF_TOKEN" in shop.fw("set hf-token", *tool, stdin="example-two").err
    assert shop.fw("get HF_TOKEN", *tool).out == b"example-one\n"


def test_list_and_audit_show_patterns_match_both_env_style_and_kebab_case_names(shop: CommandLine) -> None:
    shop.fw("audit on")
    shop.fw("get STRIPE_KEY")
    for pattern in ("STRIPE_KEY", "STRIPE_*", "stripe-key", "stripe_key"):
        assert (
            shop.fw("list", pattern, "--names").out == shop.fw("list", pattern, "--names", *SHOP).out == b"stripe-key\n"
        )
        assert b"local.shop/stripe-key" in shop.fw("audit show", pattern).out


def test_delete_with_missing_ok_flag_reports_the_kebab_case_name_of_a_deleted_variable(shop: CommandLine) -> None:
    shop.fw("delete STRIPE_KEY")
    assert shop.fw("delete STRIPE_KEY --missing-ok --json").json()["name"] == "stripe-key"


def test_jwt_signing_key_is_the_same_entry_for_every_command(shop: CommandLine) -> None:
    shop.fw("generate-jwt")
    first = shop.fw("get jwt-signing-key").out
    shop.fw("rotate jwt-signing-key")
    assert shop.fw("get jwt-signing-key").out not in (first, b"")
    shop.fw("restore jwt-signing-key")
    assert shop.fw("get jwt-signing-key").out == first
    shop.fw("delete jwt-signing-key")
    assert _list_all(shop) == ["local.shop/stripe-key"]


def test_get_prints_the_same_value_that_fw_run_passes_for_file_and_json_field_sources(shop: CommandLine) -> None:
    _extend(
        shop,
        '[sources.local]\nkind = "file"\npath = "local.env"\n[secrets.FIRST]\nchain = ["local", "store"]\n'
        '[secrets.PART]\nname = "login"\nfield = "/password"\n',
    )
    (shop.directory / "local.env").write_text("FIRST=example-file\n")
    assert "`fw run` still takes FIRST from local" in shop.fw("set FIRST", stdin="example-stored").err
    shop.fw("set login", stdin=b'{"password": "example-part"}')
    for variable, value in (("FIRST", "example-file"), ("PART", "example-part")):
        assert shop.fw("get", variable).text.strip() == _read_variable(shop, variable) == value
    assert shop.fw("get login").out == b'{"password": "example-part"}\n'
    assert shop.fw("get STRIPE_KEY", env={"STRIPE_KEY": "example-exported"}).out == b"example-old\n"


def test_set_warns_if_the_manifest_makes_fw_run_read_the_variable_from_another_source(shop: CommandLine) -> None:
    _extend(shop, '[secrets.FROM_CI]\nchain = ["env"]\n')
    assert "`fw run` does not read local.shop/from-ci" in shop.fw("set FROM_CI", stdin="example-value").err


def test_doctor_reports_duplicate_spellings_with_a_command_to_remove_one(shop: CommandLine) -> None:
    _set_outside(shop, "STRIPE_KEY", b"example-other")
    (finding,) = shop.fw("doctor --json").json()["sections"]["project"]
    assert finding["detail"] == "local.shop has both stripe-key and STRIPE_KEY; `fw run` uses stripe-key"
    _follow(shop, finding["hint"])
    assert (_read_variable(shop), _list_all(shop)) == ("example-old", ["local.shop/stripe-key"])


def test_set_and_delete_warn_of_an_overriding_dotenv_line(command: CommandLine) -> None:
    (command.directory / "package.json").write_text('{"dependencies": {"dotenv": "16.4.5"}}')
    (command.directory / "app.js").write_text('require("dotenv").config()\n')
    (command.directory / ".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4aa\n")
    command.fw("import")
    assert "still" not in command.fw("set API_TOKEN", stdin="example-new").err
    (command.directory / ".env").write_text("API_TOKEN=Zq81mmTTa0291xx\n")
    assert "API_TOKEN is set in .env:1" in command.fw("set API_TOKEN", stdin="example-newer").err
    assert "API_TOKEN still has a value in .env" in command.fw("delete API_TOKEN").err


def test_list_fails_if_a_source_cannot_be_read(shop: CommandLine) -> None:
    _extend(shop, '[sources.far]\nkind = "no-such-kind"\n[secrets.FAR]\nchain = ["far"]\n')
    done = shop.fw("list", status=2)
    assert b"stripe-key" in done.out
    assert "could not read far" in done.err
    names = shop.fw("list --names")
    assert names.out == b"stripe-key\n"
    assert names.err == ""


@pytest.mark.long
def test_commands_find_a_variable_stored_only_in_the_team_file(command: CommandLine) -> None:
    (command.directory / ".git").mkdir()
    (command.directory / ".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4aa\n")
    command.fw("team init alice")
    command.fw("import --store team")
    (listed,) = command.fw("list --json --show").json()
    assert (listed["name"], listed["store"], listed["value"]) == ("api-token", "team", "Vx8Rm2Kq9TzLw4aa")
    command.fw("rotate API_TOKEN --driver generated")
    assert command.fw("get API_TOKEN").text.strip() == _read_variable(command, "API_TOKEN") != "Vx8Rm2Kq9TzLw4aa"
    assert "only the team file has it" in command.fw("history API_TOKEN", status=3).err
    _follow(command, command.fw("set NEW_TOKEN", stdin="example-new").err)
    assert command.fw("get NEW_TOKEN --store team").out == b"example-new\n"
    assert "add `--store team`" in command.fw("delete API_TOKEN", status=3).err
    command.fw("delete API_TOKEN --store team")
    command.fw("get API_TOKEN", status=3)


@pytest.mark.long
def test_commands_at_a_monorepo_root_find_the_variables_of_its_apps(command: CommandLine) -> None:
    (command.directory / ".git").mkdir()
    (command.directory / "package.json").write_text('{"workspaces": ["apps/*"]}')
    (app := command.directory / "apps/web").mkdir(parents=True)
    (app / "package.json").write_text("{}")
    (app / ".env").write_text("WEB_TOKEN=Vx8Rm2Kq9TzLw4aa\n")
    command.fw("import")
    assert command.fw("get WEB_TOKEN").out == b"Vx8Rm2Kq9TzLw4aa\n"
    assert "apps/web" in command.fw("list").text
    (entry,) = _list_all(command)
    command.fw("set WEB_TOKEN --service", entry.rpartition("/")[0], stdin="example-new")
    assert (_list_all(command), command.fw("get WEB_TOKEN").out) == ([entry], b"example-new\n")
    assert "is declared separately in apps/web" in command.fw("set WEB_TOKEN", stdin="example-root").err
