"""Which variables a target gets, and with which values. `fw push` runs in this process, against a host in memory."""

from pathlib import Path

import pytest

from factorywager.addons.push import values
from factorywager.addons.push.hosts import HOSTS
from factorywager.errors import AccessDeniedError, SecretReleasedError
from factorywager.model import Secret

from .memory_host import DEVELOPMENT, DOTENV, MemoryHost, MemoryProject, answer


@pytest.fixture
def shop(tmp_path, monkeypatch):
    return MemoryProject(tmp_path, monkeypatch)


def test_withheld_secrets_and_the_hosts_token_require_the_only_option(shop):
    shop.declare("""
        KEY = {}
        HOST_TOKEN = { name = "token" }
        ADMIN = { deliver = "get" }
        ROOT = { deliver = "never" }
        PORT = { secret = false, default = "80" }
    """)
    shop.store(key="k", token="t", admin="a", root="r")
    assert shop.push() == {"KEY": "add", "HOST_TOKEN": "token", "ADMIN": "withheld", "ROOT": "withheld"}
    assert [name for name, detail in shop.details.items() if f"--only {name}" in detail] == ["HOST_TOKEN", "ADMIN"]
    assert shop.host == {"KEY": "k"}
    assert shop.push("--only ADMIN --only HOST_TOKEN") == {"ADMIN": "add", "HOST_TOKEN": "add"}
    shop.store(admin="a2")
    assert shop.push() == {"KEY": "unchanged", "HOST_TOKEN": "unchanged", "ADMIN": "update", "ROOT": "withheld"}
    assert shop.host == {"KEY": "k", "HOST_TOKEN": "t", "ADMIN": "a2"}


@pytest.mark.parametrize(
    ("host", "names"),
    [
        (HOSTS["github"], "GH_TOKEN GH_ENTERPRISE_TOKEN"),
        (HOSTS["vercel"], "VERCEL_TOKEN"),
        (HOSTS["cloudflare"], "CLOUDFLARE_API_TOKEN CLOUDFLARE_API_KEY"),
        (HOSTS["fly"], "FLY_API_TOKEN FLY_ACCESS_TOKEN"),
    ],
)
def test_push_skips_the_variables_that_hold_the_hosts_own_login_token(shop, monkeypatch, host, names):
    monkeypatch.setattr(MemoryHost, "tokens", host.tokens)
    shop.declare("".join(f'{name} = {{ name = "token" }}\n' for name in names.split()))
    shop.store(token="t")
    assert shop.push() == dict.fromkeys(names.split(), "token")


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("--only ROOT", "fw project explain ROOT"),
        ("--only PORT", "fw project explain PORT"),
        ("--only OTHER --scope web", "fw project explain OTHER"),
        ("--only KEY --only KYE", "not declared"),
    ],
)
def test_a_name_that_may_not_be_pushed_stops_the_push(shop, line, message):
    shop.declare('KEY = {}\nOTHER = {}\nROOT = { deliver = "never" }', f'{DOTENV}[scopes]\nweb = ["KEY"]\n')
    Path(".env.production").write_text("PORT=80\n")
    shop.store(key="k", other="o", root="r")
    shop.push(line, status=2)
    assert message in shop.messages
    assert shop.host == {}


def test_a_secret_that_is_withheld_later_is_no_longer_updated(shop):
    shop.declare("KEY = {}\nOTHER = {}")
    shop.store(key="k", other="o")
    shop.push("--only KEY")
    shop.declare('KEY = { deliver = "never" }\nOTHER = {}')
    shop.store(key="k2")
    assert shop.push("--only KEY --force", status=22) == {"KEY": "removed"}
    assert "removed here (delete it with --prune)" in shop.details["KEY"]
    assert shop.host == {"KEY": "k"}


def test_push_with_scope_option_neither_adds_nor_updates_secrets_outside_the_scope(shop):
    shop.declare("KEY = {}\nOLD = {}\nOTHER = {}", '[scopes]\nweb = ["KEY"]\n')
    shop.store(key="k", old="o", other="o")
    shop.push("--only OLD")
    shop.store(old="o2")
    assert shop.push("--scope web", status=22) == {"KEY": "add", "OLD": "removed"}
    assert "outside the scope web" in shop.details["OLD"]
    assert shop.host == {"KEY": "k", "OLD": "o"}


