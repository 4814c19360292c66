"""`rule add` shows the change and asks for confirmation; `rule list` shows how each rule was used."""

import os
import subprocess
import sys
import threading
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from factorywager.addons.broker import usage_log
from factorywager.addons.broker.usage_log import RuleUsageLog
from factorywager.model.home import state_directory
from factorywager.project.manifest.requests import parse_request_rule
from harness.command_line import CommandLine
from harness.modes import has_mode
from harness.terminal import Terminal, at_terminal

from ..placeholders.structured_values import DISCORD, HEX, SENTRY, SLACK, TELEGRAM

Start = Callable[..., Terminal]

_FILE = """\
[project]
name = "p"
[profiles]
prod = {}

[secrets.GITHUB_TOKEN]
profile.prod = { absent = true }

[secrets.STRIPE_KEY]
type = { token = "stripe" }

[secrets.HIDDEN]
deliver = "never"

[secrets.OTHER]
"""


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_FILE)
    return command


@pytest.fixture
def start(project: CommandLine) -> Start:
    return partial(at_terminal, project)


def _file(project: CommandLine) -> str:
    return (project.directory / "factorywager.toml").read_text()


def _is_allowed(project: CommandLine, *options: str) -> bool:
    return not project.fw("allow --dry-run --json", *options).json()["changed"] and (
        "already allowed" in project.fw("allow", *options).err
    )


def test_rule_add_shows_the_diff_and_keeps_the_project_trusted(project: CommandLine, start: Start) -> None:
    for options in ((), ("--profile", "prod")):
        project.fw("allow", *options)
    terminal = start("rule", "add", "GITHUB_TOKEN")
    terminal.expect(
        'factorywager.toml:\n  [secrets.GITHUB_TOKEN]\n+ requests = ["api.github.com"]\nAdd this rule? [y/N]'
    )
    assert _file(project) == _FILE
    terminal.type("y\n")
    terminal.expect("GITHUB_TOKEN can be used in requests to api.github.com.\n")
    assert terminal.end() == 0
    assert _file(project) == _FILE.replace("true }\n", 'true }\nrequests = ["api.github.com"]\n')
    assert _is_allowed(project)
    assert _is_allowed(project, "--profile", "prod")


def test_rule_add_does_not_trust_an_untrusted_project(project: CommandLine, start: Start) -> None:
    terminal = start("rule", "add", "STRIPE_KEY", "post api.stripe.com/v1/customers", "--quiet")
    terminal.expect('+ requests = ["POST api.stripe.com/v1/customers"]')  # whatever else is quiet
    terminal.type("y\n")
    assert terminal.end() == 0
    assert "These rules are not in effect yet" in project.fw("rule list").err
    assert not _is_allowed(project)


@pytest.mark.parametrize(
    ("name", "value", "rule"),
    [
        ("SLACK_WEBHOOK_URL", SLACK, "hooks.slack.com/services/{secret}/**"),
        ("DISCORD_URL", DISCORD, "discord.com/api/**/webhooks/{secret}/**"),
        ("SENTRY_DSN", SENTRY, "o450.ingest.us.sentry.io"),
        ("BOT_TOKEN", TELEGRAM, "api.telegram.org/bot{secret}/*"),
        ("TWILIO_ACCOUNT_SID", f"AC{HEX}", "api.twilio.com/2010-04-01/Accounts/{secret}/**"),
        ("TWILIO_AUTH_TOKEN", HEX, "*.twilio.com"),
    ],
    ids=["slack", "discord", "sentry", "telegram", "twilio sid", "twilio token"],
)
def test_rule_add_derives_the_suggested_rule_from_the_stored_value(
    project: CommandLine, name: str, value: str, rule: str
) -> None:
    (project.directory / "factorywager.toml").write_text(f"{_FILE}[secrets.{name}]\n")
    project.fw("set", name, stdin=value)
    assert project.fw("rule add", name, "--dry-run", "--json").json()["request"] == rule


def test_rule_add_for_stripe_mentions_the_sdks_ca_bundle_path_setting(start: Start) -> None:
    terminal = start("rule", "add", "STRIPE_KEY")
    terminal.expect("Add this rule?")
    terminal.type("y\n")
    terminal.expect("stripe.ca_bundle_path")
    assert terminal.end() == 0


@pytest.mark.parametrize("answer", ["n\n", "\n", "\x04"])
def test_rule_add_changes_nothing_unless_confirmed(project: CommandLine, start: Start, answer: str) -> None:
    terminal = start("rule", "add", "STRIPE_KEY")
    terminal.expect("Add this rule?")
    terminal.type(answer)
    terminal.expect("nothing was changed")
    assert terminal.end() != 0
    assert _file(project) == _FILE


