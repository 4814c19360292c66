"""`fw protect` takes every entry that a project has for a variable, and names the places that it leaves readable."""

from contextlib import closing

import pytest

from factorywager.stores.vault.store import VaultStore
from harness import protection
from harness.command_line import CommandLine
from harness.terminal import at_terminal

pytestmark = pytest.mark.long

FILES = {
    ".env": "STRIPE_KEY=sk_live_51MadeUpBase2C3d4E5\nAUTH_SECRET=madeUp8d7f6g5h4j3k2l1ZxQ\n",
    ".env.local": "STRIPE_KEY=sk_test_51MadeUpK9x2Lm4Qw7\n",
    ".env.production": "STRIPE_KEY=sk_live_51MadeUpA1b2C3d4E5\n",
    "package.json": '{"dependencies":{"next":"15"}}',
}


def _list_protected(command: CommandLine) -> list[str]:
    secrets = command.fw("protect --json").json()["secrets"]
    return sorted(f"{each['service']}/{each['name']}".partition("/")[2] for each in secrets)


def _import(command: CommandLine, files: dict[str, str], *words: str) -> None:
    for name, text in files.items():
        (command.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (command.directory / name).write_text(text)
    command.fw("import", *words)
    with closing(VaultStore()) as store:
        protection.create_key(store)


def _unprotect(command: CommandLine, *words: str) -> str:
    terminal = at_terminal(command, "protect", "--undo", *words)
    terminal.expect("assphrase")
    terminal.expect(":")
    terminal.type(f"{protection.PASSPHRASE}\n")
    assert terminal.end() == 0, terminal.screen
    return terminal.screen


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    _import(command, FILES, ".env", ".env.local", ".env.production")
    return command


@pytest.mark.parametrize("selection", ["STRIPE_KEY", "stripe-key", pytest.param("--project", marks=pytest.mark.smoke)])
def test_every_entry_of_a_variable_is_protected_and_unprotected(shop: CommandLine, selection: str) -> None:
    assert "Not protected" not in shop.fw("protect", selection).err
    others = ["auth-secret"] * (selection == "--project")
    assert _list_protected(shop) == [*others, "production/stripe-key", "stripe-key", "stripe-key.base"]
    _unprotect(shop, selection)
    assert _list_protected(shop) == []


@pytest.mark.smoke
def test_protect_with_profile_option_protects_only_that_profile_and_lists_unprotected_entries(
    shop: CommandLine,
) -> None:
    for _ in range(2):  # also if it is protected already
        said = shop.fw("protect STRIPE_KEY --profile production").err
        assert said.count("Not protected: STRIPE_KEY in") == 2
    assert _list_protected(shop) == ["production/stripe-key"]
    shop.fw("protect AUTH_SECRET --profile production", status=3)
    shop.fw("protect STRIPE_KEY")
    assert _unprotect(shop, "STRIPE_KEY", "--profile", "production").count("Not changed: STRIPE_KEY in") == 2
    assert _list_protected(shop) == ["stripe-key", "stripe-key.base"]


@pytest.mark.smoke
def test_protect_lists_unprotected_copies_in_the_team_file_a_dotenv_file_and_the_environment(shop: CommandLine) -> None:
    for line in ("team init alice", "allow", "team push AUTH_SECRET"):
        shop.fw(line)
    (shop.directory / ".env.test").write_text("AUTH_SECRET=madeUpForTests5h4j3k2l\n")
    said = shop.fw("protect AUTH_SECRET", env={"AUTH_SECRET": "madeUpByTheCaller3k2l1"}).err
    for place in ("team (team: ", ".env.test", "the environment"):
        assert f"Not protected: AUTH_SECRET in {place}" in said


@pytest.mark.smoke
def test_list_marks_a_protected_secret_that_is_also_in_the_team_file_as_your_copy_only(shop: CommandLine) -> None:
    shop.fw("team init alice")
    shop.fw("team push AUTH_SECRET")
    shop.fw("protect --project")
    rows = {line.split()[0]: line for line in shop.fw("list").text.splitlines()}
    assert rows["auth-secret"].endswith("your copy only") is True
    assert rows["stripe-key"].endswith("yes") is True
    assert shop.fw("get AUTH_SECRET --store team").text.strip() in FILES[".env"]


def test_a_secret_that_only_the_team_file_has_is_not_reported_as_unknown(command: CommandLine) -> None:
    command.fw("team init alice")
    _import(command, {".env": FILES[".env"]}, "--store", "team")
    done = command.fw("protect STRIPE_KEY", status=3)
    assert "it is in team (team: " in done.err


def test_the_apps_of_a_monorepo_are_protected_from_its_root(command: CommandLine) -> None:
    files = {"package.json": '{"workspaces":["apps/*"]}', ".git/HEAD": "ref: refs/heads/main\n"}
    for app in ("api", "web"):
        files |= {f"apps/{app}/package.json": "{}", f"apps/{app}/.env": f"STRIPE_KEY=sk_live_51MadeUp{app}2C3d4E5\n"}
    _import(command, files)
    command.fw("protect STRIPE_KEY")
    assert [name.rpartition("/")[2] for name in _list_protected(command)] == ["stripe-key"] * 2