def test_an_invalid_value_stops_the_push_before_any_write(shop):
    shop.declare('KEY = {}\nCOUNT = { type = "int" }')
    shop.store(key="k", count="many")
    shop.push(status=14)
    assert "COUNT" in shop.messages
    assert shop.host == {}


def test_a_source_that_fails_stops_the_push_before_any_write(shop):
    shop.declare('KEY = {}\nOTHER = { chain = ["tool"] }', '[sources.tool]\nkind = "command"\ncommand = ["false"]\n')
    shop.store(key="k")
    shop.push(status=AccessDeniedError.exit_status)  # the manifest has not been allowed to run it
    assert shop.host == {}


def test_the_cli_gets_the_projects_token_unless_the_shell_has_one(shop, monkeypatch):
    shop.declare('KEY = {}\nHOST_TOKEN = { name = "token", deliver = "get" }')
    shop.store(key="k", token="t")
    shop.push()
    assert shop.tokens == {"HOST_TOKEN": "t"}
    assert "Using the project's HOST_TOKEN" in shop.messages
    monkeypatch.setenv("HOST_TOKEN", "mine")
    shop.push()
    assert shop.tokens == {}
    assert "Using" not in shop.messages


def test_hosts_cli_gets_the_login_token_from_an_edited_dotenv_line_instead_of_the_store(shop):
    shop.declare('HOST_TOKEN = { name = "token" }', DOTENV)
    Path(".env.production").write_text("HOST_TOKEN=edited\n")
    shop.store(token="stored")
    shop.push()
    assert shop.tokens == {"HOST_TOKEN": "edited"}


@pytest.mark.parametrize(("keys", "status"), [('deliver = "never"', 0), ('type = "int"', 14)])
def test_a_withheld_or_invalid_token_does_not_reach_the_cli(shop, keys, status):
    shop.declare(f'KEY = {{}}\nHOST_TOKEN = {{ name = "token", {keys} }}')
    shop.store(key="k", token="t")
    shop.push(status=status)
    assert shop.tokens == {}


def test_shell_overrides_only_an_inherited_value_selected_with_only(shop, monkeypatch):
    shop.declare('KEY = { chain = ["env", "store"] }\nOWN = { chain = ["env", "store"] }')
    shop.store(own="o")
    shop.store(DEVELOPMENT, key="development")
    monkeypatch.setenv("KEY", "shell")
    monkeypatch.setenv("OWN", "shell")
    assert shop.push() == {"KEY": "inherited", "OWN": "add"}
    assert "ignores" not in shop.messages
    shop.push("--only KEY --only OWN")
    assert "ignores OWN in your shell" in shop.messages
    assert "ignores KEY" not in shop.messages
    assert shop.push() == {"KEY": "unchanged", "OWN": "unchanged"}
    assert shop.host == {"KEY": "shell", "OWN": "o"}


def test_push_asks_for_the_passphrase_once_and_only_for_protected_secrets_that_it_sends(shop):
    shop.declare('KEY = {}\nPART = {}\nURL = { compose = "app:${PART}" }\nHOST_TOKEN = { name = "token" }\nPLAIN = {}')
    shop.store(plain="p", token="t")
    shop.protect(key="k", part="p")
    assert shop.push("--dry-run")["URL"] == "add"
    assert shop.prompts == []
    shop.push("--only URL --only KEY")
    assert shop.push()["PLAIN"] == "add"
    assert shop.prompts == [["key", "part"], ["key", "part"]]
    assert shop.host == {"KEY": "k", "PART": "p", "URL": "app:p", "PLAIN": "p"}


def test_push_unlocks_a_protected_host_token_and_the_secrets_with_one_prompt(shop):
    shop.declare('KEY = {}\nHOST_TOKEN = { name = "token" }')
    shop.protect(key="k", token="t")
    shop.push()
    assert (shop.prompts, shop.tokens, shop.host) == ([["key", "token"]], {"HOST_TOKEN": "t"}, {"KEY": "k"})


def test_a_protected_value_is_validated_once_it_is_unlocked(shop):
    shop.declare('COUNT = { type = "int" }')
    shop.protect(count="many")
    shop.push(status=14)
    assert shop.host == {}


