"""Every command again, one after another, in the setting of `well_used`: from the root, and from an app's folder."""

import json
import shlex
from typing import NamedTuple

import pytest

from factorywager.cli.registry import NAMES
from factorywager.middleware.audit.format.collectors import FORMATTERS
from harness.backups import PUBLIC
from rules.situations import make_value
from rules.user import User

from . import well_used

NEW = make_value("new")
CAROL = "age14rffztcja09yz6u62cvw9ryuwsgmz5jpzfkr34udn2zw9ycnqpusw97xfx"


class Step(NamedTuple):
    """A command and its outcome. In the texts, NAME, ENTRY and VALUE stand for the place's own secret.

    Attributes:
        output: a part of what it prints, on either stream.
        app_gets: the value of NAME under `fw run` afterwards.
    """

    command: str
    arguments: str
    output: str
    status: int = 0
    app_gets: str | None = None
    stdin: str = NEW


READING = (
    Step("get", "NAME", "VALUE"),
    Step("get", "SHARED_TOKEN --profile production", well_used.PRODUCTION),
    Step("run", "-- printenv DEPLOY_KEY", well_used.PROTECTED),
    Step("list", "", "ENTRY"),
    Step("find", "web", "web-token"),
    Step("status", "", "no problems found"),
    Step("check", "", "no problems found"),
    Step("setup", "", "secrets have a value"),
    Step("explain", "NAME", "NAME comes from the vault"),
    Step("schema", "--values", '"NAME"'),
    Step("export", "--secrets --format dotenv", "NAME=VALUE"),
    Step("inject", "~/template", "token=VALUE"),
    Step("hook", "bash", "PROMPT_COMMAND"),
    Step("scan", ". --protected", "No plaintext copies"),
    Step("prove", ". --protected", "ENTRY"),
    Step("checkup", ".", "no plaintext credentials"),
    Step("doctor", "", "The vault works"),
    Step("forward", "~/sockets -- true", "NAME"),
    Step("agent run", "--give NAME -- printenv NAME", "VALUE"),
    Step("mcp", "", '"result"', stdin='{"jsonrpc": "2.0", "id": 1, "method": "ping"}\n'),
    Step("store export", "--format bitwarden --output ~/export.json", "Exported 5 secrets"),
    Step("rule list", "", "no rules"),
    Step("lease list", "", "No active leases"),
    Step("lease cleanup", "", "lease"),
    Step("vault status", "", "key-file"),
    Step("integrate", "--list", "docker"),
    Step("helper", "git capability", "version 0"),
    Step("completion", "bash", "complete"),
    Step("version", "", "."),
)
CHANGING = (
    Step("set", "NAME", "Stored NAME", app_gets=NEW),
    Step("team push", "NAME --yes", "NAME"),
    Step("get", "NAME --store team", NEW),
    Step("history", "NAME", "*"),
    Step("diff", "NAME", "changed"),
    Step("restore", "NAME", "Restored", app_gets="VALUE"),
    Step("team pull", "NAME --force --yes", "NAME", app_gets=NEW),
    Step("edit", "NAME", "Stored NAME", app_gets=f"x{NEW}"),
    Step("sync plan", "", "NAME"),
    Step("sync apply", "--yes", "Applied 1 change"),
    Step("sync status", "", "team"),
    Step("sync undo", "", "1"),
    Step("store sync", "--yes", "Applied 1 change"),
    Step("rotate", "NAME --driver generated", "Rotated NAME"),
    Step("revoke", "NAME --done", "revoked"),
    Step("push", "command --profile production --only SHARED_TOKEN --yes -- true {name}", "SHARED_TOKEN"),
    Step("copy", "NAME COPIED_TOKEN", "Copied NAME"),
    Step("rename", "COPIED_TOKEN MOVED_TOKEN", "Renamed COPIED_TOKEN"),
    Step("add", "MOVED_TOKEN", "Declared MOVED_TOKEN"),
    Step("protect", "MOVED_TOKEN --yes", "Protected MOVED_TOKEN"),
    Step("purge", "MOVED_TOKEN --yes", "Removed MOVED_TOKEN"),
    Step("project remove", "MOVED_TOKEN", "Removed MOVED_TOKEN"),
    Step("deny", "", "Denied"),
    Step("allow", "", "Allowed"),
    Step("import", "--yes", "No new secrets"),
    Step("migrate", "~/netrc --format netrc --service com.example.other", "migrated"),
    Step("agent install", "claude", "Added"),
    Step("agent uninstall", "claude", "Restored"),
    Step("rule add", "NAME api.example.com --dry-run", "api.example.com"),
    Step("store-token", "", "Stored"),
    Step("get-token", "", NEW),
    Step("store-db", "db.example.com 5432 app - shop", "Stored"),
    Step("get-db", "--url", f"app:{NEW}@db.example.com"),
    Step("generate-jwt", "", "Stored"),
    Step("team key", "", "age1"),
    Step("team add", f"carol {CAROL}", "Added carol"),
    Step("team remove", "bob", "Removed bob"),
    Step("team list", "", "to rotate"),
    Step("rotate", "--exposed --dry-run", "to replace"),
    Step("team repair", "", "factorywager.team"),
    Step("team restrict", "production carol", "can read production"),
    Step("team trust", "", "nothing to reset"),
    Step("vault backup", f"~/second --to {PUBLIC}", "Backed up"),
    Step("vault rekey", "", "Rekeyed"),
    Step("vault repair", "", "intact"),
    Step("delete", "NAME --yes", "Deleted NAME"),
    Step("vault restore", "~/saved --key ~/key", "Restored 1 of"),
    Step("status", "", "outdated"),  # the team has replaced the restored value
    Step("set", "NAME", "Stored NAME", app_gets=NEW),  # a generated value can be valid Base32, which `otp` accepts
)
# These have nothing to do here, or need a terminal or a server. They must say so.
REJECTED = (
    Step("init", "", "already has", 12),
    Step("team init", "zed", "already exists", 12),
    Step("team choose", "NAME carol", "carol", 3),
    Step("vault init", "", "already exists", 12),
    Step("vault unlock", "--for 5m", "passphrase", 12),
    Step("vault lock", "", "passphrase", 12),
    Step("rule remove", "NAME", "no rule", 3),
    Step("lease revoke", "3f9a1c", "lease", 3),
    Step("otp", "NAME", "otpauth", 14),
    Step("adopt", "--all", "no entries", 3),
    Step("env-file", "factorywager.toml", "tracked by git", 12),
    Step("sync watch", "nothing", "no remote", 3),
    Step("ssh", "-N host", "-N", 2),
    Step("ui", "", "terminal", 8),
)
AUDITING = (
    Step("audit on", "", "audit logging"),
    Step("audit show", "NAME --changes", "delete"),
    Step("audit review", "", "first use"),
    Step("audit report", "", "access to credentials"),
    Step("audit checkpoint", "", "factorywager/"),
    Step("audit prune", "90d", "Removed nothing"),
    Step("audit verify", "", "No signs of tampering"),
    *(Step("audit export", form, "ENTRY") for form in FORMATTERS),
    Step("audit off", "", "Turned off"),
)
STEPS = (*READING, *CHANGING, *REJECTED, *AUDITING)
UNAFFECTED = {"demo", "bench"}  # they use neither the project nor its secrets
SAME_IN_ANY_FOLDER = (
    *("lease", "integrate", "helper", "completion", "version", "hook", "checkup", "adopt", "ssh", "ui", "migrate"),
    *("store-", "get-", "generate-jwt", "team key", "store export"),
    *(f"vault {action}" for action in ("init", "status", "unlock", "lock", "rekey", "repair")),
    *(f"audit {action}" for action in ("on", "off", "review", "report", "checkpoint", "prune")),
)

