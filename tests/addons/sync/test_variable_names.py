"""A variable that a remote holds under its own name.  The cloud services are mocks, because they cannot run here."""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from factorywager.addons.sync.merging import SyncedState
from factorywager.addons.sync.side import SideNames
from factorywager.addons.sync.spellings import ProjectNames, pair_spellings
from factorywager.blocking import Secrets, Sync
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from harness.command_line import CommandLine

from .places import Place, start_aws, start_azure, start_doppler, start_google, start_infisical, start_parameters
from .variable_project import VariableProject

pytestmark = pytest.mark.external

_NAMES = ProjectNames({"db-password": "DB_PASSWORD"}, {"db-password": "DB_PASSWORD"})


def test_pair_spellings_drops_the_sync_state_of_two_spellings_that_were_synced_separately() -> None:
    known = {"db-password": SyncedState("new", "1", "1"), "DB_PASSWORD": SyncedState("old", "1", "1")}
    found = pair_spellings(_NAMES, SideNames(["db-password"]), SideNames(["DB_PASSWORD"]), known)
    assert (found.known, found.there) == ({}, {"db-password": "DB_PASSWORD"})


def test_variable_with_an_explicit_entry_name_ignores_an_entry_named_like_the_variable(command: CommandLine) -> None:
    project = VariableProject(command, "shop", 'name = "staging-token"\n')
    project.fw("set DB_PASSWORD", stdin="a")
    with Secrets(service="shop") as secrets:  # `fw set` would write the entry that the manifest names
        secrets.set("API_TOKEN", "another")
    assert project.read_variables() == "a None"


@pytest.mark.long
def test_sync_matches_spellings_of_undeclared_names_without_renaming_either_entry(command: CommandLine) -> None:
    project = VariableProject(command, "shop", '[sync.other]\nstore = "vault"\nservice = "other"\nprefix = "APP_"\n')
    project.fw("set --service shop smtp-key", stdin="ours")
    project.fw("set --service other APP_SMTP_KEY", stdin="theirs")
    project.fw("set --service other APP_EXTRA", stdin="x")
    project.fw("sync apply --here SMTP_KEY")
    assert Secrets("vault").get_many("other") == {"APP_SMTP_KEY": "ours", "APP_EXTRA": "x"}
    assert Secrets("vault").get_many("shop") == {"smtp-key": "ours", "EXTRA": "x"}

    other = Secrets("vault", service="other")
    assert not Sync(Secrets("vault", service="shop"), other=other, prefix="APP_", owner="shop/other").plan().changes


@contextmanager
def _serve(make: Callable[[Path], Place], command: CommandLine, home: Path) -> Iterator[Place]:
    place = make(home)
    command.env.update(place.environment)
    try:
        yield place
    finally:
        place.server.stop()


@pytest.mark.long
@pytest.mark.parametrize(
    ("store", "make", "service", "existing", "new"),
    [
        ("doppler", start_doppler, "/", "DB_PASSWORD", "API_TOKEN"),
        ("infisical", start_infisical, "/", "DB_PASSWORD", "API_TOKEN"),
        ("gcp", start_google, "/", "DB_PASSWORD", "api-token"),
        ("azure", start_azure, "/", "DB-PASSWORD", "api-token"),
        ("ssm", start_parameters, "web/prod", "DB_PASSWORD", "api-token"),
        ("aws", start_aws, "web/prod", "DB_PASSWORD", "api-token"),
    ],
    ids=lambda value: value.__name__.removeprefix("start") if callable(value) else None,
)
def test_sync_updates_a_cloud_secret_under_its_existing_name_instead_of_adding_a_duplicate(
    command: CommandLine,
    tmp_path: Path,
    store: str,
    make: Callable[[Path], Place],
    service: str,
    existing: str,
    new: str,
) -> None:
    with _serve(make, command, tmp_path):
        project = VariableProject(command, "shop", f'[sync.cloud]\nstore = "{store}"\nservice = "{service}"\n')
        there = ("--store", store, "--service", service)

        def read_remote() -> dict[str, str]:
            return {each["name"]: each["value"] for each in project.fw("list --show --json", *there).json()}

        project.fw("set", existing, *there, stdin="old")
        project.fw("sync apply")
        assert project.read_variables() == "old None"
        project.fw("set DB_PASSWORD", stdin="new")
        project.fw("set API_TOKEN", stdin="token")
        project.fw("sync apply")
        assert (read_remote(), project.list_changes()) == ({existing: "new", new: "token"}, {})

        project = VariableProject(command, service)
        command.env["FACTORYWAGER_STORE"] = store
        assert project.read_variables() == "new token"
        project.fw("set DB_PASSWORD", stdin="direct")
        assert sorted(read_remote().values()) == ["direct", "token"]


@pytest.mark.long
def test_sync_treats_the_fields_of_an_aws_json_secret_as_separate_secrets(command: CommandLine, tmp_path: Path) -> None:
    with _serve(start_aws, command, tmp_path) as place:
        aws = place.server.client("secretsmanager")
        aws.create_secret(Name="prod/web", SecretString=json.dumps({"DB_PASSWORD": "old", "port": 5432}))
        project = VariableProject(command, "prod/web", '[sync.cloud]\nstore = "aws"\n')
        project.fw("sync apply")
        assert project.read_variables() == "old None"
        project.fw("set DB_PASSWORD", stdin="new")
        project.fw("set API_TOKEN", stdin="token")
        project.fw("sync apply")
        assert project.list_changes() == {}
        project.fw("set --store aws API_TOKEN", stdin="theirs")
        project.fw("set API_TOKEN", stdin="ours")
        project.fw("sync apply", status=EXIT_NEEDS_ATTENTION)
        project.fw("delete --store aws DB_PASSWORD")
        stored = json.loads(aws.get_secret_value(SecretId="prod/web")["SecretString"])
        assert stored == {"API_TOKEN": "theirs", "port": 5432}
        assert [each["Name"] for each in aws.list_secrets()["SecretList"]] == ["prod/web"]
