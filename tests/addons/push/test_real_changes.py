"""Later pushes through the real gh, vercel and wrangler: what is out of date, overwritten or deleted."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.deployment import HOSTS, Deployment
from harness.mocks.hosts.host import TOKEN
from harness.mocks.hosts.vercel import Vercel
from harness.runner import Result

pytestmark = pytest.mark.long

VALUES = {"API_KEY": "example-api-key-1", "MAIL_PASSWORD": "example-mail-password-1"}
NEW, THEIRS = "example-api-key-2", "set-in-the-dashboard"


@pytest.fixture(params=HOSTS)
def machine(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    with Deployment(tmp_path, request.param) as machine:
        machine.create_project(VALUES)
        yield machine


@pytest.fixture
def pushed(machine: Deployment) -> Deployment:
    """The machine after its first push."""
    done = machine.push("--yes")
    assert machine.host.values == VALUES, done.err
    machine.host.written.clear()
    return machine


def _read_plan(done: Result) -> dict[str, str]:
    """Return each secret's action, or the reason if it is skipped."""
    (target,) = done.json()["targets"]
    return {row["name"]: row["reason"] or row["action"] for row in target["secrets"]}


def test_only_a_changed_secret_is_sent_again(pushed: Deployment) -> None:
    done = pushed.push_again()
    assert "is up to date" in done.err

    done = pushed.fw("set API_KEY --profile production", stdin=NEW)
    assert "still has the old value" in done.err
    done = pushed.push_again("--check --json", status=20)
    assert _read_plan(done) == {"API_KEY": "update", "MAIL_PASSWORD": "unchanged"}
    assert pushed.host.written == []

    pushed.push_again("--yes")
    assert (pushed.host.written, pushed.host.values) == (["API_KEY"], VALUES | {"API_KEY": NEW})
    pushed.push_again("--check")


@pytest.mark.parametrize("machine", ["github", "vercel"], indirect=True)
def test_a_change_on_the_host_needs_force(pushed: Deployment) -> None:
    pushed.host.set_value("API_KEY", THEIRS)
    pushed.push_again("--check", status=20)
    done = pushed.push("--yes --json", status=22)
    assert _read_plan(done) == {"API_KEY": "changed", "MAIL_PASSWORD": "unchanged"}
    assert pushed.host.written == []

    pushed.push("--yes --force")
    assert (pushed.host.written, pushed.host.values) == (["API_KEY"], VALUES)
    pushed.push_again("--check")


@pytest.mark.parametrize("machine", ["cloudflare"], indirect=True)
def test_push_force_resends_values_to_cloudflare_which_does_not_report_changes(pushed: Deployment) -> None:
    pushed.host.set_value("API_KEY", THEIRS)
    pushed.push("--yes --force")
    assert pushed.host.values == VALUES


def test_a_secret_deleted_on_the_host_needs_force(pushed: Deployment) -> None:
    del pushed.host.values["API_KEY"]
    done = pushed.push_again("--yes --json", status=22)
    assert _read_plan(done) == {"API_KEY": "changed", "MAIL_PASSWORD": "unchanged"}
    assert pushed.host.written == []

    pushed.push_again("--yes --force")
    assert pushed.host.values == VALUES


def test_first_push_overwrites_a_secret_that_exists_on_the_host_only_with_force(machine: Deployment) -> None:
    machine.host.set_value("API_KEY", THEIRS)
    done = machine.push("--yes --json", status=22)
    assert _read_plan(done) == {"API_KEY": "exists", "MAIL_PASSWORD": "add"}
    assert machine.host.values == VALUES | {"API_KEY": THEIRS}

    machine.push("--yes --force")
    assert machine.host.values == VALUES


def test_prune_deletes_only_what_was_pushed(pushed: Deployment) -> None:
    pushed.host.set_value("OTHER", THEIRS)
    pushed.declare_secrets(["API_KEY"])
    done = pushed.push("--yes --json", status=22)
    assert _read_plan(done) == {"API_KEY": "unchanged", "MAIL_PASSWORD": "removed"}
    assert pushed.host.written == []

    pushed.push("--yes --prune")
    assert pushed.host.values == {"API_KEY": VALUES["API_KEY"], "OTHER": THEIRS}
    pushed.push_again("--check")