AT_ROOT = {"NAME": "SHARED_TOKEN", "ENTRY": "shared-token", "VALUE": well_used.SHARED}
IN_MEMBER = {"NAME": "API_TOKEN", "ENTRY": "api-token", "VALUE": well_used.API}


def test_every_registered_command_is_in_the_monorepo_scenario_or_listed_as_unaffected():
    assert {step.command for step in STEPS} | UNAFFECTED == set(NAMES)


def take_steps(user, steps, words):
    def fill_in(text):
        for word, meaning in {**words, "~": str(user.home)}.items():
            text = text.replace(word, meaning)
        return text

    (user.home / "template").write_text(fill_in("token={{ NAME }}\n"))
    for step in steps:
        line = fill_in(f"{step.command} {step.arguments}")
        done = user.fw("", *shlex.split(line), stdin=step.stdin, status=step.status)
        output = done.out.decode(errors="replace") + done.err  # the journal's export format is binary
        report = f"`fw {line}` exited with {done.status}:\n{output[-2000:]}"
        assert fill_in(step.output) in output, report
        assert step.app_gets is None or read_variable(user, words["NAME"]) == fill_in(step.app_gets), report


def read_variable(user, name):
    return user.fw(f"run --only {name} -- printenv {name}").text.removesuffix("\n")


