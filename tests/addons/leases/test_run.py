"""Short-lived credentials are revoked however their run ends."""

import os
import random
import sys
from contextlib import closing
from pathlib import Path

import pytest

from factorywager.addons.leases.openbao import OpenBaoLeaseIssuer
from factorywager.errors import AccessDeniedError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.stores.store import Terms
from harness.command_line import CommandLine
from harness.plugin.repeats import often
from harness.process import WAIT_TIMEOUT, Process, eventually
from harness.servers.lender import LENT, STAYS, Lending

pytestmark = pytest.mark.external

# What the command does, and the exit status that its caller sees.  `$PPID` is `run`.  Its signals come from a third
# process (the parentheses), because it does not send the command's own back to it.
ENDS = {
    "it ends": ("exit 0", 0),
    "it fails": ("exit 3", 3),
    "it is terminated": ("kill -TERM $$", -15),
    "it is killed": ("kill -KILL $$", -9),
    "run is terminated": (f"(kill -TERM $PPID); {STAYS}", -15),
    "run is hung up": (f"(kill -HUP $PPID); {STAYS}", -1),
    "run is killed": (f"(kill -KILL $PPID); {STAYS}", -9),
}


@pytest.mark.long
@pytest.mark.parametrize("how", ENDS)
def test_a_leased_database_user_is_removed_however_the_run_ends(shop: CommandLine, lending: Lending, how: str) -> None:
    script, status = ENDS[how]
    done = shop.fw("run sh -c", f'echo "$DB_USER $DB_PASSWORD"; {script}', status=status)
    user, password = done.text.split()
    if how == "run is killed":
        assert lending.accepts(user, password)
        assert "exited" in shop.fw("lease list").text
        shop.fw("run true")  # which revokes what the other has left
    lending.are_gone()
    assert not lending.accepts(user, password)
    assert shop.fw("lease list").out == b""


@pytest.mark.long
@pytest.mark.parametrize("how", ["it fails", "run is terminated", "run is killed"])
def test_a_leased_database_user_is_removed_on_macos_too(shop: CommandLine, lending: Lending, how: str) -> None:
    script, status = ENDS[how]
    shop.on_a_mac("allow")  # it keeps permissions elsewhere
    done = shop.on_a_mac("run", "sh", "-c", f'echo "$DB_USER $DB_PASSWORD"; {script}', status=status)
    user, password = done.out.decode().split()
    if how == "run is killed":
        assert lending.accepts(user, password)
        shop.on_a_mac("run", "true")  # which revokes what the other has left
    lending.are_gone()
    assert not lending.accepts(user, password)


@pytest.mark.long
@pytest.mark.timeout(1800)
def test_no_database_user_is_left_after_many_runs(shop: CommandLine, lending: Lending) -> None:
    for turn in range(often(500)):
        how = random.choice(list(ENDS))
        done = shop.fw("run sh -c", f'echo "$DB_USER"; {ENDS[how][0]}', status=ENDS[how][1])
        if how == "run is killed":
            assert done.text.strip() in lending.users()
        elif turn % 10 == 0:
            lending.are_gone()  # with that of the run before, if it was killed
    shop.fw("lease cleanup")
    lending.are_gone()
    assert shop.fw("lease list").out == b""


def test_no_lease_is_left_if_the_command_cannot_start(shop: CommandLine, lending: Lending) -> None:
    shop.fw("run no-such-command", status=127)
    lending.are_gone()
    assert shop.fw("lease list").out == b""


def test_lease_is_obtained_only_by_fw_run_and_only_in_a_trusted_project(shop: CommandLine, lending: Lending) -> None:
    before = {*lending.users()}
    checked = shop.fw("check --verbose")
    assert "is only available to `fw run`" in checked.text
    for line in ("export --secrets", "env-file .env.secrets"):
        assert "is only available to `fw run`" in shop.fw(line, status=3).err
    shop.fw("run --except DB_USER --except DB_PASSWORD true")
    shop.fw("deny")
    refused = shop.fw("run true", status=4)
    assert "fw allow" in refused.err
    assert {*lending.users()} <= before


@pytest.mark.long
def test_a_leased_password_is_not_on_disk_or_in_fw_s_cmdline_or_environment(
    shop: CommandLine, lending: Lending
) -> None:
    shop.fw("audit on")
    argv = ["env", "-C", str(shop.directory), sys.executable, "-m", "factorywager", "run", "--"]
    script = 'echo "$DB_PASSWORD $PPID"; read line'
    process = Process([*argv, "sh", "-c", script], env=shop.env, stdin=b"")
    try:
        password, ours = process.wait_for_line(" ").split()
        shown = ("cmdline", "environ") if os.geteuid() == 0 else ("cmdline",)  # `run` leaves no dump
        places = [Path("/proc", ours, name) for name in shown]
        homes = [shop.directory, *(Path(shop.env[name]) for name in ("HOME", "FACTORYWAGER_HOME"))]
        places += [each for home in homes for each in home.rglob("*") if each.is_file()]
        assert len(places) > 5
        assert [str(each) for each in places if password.encode() in each.read_bytes()] == []
        (lease,) = [line.split()[0] for line in shop.fw("lease list").text.splitlines()[1:]]
        assert "running" in shop.fw("lease list").text
        shop.fw("lease cleanup")
        assert lending.users() != []
        shop.fw("lease revoke", lease)
        lending.are_gone()
    finally:
        process.close_stdin()
        assert process.wait() == 1
    assert process.errors == []


