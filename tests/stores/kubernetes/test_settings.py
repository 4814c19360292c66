"""If `kubectl get secret` works in the user's shell, so does the store; and only an outage allows the offline copy."""

import json
import os
import shlex
import sys
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import AuthenticationError
from factorywager.stores.kubernetes.store import KubernetesStore
from harness.command_line import CommandLine
from harness.parts import require
from harness.process import eventually
from harness.runner import Result, Status
from harness.servers.kube_apiserver import MARKS, Namespace
from harness.servers.kube_gateway import Gateway, refusal

pytestmark = MARKS

_STORE = ("--store", "k8s", "--service", "app")
_TOKEN_CACHE = 60  # seconds to wait; the server remembers a valid token for ten
_LEASE = """
[project]
name = "shop"
[sources.cluster]
kind = "lease"
kubernetes = { account = "deployer" }
[secrets.CLUSTER_TOKEN]
chain = ["cluster"]
"""


@pytest.fixture
def shell(cluster: Namespace, command: CommandLine) -> CommandLine:
    """A shell whose kubectl leads to the namespace."""
    command.env |= cluster.environment
    return command


def _set(shell: CommandLine, status: Status = 0) -> Result:
    return shell.fw("set TOKEN", *_STORE, stdin="made-up", status=status)


def _check_store(shell: CommandLine, cluster: Namespace) -> None:
    """kubectl works in this shell, and the store creates, reads and updates the Secret that kubectl sees."""
    _set(shell)
    shell.shell("kubectl get secret app")
    assert cluster.read_secrets() == {"app": {"TOKEN": b"made-up"}}
    assert shell.fw("get TOKEN", *_STORE).out == b"made-up\n"
    shell.fw("delete TOKEN", *_STORE)
    assert cluster.read_secrets() == {"app": {}}


def _allow_lease(shell: CommandLine, cluster: Namespace) -> None:
    cluster.create("serviceaccounts", "deployer")
    (shell.directory / "factorywager.toml").write_text(_LEASE)
    shell.fw("allow")


def _check_lease(shell: CommandLine, cluster: Namespace) -> None:
    _allow_lease(shell, cluster)
    done = shell.fw("run printenv CLUSTER_TOKEN")
    assert done.out[:3] == b"eyJ", done.err
    eventually(lambda: not cluster.accepts(done.text.strip()), "the token is revoked")


def _get_cached(shell: CommandLine, cluster: Namespace, status: Status = 0) -> Result:
    store = f"k8s://here/{cluster.name}"
    return shell.fw("get TOKEN --store", store, "--service", "app", env={"FACTORYWAGER_OFFLINE": "8h"}, status=status)


def _fill_cache(shell: CommandLine, cluster: Namespace) -> None:
    cluster.create("secrets", "app", stringData={"TOKEN": "made-up"})
    assert _get_cached(shell, cluster).out == b"made-up\n"


def _use_plugin(cluster: Namespace, script: str) -> None:
    plugin = cluster.config.with_name("plugin")
    plugin.write_text(f"#!/bin/sh\n{script}\n")
    plugin.chmod(0o700)
    config = json.loads(cluster.config.read_text())
    config["users"][0]["user"] = {"exec": {"apiVersion": "client.authentication.k8s.io/v1beta1", "command": "./plugin"}}
    cluster.config.write_text(json.dumps(config))


@pytest.mark.parametrize("setting", [".kube/config", "./kubeconfig", "./absent:.kube/config"])
def test_store_works_with_a_relative_kubeconfig_path(shell: CommandLine, cluster: Namespace, setting: str) -> None:
    cluster.server.write_config(Path(shell.env["HOME"], ".kube/config"), cluster.server.create_namespace())
    cluster.server.write_config(shell.directory / setting.rpartition(":")[2], cluster.name)
    shell.env["KUBECONFIG"] = setting
    _check_store(shell, cluster)


def test_two_projects_do_not_share_an_offline_copy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBECONFIG", "kubeconfig")
    places = set()
    for name in ("staging", "production"):
        (tmp_path / name).mkdir()
        monkeypatch.chdir(tmp_path / name)
        places.add(KubernetesStore("default/app").where())
    assert len(places) == 2


