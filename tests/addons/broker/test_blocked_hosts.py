"""Blocked hosts: the answer to the client, the record, and `rule add --host`."""

import struct
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.broker.blocked_hosts import BlockedHosts, redact_host
from factorywager.addons.broker.hosts import HostPolicy, format_host_command, list_loopback_ports
from factorywager.addons.broker.rejection import format_rule_command
from factorywager.addons.broker.sandbox_network.name_server import NameServer
from factorywager.addons.broker.usage_log import RuleUsageLog
from harness.command_line import CommandLine
from harness.terminal import at_terminal

from .conftest import OTHER
from .running import API, MARK, Running, credential
from .upstream import Upstream

_PROJECT = '[project]\nname = "p"\n'


class Closed(HostPolicy):
    def allows(self, host: str, port: int) -> bool:
        return False


def pack_query(name: str, kind: int = 1) -> bytes:
    labels = b"".join(bytes([len(each)]) + each.encode() for each in name.split("."))
    return b"id\1\0\0\1" + bytes(6) + labels + b"\0" + struct.pack(">HH", kind, 1)


def test_blocked_host_gets_a_403_inside_tls_with_the_command_to_allow_it(
    started: Callable[..., Running], upstream: Upstream
) -> None:
    answer = started(policy=Closed()).ask("POST", "/", body=b"made-up", host=OTHER)
    assert answer.status == 403
    assert answer.headers["Connection"] == "close"
    assert upstream.connections == 0
    assert answer.reason.endswith(f"is not an allowed host; to allow it, run: {format_host_command(OTHER)}")


def test_placeholder_sent_to_a_blocked_host_gets_a_rule_suggestion(started: Callable[..., Running]) -> None:
    answer = started(credential(API), policy=Closed()).ask("GET", "/user", {"Authorization": MARK}, host=OTHER)
    assert answer.reason.endswith(format_rule_command("API_TOKEN", f"GET {OTHER}/user"))


def test_host_with_a_rule_is_listed_as_blocked_only_for_plain_http(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(f'{_PROJECT}[secrets.KEY]\nrequests = ["a.test"]\n')
    blocked = BlockedHosts(str(command.directory), None, lambda host, port: port == 443)
    assert [blocked.record("a.test", port, ()) for port in (443, 80)] == ["a.test", "a.test:80"]
    assert [each["host"] for each in command.fw("rule list --json").json()["hosts"]] == ["a.test:80"]
    assert "No request has used KEY yet; if a server answers 401" in command.fw("rule list").err


def test_redact_host_replaces_secrets_in_a_host_name_with_a_wildcard() -> None:
    secrets = ["Made-Up.Value", "test", "made-up-half-of-a-longer-value"]
    names = {
        "my-company-release-artifacts-eu.s3.example.test": "my-company-release-artifacts-eu.s3.example.test",
        "x-made-up.value-y.a.test": "*.a.test",
        "made-up-half-of-a.a.test": "*.a.test",
        f"b.{'0f' * 16}.a.test": "b.*.a.test",
        "ab." * 60 + "test": "*." + "ab." * 38 + "test",
    }
    assert {name: redact_host(name, secrets) for name in names} == names
    assert [format_host_command(each) for each in ("b.*.a.test", "*.test", "[2001:db8::1]")] == ["", "", ""]


def test_number_of_blocked_hosts_logged_per_run_is_capped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("factorywager.addons.broker.blocked_hosts._MAX_SERVERS", 2)
    blocked = BlockedHosts(str(tmp_path), None, lambda host, port: False)
    for name in "abca":
        blocked.record(f"{name}.test", 443, ())
    assert [(use.request, use.times) for use in RuleUsageLog(str(tmp_path)).read_all()] == [
        ("a.test", 2),
        ("b.test", 1),
    ]


def test_name_server_returns_only_synthetic_ipv4_addresses() -> None:
    names = NameServer()
    first, other, again = (names.answer_query(pack_query(each))[-4:] for each in ("A.test", "b.test", "a.test"))
    assert first == again != other
    assert names.find_name(".".join(map(str, first))) == "a.test"
    assert names.answer_query(pack_query("app.localhost"))[-4:] == b"\x7f\0\0\1"
    assert names.answer_query(pack_query("a.test", 28))[2:8] == b"\x85\x80\0\1\0\0"
    assert names.answer_query(pack_query("\x1b[2J.test"))[2:8] == b"\x85\x83\0\1\0\0"
    query = pack_query("a.test")
    assert {names.answer_query(query[:length]) for length in range(len(query))} == {b""}


def test_any_spelling_of_localhost_allows_both_the_ipv4_and_ipv6_loopback_address() -> None:
    for name in ("localhost", "127.0.0.1", "[::1]"):
        assert list_loopback_ports([f"{name}:11434", "a.test"]) == [("127.0.0.1", 11434), ("::1", 11434)]


@pytest.mark.parametrize(
    ("files", "changed"),
    [
        ({"factorywager.toml": _PROJECT}, "factorywager.toml"),
        ({"factorywager.toml": f'{_PROJECT}[agents]\nothers = "refuse"\n'}, "factorywager.toml"),
        ({"pyproject.toml": '[tool.factorywager.project]\nname = "p"\n'}, "pyproject.toml"),
        (
            {"factorywager.toml": _PROJECT, "factorywager.local.toml": '[agents]\nhosts = ["b.test"]\n'},
            "factorywager.local.toml",
        ),
    ],
)
@pytest.mark.long
def test_rule_add_with_host_option_keeps_the_project_trusted(
    command: CommandLine, files: dict[str, str], changed: str
) -> None:
    for name, text in files.items():
        (command.directory / name).write_text(text)
    command.fw("allow")
    terminal = at_terminal(command, "rule", "add", "--host", "a.test")
    terminal.expect("Add this rule?")
    terminal.type("y\n")
    assert terminal.end() == 0, terminal.screen
    listed = command.fw("rule list --json").json()
    assert listed["allowed"] is True
    assert listed["hosts"][-1]["host"] == "a.test"
    assert '"a.test"' in (command.directory / changed).read_text()
    assert "a.test is already listed in" in command.fw("rule add --host a.test").err


def test_rule_add_with_host_option_fails_for_an_invalid_host_or_without_a_terminal(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(_PROJECT)
    wrong = [[], ["NAME", "--host", "a.test"], ["--host", "https://a.test"], ["--host", "a.test/path"]]
    for arguments in wrong:
        command.fw("rule add", *arguments, status=2)
    done = command.fw("rule add --host a.test", status=8)
    assert "run this in a terminal: fw agent rule add --host a.test" in done.err
    assert (command.directory / "factorywager.toml").read_text() == _PROJECT
