"""Tokens of a service account, from a real kube-apiserver."""

import json
import os
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from factorywager.addons.leases import kubernetes
from factorywager.addons.leases.kubernetes import KubernetesLeaseIssuer
from factorywager.addons.leases.lease import UnrevokedError
from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.stores.store import Terms
from harness.brokered import API, BrokerProject, Services
from harness.command_line import CommandLine
from harness.process import WAIT_TIMEOUT, eventually
from harness.servers.kube_apiserver import MARKS, Namespace, api_server, cluster
from harness.servers.kube_gateway import Gateway, gateway, refusal
from harness.servers.lender import STAYS

from .running import running

__all__ = ["api_server", "cluster", "gateway"]

pytestmark = MARKS

LENT = """
[project]
name = "shop"
[sources.cluster]
kind = "lease"
kubernetes = { account = "deployer" }
[secrets.CLUSTER_TOKEN]
chain = ["cluster"]
"""
ACCOUNT = {"account": "deployer"}
_TOKENS = {"serviceaccounts/token": "create"}


@pytest.fixture(autouse=True)
def deployer(cluster: Namespace) -> None:
    cluster.create("serviceaccounts", "deployer")


@pytest.fixture
def shop(cluster: Namespace, command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(LENT)
    command.env |= cluster.environment
    command.fw("set other", stdin="made-up")  # makes the vault, which is said once
    command.fw("allow")
    return command


def _terms() -> Terms:
    return Terms(Deadline(WAIT_TIMEOUT), False)


def _wait_until_revoked(cluster: Namespace, token: str) -> None:
    assert token.startswith("eyJ")
    eventually(lambda: not cluster.accepts(token), "the server has seen the deletion")


@pytest.mark.smoke
def test_a_token_is_revoked_when_its_run_exits(shop: CommandLine, cluster: Namespace) -> None:
    done = shop.fw("run printenv CLUSTER_TOKEN")
    assert done.err == ""
    _wait_until_revoked(cluster, done.text.strip())
    assert cluster.read_secrets() == {}
    assert shop.fw("lease list").out == b""


def test_the_next_run_revokes_the_token_of_a_killed_run(shop: CommandLine, cluster: Namespace) -> None:
    done = shop.fw("run sh -c", f'echo "$CLUSTER_TOKEN"; (kill -KILL $PPID); {STAYS}', status=-9)
    left = done.text.strip()
    assert cluster.accepts(left)
    assert "Kubernetes deployer" in shop.fw("lease list").text
    again = shop.fw("run true")
    assert again.err == ""
    _wait_until_revoked(cluster, left)
    assert cluster.read_secrets() == {}
    assert shop.fw("lease list").out == b""


def test_lease_revoke_invalidates_the_token_of_a_command_that_is_still_running(
    shop: CommandLine, cluster: Namespace
) -> None:
    with running(shop, 'echo "$CLUSTER_TOKEN"') as process:
        token = process.wait_for_line("eyJ")
        assert cluster.accepts(token)
        assert "running" in shop.fw("lease list").text
        shop.fw("lease revoke cluster")
        _wait_until_revoked(cluster, token)
    assert process.errors == []


def test_a_user_who_cannot_create_secrets_gets_an_irrevocable_token(shop: CommandLine, cluster: Namespace) -> None:
    cluster.log_in(_TOKENS)
    done = shop.fw("run printenv CLUSTER_TOKEN")
    assert done.err == ""
    assert cluster.accepts(done.text.strip())
    shop.fw("run sh -c", f"(kill -KILL $PPID); {STAYS}", status=-9)
    revoked = shop.fw("lease revoke cluster", status=UnrevokedError.exit_status)
    assert (
        "without permission to create Secrets, Kubernetes cannot revoke this lease; it expires in 60 min" in revoked.err
    )


def test_the_broker_puts_a_token_into_requests(cluster: Namespace, tmp_path: Path) -> None:
    services = Services(tmp_path)
    try:
        shop = BrokerProject(tmp_path, services)
        services.value = "eyJ"  # how a JWT begins
        rule = f'requests = ["GET {API}/user"]\n'
        (shop.directory / "factorywager.toml").write_text(LENT + rule)
        shop.fw("allow")
        script = f'echo "$CLUSTER_TOKEN"; curl -sS -H "Authorization: Bearer $CLUSTER_TOKEN" https://{API}/user'
        done = shop.behind("sh", "-c", script, env=cluster.environment)
        shown, answer = done.out.decode().splitlines()
        assert not cluster.accepts(shown)
        assert shown.count(".") == 2  # the placeholder is a JWT too
        assert answer == '{"login": "ada"}', done.err
        assert cluster.read_secrets() == {}
    finally:
        services.stop()


def test_the_cluster_decides_how_long_a_token_lasts(cluster: Namespace) -> None:
    """The server is started with a limit of two hours."""
    lender = KubernetesLeaseIssuer({**ACCOUNT, "duration": 86400}, os.environ)
    key = run(lender.begin(_terms()))
    granted = run(lender.obtain(key, _terms()))
    assert granted.seconds is not None
    assert 7100 < granted.seconds <= 7200
    assert run(lender.renew(granted.key, _terms())) is None
    run(KubernetesLeaseIssuer({}, os.environ).revoke(key, _terms()))  # as the next run does if this one was killed
    _wait_until_revoked(cluster, granted.values["token"].reveal())
    run(lender.revoke(granted.key, _terms()))


def test_token_lifetime_is_correct_even_if_the_local_clock_is_two_hours_ahead(
    cluster: Namespace, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`run --watch` would restart its command again and again for a new one."""
    ahead = SimpleNamespace(time=lambda: time.time() + 7200)
    monkeypatch.setattr(kubernetes, "time", ahead)
    lender = KubernetesLeaseIssuer(ACCOUNT, os.environ)
    granted = run(lender.obtain(run(lender.begin(_terms())), _terms()))
    assert granted.seconds == 3600


def test_revoke_fails_for_a_token_that_is_not_bound_to_a_secret(cluster: Namespace) -> None:
    cluster.log_in(_TOKENS)
    lender = KubernetesLeaseIssuer(ACCOUNT, os.environ)
    granted = run(lender.obtain(run(lender.begin(_terms())), _terms()))
    with pytest.raises(UnrevokedError):
        run(lender.revoke(granted.key, _terms()))
    assert cluster.accepts(granted.values["token"].reveal())


@pytest.mark.smoke
def test_revoke_fails_if_the_context_now_points_to_a_different_cluster(cluster: Namespace) -> None:
    lender = KubernetesLeaseIssuer(ACCOUNT, os.environ)
    granted = run(lender.obtain(run(lender.begin(_terms())), _terms()))
    key = json.loads(granted.key.reveal())
    cluster.server.call("DELETE", f"{cluster.path}/secrets/{key['name']}")
    run(lender.revoke(granted.key, _terms()))
    granted.key.wipe()
    elsewhere = type(granted.key)(json.dumps({**key, "server": "https://old.example.test"}))
    with pytest.raises(FactoryWagerError, match="a different cluster") as caught:
        run(lender.revoke(elsewhere, _terms()))
    assert "https://old.example.test" in str(caught.value.hint)
    run(lender.revoke(type(elsewhere)(json.dumps({**key, "server": "", "ends": 0})), _terms()))


@pytest.mark.parametrize(
    ("known", "restricted", "said", "hint"),
    [
        ({}, False, "missing `account`", "account ="),
        ({**ACCOUNT, "duration": 60}, False, "at least 10 minutes", "duration"),
        ({**ACCOUNT, "context": "absent"}, False, "no cluster is configured", "get-contexts"),
        (
            {"account": "nobody"},
            False,
            "service account nobody not found in namespace shop-",
            "get serviceaccounts -n shop-",
        ),
        (ACCOUNT, True, "token for service account deployer in namespace shop-", "serviceaccounts/token"),
    ],
)
def test_a_rejected_token_request_fails_with_a_hint(
    cluster: Namespace, known: dict[str, object], restricted: bool, said: str, hint: str
) -> None:
    if restricted:
        cluster.log_in({"secrets": "create"})
    lender = KubernetesLeaseIssuer(known, os.environ)
    with pytest.raises(FactoryWagerError, match=said) as caught:
        run(lender.obtain(run(lender.begin(_terms())), _terms()))
    assert hint in str(caught.value.hint)


@pytest.mark.smoke
def test_revoke_fails_without_permission_to_delete_secrets(cluster: Namespace) -> None:
    cluster.log_in({**_TOKENS, "secrets": "create"})
    lender = KubernetesLeaseIssuer(ACCOUNT, os.environ)
    granted = run(lender.obtain(run(lender.begin(_terms())), _terms()))
    with pytest.raises(FactoryWagerError, match="permission denied to delete Secrets in namespace shop-"):
        run(lender.revoke(granted.key, _terms()))


def test_obtain_fails_if_the_cluster_is_unavailable(gateway: Gateway) -> None:
    lender = KubernetesLeaseIssuer(ACCOUNT, os.environ)
    key = run(lender.begin(_terms()))
    gateway.faults.append(refusal(503, "ServiceUnavailable"))
    with pytest.raises(FactoryWagerError, match="temporarily unavailable"):
        run(lender.obtain(key, _terms()))
    run(lender.revoke(key, _terms()))
