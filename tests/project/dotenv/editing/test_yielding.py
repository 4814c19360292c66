"""A contested line yields to a profile, and means what it meant before to every other start."""

import json
import os
import subprocess

import pytest
from dotenv import dotenv_values

from factorywager.errors import ConflictError
from factorywager.project.dotenv.editing import untracked
from factorywager.project.dotenv.syntax.lines import restore_literals
from harness.loaders import require_compose

from ..checkout import PRODUCTION, PYTHON, Checkout, set_committed

OVERRIDE = "python-dotenv-override"
FILES = {".env": "HOST=local\nSAME=1\nONLY=1", ".env.production": "HOST=live\nSAME=1"}
SCRIPT = {"start.sh": "[ -f .env ] || cp .env.example .env\n. ./.env"}
_PUBLISHED = "services:\n  app:\n    env_file: .env\n    ports: ['${PORT}:3000']"
LITERALS = [
    "localhost",
    "",
    "postgres://app@db:5432/shop?sslmode=disable",
    "a,b+c%20=-",
    "café",
    '"two words # and more"',
    "'a&b;(c)*[d]<e>|^'",
    '""',
    "local # the usual one",
]


@pytest.fixture(autouse=True)
def _untracked(monkeypatch: pytest.MonkeyPatch) -> None:
    set_committed(monkeypatch, None)


def start(shop: Checkout, command: str = "./start.sh", **options):
    return shop.deliver(command, **{"profiles": "production", "may_edit": True, **options})


def read_dotenv(shop: Checkout) -> str:
    return (shop.root / ".env").read_text("utf-8")


@pytest.mark.parametrize(
    ("loaders", "files"),
    [(OVERRIDE, {}), ("dotenv-values", {}), ("compose-env-file", {}), ("", SCRIPT), (f"{PYTHON} shell", SCRIPT)],
)
def test_only_a_contested_line_yields_and_the_user_is_told_once(shop: Checkout, loaders: str, files) -> None:
    shop.add(FILES | files, loaders, toml=PRODUCTION)
    first = start(shop)
    first.assert_messages("warning: .env now lets a profile override HOST; without a profile")
    [variable] = first.delivery.carriers
    assert read_dotenv(shop).endswith(f"\nHOST=${{{variable}:-local}}\nSAME=1\nONLY=1\n")

    second = start(shop)
    second.assert_messages()
    assert first.environment[variable] == second.environment[variable] == "live"
    assert start(shop, profiles="").variables == {"HOST": "local", "SAME": "1", "ONLY": "1"}


@pytest.mark.parametrize(
    ("loaders", "files", "options"),
    [
        (OVERRIDE, {}, {"profiles": ""}),
        (OVERRIDE, {}, {"may_edit": False}),
        (OVERRIDE, {}, {"is_saved": True}),
        (OVERRIDE, {}, {"excluded": ["HOST"]}),
        (OVERRIDE, {".env.production": "HOST="}, {}),
        (OVERRIDE, {".env": "HOST=a}b"}, {}),
        (OVERRIDE, {".env": "HOST= # none"}, {}),
        (OVERRIDE, {".env": "HOST=${OTHER}"}, {}),
        (PYTHON, {}, {}),
        ("make", {}, {}),
        (f"{OVERRIDE} dotenv", {}, {}),
        (f"{OVERRIDE} viper-env", {}, {}),
        (OVERRIDE, {"show.sh": "grep HOST .env | cut -d= -f2"}, {}),
        (OVERRIDE, {"check.sh": "grep -q HOST=local .env"}, {}),
        (OVERRIDE, {"bin/dev": "#!/bin/sh\nexport $(xargs < .env)"}, {}),
        (OVERRIDE, {"deploy.sh": "kubectl create configmap app --from-env-file=.env"}, {}),
        (OVERRIDE, {"tool.py": "lines = open('.env').read()"}, {}),
        (OVERRIDE, {"mise.toml": "[env]\n_.file = '.env'"}, {}),
        (OVERRIDE, {"package.json": '{"dependencies": {"dotenv": "17"}}', "a.js": "require('dotenv/config')"}, {}),
        ("", {"start.sh": 'saved=$(export -p); . ./.env; eval "$saved"'}, {}),
        (
            "compose-env-file",
            {".env": "PORT=3000", ".env.production": "PORT=80", "compose.yaml": _PUBLISHED},
            {},
        ),
    ],
)
def test_a_line_stays_unless_it_is_contested_and_nothing_would_misread_it(shop: Checkout, loaders, files, options):
    shop.add(FILES | files, loaders, toml=PRODUCTION)
    before = read_dotenv(shop)
    start(shop, "./app", **options)
    assert read_dotenv(shop) == before


