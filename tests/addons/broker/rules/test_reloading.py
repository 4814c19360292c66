"""A broker reloads the project's trusted rules, and reports an error when it cannot."""

import os
import socket
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import pytest

from factorywager.addons.broker.certificates import CertificateAuthority
from factorywager.addons.broker.project_credentials import ProjectCredentials
from factorywager.addons.broker.project_reader import ProjectReader
from factorywager.errors import UnavailableError
from factorywager.model import __version__
from factorywager.project.project import Project, load_project
from factorywager.project.trust import Trust
from harness.command_line import CommandLine
from harness.process import WAIT_TIMEOUT, eventually

from ..conftest import OTHER
from ..running import API, MARK, VALUE, Running, ask
from ..upstream import Upstream

pytestmark = pytest.mark.external

_KEY = {"X-Key": MARK}
_MANIFEST = Path("factorywager.toml")


def _allow(*rules: str) -> Project:
    _MANIFEST.write_text(
        f'[project]\nname = "p"\n[secrets.TOKEN]\nrequests = {[*rules]}\n[secrets.CACHE]\nrequests = ["db.test:99"]\n'
    )
    project = load_project(None, [], os.environ, __version__)
    Trust().allow(project)
    return project


@pytest.fixture
def read_values(monkeypatch: pytest.MonkeyPatch) -> Mock:
    mock = Mock(return_value={})
    monkeypatch.setattr(ProjectReader, "read_values", mock)
    return mock


@pytest.fixture
def credentials(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, read_values: Mock) -> Iterator[ProjectCredentials]:
    """Those of a sandboxed run."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.argv", ["fw"])
    project = _allow(f"{API}/user")
    record = Path(Trust().locate_record(project))
    for path in (record, record.parent):  # the next change may come within one tick of the file system's clock
        os.utime(path, (1, 1))
    handover = {"root": project.root, "directory": project.root, "manifest": project.manifest.document}
    handover |= {"record": str(record)}
    handover |= {"digest": project.digest, "history": Trust().read_history(project), "profiles": [], "timeout": 60}
    handover |= {"flags": {"store": "memory"}, "store": "memory", "program": "fw", "purpose": "test", "contained": True}
    handover |= {"credentials": {"TOKEN": (MARK, VALUE), "CACHE": ("cache-mark", "redis://:made-up@db.test:99")}}
    with closing(ProjectCredentials()) as made:
        made.receive(handover)
        yield made


@pytest.fixture
def broker(credentials: ProjectCredentials, upstream: Upstream, authority: CertificateAuthority) -> Iterator[Running]:
    running = Running(credentials, authority.pem, policy=credentials, places={(API, 443): upstream.port})
    yield running
    running.stop()


def test_changed_rules_apply_to_the_next_request_on_an_open_connection(broker: Running) -> None:
    with closing(broker.client()) as client:
        assert ask(client, "GET", "/user", _KEY).status == 200
        _allow()
        assert b"no rule allows TOKEN" in ask(client, "GET", "/user", _KEY).body


def test_new_trust_record_is_detected_even_with_an_unchanged_mtime(credentials: ProjectCredentials) -> None:
    project = load_project(None, [], os.environ, __version__)
    record = Path(Trust().locate_record(project))
    Trust().allow(project)
    for path in (record, record.parent):
        os.utime(path, (1, 1))
    assert credentials.has_changed()
    assert not credentials.has_changed()


def test_removed_rule_is_dropped_without_waiting_for_a_request(
    broker: Running, credentials: ProjectCredentials
) -> None:
    _allow()
    eventually(lambda: not credentials.get_cached()[0].requests, "the rule is gone")


def _lose_reader_module(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the first use of the lazy name fail, as after an upgrade. An earlier test may have resolved it."""
    monkeypatch.setattr(
        "factorywager.addons.broker.project_credentials.ProjectReader",
        Mock(side_effect=ModuleNotFoundError),
    )