def test_store_works_despite_flag_defaults_in_kuberc(shell: CommandLine, cluster: Namespace) -> None:
    options = {
        "get": {"output": "wide", "selector": "app.kubernetes.io/managed-by", "recursive": "true"},
        "create": {"output": "yaml", "recursive": "true", "edit": "true"},
        "replace": {"output": "name", "recursive": "true"},
        "delete": {"interactive": "true", "output": "name", "recursive": "true"},
    }
    defaults = [
        {"command": verb, "options": [{"name": flag, "default": text} for flag, text in flags.items()]}
        for verb, flags in options.items()
    ]
    kuberc = Path(shell.env["HOME"], ".kube/kuberc")
    kuberc.parent.mkdir(exist_ok=True)
    kuberc.write_text(
        json.dumps({"apiVersion": "kubectl.config.k8s.io/v1beta1", "kind": "Preference", "defaults": defaults})
    )
    # This error shows that kuberc applies.
    assert "--raw may not be specified" in shell.shell("kubectl get --raw /api --output=", status=1).err
    _set(shell)
    assert b"app " in shell.shell("kubectl get secret").out
    assert shell.fw("get TOKEN", *_STORE).out == b"made-up\n"
    shell.fw("delete TOKEN", *_STORE)
    assert cluster.read_secrets() == {"app": {}}
    _check_lease(shell, cluster)


