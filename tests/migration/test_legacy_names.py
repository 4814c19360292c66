"""Entries that version 1.3.8 named otherwise: `migrate` goes on with them, and they are found under either name.

That version called the entry of DATABASE_PASSWORD ``db-password`` in every service.
"""

import pytest

from factorywager.blocking import HybridConfig, Secrets
from factorywager.errors import NotFoundError
from factorywager.model import Ref
from factorywager.model.standard_names import NAME_OF_VARIABLE, SERVICE, name_for_variable
from factorywager.project.legacy_names import get_alternate_ref, get_legacy_name
from harness.command_line import CommandLine

OWN = "com.example.shop"
DATABASE = {"HOST": "h", "PORT": "5432", "USER": "u", "PASSWORD": "first-password", "NAME": "d"}


def write(command: CommandLine, **changes: str) -> None:
    values = {**DATABASE, **changes}
    (command.directory / ".env").write_text("".join(f"DATABASE_{name}={value}\n" for name, value in values.items()))


@pytest.fixture
def earlier(command: CommandLine) -> CommandLine:
    """A service as that version's `migrate` has left it."""
    for name, value in DATABASE.items():
        command.fw("set", get_legacy_name(f"DATABASE_{name}"), "--service", OWN, stdin=value)
    return command


def test_migrate_exits_with_12_if_the_legacy_entry_name_holds_a_different_value(earlier: CommandLine) -> None:
    """It became a second entry, and `get-db` went on with the first."""
    write(earlier, PASSWORD="second-password")
    done = earlier.fw("migrate --service", OWN, status=12)
    assert "a different value is already stored for db-password" in done.err
    earlier.fw("migrate --force --service", OWN)
    assert earlier.fw("get-db --url --service", OWN).out == b"postgresql://u:second-password@h:5432/d\n"
    assert b"database-" not in earlier.fw("list --names --service", OWN).out


def test_get_db_uses_the_newer_entry_if_both_the_legacy_and_the_current_name_exist(earlier: CommandLine) -> None:
    """As 1.4.0.dev0 left them, which made the second."""
    earlier.fw("set database-password --service", OWN, stdin="second-password")
    with Secrets("vault", service=OWN) as secrets:
        for password in ("second-password", "third-password"):
            url = f"postgresql://u:{password}@h:5432/d"
            assert earlier.fw("get-db --url --service", OWN).text == f"{url}\n"
            assert HybridConfig(secrets).get_database_url() == url
            secrets.set("db-password", "third-password")
    write(earlier, PASSWORD="third-password")
    assert b'"name": "db-password"' in earlier.fw("migrate --json --service", OWN).out


@pytest.mark.parametrize("names", [("db-password", "database-password"), ("database-password", "db-password")])
def test_get_and_hybrid_config_fall_back_between_legacy_and_current_entry_names(
    command: CommandLine, monkeypatch: pytest.MonkeyPatch, names: tuple[str, str]
) -> None:
    there, asked = names
    command.fw("get", asked, "--service", OWN, status=3)
    command.fw("set", there, "--service", OWN, stdin="made-up")
    done = command.fw("get", asked, "--service", OWN)
    assert done.out == b"made-up\n"
    assert done.err.startswith(f"warning: {OWN}/{asked} not found")
    with Secrets("vault", service=OWN) as secrets:
        assert HybridConfig(secrets).resolve(asked) == "made-up"
        if asked == "db-password":  # version 1.3.8 looked into the store first, and then into this variable
            monkeypatch.setenv("DATABASE_PASSWORD", "another")
            assert HybridConfig(secrets).resolve(asked) == "made-up"
        with pytest.raises(NotFoundError):
            HybridConfig(secrets).resolve("db-nothing")


def test_generate_jwt_does_not_replace_a_migrated_signing_key(command: CommandLine) -> None:
    (command.directory / ".env").write_text("JWT_SECRET=made-up-secret\n")
    command.fw("migrate --service", OWN)
    command.fw("generate-jwt --service", OWN, status=12)
    assert command.fw("get jwt-signing-key --service", OWN).out == b"made-up-secret\n"


def test_db_password_and_database_password_get_separate_entries(command: CommandLine) -> None:
    """DB_PASSWORD has the name that DATABASE_PASSWORD had."""
    command.fw("set db-password --service", OWN, stdin="made-up-1")
    (command.directory / ".env").write_text("DB_PASSWORD=made-up-1\nDATABASE_PASSWORD=made-up-2\n")
    command.fw("migrate --service", OWN)
    assert command.fw("get database-password --service", OWN).out == b"made-up-2\n"


def test_migrate_in_a_project_with_a_legacy_entry_updates_the_value_for_run_and_get_db(earlier: CommandLine) -> None:
    declared = '[project]\nname = "shop"\nservice = "com.example.shop"\n\n[secrets.DATABASE_PASSWORD]\n'
    (earlier.directory / "factorywager.toml").write_text(declared)
    write(earlier, PASSWORD="second-password")
    earlier.fw("migrate --only DATABASE_PASSWORD")
    assert earlier.fw("run -- printenv DATABASE_PASSWORD").out == b"second-password\n"
    assert b":second-password@" in earlier.fw("get-db --url --service", OWN).out


def test_init_declares_the_legacy_entry_name_if_that_entry_exists(earlier: CommandLine) -> None:
    write(earlier)
    earlier.fw("init --service", OWN)
    assert 'name = "db-password"' in (earlier.directory / "factorywager.toml").read_text()
    assert earlier.fw("run -- printenv DATABASE_PASSWORD").out == b"first-password\n"
    write(earlier, PASSWORD="second-password")
    earlier.fw("migrate", status=12)


@pytest.mark.parametrize("service", [OWN, SERVICE])
@pytest.mark.parametrize("variable", [*NAME_OF_VARIABLE, "_AUTH", "__A_B", 'auths."https://r.example/".auth', "PLAIN"])
def test_get_alternate_ref_maps_between_legacy_and_current_names(service: str, variable: str) -> None:
    now, then = Ref(service, name_for_variable(service, variable)), Ref(service, get_legacy_name(variable))
    assert get_alternate_ref(then) == (None if now == then else now)
    if '"' not in variable:
        assert get_alternate_ref(now) == (None if now == then else then)