def test_import_error_on_reload_blocks_secrets_until_a_reload_succeeds(broker: Running, upstream: Upstream) -> None:
    with pytest.MonkeyPatch.context() as upgrade:
        _lose_reader_module(upgrade)
        _allow(API, OTHER)
        for host, path, headers in ((API, "/user", _KEY), (API, "/new", _KEY), (OTHER, "/", {})):
            answer = broker.ask("GET", path, headers, host=host)
            assert answer.status == 403
            assert "cannot reload its rules (ModuleNotFoundError, perhaps after an upgrade); restart" in answer.reason
        with socket.create_connection(("127.0.0.1", broker.port), WAIT_TIMEOUT) as redis:
            redis.sendall(b"*2\r\n$4\r\nAUTH\r\n$10\r\ncache-mark\r\n")
            assert b"cannot reload its rules" in redis.recv(1000)
        assert not upstream.seen
        assert broker.ask("GET", "/public").status == 200
    assert broker.ask("GET", "/user", _KEY).status == 200


@pytest.mark.parametrize(("error", "status"), [(TypeError(VALUE), 403), (UnavailableError("locked"), 200)])
def test_reload_blocks_secrets_after_an_unexpected_error_but_not_for_an_unavailable_store(
    broker: Running, read_values: Mock, error: Exception, status: int
) -> None:
    read_values.side_effect = error
    _allow(API)
    answer = broker.ask("GET", "/user", _KEY)
    assert answer.status == status
    assert VALUE not in answer.reason
    read_values.side_effect = None
    assert broker.ask("GET", "/user", _KEY).status == 200


@pytest.mark.parametrize("has_allowed", [False, True])
def test_invalid_manifest_fails_the_reload_only_after_a_trusted_change(
    credentials: ProjectCredentials, has_allowed: bool
) -> None:
    if has_allowed:
        _allow()
    _MANIFEST.write_text("<<<<<<< HEAD\n")
    credentials.refresh()
    assert bool(credentials.reload_failure) == has_allowed


def test_broker_drops_a_removed_rule_even_while_a_store_read_hangs(
    credentials: ProjectCredentials, read_values: Mock
) -> None:
    answered = threading.Event()
    read_values.side_effect = lambda names: answered.wait() and {}
    with ThreadPoolExecutor(2) as workers:
        try:
            workers.submit(credentials.reload)
            eventually(lambda: read_values.called, "the store is asked")
            _allow()
            workers.submit(credentials.refresh)
            eventually(lambda: not credentials.get_cached()[0].requests, "the rule is gone")
        finally:
            answered.set()
    assert not credentials.get_cached()[0].requests


@pytest.mark.skipif(sys.platform == "win32", reason="needs Unix file modes")
@pytest.mark.parametrize(("rules", "status"), [("", 0), (f'requests = ["{API}"]', 4)])
def test_agent_run_fails_on_a_world_writable_trust_record_only_if_the_project_has_rules(
    command: CommandLine, tmp_path: Path, rules: str, status: int
) -> None:
    environment = {"XDG_STATE_HOME": str(tmp_path / "state"), "TOKEN": VALUE}
    (command.directory / _MANIFEST).write_text(f'[project]\nname = "p"\n[secrets.TOKEN]\n{rules}\n')
    command.fw("allow", env=environment)
    (record,) = tmp_path.glob("state/factorywager/allowed/*.json")
    record.chmod(0o666)
    command.fw("agent run -- true", env=environment, status=status)


def test_sandbox_cannot_restore_a_removed_rule_if_the_trust_record_was_unreadable_at_start(
    credentials: ProjectCredentials,
) -> None:
    credentials._handover["history"] = (0, None)
    _allow(OTHER)
    removed = _MANIFEST.read_text()
    _allow()
    _MANIFEST.write_text(removed)
    credentials.refresh()
    assert OTHER not in str(credentials.get_cached()[0].requests)
    _allow()
    credentials.refresh()
    assert not credentials.get_cached()[0].requests


@pytest.mark.parametrize(("other_states", "status"), [([], 200), (["another branch"], 403)])
def test_failed_reload_keeps_the_current_rules_unless_they_may_have_changed(
    broker: Running,
    credentials: ProjectCredentials,
    monkeypatch: pytest.MonkeyPatch,
    other_states: list[str],
    status: int,
) -> None:
    credentials._handover["history"][1].extend(other_states)
    _lose_reader_module(monkeypatch)
    assert "cannot reload its rules" in broker.ask("GET", "/new", _KEY).reason
    assert broker.ask("GET", "/user", _KEY).status == 200
    _MANIFEST.unlink()
    assert broker.ask("GET", "/user", _KEY).status == status
