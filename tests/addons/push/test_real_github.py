"""Which repository the real gh writes to, at its oldest supported version and its newest."""

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.errors import ConflictError, PlatformError
from harness.deployment import PUSH, Deployment
from harness.mocks.hosts.github import GitHub
from harness.mocks.hosts.host import TOKEN
from harness.parts import require

pytestmark = [pytest.mark.external, pytest.mark.long]

LIVE = {"API_KEY": "example-live-1"}
SHOP = "GitHub repository acme/shop (profile production)"
URL = "https://github.test"
CONFLICT, FAILED = ConflictError.exit_status, PlatformError.exit_status


@pytest.fixture(params=[pytest.param("minimum", marks=pytest.mark.release), "newest"])
def machine(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    with Deployment(tmp_path, "github", request.param) as machine:
        machine.create_project(LIVE)
        yield machine


def _change_key(machine: Deployment, profile: str = "production") -> dict[str, str]:
    machine.fw("set API_KEY --profile", profile, stdin=f"example-{profile}-2")
    return {"API_KEY": f"example-{profile}-2"}


def test_push_fails_if_the_git_remote_or_gh_repo_variable_now_names_another_repository(machine: Deployment) -> None:
    done = machine.push("--yes")
    assert SHOP in done.err
    machine.check("gh", "secret", "set", "API_KEY", "--repo", "acme/blog", stdin=b"of-the-blog")
    changed = _change_key(machine)
    done = machine.push("--yes --force", env={"GH_REPO": "acme/blog"}, status=CONFLICT)
    assert "acme/shop" in done.err
    assert "now leads to GitHub repository acme/blog" in done.err
    machine.check("git", "remote", "set-url", "origin", f"{URL}/acme/blog.git")
    done = machine.push_again("--yes --force", status=CONFLICT)
    assert "acme/shop" in done.err
    assert "now leads to GitHub repository acme/blog" in done.err
    assert machine.host.places == {"R_shop/actions": LIVE, "R_blog/actions": {"API_KEY": "of-the-blog"}}
    done = machine.push("--yes", env={"GH_REPO": "ACME/Shop"})
    assert SHOP in done.err
    assert machine.host.values == changed


def test_same_repository_name_on_another_server_stops_the_push(machine: Deployment) -> None:
    class OtherServer(GitHub):
        domain = "other.test"

    other = OtherServer(machine)
    options = "--yes --force -- --repo acme/shop"
    machine.push(options)
    variables = {"GH_HOST": other.domain, "GH_ENTERPRISE_TOKEN": TOKEN}
    done = machine.push(options, env=variables, status=CONFLICT)
    assert "another one of that name" in done.err
    assert other.written == []


def test_record_from_version_1_5_works_only_for_its_own_repository(machine: Deployment) -> None:
    machine.push("--yes")
    (path,) = (path for path in machine.read_user_files() if path.match("pushes/*/*.json"))
    document = json.loads(path.read_text())
    del document["targets"][0]["destination"]
    path.write_text(json.dumps(document))
    changed = _change_key(machine)
    machine.push("--yes --force", env={"GH_REPO": "acme/blog"}, status=CONFLICT)
    done = machine.push_again("--yes")
    assert SHOP in done.err
    assert machine.host.places == {"R_shop/actions": changed}


def test_values_arrive_whole_in_an_environment_and_are_pruned_there(machine: Deployment) -> None:
    values = {"API_KEY": ' "a" $HOME \\n é ', "PEM": 'first "$X" \\\nsecond\r\n\n'}
    machine.host.set_value("PEM", "of-the-repository")
    machine.create_project(values)
    machine.push("--yes -- --env release")
    assert machine.host.places["R_shop/environments/release"] == values
    machine.declare_secrets(["API_KEY"])
    machine.push_again("--yes --prune")
    assert list(machine.host.places["R_shop/environments/release"]) == ["API_KEY"]
    assert machine.host.values == {"PEM": "of-the-repository"}


def test_push_requires_gh_repo_if_the_token_cannot_use_the_graphql_api(machine: Deployment) -> None:
    machine.host.has_graphql = False
    done = machine.push("--yes", status=FAILED)
    assert "set GH_REPO" in done.err
    done = machine.push("--yes", env={"GH_REPO": "acme/shop"})
    assert SHOP in done.err
    machine.push("--yes", env={"GH_REPO": "acme/blog"}, status=CONFLICT)
    assert machine.host.places == {"R_shop/actions": LIVE}


def test_push_goes_to_the_confirmed_repository_if_the_git_remote_changes_during_the_prompt(machine: Deployment) -> None:
    terminal = machine.open_terminal(*machine.build_push_command())
    terminal.expect(f"{SHOP}? [y/N]")
    machine.check("git", "remote", "set-url", "origin", f"{URL}/acme/blog.git")
    terminal.type("y\r")
    assert terminal.end() == 0, terminal.screen
    assert machine.host.places == {"R_shop/actions": LIVE}


def test_the_repository_is_the_one_that_gh_secret_uses(machine: Deployment) -> None:
    """`gh repo set-default` can select the parent of a fork, which `gh repo view` then shows."""
    machine.check("git", "remote", "set-url", "origin", f"{URL}/ada/shop.git")
    machine.check("git", "config", "remote.origin.gh-resolved", "acme/shop")
    machine.check("gh", "secret", "set", "OTHER", stdin=b"by-hand")
    machine.push("--yes")
    assert list(filter(None, machine.host.places.values())) == [{"OTHER": "by-hand"} | LIVE]
    machine.check("git", "remote", "add", "upstream", f"{URL}/acme/shop.git")
    done = machine.push("--yes", status=FAILED)
    assert "multiple remotes" in done.err
    assert "--repo" in done.err
    done = machine.push("--yes -- --repo shop", status=FAILED)
    assert "OWNER/REPO" in done.err
    assert machine.host.written == ["OTHER", "API_KEY"]


def test_push_follows_a_renamed_repository_but_not_a_new_one_with_the_old_name(machine: Deployment) -> None:
    machine.push("--yes")
    machine.host.repositories["globex/store"] = "R_shop"
    changed = _change_key(machine)
    done = machine.push_again("--yes")
    assert "GitHub repository globex/store" in done.err
    assert machine.host.values == changed
    machine.host.repositories["acme/shop"] = "R_new"
    done = machine.push_again("--yes --force", status=CONFLICT)
    assert "now leads to" in done.err


@pytest.mark.release
@pytest.mark.parametrize("has_graphql", [True, False])
def test_second_profile_is_rejected_however_the_repository_is_spelled(machine: Deployment, has_graphql: bool) -> None:
    done = machine.push("--yes -- --env release")
    assert "acme/shop, environment release (profile production)" in done.err
    machine.host.has_graphql = has_graphql
    development = _change_key(machine, "default")
    push = f"{PUSH} github --profile default --yes --force --"
    for arguments in (
        "-R ACME/Shop -e Release",
        "-Rgithub.test/acme/shop -erelease -a actions",
        f"--repo={URL}/acme/shop.git --env=other --env=release",
        "-R=git@github.test:acme/shop.git -e=release",
    ):
        done = machine.fw(f"{push} {arguments}", status=CONFLICT)
        assert "from profile production" in done.err
    done = machine.fw(f"{push} -R acme/shop")
    assert "acme/shop (profile default)" in done.err
    done = machine.push("--yes -- -R acme/shop --app Dependabot")
    assert "acme/shop, Dependabot" in done.err
    assert machine.host.places == {
        "R_shop/environments/release": LIVE,
        "R_shop/actions": development,
        "R_shop/dependabot": LIVE,
    }


@pytest.mark.parametrize(
    ("arguments", "place", "visibility"),
    [
        ("--org acme --visibility all", "orgs/acme/actions", "all"),
        pytest.param("-oacme -v all -a dependabot", "orgs/acme/dependabot", "all", marks=pytest.mark.release),
        pytest.param("--org acme --repos shop", "orgs/acme/actions", "selected", marks=pytest.mark.release),
        pytest.param("-u -r acme/shop", "user/codespaces", None, marks=pytest.mark.release),
    ],
)
def test_push_sets_the_requested_visibility_of_a_secret_shared_by_repositories(
    machine: Deployment, arguments: str, place: str, visibility: str | None
) -> None:
    machine.push("--yes --", *arguments.split())
    assert (machine.host.places[place], machine.host.access) == (LIVE, {"API_KEY": visibility})


def test_a_push_does_not_reset_an_organizations_visibility(machine: Deployment) -> None:
    machine.check("gh", "secret", "set", "API_KEY", "--org", "acme", "--visibility", "all", stdin=b"theirs")
    machine.push("--yes --force -- --org acme", status=22)
    assert (machine.host.places["orgs/acme/actions"], machine.host.access) == (
        {"API_KEY": "theirs"},
        {"API_KEY": "all"},
    )


def test_push_detects_an_existing_secret_beyond_the_first_100_and_requires_force(machine: Deployment) -> None:
    for name in (*(f"A_{number:03}" for number in range(120)), "API_KEY"):
        machine.host.set_value(name, "from-the-dashboard")
    machine.push("--yes", status=22)
    assert machine.host.written == []
    machine.push("--yes --force")
    assert machine.host.values["API_KEY"] == LIVE["API_KEY"]


def test_debians_gh_fails_with_advice_to_upgrade(tmp_path: Path) -> None:
    (program,) = require("gh")
    with Deployment(tmp_path, "github") as machine:
        machine.create_project(LIVE)
        (machine.home / ".local/bin").mkdir(parents=True, exist_ok=True)
        shutil.copy(program, machine.home / ".local/bin/gh")
        version = re.findall(r"(\d+)\.(\d+)", machine.run("gh", "--version").text)[0]
        if tuple(map(int, version)) < (2, 36):  # it has no `secret list --json`
            done = machine.push("--yes", status=FAILED)
            assert "gh 2.70.0 or later" in done.err
            assert machine.host.written == []
        else:  # on a newer distribution
            machine.push("--yes")
