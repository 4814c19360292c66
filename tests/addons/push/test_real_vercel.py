"""The real vercel, at the oldest and the newest version: which project a push reaches, and what else it changes."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.errors import ConflictError
from harness.deployment import VERSIONS, Deployment
from harness.mocks.hosts.vercel import Vercel
from harness.runner import Result

pytestmark = [pytest.mark.long, pytest.mark.release]

KEY, NEW, THEIRS = "example-api-key-1", 'example "key"\n2 é\n', "set-in-the-dashboard"
BLOG = {"VERCEL_ORG_ID": Vercel.TEAM, "VERCEL_PROJECT_ID": "prj_blog"}
CONFLICT = ConflictError.exit_status


@pytest.fixture(params=VERSIONS)
def machine(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    with Deployment(tmp_path, "vercel", request.param) as machine:
        yield machine


@pytest.fixture
def host(machine: Deployment) -> Vercel:
    assert isinstance(machine.host, Vercel)
    return machine.host


def _link_folder(machine: Deployment, project: str, team: str = Vercel.TEAM, folder: str = "shop") -> None:
    machine.write_file(f"{folder}/.vercel/project.json", json.dumps({"orgId": team, "projectId": project}))


def _read_plan(done: Result) -> dict[str, str]:
    (target,) = done.json()["targets"]
    return {each["name"]: each["reason"] or each["action"] for each in target["secrets"]}


def test_push_works_as_in_the_guide_and_fails_once_the_folder_links_to_another_project(
    machine: Deployment, host: Vercel
) -> None:
    machine.write_file("shop/package.json", '{"dependencies": {"next": "15"}}')
    machine.write_file("shop/.env", "API_KEY=example-dev-key-4f7d2b\nSESSION_SECRET=dev-9f8a7c6d5e4b\n")
    machine.write_file("shop/.env.production", f"API_KEY={KEY}\n")
    machine.fw("import .env .env.production --yes")
    done = machine.push("--yes")
    assert host.values == {"API_KEY": KEY}, done.err
    assert "Vercel project shop, production (profile production)" in done.output
    assert "warning" not in done.err

    theirs = dict(host.add_row("API_KEY", THEIRS, ["production"], "prj_other"))
    _link_folder(machine, "prj_other", "team_other")
    done = machine.push_again("--check", status=CONFLICT)  # there is nothing to send
    assert "another one of that name" in done.err, done.err
    machine.push("--yes --force", status=CONFLICT)
    _link_folder(machine, Vercel.PROJECT)
    done = machine.push("--yes --force", env=BLOG, status=CONFLICT)
    assert "project blog" in done.err, done.err
    assert host.rows == [theirs]


def test_push_stays_on_its_project_if_the_folder_is_linked_to_another_project_midway(
    machine: Deployment, host: Vercel
) -> None:
    values = {"FIRST": KEY, "SECOND": f'"{NEW}" ', "THIRD": " padded "}
    machine.create_project(values)
    host.environment = "preview"
    host.after_write = lambda: _link_folder(machine, "prj_other", "team_other")
    done = machine.push("--yes --environment preview")
    assert host.values == values, done.err
    assert host.rows == [], done.err
    assert "warning" not in done.err


def test_the_project_is_the_one_that_vercel_chooses(machine: Deployment, host: Vercel) -> None:
    def find_label(*arguments: str) -> str:
        return machine.push("--dry-run --json", *arguments).text

    machine.create_project({"API_KEY": KEY})
    _link_folder(machine, "prj_blog", folder="shop/blog")
    scope = "other" if machine.version == "minimum" else "acme"  # the newest rejects a scope that contradicts the link
    assert "project blog" in find_label("--", "--cwd", "blog", f"--scope={scope}")
    if machine.version == "newest":  # the oldest has no --project
        done = machine.push("--yes -- --project shop --scope other")
        assert [(row["project"], row["value"]) for row in host.rows] == [("prj_other", KEY)], done.err

    link = machine.directory / ".vercel/project.json"
    link.unlink()
    projects = [{"id": "prj_blog", "name": "blog", "directory": "apps/blog"}]
    machine.write_file("shop/.vercel/repo.json", json.dumps({"orgId": Vercel.TEAM, "projects": projects}))
    done = machine.push("--yes", status=17)
    assert "vercel link" in done.err, done.err
    assert link.exists() is False, done.err
    machine.directory = machine.write_file("shop/apps/blog/package.json", "{}").parent
    assert "project blog" in find_label()


def test_custom_environment_name_and_id_are_the_same_destination(machine: Deployment, host: Vercel) -> None:
    machine.create_project({"API_KEY": KEY, "PLAIN": KEY})
    host.add_row("PLAIN", THEIRS, [], customEnvironmentIds=[Vercel.CUSTOM], type="plain")
    done = machine.push("--yes --force --environment qa")
    found = [(row["customEnvironmentIds"], row["value"], row["type"]) for row in host.rows]
    assert found == [([Vercel.CUSTOM], KEY, "encrypted"), ([Vercel.CUSTOM], KEY, "sensitive")], done.err
    machine.fw("set API_KEY", stdin="example-development")
    done = machine.fw("push vercel --timeout=300 --profile=default --environment", Vercel.CUSTOM, status=CONFLICT)
    assert "from profile production" in done.err
    done = machine.push("--yes --environment staging", status=2)
    assert "development, qa" in done.err, done.err


def test_push_leaves_shared_managed_and_branch_specific_vercel_variables_unchanged(
    machine: Deployment, host: Vercel
) -> None:
    fields = {
        "SHARED": {},
        "WITH_QA": {"customEnvironmentIds": [Vercel.CUSTOM]},
        "MANAGED": {"configurationId": "icfg"},
    }
    for name, more in fields.items():
        host.add_row(name, THEIRS, ["preview"] if more else ["production", "preview"], **more)
    for name in ("ADDED", "READABLE"):
        host.add_row(name, THEIRS, ["preview"], gitBranch="feature")
    untouched = [dict(row) for row in host.rows]
    readable = host.add_row("READABLE", THEIRS, ["preview"], comment="From the mail provider")
    host.environment = "preview"
    machine.create_project(dict.fromkeys([*fields, "READABLE"], NEW) | {"ADDED": KEY})

    done = machine.push("--yes --force --json --environment preview", status=22)
    assert _read_plan(done) == dict.fromkeys(fields, "unsupported") | {"ADDED": "add", "READABLE": "update"}, done.err
    assert b"shared with qa" in done.out, done.err
    assert (host.values, host.rows) == ({"ADDED": KEY}, [*untouched, readable])
    assert (readable["value"], readable["type"], readable["comment"]) == (NEW, "encrypted", "From the mail provider")

    readable["target"] = ["preview", "production"]
    machine.declare_secrets([])
    done = machine.push_again("--yes --prune --force --json", status=22)
    assert _read_plan(done) == {"ADDED": "delete", "READABLE": "unsupported"}, done.err
    assert (host.values, host.rows) == ({}, [*untouched, readable])
