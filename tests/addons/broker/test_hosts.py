"""Which servers an entry of `hosts` allows. Nothing here opens a connection."""

from types import SimpleNamespace

import pytest

from factorywager.addons.broker.hosts import (
    BlockedHostRejection,
    HostPolicy,
    format_host_command,
    format_server,
    is_allowed,
    is_listed,
    list_allowed_hosts,
    list_loopback_ports,
)
from factorywager.project.manifest.requests import parse_request_rule

_NAMES = ("example.test", "a.example.test", "a.b.example.test", "localhost", "127.0.0.1", "::1", "127.0.0.2")
_PORTS = (22, 79, 80, 81, 442, 443, 444, 11434)
_LOCAL = ("localhost", "127.0.0.1", "::1")


@pytest.mark.parametrize(
    ("entry", "names", "ports"),
    [
        ("example.test", ["example.test"], [80, 443]),
        ("*.example.test", ["a.example.test"], [80, 443]),
        ("example.test:22", ["example.test"], [22]),
        ("example.test:022", ["example.test"], [22]),
        ("example.test:80", ["example.test"], [80]),
        ("example.test:443", ["example.test"], [443]),
        ("localhost:11434", _LOCAL, [11434]),
        ("127.0.0.1:11434", _LOCAL, [11434]),
        ("[::1]", _LOCAL, [80, 443]),
        ("127.0.0.2:22", ["127.0.0.2"], [22]),
    ],
)
def test_hosts_entry_allows_only_the_matching_host_names_and_ports(
    entry: str, names: list[str], ports: list[int]
) -> None:
    allowed = {(name, port) for name in _NAMES for port in _PORTS if is_listed(["other.test", entry], name, port)}
    assert allowed == {(name, port) for name in names for port in ports}


def test_is_listed_ignores_a_trailing_dot_in_the_host_name() -> None:
    assert is_listed(["example.test"], "example.test.", 443)


@pytest.mark.parametrize(
    ("host", "port", "expected"),
    [
        ("listed.test", 80, True),
        ("api.test", 443, True),
        ("api.test", 80, False),
        ("db.test", 22, False),
        ("db.test", 5432, False),
        ("other.test", 443, False),
    ],
)
def test_a_rule_unblocks_its_host_only_for_https(host: str, port: int, expected: bool) -> None:
    rules = [parse_request_rule(text) for text in ("GET api.test/user", "db.test:22", "db.test:5432")]
    assert is_allowed(["listed.test"], rules, host, port) is expected


@pytest.mark.parametrize(
    ("entry", "forwarded"),
    [
        ("localhost", {("127.0.0.1", 80), ("127.0.0.1", 443), ("::1", 80), ("::1", 443)}),
        ("127.0.0.2:5432", {("127.0.0.2", 5432)}),
        ("127.0.0.2.example.test:5432", set()),
        ("192.0.2.1:5432", set()),
    ],
)
def test_only_local_servers_are_forwarded_into_the_sandbox(entry: str, forwarded: set[tuple[str, int]]) -> None:
    assert set(list_loopback_ports([entry])) == forwarded


def test_list_allowed_hosts_appends_extra_hosts_to_the_manifests_hosts() -> None:
    manifest = SimpleNamespace(agents={"hosts": ["a.test"]})
    assert list_allowed_hosts(manifest, {"extra_hosts": ["b.test"]}) == ["a.test", "b.test"]
    assert list_allowed_hosts(SimpleNamespace(agents={}), {}) == []


@pytest.mark.parametrize(
    ("host", "port", "entry"),
    [("a.test", 443, "a.test"), ("a.test.", 80, "a.test"), ("a.test", 22, "a.test:22"), ("::1", 8080, "[::1]:8080")],
)
def test_hosts_entry_suggested_for_a_blocked_server_allows_that_server(host: str, port: int, entry: str) -> None:
    assert format_server(host, port) == entry
    assert is_listed([entry], host, port)


@pytest.mark.parametrize(
    ("server", "is_suggested"), [("intranet", True), ("*.a.test", True), ("*.test", False), ("a b", False)]
)
def test_rule_add_is_not_suggested_for_a_top_level_domain_wildcard_or_an_invalid_host(
    server: str, is_suggested: bool
) -> None:
    command = format_host_command(server)
    assert ("rule add --host" in command and server in command) if is_suggested else command == ""


def test_blocked_host_rejection_has_status_403_and_suggests_rule_add_unless_disabled() -> None:
    rejection = BlockedHostRejection("a.test")
    assert rejection.status == 403
    assert rejection.text.endswith(format_host_command("a.test"))
    assert "rule add" not in BlockedHostRejection("a.test", suggests_rule=False).text


def test_by_default_every_server_is_allowed() -> None:
    policy = HostPolicy()
    assert policy.allows("a.test", 22)
    assert not policy.must_be_public("a.test", 22)
    assert not policy.has_changed()
    assert not policy.list_hosts()
    assert policy.suggests_rules
    assert policy.record_blocked("a.test", 22) == "a.test:22"
