"""Single checks of the broker that its tests with real clients do not reach."""

import asyncio
import os
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import DEFAULT, Mock, patch

import pytest
from hyperframe.frame import DataFrame

from factorywager import __version__
from factorywager.addons.broker import process_main
from factorywager.addons.broker.commands import mcp_tools
from factorywager.addons.broker.commands.mcp_project import AgentProject, SecretsSnapshot
from factorywager.addons.broker.commands.mcp_server import build_server
from factorywager.addons.broker.http import http2
from factorywager.addons.broker.http.exchange import ClientRequest, admit_request
from factorywager.addons.broker.http.http2_peer import ReceivedFrame
from factorywager.addons.broker.http.plain_http import PlainHttpForwarder
from factorywager.addons.broker.http.response_masker import ResponseMasker
from factorywager.addons.broker.placeholders.placeholder import make_placeholder
from factorywager.addons.broker.placeholders.substitution import list_substitutions
from factorywager.addons.broker.project_credentials import ProjectCredentials
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.broker.rules.rule_change import plan_host
from factorywager.addons.broker.session import BrokerSession
from factorywager.errors import ArgumentValueError, PlatformError
from factorywager.project.project import load_project
from factorywager.project.trust import Trust

from .running import API, MARK, VALUE

MANIFEST = f'[project]\nname = "shop"\n[secrets.TOKEN]\nrequests = ["{API}"]\n'


def allow_manifest(text: str):
    Path("factorywager.toml").write_text(text)
    project = load_project(None, [], os.environ, __version__)
    Trust().allow(project)
    return project


@pytest.mark.parametrize(
    "value",
    [
        "https://madeup:x@a.test",
        "https://madeup:x-oauth-basic@a.test",
        "https://a.test/?key=madeup&other=Madeup",
        "https://0123456789abcdef@a.test/x7Madeup0Q",
        "AccountName=a;AccountKey=madeup;Other=a+b;BlobEndpoint=https://a.test/madeup",
    ],
)
def test_placeholder_omits_secret_parts_of_a_value_even_if_they_look_public(value: str) -> None:
    assert "madeup" not in make_placeholder("A", value=value).lower()


def test_url_user_is_allowed_only_as_sentry_key_on_its_own_host() -> None:
    _, user = list_substitutions(f"https://{MARK}@{API}/1")
    places = [(API, "sentry_key"), (API, "other"), ("other.test", "sentry_key")]
    assert [user.is_own_parameter(host, 443, "/", name) for host, name in places] == [True, False, False]


def test_http2_request_is_rejected_if_its_authority_differs_from_the_connected_host() -> None:
    fields = [(b":method", b"GET"), (b":path", b"/"), (b":authority", b"other.test")]
    with pytest.raises(Rejection, match="host does not match"):
        admit_request(http2._parse_request(fields, API, 443), [])


def test_http2_data_is_masked_up_to_the_end_of_the_stream_and_later_frames_are_zeroed() -> None:
    forwarder = http2.Http2Forwarder(None, API, 443, None)
    forwarder._server = None
    forwarder._exchanges[1] = http2._Exchange(None, None, ResponseMasker({b"secret": b"hidden"}))
    for expected in (b"hidden sec", bytes(10)):
        frame = DataFrame(1, b"secret sec", flags=["END_STREAM"])
        asyncio.run(forwarder._from_server(ReceivedFrame(frame, frame.serialize())))
        assert forwarder._client._ready.endswith(expected)