def test_rule_add_prompts_for_the_host_if_the_issuer_is_unknown(project: CommandLine, start: Start) -> None:
    terminal = start("rule", "add", "OTHER")
    terminal.expect("Host that may receive OTHER (for example, api.example.com):")
    terminal.type("GET maps.example.test/geocode?key\n")
    terminal.expect('+ requests = ["GET maps.example.test/geocode?key"]')
    terminal.type("y\n")
    terminal.expect("OTHER can be used in these requests: GET maps.example.test/geocode?key after you review")
    assert terminal.end() == 0


def test_rule_add_does_not_trust_a_concurrent_manifest_change(project: CommandLine, start: Start) -> None:
    project.fw("allow")
    terminal = start("rule", "add", "STRIPE_KEY")
    terminal.expect("Add this rule?")
    (project.directory / "factorywager.local.toml").write_text('[commands.web]\nrun = ["true"]\n')
    terminal.type("y\n")
    terminal.expect("after you review factorywager.toml and run `fw allow`")
    assert terminal.end() == 0
    assert not _is_allowed(project)


@pytest.mark.parametrize(
    ("line", "status", "said"),
    [
        (("STRIPE_KEY",), 8, "run this in a terminal: fw agent rule add STRIPE_KEY api.stripe.com"),
        (("OTHER",), 2, "for example: fw agent rule add OTHER api.example.com"),
        (("STRIPE_KYE",), 2, "did you mean STRIPE_KEY?"),
        (("HIDDEN", "a.test"), 2, "deliver = 'never'"),
        (("OTHER", "https://a.test"), 2, "the rule must not be a URL: remove https://"),
        (("OTHER", "a.test/bot123456789:AA" + "x7Qb2aZ93kQ" * 3), 2, "contains what looks like a secret"),
    ],
)
def test_rule_add_fails_without_a_terminal_or_with_invalid_arguments(
    project: CommandLine, line: tuple[str, ...], status: int, said: str
) -> None:
    done = project.fw("rule add", *line, status=status)
    assert said in done.err, done.err
    assert "x7Qb2aZ93kQ" not in done.err
    assert _file(project) == _FILE


def test_rule_add_edits_the_file_that_has_the_existing_rules(project: CommandLine) -> None:
    local = project.directory / "factorywager.local.toml"
    local.write_text('[secrets.OTHER]\nrequests = ["a.test"]\n')
    done = project.fw("rule add OTHER b.test --dry-run --json")
    assert done.json() == {
        "name": "OTHER",
        "request": "b.test",
        "path": "factorywager.local.toml",
        "added": False,
        "allowed": False,
        "dry_run": True,
    }
    assert '- requests = ["a.test"]\n+ requests = ["a.test", "b.test"]\n' in done.err
    assert "already exists in factorywager.local.toml:2:1" in project.fw("rule add OTHER a.test").err


def _uses(project: CommandLine) -> RuleUsageLog:
    return RuleUsageLog(os.path.realpath(project.directory), project.env)


def test_rule_list_shows_usage_counts_and_blocked_requests(project: CommandLine) -> None:
    assert "This project has no rules" in project.fw("rule list").err
    rules = '[secrets.GITHUB_TOKEN]\nrequests = ["api.github.com"]'
    (project.directory / "factorywager.toml").write_text(
        _FILE.replace("[secrets.GITHUB_TOKEN]", rules).replace(
            '"stripe" }', '"stripe" }\nrequests = ["POST a.test/v1/*"]'
        )
    )
    project.fw("allow")
    noted = _uses(project)
    noted.record("refused", "GITHUB_TOKEN", "GET api.github.com/user")  # before there was a rule
    for number in range(14):
        noted.record("used", "GITHUB_TOKEN", f"GET api.github.com/users/{number}")
    for _ in range(2):
        noted.record("refused", "STRIPE_KEY", "GET a.test/v1/balance")
    done = project.fw("rule list")
    rows = [line.split("  ") for line in done.text.splitlines()]
    assert [[cell.strip() for cell in row if cell][:3] for row in rows] == [
        ["NAME", "REQUEST", "USAGE"],
        ["GITHUB_TOKEN", "api.github.com", "used 14 times"],
        ["STRIPE_KEY", "POST a.test/v1/*", "not used yet"],
        ["STRIPE_KEY", "GET a.test/v1/balance", "blocked twice (no rule)"],
    ]
    assert done.err == ""
    first = project.fw("rule list --json").json()["rules"][0]
    assert first["used"] == 14
    assert first["refused"] == 0
    assert first["rule"] is True
    assert first["last"][:2] == "20"


