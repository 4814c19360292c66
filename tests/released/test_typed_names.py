"""What a command stores is found under the typed name by the library, by a reference and by real Bun."""

from __future__ import annotations

import json
import re
import shlex

import pytest

from factorywager.blocking import Secrets
from harness.bun import Bun
from harness.command_line import CommandLine
from released.sessions import MANIFEST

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
    return shop("list", "--names").out.decode().split()


@pytest.mark.long
@pytest.mark.smoke
def test_every_reader_finds_a_new_secret_by_its_typed_name(keyring, shop: CommandLine) -> None:
    daemon = keyring.start()
    shop.env |= {**daemon.bus.env, "FACTORYWAGER_STORE": "secret-service"}
    shop.env["EDITOR"] = """sh -c 'printf example-edited > "$0"'"""
    assert shop("set", "source", stdin=b"example-source").status == 0
    for name, line in CREATING.items():
        done = shop(*line.format(name).split(), stdin=f"example-{name}".encode())
        assert done.status == 0, done.err
    stored = {row["name"]: row["value"] for row in json.loads(shop("list", "--json", "--show").out)}
    assert stored.keys() == CREATING.keys()
    values = [stored[name] for name in CREATING]

    with Secrets("secret-service") as secrets:
        assert [secrets.get(SERVICE, name) for name in CREATING] == values
    references = {f"X_{name}": f"fw://{SERVICE}/{name}" for name in CREATING}
    assert shop("run", "--", "printenv", *references, env=references).out.decode().split() == values
    calls = [{"verb": "get", "args": [{"service": SERVICE, "name": name}]} for name in CREATING]
    assert Bun(daemon.bus.env).run(calls) == [{"value": value} for value in values]
    assert shop("run", "--", "printenv", "API_TOKEN").out == b"example-API_TOKEN\n"


@pytest.mark.parametrize(
    ("typed", "stored", "options"),
    [("oauth_token", "oauth-token", ()), ("oauthToken", "oauthtoken", SHOP), ("HF_TOKEN", "hf-token", SHOP)],
)
def test_the_spelling_of_1_5_0_stays_the_only_entry(
    shop: CommandLine, typed: str, stored: str, options: tuple[str, ...]
) -> None:
    shop("set", stored, stdin=b"example-old")
    assert shop("get", typed, *options).out == b"example-old\n"
    assert shop("set", typed, *options, stdin=b"example-new").status == 0
    assert (_list_names(shop), shop("get", stored).out) == ([stored], b"example-new\n")
    assert shop("delete", typed, *options).status == 0
    assert _list_names(shop) == []


def test_set_names_the_command_that_restores_the_typed_name(shop: CommandLine) -> None:
    shop("set", "oauth-token", stdin=b"example-old")
    warning = shop("set", "oauth_token", stdin=b"example-new").err
    assert shop(*shlex.split(re.findall(r"to rename it, run `fw (.*?)`", warning)[0])).status == 0
    assert _list_names(shop) == ["oauth_token"]
    assert shop("get", "oauth_token", "--version", "1").out == b"example-old\n"


def test_set_says_under_which_name_a_declared_variable_is_stored(shop: CommandLine) -> None:
    assert "stored name" not in shop("set", "API_TOKEN", stdin=b"example-old").err
    assert "by its stored name, api-token" in shop("set", "API_TOKEN", *SHOP, stdin=b"example-new").err
    assert _list_names(shop) == ["api-token"]