@pytest.mark.parametrize("host", HOSTS)
def test_an_imported_project_sends_only_its_production_values(tmp_path: Path, host: str) -> None:
    with Deployment(tmp_path, host) as machine:
        machine.write_file("shop/package.json", '{"dependencies": {"next": "15"}}')
        machine.write_file("shop/.env", "API_KEY=development-4f7d2b9c\nSESSION_SECRET=development-1a6e8c3b\n")
        machine.write_file("shop/.env.production", "API_KEY=production-9b2e7d4a\nREGION=eu\n")
        machine.fw("import .env .env.production")

        done = machine.fw("push", host, "--only", "API_KEY", "--yes", status=2)
        assert machine.host.written == []
        assert "--profile production" in done.err

        done = machine.push("--yes --json")
        assert _read_plan(done) == {"API_KEY": "add", "SESSION_SECRET": "inherited"}
        assert machine.host.values == {"API_KEY": "production-9b2e7d4a"}


def test_push_sends_nothing_without_confirmation(machine: Deployment) -> None:
    done = machine.push("--dry-run --json")
    assert _read_plan(done) == dict.fromkeys(VALUES, "add")
    done = machine.push(status=2)
    assert "--yes" in done.err
    assert machine.host.written == []


def test_a_push_at_a_terminal_asks_first(machine: Deployment) -> None:
    """The CLIs prompt and use colour if they get a terminal."""
    terminal = machine.open_terminal(*machine.build_push_command())
    terminal.expect("[y/N]")
    assert machine.host.written == []
    terminal.type("y\r")
    assert terminal.end() == 0, terminal.screen
    assert machine.host.values == VALUES


def test_push_logs_in_with_the_projects_stored_host_token_and_does_not_push_that_token(machine: Deployment) -> None:
    """gh reads GH_TOKEN for github.com and *.ghe.com only, and GH_ENTERPRISE_TOKEN for other servers."""
    variable = {"github": "GH_ENTERPRISE_TOKEN", "vercel": "VERCEL_TOKEN", "cloudflare": "CLOUDFLARE_API_TOKEN"}
    machine.login.unlink()
    machine.create_project(VALUES | {variable[machine.name]: TOKEN})
    done = machine.push("--yes", env={"GH_HOST": machine.host.domain})
    assert machine.host.values == VALUES, done.err


def test_push_works_with_color_tty_and_log_level_variables_set_in_the_shell(machine: Deployment) -> None:
    settings = {"CLICOLOR_FORCE": "1", "FORCE_COLOR": "1", "GH_FORCE_TTY": "1", "WRANGLER_LOG": "error"}
    done = machine.push("--yes", env=settings)
    assert machine.host.values == VALUES, done.err


@pytest.mark.parametrize("machine", ["vercel"], indirect=True)
@pytest.mark.parametrize(("environment", "kind"), [("preview", "sensitive"), ("development", "encrypted")])
def test_push_to_vercel_writes_to_the_environment_given_by_the_environment_option(
    machine: Deployment, environment: str, kind: str
) -> None:
    assert isinstance(machine.host, Vercel)
    machine.host.environment = environment
    done = machine.push("--yes --environment", environment)
    assert machine.host.values == VALUES, done.err
    assert machine.host.types == dict.fromkeys(VALUES, kind)


@pytest.mark.parametrize("machine", ["github"], indirect=True)
def test_repo_argument_selects_the_github_repository_if_there_is_no_git_remote(machine: Deployment) -> None:
    machine.check("git", "remote", "remove", "origin")
    done = machine.push("--yes -- --repo", f"{machine.host.domain}/acme/shop")
    assert machine.host.values == VALUES, done.err
    machine.push_again("--check")