@pytest.mark.external
def test_broker_only_secret_is_withheld_from_run_export_inject_and_the_library(project: CommandLine) -> None:
    file = project.directory / "factorywager.toml"
    file.write_text('[project]\nname = "com.example.p"\n[secrets.A]\ndeliver = "broker"\n[scopes]\nweb = ["A"]\n')
    assert "missing_required" in project.fw("check --scope web --json", status=3).text  # it is needed all the same
    project.fw("set A", stdin="made-up")
    assert project.fw("run sh -c", "echo ${A-none}", env={"A": "outer"}).out == b"none\n"
    assert b"made-up" not in project.fw("export --format json").out
    (project.directory / "t").write_text("{{ A }}")
    assert "A is not allowed in files (deliver = 'broker')" in project.fw("inject t", status=3).err
    (project.directory / "use.py").write_text("from factorywager.blocking import resolve\nresolve('A')\n")
    search = f"{project.directory}:{os.environ.get('PYTHONPATH', '')}"
    done = project.module("use", env={"PYTHONPATH": search}, status=1)  # an uncaught exception
    assert "start your app with `fw agent run`" in done.err
    assert 'Available to: `fw agent run` (deliver = "broker")' in project.fw("explain A").text


def _state(tmp_path: Path) -> dict[str, str]:
    return {"HOME": str(tmp_path), "XDG_STATE_HOME": str(tmp_path / "state")}


_NOTE = """
import sys
from factorywager.addons.broker import usage_log
usage_log._MAX_LOG_BYTES = 2000
usage_log._LOCK_TIMEOUT = 60
noted = usage_log.RuleUsageLog("/p", {"HOME": sys.argv[1], "XDG_STATE_HOME": sys.argv[1] + "/state"})
for number in range(60):
    noted.record("used", "A", f"{number % 3}.test")
"""


def test_usage_log_groups_requests_by_the_rule_that_allowed_them(tmp_path: Path) -> None:
    rules = [parse_request_rule("GET a.test/maps/*?key"), parse_request_rule("POST a.test")]
    noted = RuleUsageLog("/p", _state(tmp_path))
    for request in ("GET a.test/maps/1", "GET a.test/maps/2?key", "POST a.test/x", "GET b.test/gone"):
        noted.record("used", "A", request, rules)
    noted.record("refused", "A", "GET a.test/maps/1", rules)
    assert [(use.request, use.outcome, use.times) for use in noted.read_all()] == [
        ("GET a.test/maps/*?key", "used", 2),
        ("POST a.test", "used", 1),
        ("GET b.test/gone", "used", 1),
        ("GET a.test/maps/1", "refused", 1),
    ]


@pytest.mark.external
def test_usage_log_loses_no_count_with_concurrent_writers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Although the file is summed up every few lines."""
    monkeypatch.setattr(usage_log, "_LOCK_TIMEOUT", 60)
    monkeypatch.setattr(usage_log, "_MAX_LOG_BYTES", 2000)
    noted = RuleUsageLog("/p", _state(tmp_path))
    other = subprocess.Popen([sys.executable, "-c", _NOTE, str(tmp_path)])
    threads = [
        threading.Thread(target=lambda: [noted.record("used", "A", "0.test") for _ in range(30)]) for _ in (1, 2)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert other.wait(60) == 0
    assert {use.request: use.times for use in noted.read_all()} == {"0.test": 80, "1.test": 20, "2.test": 20}
    assert RuleUsageLog("/q", _state(tmp_path)).read_all() == []


def test_usage_log_is_size_limited_has_mode_600_and_contains_no_secret(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(usage_log, "_MAX_LOG_BYTES", 2000)
    noted = RuleUsageLog("/p", _state(tmp_path))
    noted.record("refused", "BOT", "POST a.test/bot123456789:AA" + "x7Qb2aZ93kQ" * 3 + "/send")
    assert [use.request for use in noted.read_all()] == ["POST a.test"]
    for number in range(100):
        noted.record("refused", "A", f"GET a.test/{number}/{'x' * 2000}")
    (file,) = Path(state_directory(_state(tmp_path))).rglob("*.log")
    assert file.stat().st_size <= 2000
    assert has_mode(file, 0o600)
    assert noted.read_all()[-1].request.startswith("GET a.test/99/")
    with file.open("ab") as damaged:
        damaged.write(b'["A", "cut off')
    noted.record("used", "A", "b.test")
    assert noted.read_all()[-1].request == "b.test"


def test_rule_add_diff_shows_the_table_header_as_written_in_the_manifest(project: CommandLine) -> None:
    (project.directory / "factorywager.toml").write_text('[project]\nname = "p"\n\n[secrets]\nA = {}\nKEY = {}\n')
    lines = project.fw("agent rule add KEY a.test --dry-run").err.splitlines()
    assert lines[:4] == ["factorywager.toml:", "  [secrets]", "- KEY = {}", '+ KEY = { requests = ["a.test"] }']
