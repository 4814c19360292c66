"""Leases in this process: renewed when half of their time is over, and lost at no line of their code."""

import os
import random
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

import pytest

import factorywager.addons.leases.leases as module
from factorywager.addons import leases as room
from factorywager.addons.leases.lease_ledger import LeaseLedger
from factorywager.addons.leases.leases import LeaseManager
from factorywager.addons.leases.openbao import TOKEN_TTL, OpenBaoLeaseIssuer
from factorywager.addons.leases.renewal import LeaseRenewal
from factorywager.errors import AccessDeniedError, DeadlineError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.operations import Operations
from factorywager.project.sources.lease_record import LeaseRecord, build_openbao_config
from factorywager.stores.store import Terms
from factorywager.stores.vault.store import VaultStore
from harness.forks import die_at_line, fork, status_of
from harness.plugin.repeats import often
from harness.process import WAIT_TIMEOUT, eventually
from harness.servers.lender import Lending

_LINES = 150  # of the package that run until a lease is revoked, about


class LeaseHolder:
    """A user who obtains leases, with a clock of their own."""

    def __init__(self, lending: Lending, home: Path) -> None:
        self.lending = lending
        self.environment = {"BAO_ADDR": lending.server.address, "BAO_TOKEN": lending.token}
        self.lease = LeaseRecord(
            "database", "shop", "openbao", build_openbao_config("database/creds/shop", self.environment)
        )
        self.operations = Operations(VaultStore(home), timeout=60)
        self.reports: list[str] = []
        self.leases = LeaseManager(self.operations, self.environment, self.reports.append)
        self.ahead = 0.0

    def now(self) -> float:
        return time.monotonic() + self.ahead

    def obtain(self) -> tuple[str, str]:
        values = run(self.leases.obtain(self.lease, Deadline(WAIT_TIMEOUT)))
        return values["username"].reveal(), values["password"].reveal()

    def renewed(self) -> bool:
        """Whether the server has ever renewed one of its leases."""
        api = self.lending.server.api
        names = api("LIST", "sys/leases/lookup/database/creds/shop")[1].get("data", {}).get("keys", [])
        leases = [api("PUT", "sys/leases/lookup", {"lease_id": f"database/creds/shop/{name}"})[1] for name in names]
        return any(lease.get("data", {}).get("last_renewal") for lease in leases)


@pytest.fixture
def shop(lending: Lending, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[LeaseHolder]:
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "home"))
    shop = LeaseHolder(lending, tmp_path / "home")
    monkeypatch.setattr(module, "read_uptime", shop.now)
    yield shop
    run(shop.leases.revoke_all())
    shop.operations.close()


@pytest.mark.long
def test_a_lease_is_renewed_in_the_background_after_half_its_lifetime(shop: LeaseHolder) -> None:
    login = shop.obtain()
    assert shop.obtain() == login
    run(shop.leases.renew())
    assert not shop.renewed()
    shop.ahead = TOKEN_TTL / 2 + 1
    renewal = LeaseRenewal(shop.leases)
    renewal.begin()
    eventually(shop.renewed, "the lease is renewed")
    assert shop.lending.accepts(*login)
    renewal.end()
    shop.lending.are_gone()
    assert shop.reports == []


@pytest.mark.long
def test_a_clock_that_is_put_back_delays_no_renewal(shop: LeaseHolder, monkeypatch: pytest.MonkeyPatch) -> None:
    shop.obtain()
    with monkeypatch.context() as wrong:
        wrong.setattr(time, "time", lambda: 0.0)
        shop.ahead = TOKEN_TTL / 2 + 1
        assert shop.leases.seconds_until_renewal() == 0
        run(shop.leases.renew())
    assert shop.renewed()


@pytest.mark.long
def test_a_failed_renewal_is_reported_once_shortly_before_expiry(shop: LeaseHolder) -> None:
    shop.obtain()
    (journal,) = run(LeaseLedger(shop.operations, shop.environment).list_open())
    run(LeaseLedger(shop.operations, shop.environment).revoke(journal, shop.operations.terms()))
    shop.ahead = TOKEN_TTL / 2 + 1
    run(shop.leases.renew())
    assert shop.reports == []  # there is time for another try
    for shop.ahead in (TOKEN_TTL - 5, TOKEN_TTL + 5):
        run(shop.leases.renew())
    (report,) = shop.reports
    assert "restart the command" in report


@pytest.mark.long
def test_obtain_times_out_if_the_database_is_unreachable(shop: LeaseHolder) -> None:
    lender = OpenBaoLeaseIssuer(build_openbao_config("database/creds/away", shop.environment), shop.environment)
    key = run(lender.begin(shop.operations.terms()))
    with pytest.raises(DeadlineError, match="database/creds/away") as caught:
        run(lender.obtain(key, Terms(Deadline(1), False)))
    assert "bao read database/creds/away" in str(caught.value.hint)
    run(lender.revoke(key, shop.operations.terms()))
    run(lender.revoke(key, shop.operations.terms()))  # what has ended already is no failure
    lender.close()


def _killed_at(shop: LeaseHolder, line: int) -> bool:
    """Obtain and give back in a process that is killed before that line of the package; whether it came so far."""

    def work() -> None:
        die_at_line(line, room)
        shop.obtain()
        run(shop.leases.revoke_all())

    ended = status_of(fork(work))
    assert ended in (0, -9)
    return ended != 0


def _loses_none(shop: LeaseHolder, lines: Iterable[int]) -> None:
    killed = 0
    for line in lines:
        killed += _killed_at(shop, line)
        failed = [
            failure
            for _, failure in run(LeaseLedger(shop.operations, os.environ).revoke_orphaned(shop.operations.terms()))
        ]
        assert failed == [None] * len(failed)
        shop.lending.are_gone()
    assert killed


@pytest.mark.long
def test_no_lease_is_leaked_if_the_process_is_killed_at_sampled_source_lines(shop: LeaseHolder) -> None:
    _loses_none(shop, range(1, _LINES, 21))


@pytest.mark.long
def test_no_lease_is_leaked_if_the_process_is_killed_at_any_source_line(shop: LeaseHolder) -> None:
    _loses_none(shop, random.sample(range(1, _LINES), often(_LINES - 1)))


@pytest.mark.external
def test_starting_a_lease_with_an_openbao_batch_token_fails_with_a_service_token_hint(lending: Lending) -> None:
    """The server refuses it with 400 and a reason, which many logins of machines meet."""
    policy = {"policy": 'path "auth/token/create" { capabilities = ["update"] }'}
    lending.server.api("PUT", "sys/policies/acl/batch", policy)
    made = lending.server.api("POST", "auth/token/create", {"type": "batch", "policies": ["batch"]})[1]
    environment = {"BAO_ADDR": lending.server.address, "BAO_TOKEN": made["auth"]["client_token"]}
    lender = OpenBaoLeaseIssuer(build_openbao_config("database/creds/shop", environment), environment)
    with pytest.raises(AccessDeniedError, match="batch token") as caught:
        run(lender.begin(Terms(Deadline(WAIT_TIMEOUT), False)))
    assert "token_type=service" in caught.value.hint