@pytest.mark.parametrize(("script", "yields"), [(". ./.env; . ./.env.local", True), (". ./.env", False)])
def test_the_line_of_an_env_local_that_is_loaded_yields_too(shop: Checkout, script: str, yields: bool) -> None:
    shop.add({**FILES, ".env.local": "HOST=mine", "start.sh": script}, toml=PRODUCTION)
    assert len(start(shop).delivery.carriers) == 1 + yields
    start(shop).assert_messages()


def test_a_line_of_env_local_that_cannot_yield_is_reported(shop: Checkout) -> None:
    shop.add({**FILES, ".env.local": "HOST=~/mine", "start.sh": ". ./.env; . ./.env.local"}, toml=PRODUCTION)
    start(shop)
    start(shop).assert_messages("warning: start.sh takes HOST from .env.local")


def test_a_typed_reader_of_the_text_gets_the_literal(shop: Checkout) -> None:
    shop.add({".env": "HOST=${FW_HOST_0123ABCD:-local}"}, PYTHON)
    start(shop, "grep HOST .env", profiles="").assert_messages("warning: .env has plain values*this command")


@pytest.mark.parametrize(("edited", "literal"), [("~/db", "~/db"), ("a b", '"a b"'), ("a!b", "a!b")])
def test_a_line_whose_value_was_edited_gets_its_literal_back(edited: str, literal: str) -> None:
    assert restore_literals(f"HOST=${{FW_HOST_0123ABCD:-{edited}}}") == f"HOST={literal}"


def test_a_file_that_git_tracks_stays(shop: Checkout, monkeypatch: pytest.MonkeyPatch) -> None:
    set_committed(monkeypatch, b"HOST=local\n")
    shop.add(FILES | SCRIPT, toml=PRODUCTION)
    with pytest.raises(ConflictError, match="would get HOST from"):
        start(shop)
    assert "FW_" not in read_dotenv(shop)


def test_a_dry_run_counts_a_line_that_would_yield_and_writes_nothing(shop: Checkout) -> None:
    shop.add(FILES | SCRIPT, toml=PRODUCTION)
    start(shop, "", may_edit=False, is_dry_run=True, fails_on_left_lines=True).assert_messages()
    assert "FW_" not in read_dotenv(shop)


def test_a_start_that_loses_the_race_sets_the_winner_s_variable(shop: Checkout, monkeypatch) -> None:
    shop.add(FILES | SCRIPT, toml=PRODUCTION)
    lock = untracked.lock_project_files

    def lose(deadline):
        shop.write({".env": "HOST=${FW_HOST_0123ABCD:-local}"})
        return lock(deadline)

    monkeypatch.setattr(untracked, "lock_project_files", lose)
    assert start(shop).environment["FW_HOST_0123ABCD"] == "live"


@pytest.mark.parametrize(
    ("command", "options", "expected"),
    [("./start.sh", {"excluded": ["HOST"]}, None), ("HOST=tunnel ./start.sh", {}, "tunnel")],
)
def test_a_yielding_line_follows_the_caller_s_choice(shop: Checkout, command, options, expected) -> None:
    shop.add({**FILES, **SCRIPT, ".env": "HOST=${FW_HOST_0123ABCD:-local}"}, toml=PRODUCTION)
    assert start(shop, command, **options).environment.get("FW_HOST_0123ABCD") == expected


