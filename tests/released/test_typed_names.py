"""What a command stores is found under the typed name by the library, by a reference and by real Bun."""

import re
import shlex

import pytest

from factorywager.blocking import Secrets
from harness.bun import Bun
from harness.command_line import CommandLine
from released.documented.plan import MANIFEST

SERVICE = "local.shop"
SHOP = ("--service", SERVICE)

# Each name, with a command that creates it. `source` is there before.
CREATING = {
    "oauth_token": "set {}",
    "webhookSecret": "set {}",
    "HF_TOKEN": f"set {{}} --service {SERVICE}",
    "API_TOKEN": f"set {{}} --service {SERVICE}",
    "SENTRY_DSN": f"set fw://{SERVICE}/{{}}",
    "session_key": "set {} --generate",
    "edited_key": "secret edit {} --allow-disk",
    "copiedKey": "secret copy source {}",
    "COPIED_TOKEN": f"secret copy source {{}} --to-service {SERVICE}",
    "moved_key": "secret move source {}",
}


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(f"{MANIFEST}[secrets.API_TOKEN]\nrequired = false\n")
    return command


def _list_names(shop: CommandLine) -> list[str]:
    return shop.fw("list --names").text.split()


@pytest.mark.long
@pytest.mark.smoke
def test_every_reader_finds_a_new_secret_by_its_typed_name(keyring, shop: CommandLine) -> None:
    daemon = keyring.start()
    shop.env |= {**daemon.bus.env, "FACTORYWAGER_STORE": "secret-service"}
    shop.env["EDITOR"] = """sh -c 'printf example-edited > "$0"'"""
    shop.fw("set source", stdin="example-source")
    for name, line in CREATING.items():
        shop.fw(line.format(name), stdin=f"example-{name}")
    stored = {row["name"]: row["value"] for row in shop.fw("list --json --show").json()}
    assert stored.keys() == CREATING.keys()
    values = [stored[name] for name in CREATING]

    with Secrets("secret-service") as secrets:
        assert [secrets.get(SERVICE, name) for name in CREATING] == values
    references = {f"X_{name}": f"fw://{SERVICE}/{name}" for name in CREATING}
    assert shop.fw("run -- printenv", *references, env=references).text.split() == values
    calls = [{"verb": "get", "args": [{"service": SERVICE, "name": name}]} for name in CREATING]
    assert Bun(daemon.bus.env).run(calls) == [{"value": value} for value in values]
    assert shop.fw("run -- printenv API_TOKEN").out == b"example-API_TOKEN\n"


@pytest.mark.parametrize(
    ("typed", "stored", "options"),
    [("oauth_token", "oauth-token", ()), ("oauthToken", "oauthtoken", SHOP), ("HF_TOKEN", "hf-token", SHOP)],
)
def test_the_spelling_of_1_5_0_stays_the_only_entry(
    shop: CommandLine, typed: str, stored: str, options: tuple[str, ...]
) -> None:
    shop.fw("set", stored, stdin="example-old")
    assert shop.fw("get", typed, *options).out == b"example-old\n"
    shop.fw("set", typed, *options, stdin="example-new")
    assert (_list_names(shop), shop.fw("get", stored).out) == ([stored], b"example-new\n")
    shop.fw("delete", typed, *options)
    assert _list_names(shop) == []


def test_set_names_the_command_that_restores_the_typed_name(shop: CommandLine) -> None:
    shop.fw("set oauth-token", stdin="example-old")
    warning = shop.fw("set oauth_token", stdin="example-new").err
    shop.fw(*shlex.split(re.findall(r"to rename it, run `fw (.*?)`", warning)[0]))
    assert _list_names(shop) == ["oauth_token"]
    assert shop.fw("get oauth_token --version 1").out == b"example-old\n"


def test_set_says_under_which_name_a_declared_variable_is_stored(shop: CommandLine) -> None:
    assert "stored name" not in shop.fw("set API_TOKEN", stdin="example-old").err
    assert "by its stored name, api-token" in shop.fw("set API_TOKEN", *SHOP, stdin="example-new").err
    assert _list_names(shop) == ["api-token"]
