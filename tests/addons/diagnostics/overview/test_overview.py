"""`Overview`: what is gathered of the entries, the project, the leaks and the audit log, without reading a value."""

import os
import time
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from factorywager.addons.broker.usage_log import RuleUsageLog
from factorywager.addons.diagnostics.attention import AttentionReason
from factorywager.addons.diagnostics.overview.builder import OverviewBuilder, OverviewScope
from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.addons.diagnostics.overview.summary import list_unchecked
from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.model.ref import is_reserved
from factorywager.operations import Operations, leaks
from factorywager.project.project import load_project
from factorywager.project.resolver import Resolver
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.in_process import fw

SERVICE = "com.example.shop"
_PROJECT = f"""[project]
name = "shop"
service = "{SERVICE}"
[secrets.API_TOKEN]
rotate_after = "90d"
requests = ["GET api.example.com"]
[secrets.MISSING]
[secrets.OPTIONAL]
required = false
"""


@pytest.fixture
def shop(command: CommandLine, monkeypatch: pytest.MonkeyPatch) -> CommandLine:
    """A project with one of its entries, and one of another service."""
    monkeypatch.chdir(command.directory)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    (command.directory / "factorywager.toml").write_text(_PROJECT)
    fw(f"set api-token made-up-9Xc4bY81 --service {SERVICE} --quiet")
    fw("set other made-up-7Qb2aZ93 --service com.example.other --quiet")
    return command


def _overview(*, everywhere: bool = False) -> Overview:
    with closing(Operations(VaultStore())) as operations:
        project = load_project(None, (), os.environ, "1")
        resolver = Resolver(project, operations, environment=os.environ)
        subject = OverviewScope(
            operations,
            (SERVICE,),
            None,
            everywhere,
            lambda: resolver,
            lambda name: Operations(VaultStore()),
            timedelta(days=90),
        )
        return run(OverviewBuilder(subject, datetime.now(UTC)).build())


def test_overview_lists_the_projects_entries_and_missing_secrets(shop: CommandLine) -> None:
    overview = _overview()
    token = Ref(SERVICE, "api-token")
    assert overview.project == "shop"
    assert [info.name for info in overview.entries] == ["api-token"]
    assert overview.elsewhere == {"com.example.other": 1}
    assert overview.variables == {token: "API_TOKEN"}
    assert overview.missing == ["MISSING"]
    assert overview.governed == {token}
    assert overview.needing_attention == []
    assert len(list_unchecked(overview)) == 2  # nothing was searched, and there is no audit log
    assert [info.name for info in _overview(everywhere=True).entries] == ["other", "api-token"]


def test_status_all_reads_no_secret_value(shop: CommandLine) -> None:
    fw("audit on --quiet")
    token = Ref(SERVICE, "api-token")
    with closing(Operations(VaultStore())) as operations:
        run(leaks.record_leaks(operations, {token: "a public page"}, int(time.time())))
    shop.fw("status --all")
    records: list[dict[str, Any]] = shop.fw("audit show --json").json()
    heard = [each for each in records if each["command"] == "status"]
    assert heard
    assert [
        each for each in heard if each["operation"] not in ("list", "exists") and not is_reserved(each["service"])
    ] == []


def test_leak_advice_changes_from_rotate_to_revoke_once_the_value_is_replaced(shop: CommandLine) -> None:
    token = Ref(SERVICE, "api-token")
    with closing(Operations(VaultStore())) as operations:
        run(leaks.record_leaks(operations, {token: "a public page"}, int(time.time())))
    (needy,) = _overview().needing_attention
    assert (needy.why, needy.ref) == (AttentionReason.LEAKED, token)
    assert "`fw rotate API_TOKEN --leaked`" in needy.detail
    fw("set api-token made-up-5Tr8wQ27 --quiet")
    (needy,) = _overview().needing_attention
    assert "`fw secret revoke API_TOKEN`" in needy.detail