@pytest.mark.parametrize("version", ["the server's", "the system's"])
def test_store_works_if_the_cluster_url_has_a_path_prefix(
    shell: CommandLine, cluster: Namespace, gateway: Gateway, version: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As with Rancher, which has another cluster at the root.  Older versions of kubectl drop the path of `--raw`."""
    if version == "the system's":
        monkeypatch.setenv("PATH", os.environ["PATH"].removeprefix(f"{cluster.server.programs}:"))
        shell.env["PATH"] = os.environ["PATH"]
        require("kubectl")
    gateway.prefix = "/k8s/clusters/c-m-4711"
    gateway.route(cluster.config)
    _check_store(shell, cluster)
    _check_lease(shell, cluster)
    assert set(gateway.strays) <= {"/version"}


def test_get_reports_api_not_found_if_the_cluster_url_has_a_wrong_path(shell: CommandLine, gateway: Gateway) -> None:
    gateway.prefix = "/moved"
    shell.shell("kubectl get secret", status=1)
    assert "the Kubernetes API was not found" in shell.fw("get TOKEN", *_STORE, status=17).err


def test_open_store_ignores_a_change_of_the_current_kubeconfig_context_until_closed(cluster: Namespace) -> None:
    cluster.create("secrets", "app", stringData={"TOKEN": "made-up"})
    store = KubernetesStore()
    with Secrets(store, interactive=False, timeout=60) as secrets:
        assert secrets.get("app", "TOKEN") == "made-up"
        config = json.loads(cluster.config.read_text())
        config["users"].append({"name": "other", "user": {"token": "not-valid"}})
        config["contexts"].append({"name": "other", "context": {"cluster": "here", "user": "other"}})
        cluster.config.write_text(json.dumps({**config, "current-context": "other"}))
        assert secrets.get("app", "TOKEN") == "made-up"
        store.close()
        with pytest.raises(AuthenticationError):
            secrets.get("app", "TOKEN")


def test_get_uses_the_pods_service_account_without_a_kubeconfig(
    shell: CommandLine, cluster: Namespace, tmp_path: Path
) -> None:
    """There is no kubeconfig in a pod."""
    require("unshare")
    account = tmp_path / "run/secrets/kubernetes.io/serviceaccount"
    account.mkdir(parents=True)
    (account / "token").write_text(cluster.log_in({"secrets": "get"}))
    (account / "namespace").write_text(cluster.name)
    authority = json.loads(cluster.config.read_text())["clusters"][0]["cluster"]["certificate-authority"]
    (account / "ca.crt").write_text(Path(authority).read_text())
    cluster.create("secrets", "app", stringData={"TOKEN": "made-up"})
    del shell.env["KUBECONFIG"]
    shell.env |= {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(cluster.server.port)}
    get = shlex.join([sys.executable, "-m", "factorywager", "get", "TOKEN", *_STORE])
    script = f"mount --bind run /var/run && kubectl get secret app -o name && {get}"
    done = shell.shell(f"unshare --map-root-user --mount sh -c {shlex.quote(script)}")
    assert done.out == b"secret/app\nmade-up\n", done.err


def test_store_works_if_the_login_plugin_writes_to_stderr(shell: CommandLine, cluster: Namespace) -> None:
    status = {"token": cluster.log_in({"secrets": "get,create,update"})}
    answer = {"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential", "status": status}
    _use_plugin(cluster, f"echo Refreshing the login >&2; echo '{json.dumps(answer)}'")
    _check_store(shell, cluster)


@pytest.mark.parametrize(
    ("message", "served", "kept"),
    [
        ("dial tcp: lookup login.example.com: no such host", True, True),
        ("no profile is selected", False, True),
        ('oauth2: "invalid_grant" "Token has been expired or revoked."', False, False),
    ],
)
def test_failed_login_plugin_allows_the_offline_copy_only_for_network_errors(
    shell: CommandLine, cluster: Namespace, message: str, served: bool, kept: bool
) -> None:
    _fill_cache(shell, cluster)
    plain = cluster.config.read_text()
    _use_plugin(cluster, f"echo '{message}' >&2; exit 1")
    assert _get_cached(shell, cluster, status=0 if served else 7).out == (b"made-up\n" if served else b"")
    cluster.config.write_text(plain)
    with cluster.server.unreachable(cluster.config):
        assert _get_cached(shell, cluster, status=0 if kept else 10).out == (b"made-up\n" if kept else b"")


@pytest.mark.parametrize(
    ("removed", "status"),
    [
        pytest.param("serviceaccount", 401, marks=pytest.mark.release),
        ("rolebinding", 403),
    ],
)
def test_offline_copy_is_not_used_after_the_service_account_or_role_binding_is_deleted(
    shell: CommandLine, cluster: Namespace, removed: str, status: int
) -> None:
    server, token = cluster.server, cluster.log_in({"secrets": "get,list"})
    _fill_cache(shell, cluster)
    with server.unreachable(cluster.config):
        assert _get_cached(shell, cluster).out == b"made-up\n"
    server.kubectl("delete", removed, "dev", "-n", cluster.name)
    path = f"{cluster.path}/secrets/app"
    eventually(lambda: server.request_status(path, token) == status, f"status {status}", within=_TOKEN_CACHE)
    done = _get_cached(shell, cluster, status=7 if status == 401 else 4)
    assert done.out == b"", done.err
    with server.unreachable(cluster.config):
        assert _get_cached(shell, cluster, status=10).out == b""


def test_a_rejected_token_deletes_the_offline_copy(shell: CommandLine, cluster: Namespace) -> None:
    _fill_cache(shell, cluster)
    cluster.server.write_config(cluster.config, cluster.name, "not-valid")
    assert _get_cached(shell, cluster, status=7).out == b""
    with cluster.server.unreachable(cluster.config):
        assert _get_cached(shell, cluster, status=10).out == b""


@pytest.mark.parametrize("prefix", ["", "/k8s/clusters/c-m-4711"])
def test_offline_copy_is_used_if_the_cluster_is_unreachable_but_not_for_other_errors(
    shell: CommandLine, cluster: Namespace, gateway: Gateway, prefix: str
) -> None:
    gateway.prefix = prefix
    gateway.route(cluster.config)
    _fill_cache(shell, cluster)
    gateway.faults.append(refusal(400, "", "made up"))
    assert _get_cached(shell, cluster, status=17).out == b""
    with cluster.server.unreachable(cluster.config):
        assert _get_cached(shell, cluster).out == b"made-up\n"
    cluster.config.write_text("{}")  # the user has removed the context
    assert _get_cached(shell, cluster, status=17).out == b""


def test_set_and_lease_report_an_exceeded_resource_quota(shell: CommandLine, cluster: Namespace) -> None:
    """No controller runs, so the test reports the quota's use itself."""
    quota = cluster.create("resourcequotas", "full", spec={"hard": {"secrets": "0"}})
    status = {"hard": {"secrets": "0"}, "used": {"secrets": "0"}}
    cluster.server.call("PUT", f"{cluster.path}/resourcequotas/full/status", {**quota, "status": status})
    _allow_lease(shell, cluster)
    assert "quota" in _set(shell, status=16).err
    done = shell.fw("run printenv CLUSTER_TOKEN", status=16)
    assert done.out == b""
    assert "quota" in done.err


@pytest.mark.parametrize("reason", ["Invalid", "Forbidden"])
def test_set_and_lease_report_a_denial_by_an_admission_policy(
    shell: CommandLine, cluster: Namespace, reason: str
) -> None:
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["secrets"]}
    validation = {"expression": f"request.namespace != '{cluster.name}'", "message": "no owner", "reason": reason}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [validation]}
    binding = {"policyName": cluster.name, "validationActions": ["Deny"]}
    for resource, spec in (("validatingadmissionpolicies", policy), ("validatingadmissionpolicybindings", binding)):
        document = {"metadata": {"name": cluster.name}, "spec": spec}
        cluster.server.call("POST", f"/apis/admissionregistration.k8s.io/v1/{resource}", document)

    def read_error() -> str:
        """The server needs a moment to load the policy."""
        done = shell.fw("set TOKEN --generate", *_STORE, status=(0, 4))
        return done.err if done.status else ""

    assert "admission policy" in eventually(read_error, "the policy applies", within=60)
    _allow_lease(shell, cluster)
    done = shell.fw("run printenv CLUSTER_TOKEN", status=4)
    assert done.out == b""
    assert "admission policy" in done.err


def test_list_works_with_many_large_secrets(shell: CommandLine, cluster: Namespace) -> None:
    for number in range(15):
        cluster.create("secrets", f"large-{number}", data={"BUNDLE": "AAAA" * 300_000})
    assert len(shell.fw("list --all --store k8s --json").json()) == 15
