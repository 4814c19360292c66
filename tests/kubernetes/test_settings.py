"""kubectl works as in the user's shell, and only an outage allows the offline copy.

The server is a mock with the errors of version 1.34.  test_api_server.py has the slower tests with the real one.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import AccessDeniedError, StorageFullError, StoreError
from factorywager.stores.kubernetes.store import KubernetesStore
from harness.command_line import CommandLine, Done
from harness.kubernetes import Cluster, refusal
from harness.parts import require, require_from_conda

pytestmark = pytest.mark.long

_STORE = ("--store", "k8s://here/team", "--service", "app")
LEASE = """
[project]
name = "shop"
[sources.cluster]
kind = "lease"
kubernetes = { account = "deployer" }
[secrets.CLUSTER_TOKEN]
chain = ["cluster"]
"""
_DEFAULTS = [("delete", "interactive", "true"), ("get", "output", "wide"), ("create", "output", "yaml")]
KUBERC = json.dumps(
    {
        "apiVersion": "kubectl.config.k8s.io/v1beta1",
        "kind": "Preference",
        "defaults": [{"command": verb, "options": [{"name": flag, "default": text}]} for verb, flag, text in _DEFAULTS],
    }
)


@pytest.fixture
def own(command: CommandLine) -> Iterator[Cluster]:
    """The cluster in ``.kube/config`` of the project."""
    require("kubectl")
    (command.directory / ".kube").mkdir()
    cluster = Cluster(command.directory / ".kube")
    cluster.config = cluster.config.rename(command.directory / ".kube/config")
    command.env |= {"KUBECONFIG": str(cluster.config), "FACTORYWAGER_OFFLINE": "8h"}
    yield cluster
    cluster.stop()


def _get(command: CommandLine) -> Done:
    return command("get", "TOKEN", *_STORE)


def _fill(command: CommandLine) -> None:
    assert command("set", "TOKEN", *_STORE, stdin=b"made-up").status == 0
    assert _get(command).out == b"made-up\n"


def _use_plugin(cluster: Cluster, script: str) -> None:
    """kubectl only logs in over TLS, so this server is never reached."""
    plugin = cluster.config.with_name("plugin")
    plugin.write_text(f"#!/bin/sh\n{script}\n")
    plugin.chmod(0o700)
    config = json.loads(cluster.config.read_text())
    login = {"apiVersion": "client.authentication.k8s.io/v1beta1", "command": str(plugin)}
    config["users"][0]["user"] = {"exec": login}
    server = config["clusters"][0]["cluster"]
    server["server"] = server["server"].replace("http:", "https:")
    cluster.config.write_text(json.dumps(config))


@pytest.mark.parametrize("setting", [".kube/config", "./absent:.kube/config"])
def test_a_relative_kubeconfig(command: CommandLine, own: Cluster, cluster: Cluster, setting: str) -> None:
    home = Path(command.env["HOME"], ".kube")
    home.mkdir(exist_ok=True)
    (home / "config").write_bytes(cluster.config.read_bytes())
    command.env["KUBECONFIG"] = setting
    assert command("set", "TOKEN", "--store", "k8s", "--service", "app", stdin=b"made-up").status == 0
    assert (("team", "app") in own.objects, ("team", "app") in cluster.objects) == (True, False)


def test_two_projects_do_not_share_an_offline_copy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBECONFIG", "kubeconfig")
    places = set()
    for name in ("staging", "production"):
        (tmp_path / name).mkdir()
        monkeypatch.chdir(tmp_path / name)
        places.add(KubernetesStore("default/app").where())
    assert len(places) == 2


def test_a_revoked_login_deletes_the_offline_copy(command: CommandLine, own: Cluster) -> None:
    _fill(command)
    own.faults.append(refusal(401, "Unauthorized", "Unauthorized"))
    assert _get(command)[:2] == (7, b"")
    own.stop()
    assert _get(command)[:2] == (10, b"")


def test_only_an_outage_allows_the_copy(command: CommandLine, own: Cluster) -> None:
    _fill(command)
    own.faults.append(refusal(400, "", "made up"))
    assert _get(command).out == b""
    own.stop()
    assert _get(command).out == b"made-up\n"
    own.config.write_text("{}")  # the user has removed the context
    assert _get(command).out == b""


@pytest.mark.parametrize(
    ("message", "served", "kept"),
    [
        ("dial tcp: lookup login.example.com: no such host", True, True),
        ("no profile is selected", False, True),
        ('oauth2: "invalid_grant" "Token has been expired or revoked."', False, False),
    ],
)
def test_a_login_plugin_that_fails(command: CommandLine, own: Cluster, message: str, served: bool, kept: bool) -> None:
    _fill(command)
    plain = own.config.read_text()
    _use_plugin(own, f"echo '{message}' >&2; exit 1")
    assert _get(command)[:2] == ((0, b"made-up\n") if served else (7, b""))
    own.config.write_text(plain)
    own.stop()
    assert (_get(command).out == b"made-up\n") is kept


def test_output_before_kubectls_message(command: CommandLine, own: Cluster, tmp_path: Path) -> None:
    (kubectl,) = require("kubectl")
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/kubectl").write_text(f'#!/bin/sh\necho Refreshing the login >&2\nexec {kubectl} "$@"\n')
    (tmp_path / "bin/kubectl").chmod(0o700)
    command.env["PATH"] = f"{tmp_path / 'bin'}:{command.env['PATH']}"
    assert command("set", "TOKEN", *_STORE, stdin=b"made-up").status == 0
    assert ("team", "app") in own.objects


def test_the_defaults_of_kuberc(command: CommandLine, own: Cluster) -> None:
    Path(command.env["HOME"], ".kube").mkdir(exist_ok=True)
    Path(command.env["HOME"], ".kube/kuberc").write_text(KUBERC)
    command.env["PATH"] = f"{os.path.dirname(require_from_conda('kubectl'))}:{command.env['PATH']}"
    _fill(command)
    (command.directory / "factorywager.toml").write_text(LEASE)
    assert command("allow").status == 0
    done = command("run", "printenv", "CLUSTER_TOKEN")
    assert done.status == 0, done.err
    assert not own.accepts(done.out.decode().strip())


_QUOTA = refusal(403, "Forbidden", 'secrets "app" is forbidden: exceeded quota: q, requested: secrets=1')
_POLICY = (
    "secrets \"app\" is forbidden: ValidatingAdmissionPolicy 'owner' with binding 'owner' denied request: no owner"
)


def test_a_full_quota_gives_no_token_that_cannot_be_revoked(command: CommandLine, own: Cluster) -> None:
    (command.directory / "factorywager.toml").write_text(LEASE)
    assert command("allow").status == 0
    own.faults.append(_QUOTA)
    done = command("run", "printenv", "CLUSTER_TOKEN")
    assert (done.out, "quota" in done.err) == (b"", True)


@pytest.mark.parametrize(
    ("answer", "error", "text"),
    [
        (_QUOTA, StorageFullError, "quota"),
        (refusal(403, "Forbidden", _POLICY), AccessDeniedError, "admission policy"),
        (refusal(400, "", 'admission webhook "kyverno" denied the request: no owner'), AccessDeniedError, "admission"),
    ],
)
def test_refusals_name_their_cause(
    store: KubernetesStore, cluster: Cluster, answer: tuple[int, dict[str, object]], error: type[StoreError], text: str
) -> None:
    cluster.faults += [refusal(404, "NotFound"), answer]
    with Secrets(store, interactive=False, timeout=60) as secrets, pytest.raises(error, match=text):
        secrets.set("com.example.refused", "TOKEN", "made-up")


def test_a_page_of_large_secrets(command: CommandLine, own: Cluster) -> None:
    for number in range(15):
        made = {"metadata": {"name": f"large-{number}"}, "type": "Opaque", "data": {"BUNDLE": "AAAA" * 300_000}}
        own.objects["team", f"large-{number}"] = made
    assert len(json.loads(command("list", "--all", "--store", "k8s", "--json").out)) == 15
