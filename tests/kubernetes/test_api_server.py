"""Settings, revoked logins and rejections, with a real kube-apiserver and the kubectl of its version."""

from __future__ import annotations

import json
from base64 import b64decode
from pathlib import Path

import pytest

from harness.command_line import CommandLine, Done
from harness.kube_apiserver import ApiServer, api_server
from harness.process import eventually

from .test_settings import KUBERC, LEASE

__all__ = ["api_server"]

pytestmark = [pytest.mark.long, pytest.mark.release, pytest.mark.xdist_group("kube-apiserver")]

_STORE = ("--store", "k8s", "--service", "app")
_TOKEN_CACHE = 60  # seconds to wait; the server remembers a valid token for ten


@pytest.fixture
def namespace(api_server: ApiServer, command: CommandLine) -> str:
    """The namespace of ``~/.kube/config``."""
    name = api_server.create_namespace()
    api_server.write_config(Path(command.env["HOME"], ".kube/config"), name)
    command.env["PATH"] = f"{api_server.programs}:{command.env['PATH']}"
    return name


def _set(command: CommandLine) -> Done:
    return command("set", "TOKEN", *_STORE, stdin=b"made-up")


def _get(command: CommandLine) -> Done:
    return command("get", "TOKEN", *_STORE)


def _read_secrets(server: ApiServer, namespace: str) -> list[bytes]:
    items = json.loads(server.kubectl("get", "secrets", "-n", namespace, "-o", "json"))["items"]
    return [b64decode(value) for item in items for value in item.get("data", {}).values()]


def _allow_lease(server: ApiServer, command: CommandLine, namespace: str) -> None:
    server.kubectl("create", "serviceaccount", "deployer", "-n", namespace)
    (command.directory / "factorywager.toml").write_text(LEASE)
    assert command("allow").status == 0


@pytest.mark.parametrize("setting", [".kube/config", "./kubeconfig", "./absent:.kube/config"])
def test_a_relative_kubeconfig(api_server: ApiServer, command: CommandLine, namespace: str, setting: str) -> None:
    wanted = api_server.create_namespace()
    api_server.write_config(command.directory / setting.rpartition(":")[2], wanted)
    command.env["KUBECONFIG"] = setting
    done = _set(command)
    assert done.status == 0, done.err
    assert (_read_secrets(api_server, wanted), _read_secrets(api_server, namespace)) == ([b"made-up"], [])


@pytest.mark.parametrize(("removed", "status"), [("serviceaccount", 401), ("rolebinding", 403)])
def test_a_revoked_login_gets_no_offline_copy(
    api_server: ApiServer, command: CommandLine, namespace: str, removed: str, status: int
) -> None:
    assert _set(command).status == 0
    for words in (
        "serviceaccount dev",
        "role dev --verb=get,list --resource=secrets",
        f"rolebinding dev --role=dev --serviceaccount={namespace}:dev",
    ):
        api_server.kubectl("create", *words.split(), "-n", namespace)
    token = api_server.kubectl("create", "token", "dev", "-n", namespace)
    config = api_server.write_config(Path(command.env["HOME"], ".kube/config"), namespace, token)
    command.env["FACTORYWAGER_OFFLINE"] = "8h"

    def wait_for(wanted: int) -> None:
        path = f"/api/v1/namespaces/{namespace}/secrets/app"
        eventually(lambda: api_server.request_status(path, token) == wanted, f"status {wanted}", within=_TOKEN_CACHE)

    def get() -> Done:
        return command("get", "TOKEN", "--store", f"k8s://here/{namespace}", "--service", "app")

    wait_for(200)
    assert get().out == b"made-up\n"
    with api_server.unreachable(config):
        assert get().out == b"made-up\n"
    api_server.kubectl("delete", removed, "dev", "-n", namespace)
    wait_for(status)
    done = get()
    assert (done.status != 0, done.out) == (True, b""), done.err
    with api_server.unreachable(config):
        assert get()[:2] == (10, b"")


def test_a_lease_is_revoked_in_spite_of_kuberc(api_server: ApiServer, command: CommandLine, namespace: str) -> None:
    Path(command.env["HOME"], ".kube/kuberc").write_text(KUBERC)
    _allow_lease(api_server, command, namespace)
    done = command("run", "printenv", "CLUSTER_TOKEN")
    assert done.status == 0, done.err
    token = done.out.decode().strip()
    assert token.startswith("eyJ")
    eventually(lambda: api_server.request_status("/api", token) == 401, "the token is revoked", within=_TOKEN_CACHE)


def test_values_are_read_in_spite_of_kuberc(command: CommandLine, namespace: str) -> None:
    Path(command.env["HOME"], ".kube/kuberc").write_text(KUBERC)
    done = _set(command)
    assert (done.status, _get(command).out) == (0, b"made-up\n"), done.err
    assert command("delete", "TOKEN", *_STORE).status == 0
    assert _get(command)[:2] == (3, b"")


def test_a_full_quota(api_server: ApiServer, command: CommandLine, namespace: str) -> None:
    """No controller runs, so the test reports the quota's use itself."""
    api_server.kubectl("create", "quota", "full", "--hard=secrets=0", "-n", namespace)
    use = json.dumps({"status": {"hard": {"secrets": "0"}, "used": {"secrets": "0"}}})
    api_server.kubectl("patch", "quota", "full", "--subresource=status", "--type=merge", "-p", use, "-n", namespace)
    _allow_lease(api_server, command, namespace)
    assert "quota" in _set(command).err
    done = command("run", "printenv", "CLUSTER_TOKEN")
    assert (done.out, "quota" in done.err) == (b"", True)


def test_an_admission_policy(api_server: ApiServer, command: CommandLine, namespace: str, tmp_path: Path) -> None:
    common = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": namespace}}
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["secrets"]}
    policy = {
        "matchConstraints": {"resourceRules": [rule]},
        "validations": [{"expression": f"request.namespace != '{namespace}'", "message": "no owner"}],
    }
    binding = {"policyName": namespace, "validationActions": ["Deny"]}
    for kind, spec in (("ValidatingAdmissionPolicy", policy), ("ValidatingAdmissionPolicyBinding", binding)):
        (tmp_path / "object.json").write_text(json.dumps({**common, "kind": kind, "spec": spec}))
        api_server.kubectl("create", "-f", str(tmp_path / "object.json"))

    def read_error() -> str:
        """The server needs a moment to load the policy."""
        done = command("set", "TOKEN", "--generate", *_STORE)
        return done.err if done.status else ""

    assert "admission policy" in eventually(read_error, "the policy applies", within=60)