def test_adding_a_host_trusts_the_manifest_only_if_that_host_is_the_only_change(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for written in (b'"a.test"]', b'"a.test", "b.test"]', b'"a.test"]\ngive = ["TOKEN"]'):
        rule = plan_host(allow_manifest(MANIFEST), "a.test")
        change = rule.change._replace(after=rule.change.after.replace(b'"a.test"]', written))
        assert rule._replace(change=change).write([]) is (change == rule.change)


def test_reload_restores_neither_a_deleted_value_nor_a_removed_rule(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.argv", ["fw"])
    allow_manifest(MANIFEST.replace(API, "removed.test"))
    project = allow_manifest(MANIFEST)
    handover = {"root": project.root, "directory": project.root, "manifest": project.manifest.document}
    handover |= {"digest": project.digest, "profiles": [], "flags": {"store": "memory"}, "store": "memory"}
    handover |= {"timeout": 60, "program": "fw", "purpose": "test", "contained": True}
    handover |= {"history": Trust().read_history(project)}
    credentials = ProjectCredentials()
    credentials.receive(handover | {"credentials": {"TOKEN": (MARK, VALUE)}})
    assert credentials.record_blocked(f"{VALUE}.{MARK}.akia7qb2xd3kqz4madeu.test", 443) == "*.*.*.test"
    assert credentials.reload()[0].value is None
    allow_manifest(MANIFEST.replace(API, "newer.test"))
    Path("factorywager.toml").write_text(MANIFEST.replace(API, "removed.test"))
    assert [rule.host for rule in credentials.reload()[0].requests] == [API]
    credentials.close()


def test_broker_replaces_its_database_tls_variables_with_those_of_a_restarted_command() -> None:
    session = Mock(**{"_broker.environment": {"PGSSLROOTCERT": "old.pem"}})
    BrokerSession.receive(session, {"tls_variables": {"PGSSLMODE": "verify-full"}})
    assert session._broker.environment == {"PGSSLMODE": "verify-full"}


def test_the_brokers_memory_is_never_dumped() -> None:
    with patch.multiple(process_main, disable_core_dumps=DEFAULT, fork_child=DEFAULT, os=DEFAULT) as mocks:
        process_main.main()
    mocks["disable_core_dumps"].assert_called_once()


def test_mcp_run_tool_excludes_protected_secrets_and_masks_leased_credentials() -> None:
    project = AgentProject(None, Mock(to_arguments=lambda _: []))
    argv = project.build_run_argv(SimpleNamespace(has_leases=True, protected=["A"]), ["env"])
    assert argv[-5:] == ["--broker", "--mask", "--except=A", "--", "env"]


@pytest.mark.parametrize("option", ["store", "service", "directory"])
def test_mcp_server_rejects_a_store_service_or_directory_that_differs_from_the_brokers(
    option: str, tmp_path: Path
) -> None:
    options = dict.fromkeys(["profile", "store", "service", "directory"]) | {option: "other"}
    status = {"store": "vault", "flags": {"store": None, "service": None}, "root": str(tmp_path)}
    with pytest.raises(ArgumentValueError, match="differs"):
        AgentProject(None, SimpleNamespace(**options))._check_options(status)


def test_internal_mcp_error_omits_the_exception_message() -> None:
    assert VALUE not in build_server(None, None, print, debug=False)._describe_error(ValueError(VALUE))


def test_mcp_request_fails_without_a_rule_or_on_a_truncated_response(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(tmp_path)
    manifest = allow_manifest(f'{MANIFEST}[secrets.OTHER]\n[agents]\ngive = ["TOKEN"]\n').manifest
    snapshot = SecretsSnapshot(manifest, {"TOKEN": True, "OTHER": True}, {}, {}, "set")
    tools = mcp_tools.AgentTools(Mock(take_snapshot=lambda: snapshot), Mock())
    monkeypatch.setattr(mcp_tools, "run_program", lambda *_: (1, '{"status": 200}\nhalf'))
    for name in snapshot.stored:
        with pytest.raises(ArgumentValueError, match="no rule allows"):
            tools.request("GET", f"https://{API}", {"Authorization": f"${name}"})
    with pytest.raises(PlatformError, match="cut off"):
        tools.request("GET", f"https://{API}")


@pytest.mark.external
def test_plain_http_request_is_rejected_if_its_target_would_change_the_host_name() -> None:
    """The client and the routes are mocks."""
    forwarder = PlainHttpForwarder(Mock(), Mock(**{"find_proxy.return_value.authorization": None}))
    request = ClientRequest("GET", "/a", [], API, 80)
    assert forwarder._admit_unchanged(request).target == f"http://{API}/a"
    with pytest.raises(Rejection):
        forwarder._admit_unchanged(request._replace(target=".other.test/a"))