@pytest.fixture
def user(tmp_path):
    """Each test builds its own setting, because the audit log notices if it is replaced by an earlier copy."""
    founder = User(tmp_path / "ada")
    well_used.build_setting(founder)
    founder.env["EDITOR"] = "sed -i s/^/x/"
    return founder


@pytest.mark.long
@pytest.mark.release
def test_every_command_works_at_a_monorepo_root(user):
    (user.home / "netrc").write_text(f"machine example.com login ada password {make_value('netrc')}\n")
    take_steps(user, STEPS, AT_ROOT)
    records = user.fw("audit export ecs").text
    assert all(json.loads(record) for record in records.splitlines())
    assert not [value for value in (NEW, well_used.SHARED, well_used.API, well_used.PROTECTED) if value in records]


@pytest.mark.long
def test_every_project_command_works_in_a_monorepo_apps_folder(user):
    user.directory /= well_used.MEMBER
    steps = [step for step in STEPS if not step.command.startswith(SAME_IN_ANY_FOLDER)]
    take_steps(user, steps, IN_MEMBER)


@pytest.mark.long
def test_store_restore_prints_no_warning_about_secrets_that_it_did_not_change(user):
    user.fw("delete api-token --service local.shop.apps.api --yes")
    done = user.fw(f"store restore {user.home}/saved --key {user.home}/key")
    assert "Restored 1 of" in done.err, done.err
    assert "warning" not in done.err, done.err


@pytest.mark.long
def test_scan_and_export_include_the_projects_apps_and_profiles(user):
    assert "outside this project" not in user.fw("scan . --protected").err
    assert "unset API_TOKEN\n" in user.fw("export --unset", env={"API_TOKEN": well_used.API}).text


@pytest.mark.long
def test_forward_at_a_monorepo_root_includes_a_secret_from_a_trusted_command_source(user):
    with (user.directory / "factorywager.toml").open("a") as manifest:
        manifest.write('[sources.tool]\nkind = "command"\ncommand = ["echo", "made-up"]\n')
        manifest.write('[secrets.TOOL_TOKEN]\nchain = ["tool"]\n')
    user.fw("allow")
    done = user.fw(f"forward {user.home}/sockets -- true")
    assert "TOOL_TOKEN" in done.err.partition("Forwarding")[2]
    assert "fw allow" not in done.err  # that has covered the apps

    with (user.directory / "apps/web/factorywager.toml").open("a") as manifest:
        manifest.write('[secrets.OTHER_TOKEN]\nchain = ["tool"]\n')
    assert "run `fw allow` there" in user.fw(f"forward {user.home}/sockets -- true").err


@pytest.mark.long
def test_commands_at_a_monorepo_root_fail_and_name_the_app_whose_manifest_is_broken(user):
    (user.directory / "apps/web/factorywager.toml").write_text("<<<<<<< HEAD\n")
    for line, status in {
        "run -- true": 2,
        "scan . --protected": 21,
        f"store export --format bitwarden --output {user.home}/export.json": 22,
        "protect --project --yes": 21,
    }.items():
        done = user.fw(line, status=status)
        assert "apps/web" in done.err, done.err


@pytest.mark.external
def test_scan_with_staged_flag_exits_with_2_outside_a_git_repository(command):
    done = command.fw("scan --staged", status=2)
    assert "inside a git repository" in done.err, done.err
