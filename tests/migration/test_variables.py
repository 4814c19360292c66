"""What `migrate` writes, `HybridConfig` finds: by the same name, and in the same variable where there is no store."""

import pytest

from factorywager.blocking import HybridConfig, Secrets
from factorywager.model import standard_names
from harness.command_line import CommandLine

VARIABLES = {
    **{variable: f"made-up-{number}" for number, variable in enumerate(standard_names.NAME_OF_VARIABLE)},
    "DATABASE_PORT": "5433",
    "DB_PASSWORD": "made-up-password",
    "STRIPE_API_KEY": "made-up-key",
    "JWT_SECRET_2": "made-up-other",
}
OWN = "com.example.shop"
# in the guide's service `DATABASE_PASSWORD` and `DB_PASSWORD` are one entry, which is an error of its own
KEPT = {
    OWN: VARIABLES,
    standard_names.SERVICE: {variable: value for variable, value in VARIABLES.items() if variable != "DB_PASSWORD"},
}


@pytest.mark.parametrize("service", KEPT)
def test_every_variable_is_found_where_it_was_migrated_to(
    command: CommandLine, monkeypatch: pytest.MonkeyPatch, service: str
) -> None:
    """`--service` had the guide's names in every service, where `HybridConfig` looks for others."""
    file = command.directory / ".env"
    file.write_text("".join(f"{variable}={value}\n" for variable, value in KEPT[service].items()))
    command.fw("migrate --all --replace --service", service)
    assert not [value for value in KEPT[service].values() if value in file.read_text()]
    config = HybridConfig(Secrets("vault", service=service))
    elsewhere = HybridConfig(Secrets("memory", service=service))  # as in a container, with the variables only
    for variable, value in KEPT[service].items():
        name = standard_names.name_for_variable(service, variable)
        assert config.resolve(name) == value
        monkeypatch.setenv(variable, value)
        assert elsewhere.resolve(name) == value
    config.close()


def test_the_guide_s_short_entry_names_apply_only_in_the_shared_service(command: CommandLine) -> None:
    (command.directory / ".env").write_text("DATABASE_HOST=db.example\nDATABASE_PASSWORD=made-up\n")
    for service, names in (
        (OWN, b"database-host\ndatabase-password\n"),
        (standard_names.SERVICE, b"db-host\ndb-password\n"),
    ):
        command.fw("migrate --service", service)
        assert command.fw("list --names --service", service).out == names


@pytest.mark.parametrize(
    "variable", ["DATABASE_HOST", "A", "A1_B2", "_AUTH", "__A_B", "TIER_API_TOKEN", "JWT_SIGNING_KEY", "DB_HOST"]
)
@pytest.mark.parametrize("service", [OWN, standard_names.SERVICE])
def test_variable_for_name_inverts_name_for_variable(service: str, variable: str) -> None:
    theirs = {"DB_HOST": "DATABASE_HOST", "JWT_SIGNING_KEY": "JWT_SECRET"} if service == standard_names.SERVICE else {}
    assert standard_names.variable_for_name(service, standard_names.name_for_variable(service, variable)) == theirs.get(
        variable, variable
    )


def test_no_entry_looks_like_an_option(command: CommandLine) -> None:
    (command.directory / ".env").write_text("_AUTH=made-up\n")
    command.fw("migrate --all --service", OWN)
    assert command.fw("get --service", OWN, "_auth").out == b"made-up\n"


def test_the_entry_name_of_an_npmrc_key_has_no_quotes(command: CommandLine) -> None:
    """A shell would take them: `get "//registry…"` found nothing."""
    (command.directory / ".npmrc").write_text("//registry.example/:_authToken=npm_made_up_1\n")
    command.fw("migrate .npmrc")
    assert command.fw("get //registry.example/:-authtoken").out == b"npm_made_up_1\n"