def test_an_empty_value_of_the_profile_is_not_taken_for_delivered(shop: Checkout) -> None:
    shop.add({**SCRIPT, ".env": "HOST=${FW_HOST_0123ABCD:-local}", ".env.production": "HOST="}, toml=PRODUCTION)
    with pytest.raises(ConflictError, match="would get HOST from"):
        start(shop)


@pytest.mark.parametrize(
    ("loaders", "files", "reader"),
    [
        ("dotenv", {}, "Node's dotenv"),
        (f"{PYTHON} turbo", {}, "Turborepo"),
        (PYTHON, {"start.sh": "export $(cat .env)"}, "start.sh"),
        (PYTHON, {".env": "HOST=${FW_HOST_0123ABCD:-local}\nCOPY=${FW_HOST_0123ABCD:-2}"}, "a copied line"),
    ],
)
def test_any_start_puts_the_literal_back_for_a_reader_that_has_come_since(shop: Checkout, loaders, files, reader):
    shop.add({**FILES, ".env": "HOST=${FW_HOST_0123ABCD:-local}", **files}, loaders, toml=PRODUCTION)
    start(shop, profiles="").assert_messages(f"warning: .env has plain values for HOST* again, because of {reader}")
    assert "\nHOST=local\n" in read_dotenv(shop)


def test_a_start_stops_if_it_cannot_put_the_literal_back(shop: Checkout, monkeypatch: pytest.MonkeyPatch) -> None:
    shop.add({".env": "HOST=${FW_HOST_0123ABCD:-local}"}, "dotenv")

    def fail(*_):
        raise PermissionError

    monkeypatch.setattr(untracked.ManifestChange, "write", fail)
    with pytest.raises(ConflictError, match="would misread the lines of HOST"):
        start(shop, profiles="")


@pytest.mark.external
@pytest.mark.posix("a shell")
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_the_real_loaders_read_a_yielding_line_as_its_literal_or_the_profile_s_value(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, newline: str
) -> None:
    names = [f"V{number}" for number in range(len(LITERALS))]
    wanted = 'it\'s a $HOME & "more" }'
    services = "services:\n  app:\n    image: a\n    env_file: .env"
    shop.add({".env": "", "compose.yaml": services}, OVERRIDE, declare=dict.fromkeys(names, ""), toml=PRODUCTION)
    original = "".join(f"{name}={text}{newline}" for name, text in zip(names, LITERALS, strict=True)).encode()
    (shop.root / ".env").write_bytes(original)
    for name in names:
        shop.store(f"shop/production/{name.lower()}", wanted)

    def read_all(variables):
        environment = {"PATH": os.defpath, **variables}
        config = subprocess.check_output([require_compose(), "config", "--format", "json"], env=environment)
        seen = {"compose": json.loads(config.replace(b"$$", b"$"))["services"]["app"]["environment"]}
        with monkeypatch.context() as patch:
            patch.setattr(os, "environ", environment)
            seen["python"] = dict(dotenv_values(".env"))
        for shell in ("sh", "bash") if newline == "\n" else ():
            output = subprocess.check_output([shell, "-ac", f". ./.env; printenv {' '.join(names)}"], env=environment)
            seen[shell] = dict(zip(names, output.decode().splitlines(), strict=True))
        return seen

    before = read_all({})
    delivered = start(shop, "./app")
    assert len(delivered.delivery.carriers) == len(names)
    assert read_all({}) == read_all(dict.fromkeys(names, "the shell's")) == before
    assert read_all(delivered.environment) == dict.fromkeys(before, dict.fromkeys(names, wanted))
    assert restore_literals((shop.root / ".env").read_bytes().decode()).encode() == original
