"""A Secret whose keys are variable names, on a real kube-apiserver; kubectl writes it and reads it back."""

import json
from base64 import b64decode
from pathlib import Path

import pytest

from factorywager.blocking import Secrets, Sync
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from harness.command_line import CommandLine
from harness.servers.kube_apiserver import ApiServer, api_server

from .variable_project import VariableProject

__all__ = ["api_server"]

pytestmark = [pytest.mark.long, pytest.mark.release, pytest.mark.xdist_group("kube-apiserver")]

_SYNC = '[sync.cluster]\nstore = "k8s"\n'


class LiveSecret:
    """The Secret ``live``, in a namespace of its own."""

    def __init__(self, server: ApiServer) -> None:
        self._server = server
        self.namespace = server.create_namespace()
        server.kubectl("create", "secret", "generic", "live", "--from-literal=DB_PASSWORD=old", "-n", self.namespace)

    def read(self) -> dict[str, str]:
        found = json.loads(self._server.kubectl("get", "secret", "live", "-n", self.namespace, "-o", "json"))
        return {key: b64decode(value).decode() for key, value in found.get("data", {}).items()}

    def patch(self, key: str, value: str | None) -> None:
        patch = {"data": {key: None}} if value is None else {"stringData": {key: value}}
        self._server.kubectl("patch", "secret", "live", "-n", self.namespace, "-p", json.dumps(patch))


@pytest.fixture
def live(api_server: ApiServer, command: CommandLine) -> LiveSecret:
    secret = LiveSecret(api_server)
    api_server.write_config(Path(command.env["HOME"], ".kube/config"), secret.namespace)
    command.env["PATH"] = f"{api_server.programs}:{command.env['PATH']}"
    return secret


def _sync_by_stored_names(command: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """The library reads no manifest, so it copies names as they are stored, as released versions of `fw sync` did."""
    monkeypatch.setenv("PATH", command.env["PATH"])
    sync = Sync(Secrets("vault", service="live"), other=Secrets("k8s", service="live"), owner="shop/cluster")
    assert all(change.done for change in sync.apply().changes)


def test_sync_updates_the_existing_key(command: CommandLine, live: LiveSecret) -> None:
    project = VariableProject(command, "live", _SYNC)
    assert project.fw("sync apply").out.split()[-2:] == [b"DB_PASSWORD", b"pull"]
    assert project.read_variables() == "old None"
    project.fw("set DB_PASSWORD", stdin="new")
    project.fw("set API_TOKEN", stdin="token")
    project.fw("sync apply")
    assert (live.read(), project.list_changes()) == ({"DB_PASSWORD": "new", "API_TOKEN": "token"}, {})
    project.fw("sync undo")
    assert live.read() == {"DB_PASSWORD": "old"}

    live.patch("DB_PASSWORD", "theirs")
    project.fw("sync apply", status=EXIT_NEEDS_ATTENTION)
    project.fw("sync apply --there DB_PASSWORD")
    assert project.read_variables() == "theirs token"
    project.fw("delete DB_PASSWORD")
    project.fw("sync apply --prune")
    assert live.read() == {"API_TOKEN": "token"}


@pytest.mark.parametrize("as_source", [False, True])
def test_project_reads_and_writes_a_secret_keyed_by_variable_names(
    command: CommandLine, live: LiveSecret, as_source: bool
) -> None:
    if as_source:
        project = VariableProject(
            command, "shop", '[sources.pod]\nkind = "k8s"\nservice = "live"\n[defaults]\nchain = ["pod"]\n'
        )
    else:
        project = VariableProject(command, "live")
        command.env["FACTORYWAGER_STORE"] = "k8s"
    assert (project.read_variables(), project.fw("get DB_PASSWORD").out.strip()) == ("old None", b"old")
    command.env["FACTORYWAGER_STORE"] = "k8s"
    project.fw("set DB_PASSWORD", stdin="new")
    project.fw("set API_TOKEN", stdin="token")
    project.fw("delete API_TOKEN")
    assert live.read() == {"DB_PASSWORD": "new"}
    if not as_source:
        project.fw("set UNDECLARED", stdin="x")
        assert project.fw("list --names").out.split() == [b"DB_PASSWORD", b"UNDECLARED"]


@pytest.mark.parametrize("words", [("migrate", ".env", "--all"), ("import", "--all")], ids=lambda each: each[0])
def test_import_and_migrate_reuse_the_existing_key_of_a_kubernetes_secret(
    command: CommandLine, live: LiveSecret, words: tuple[str, ...]
) -> None:
    command.env["FACTORYWAGER_STORE"] = "k8s"
    project = VariableProject(command, "live")
    if words[0] == "import":
        (command.directory / "factorywager.toml").write_text('[project]\nname = "live"\n')
    (command.directory / ".env").write_text("DB_PASSWORD=old\nAPI_TOKEN=token\n")
    project.fw(*words)
    assert (live.read(), project.read_variables()) == ({"DB_PASSWORD": "old", "API_TOKEN": "token"}, "old token")


def test_sync_updates_the_existing_key_if_an_earlier_sync_pulled_it_under_the_raw_name(
    command: CommandLine, live: LiveSecret, monkeypatch: pytest.MonkeyPatch
) -> None:
    project = VariableProject(command, "live", _SYNC)
    _sync_by_stored_names(command, monkeypatch)
    assert (project.read_variables(), project.list_changes()) == ("old None", {})
    project.fw("set DB_PASSWORD", stdin="new")
    project.fw("sync apply")
    assert live.read() == {"DB_PASSWORD": "new"}


def test_sync_keeps_using_the_lowercase_key_that_an_earlier_sync_pushed(
    command: CommandLine, live: LiveSecret, monkeypatch: pytest.MonkeyPatch
) -> None:
    project = VariableProject(command, "live", _SYNC)
    project.fw("set API_TOKEN", stdin="1")
    _sync_by_stored_names(command, monkeypatch)
    project.fw("set API_TOKEN", stdin="2")
    project.fw("sync apply")
    project.fw("delete API_TOKEN")
    project.fw("sync apply --prune")
    project.fw("sync undo")
    assert live.read() == {"DB_PASSWORD": "old", "api-token": "2"}


def test_sync_keeps_both_values_and_warns_if_a_variable_is_stored_under_two_spellings(
    command: CommandLine, live: LiveSecret, monkeypatch: pytest.MonkeyPatch
) -> None:
    project = VariableProject(command, "live", _SYNC)
    _sync_by_stored_names(command, monkeypatch)
    with Secrets("vault", service="live") as secrets:  # no command creates a second spelling
        secrets.set("db-password", "new")
    project.fw("sync apply", status=EXIT_NEEDS_ATTENTION)
    assert live.read() == {"DB_PASSWORD": "old"}

    _sync_by_stored_names(command, monkeypatch)
    assert "also stored as db-password" in project.fw("sync apply").err
    assert "has both DB_PASSWORD and db-password" in project.fw("run --store k8s -- true").err
    assert (live.read(), project.read_variables()) == ({"DB_PASSWORD": "old", "db-password": "new"}, "new None")

    project.fw("set --service live DB_PASSWORD", stdin="new")  # as the note advises
    project.fw("delete --service live db-password")
    project.fw("sync apply --prune")
    assert (live.read(), project.read_variables(), project.list_changes()) == ({"DB_PASSWORD": "new"}, "new None", {})