def test_blocked_request_is_listed_with_the_rule_that_would_allow_it(shop: CommandLine) -> None:
    uses = RuleUsageLog(os.path.realpath(shop.directory))
    uses.record("refused", "API_TOKEN", "POST api.example.com/orders")
    uses.record("refused", "API_TOKEN", "GET api.example.com")  # which a rule allows by now
    uses.record("refused", "GONE", "GET api.example.com")
    (needy,) = _overview().needing_attention
    assert needy.why is AttentionReason.REFUSED
    assert "`fw agent rule add API_TOKEN 'POST api.example.com/orders'`" in needy.detail
    found = shop.fw("status --json").json()["found"]
    assert [(each["why"], each["name"]) for each in found] == [("refused", "api-token")]


def test_overview_counts_an_entrys_reads_by_day_and_program(shop: CommandLine) -> None:
    fw("audit on --quiet")
    shop.fw("get api-token")
    shop.fw("get api-token")
    shop.fw("list")
    usage = _overview().usage[Ref(SERVICE, "api-token")]
    assert dict(usage.days) == {0: 2}
    assert sum(usage.programs.values()) == 2
    assert usage.program.endswith(" get")


def test_failing_overview_step_does_not_stop_the_others(shop: CommandLine) -> None:
    """The steps run one after the other, as in the terminal UI."""

    def broken() -> Resolver:
        raise ArgumentValueError("invalid manifest")

    with closing(Operations(VaultStore())) as operations:
        subject = OverviewScope(
            operations, (SERVICE,), None, True, broken, lambda name: Operations(VaultStore()), timedelta(days=90)
        )
        gathering = OverviewBuilder(subject, datetime.now(UTC))
        for name, part in gathering.list_steps():
            try:
                run(part)
            except FactoryWagerError as error:
                gathering.record_failure(name, error)
    assert len(gathering.overview.entries) == 2
    assert gathering.overview.unknown[0] == "could not check the manifest: invalid manifest"


def test_status_outside_a_project_reports_the_default_service(command: CommandLine, tmp_path: Path) -> None:
    assert command.fw("status").err.splitlines() == [
        "com.factorywager.cli: 0 secrets, no problems found.",
        "Not checked: plaintext copies, unused secrets (see --verbose).",
    ]


def test_status_prints_the_summary_of_secret_counts_first(shop: CommandLine) -> None:
    assert shop.fw("status").err.splitlines() == [
        "shop: 1 secret, 1 missing.",
        "Missing: MISSING. Run `fw setup` to enter the values.",
        "2 secrets not backed up. Run `fw store backup FILE` to create a backup.",
        "Not checked: plaintext copies, unused secrets, the rest of the store (see --verbose).",
    ]
    verbose = shop.fw("status --verbose").err
    assert all(text in verbose for text in ("`fw status .`", "`fw audit on`", "com.example.other (1)"))
    RuleUsageLog(os.path.realpath(shop.directory)).record("refused", "API_TOKEN", "POST api.example.com/orders")
    done = shop.fw("status")
    assert done.err.startswith("shop: 1 secret, 1 needs attention, 1 missing.\n")
    assert done.out.splitlines()[-1].split()[:2] == [b"API_TOKEN", b"blocked"]
    assert b"if you did not expect that, find out what made the agent send it" in done.out


def test_status_reports_missing_secrets_only_for_the_projects_own_service(shop: CommandLine) -> None:
    service = shop.fw("list --json").json()[0]["service"]
    assert "1 secret, 1 missing." in shop.fw("status --service", service).err
    assert "missing" not in shop.fw("status --service com.example.other").err


def test_doctor_suggests_the_setting_that_was_meant(command: CommandLine) -> None:
    command.env["FACTORYWAGER_STOER"] = "vault"
    assert b"did you mean FACTORYWAGER_STORE?" in command.fw("doctor").out


@pytest.mark.parametrize("variable", ["FACTORYWAGER_WATCHED", "FACTORYWAGER_BROKER_HOSTS"])
def test_doctor_does_not_report_environment_variables_that_fw_itself_sets(command: CommandLine, variable: str) -> None:
    command.env[variable] = "1"
    assert variable.encode() not in command.fw("doctor").out