def test_push_fails_if_a_protected_secret_is_deleted_before_the_passphrase_prompt(shop, monkeypatch):
    shop.declare("PLAIN = {}\nKEY = {}")
    shop.store(plain="p")
    shop.protect(key="k")
    monkeypatch.setattr(values.TargetValues, "read_tokens", lambda _: shop.delete("key"))
    shop.push(status=12)
    assert "KEY was deleted" in shop.messages
    assert shop.host == {}


def test_secret_changed_during_a_push_is_sent_only_by_the_next_push(shop, monkeypatch):
    shop.declare("KEY = {}")
    shop.store(key="planned")
    monkeypatch.setattr(values.TargetValues, "read_tokens", lambda _: shop.store(key="changed"))
    shop.push()
    assert shop.host == {"KEY": "planned"}
    assert (shop.push(), shop.host) == ({"KEY": "update"}, {"KEY": "changed"})


def test_the_values_are_wiped_after_the_push(shop, monkeypatch):
    variables = {}
    shop.declare("KEY = {}")
    shop.store(key="k")
    monkeypatch.setattr(values, "find_older_variables", lambda _, read, *__: answer(variables.update(read) or {}))
    shop.push()
    with pytest.raises(SecretReleasedError):
        variables["KEY"].outcome.value.reveal()


def test_push_skips_an_outdated_local_value_even_if_it_is_passphrase_protected(shop, monkeypatch):
    def find_older_variables(resolver, variables, expected, purpose):
        replaced = [name for name, local in variables.items() if local.outcome.value == Secret("replaced")]
        return answer(dict.fromkeys([*replaced, *{"BRANCH", "NAMED"}.intersection(expected)], "merge main"))

    shop.declare("BRANCH = {}")
    shop.store(branch="b", plain="replaced")
    shop.protect(key="replaced")
    shop.push()
    shop.declare("KEY = {}\nPLAIN = {}")
    monkeypatch.setattr(values, "find_older_variables", find_older_variables)
    assert shop.push("--prune", status=22) == {"KEY": "older", "PLAIN": "older", "BRANCH": "older"}
    shop.declare("NAMED = {}")
    assert shop.push("--only NAMED", status=22) == {"NAMED": "older"}
    assert shop.host == {"BRANCH": "b"}


def test_push_neither_updates_nor_prunes_a_variable_whose_dotenv_file_is_missing(shop, monkeypatch):
    shop.declare("KEY = {}", DOTENV)
    Path(".env").write_text("DB_HOST=localhost\nURL=app:${KEY}@${DB_HOST}${SUFFIX}\n")
    Path(".env.production").write_text("DB_HOST=db.example\nSUFFIX=\n")
    shop.store(key="k")
    assert shop.push() == {"KEY": "add", "URL": "add"}
    assert "SUFFIX is empty in .env.production:2" in shop.details["URL"]
    Path(".env").unlink()
    assert shop.push("--prune --force", status=22) == {"KEY": "unchanged", "URL": "missing"}
    assert ".env is missing" in shop.details["URL"]
    monkeypatch.setattr(values, "find_older_variables", lambda *_: answer({"URL": "merge main"}))
    assert (shop.push(status=22)["URL"], shop.details["URL"]) == ("older", "merge main")
    assert shop.host == {"KEY": "k", "URL": "app:k@db.example"}
    monkeypatch.setattr(values, "find_older_variables", lambda *_: answer({}))
    assert shop.push("--only URL --force --prune") == {"URL": "delete"}


def test_plan_explains_why_a_secret_has_no_value_to_send(shop):
    shop.declare("KEY = {}\nEDITED = {}\nUNSET = {}", f'{DOTENV}[scopes]\nweb = ["KEY"]\n')
    Path(".env.production").write_text("EDITED=made-up-4f7d2b9c\n# OTHER=fw://local.shop/production/other\n")
    shop.store(key="k")
    assert shop.push(status=22) == {"KEY": "add", "EDITED": "dotenv", "UNSET": "missing", "OTHER": "dotenv"}
    assert "in plaintext in .env.production:1" in shop.details["EDITED"]
    assert "has no value" in shop.details["UNSET"]
    assert "does not declare it" in shop.details["OTHER"]
    assert shop.push("--scope web") == {"KEY": "unchanged"}
