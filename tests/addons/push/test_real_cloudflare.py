"""Which Worker the real wrangler writes to, at its oldest supported version and its newest."""

import json
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.errors import ArgumentValueError, ConflictError, PlatformError
from harness.deployment import PUSH, VERSIONS, Deployment
from harness.mocks.hosts.cloudflare import Cloudflare

from .wrangler_cases import CASES, find_destination

pytestmark = [pytest.mark.long, pytest.mark.release]

LIVE, TEST, NEW = "example-live-4f7d2b9c", "example-test-1a6e8c3b", "example-new-9b2e7d4a"
CONFIG = f'name = "shop"\naccount_id = "{Cloudflare.ACCOUNT}"\n[env.staging]\n'
USAGE, CONFLICT, FAILED = ArgumentValueError.exit_status, ConflictError.exit_status, PlatformError.exit_status


@pytest.fixture(params=VERSIONS)
def machine(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    with Deployment(tmp_path, "cloudflare", request.param) as machine:
        yield machine
        assert not any(each.startswith(b"PUT ") for each in machine.host.server.requests)  # which creates a Worker


@pytest.fixture
def shop(machine: Deployment) -> Deployment:
    """An imported project with the profiles staging and production."""
    machine.write_file("shop/.env", "API_KEY=example-local-7c1d5e2f\n")
    machine.write_file("shop/.env.staging", f"API_KEY={TEST}\n")
    machine.write_file("shop/.env.production", f"API_KEY={LIVE}\n")
    machine.write_file("shop/wrangler.toml", CONFIG)
    machine.fw("import .env .env.staging .env.production")
    return machine


def _set_live_key(machine: Deployment, value: str) -> None:
    machine.fw("set API_KEY --profile production", stdin=value)


@pytest.mark.parametrize("name", CASES)
def test_wrangler_reaches_the_expected_worker_pinned_or_not(machine: Deployment, name: str) -> None:
    case = CASES[name]
    folder = case.write_files(machine.home / "case")
    account, worker = case.expected.split("/")
    machine.host.add_worker(worker, account)
    host, _ = find_destination(case, folder, "default", profiles=())
    (pinned,) = host.build_calls({"API_KEY": b"example"})
    wrangler = machine.directory / "node_modules/.bin/wrangler"
    for arguments, variables in ((["secret", "list", *case.words], {}), (pinned.arguments, host.environment)):
        done = machine.run(wrangler, *arguments, stdin=pinned.stdin, env={**case.variables, **variables}, cwd=folder)
        assert done.status == 0, done
    assert machine.host.reached == [(account, worker)] * 2


def test_each_profile_reaches_only_its_own_worker(shop: Deployment) -> None:
    staging = shop.host.add_worker("shop-staging")
    done = shop.fw(f"{PUSH} cloudflare --profile staging --yes --force", status=USAGE)
    assert "`-- --env staging`" in done.err
    assert '`-- --env ""`' in done.err
    assert shop.host.reached == []

    done = shop.fw(f"{PUSH} cloudflare --profile staging --yes -- --env staging")
    assert "Cloudflare Worker shop-staging (profile staging)" in done.err
    assert "warning" not in shop.push("--yes").err
    shop.fw(f"{PUSH} cloudflare --profile staging --yes --force -- --env", "", status=CONFLICT)
    _set_live_key(shop, NEW)
    assert "CLOUDFLARE_ENV selects" in shop.push_again("--yes", env={"CLOUDFLARE_ENV": "staging"}, status=USAGE).err
    shop.push_again("--check --profile production", status=20)
    assert (shop.host.values, staging) == ({"API_KEY": LIVE}, {"API_KEY": TEST})


def test_push_writes_nothing_to_a_new_worker_or_account_after_wrangler_toml_changes(shop: Deployment) -> None:
    others = [shop.host.add_worker("store"), shop.host.add_worker("shop", "other")]
    assert '"shpo" not found' in shop.push("--yes -- --name shpo", status=FAILED).err

    terminal = shop.open_terminal(*shop.build_push_command())
    terminal.expect("Cloudflare Worker shop (profile production)? [y/N]")
    shop.write_file("shop/wrangler.toml", CONFIG.replace("shop", "store"))
    terminal.type("y\r")
    assert terminal.end() == 0, terminal.screen

    _set_live_key(shop, NEW)
    assert "now leads to Cloudflare Worker store" in shop.push_again("--yes --force", status=CONFLICT).err
    shop.write_file("shop/wrangler.toml", CONFIG.replace(Cloudflare.ACCOUNT, "other"))
    shop.push_again("--yes --force", status=CONFLICT)
    assert (shop.host.values, others) == ({"API_KEY": LIVE}, [{}, {}])


def test_old_record_of_the_wrong_worker_fails_with_a_forget_hint(shop: Deployment) -> None:
    staging = shop.host.add_worker("shop-staging")
    shop.fw(f"{PUSH} cloudflare --profile staging --yes -- --env staging")
    (path,) = shop.home.rglob("pushes/*/*.json")
    document = json.loads(path.read_text())
    (right,) = document["targets"]
    del right["destination"], right["repository"]  # 1.5.0 writes neither
    document["targets"].append(right | {"arguments": [], "label": "Cloudflare (staging)"})
    path.write_text(json.dumps(document))
    shop.host.set_value("API_KEY", LIVE)
    shop.fw("set API_KEY --profile staging", stdin=NEW)

    forget = re.search(r"`fw push ([^`]*--forget[^`]*)`", shop.push_again("--yes", status=USAGE).err)
    shop.fw(PUSH, *shlex.split(forget[1]))
    shop.push_again("--check")
    assert (shop.host.values, staging) == ({"API_KEY": LIVE}, {"API_KEY": NEW})


def test_push_resends_the_restored_old_value_after_an_unconfirmed_write_of_a_new_one(shop: Deployment) -> None:
    shop.push("--yes")
    _set_live_key(shop, NEW)
    login = shop.login.read_text()
    shop.host.after_write = shop.login.unlink  # so that the next list fails
    shop.push_again("--yes", status=FAILED)
    assert shop.host.values == {"API_KEY": NEW}

    shop.host.after_write = lambda: None
    shop.login.write_text(login)
    shop.fw("secret restore API_KEY --profile production")
    shop.push_again("--check", status=20)
    shop.push_again("--yes")
    assert shop.host.values == {"API_KEY": LIVE}


def test_a_write_changes_no_variable_and_deploys_no_version(machine: Deployment) -> None:
    machine.create_project({"API_KEY": LIVE, "OLD_KEY": TEST, "REGION": NEW})
    unknown = "".join(f"unknown_setting_{number} = 1\n" for number in range(100))
    machine.write_file("shop/wrangler.toml", f'{unknown}vars.REGION = "eu"\n{CONFIG}')
    machine.host.is_deployed = False
    warnings, _, error = machine.push("--yes", status=FAILED).err.partition("could not")
    assert warnings.count("Unexpected fields") == 1
    assert "unknown_setting" not in error
    assert "isn't currently deployed" in error

    machine.host.is_deployed = True
    assert b"a plain variable" in machine.push("--yes", status=22).out
    assert machine.host.values == {"API_KEY": LIVE, "OLD_KEY": TEST}
    machine.declare_secrets(["API_KEY"])
    machine.push_again("--yes --prune")
    assert machine.host.values == {"API_KEY": LIVE}