@pytest.mark.long
def test_fw_run_watch_keeps_the_lease_when_another_secret_restarts_the_command(
    shop: CommandLine, lending: Lending
) -> None:
    (shop.directory / "factorywager.toml").write_text(f"{LENT}[secrets.OTHER]\n")
    shop.fw("allow")
    shop.fw("set other --service shop", stdin="first")
    argv = ["env", "-C", str(shop.directory), sys.executable, "-m", "factorywager", "run", "--watch", "--"]
    process = Process([*argv, "sh", "-c", f'echo "$DB_USER $OTHER"; {STAYS}'], env=shop.env)
    try:
        user = process.wait_for_line(" first").split()[0]
        shop.fw("set other --service shop --yes", stdin="second")
        assert process.wait_for_line(" second").split()[0] == user
        assert user in lending.users()
    finally:
        process.stop()
    lending.are_gone()


@pytest.mark.long
def test_fw_run_watch_restarts_the_command_with_a_new_lease_when_the_old_one_expires(
    shop: CommandLine, lending: Lending
) -> None:
    (shop.directory / "factorywager.toml").write_text(LENT.replace("creds/shop", "creds/brief"))
    shop.fw("allow")
    argv = ["env", "-C", str(shop.directory), sys.executable, "-m", "factorywager", "run", "--watch", "--"]
    process = Process([*argv, "sh", "-c", f'echo "$DB_USER"; {STAYS}'], env=shop.env)
    try:
        eventually(lambda: len({*process.lines}) > 1, "the command has another user", within=120)
        eventually(lambda: any("requesting a new one" in line for line in process.errors), "the reason is reported")
    finally:
        process.stop()
    lending.are_gone()


@pytest.mark.parametrize(
    ("path", "said"),
    [
        ("auth/token/create/stray", "orphan=false"),
        ("database/creds/nobody", "bao read database/creds/nobody"),
        ("nowhere/creds/shop", "bao read nowhere/creds/shop"),
    ],
)
def test_run_starts_nothing_if_a_lease_cannot_be_obtained(shop: CommandLine, path: str, said: str) -> None:
    (shop.directory / "factorywager.toml").write_text(LENT.replace("database/creds/shop", path))
    shop.fw("allow")
    refused = shop.fw("run touch started", status=2)
    assert said in refused.err
    assert not (shop.directory / "started").exists()
    assert shop.fw("lease list").out == b""


def test_a_certificate_is_issued_with_request_parameters_and_then_revoked(shop: CommandLine, lending: Lending) -> None:
    text = '[project]\nname = "shop"\n[sources.certificates]\nkind = "lease"\npath = "pki/issue/shop"\n'
    text += 'request = { common_name = "shop.example" }\n'
    text += '[secrets.SERIAL]\nchain = [{ source = "certificates", name = "serial_number" }]\n'
    (shop.directory / "factorywager.toml").write_text(text)
    shop.fw("allow")
    done = shop.fw("run printenv SERIAL")
    place = f"pki/cert/{done.text.strip()}"
    eventually(lambda: lending.server.api("GET", place)[1]["data"]["revocation_time"], "it is revoked", within=60)


def test_a_token_of_an_openbao_role_is_revoked_after_the_run(shop: CommandLine, lending: Lending) -> None:
    text = '[project]\nname = "shop"\n[sources.ci]\nkind = "lease"\npath = "auth/token/create/shop"\n'
    text += '[secrets.CI_TOKEN]\nchain = [{ source = "ci", name = "token" }]\n'
    (shop.directory / "factorywager.toml").write_text(text)
    shop.fw("allow")
    done = shop.fw("run printenv CI_TOKEN")
    token = done.text.strip()
    assert token.startswith("s."), done.err
    assert lending.server.api("POST", "auth/token/lookup", {"token": token})[0] == 403


def test_revoke_raises_access_denied_if_the_openbao_token_may_not_revoke_itself(lending: Lending) -> None:
    server = lending.server
    server.api(
        "POST", "sys/policies/acl/lookup", {"policy": 'path "auth/token/lookup-self" { capabilities = ["read"] }'}
    )
    _, created = server.api("POST", "auth/token/create", {"policies": ["lookup"], "no_default_policy": True})
    token = created["auth"]["client_token"]
    source = {"path": "database/creds/shop", "reached": {"BAO_ADDR": server.address}, "request": None}
    with closing(OpenBaoLeaseIssuer(source, {})) as issuer, pytest.raises(AccessDeniedError, match="to revoke itself"):
        run(issuer.revoke(Secret(token), Terms(Deadline(WAIT_TIMEOUT), False)))
    assert server.api("POST", "auth/token/lookup", {"token": token})[0] == 200
