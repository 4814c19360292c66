"""`ApiServer`: a real kube-apiserver with its etcd, on loopback.  RBAC, tokens and quotas work without a node."""

import json
import os
import ssl
import subprocess
from base64 import b64decode
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any

import pytest

from ..conda import install_programs
from ..platforms.windows_python import run
from ..process import WAIT_TIMEOUT, Process, eventually
from .ports import free_ports
from .web_server import Authority

_ADMIN_TOKEN = "made-up-admin-token"
_ISSUER = "https://kubernetes.default.svc"

MARKS = [pytest.mark.long, pytest.mark.xdist_group("kube-apiserver")]


class ApiServer:
    """A cluster without nodes.

    Attributes:
        programs: the directory of a kubectl of the same version.
        tls: has the server's certificate, for a proxy in front of it.
    """

    def __init__(self, directory: Path) -> None:
        self.programs = install_programs("kubernetes")
        self._directory = directory
        self._authority = Authority(directory)
        self.port, clients, peers = free_ports(3)
        (directory / "tokens.csv").write_text(f'{_ADMIN_TOKEN},admin,1,"system:masters"\n')
        self._config = self.write_config(directory / "admin.json", "default")
        cert, key = self._authority.issue("127.0.0.1")
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(cert, key)
        signer, signing_key = self._authority.issue("service-accounts")
        storage = f"http://127.0.0.1:{clients}"
        etcd = [
            f"--data-dir={directory}/etcd",
            f"--listen-client-urls={storage}",
            f"--advertise-client-urls={storage}",
            f"--listen-peer-urls=http://127.0.0.1:{peers}",
        ]
        server = [
            f"--etcd-servers={storage}",
            f"--secure-port={self.port}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            f"--tls-cert-file={cert}",
            f"--tls-private-key-file={key}",
            f"--token-auth-file={directory}/tokens.csv",
            "--authorization-mode=RBAC",
            "--service-cluster-ip-range=10.96.0.0/24",
            f"--service-account-issuer={_ISSUER}",
            "--service-account-max-token-expiration=2h",
            f"--service-account-key-file={signer}",
            f"--service-account-signing-key-file={signing_key}",
        ]
        with ExitStack() as started:
            for program, flags in (("etcd", etcd), ("kube-apiserver", server)):
                self._process = Process([str(self.programs / program), *flags], env={})
                started.callback(self._process.stop)
            eventually(self._is_ready, "kube-apiserver starts", within=240)
            self.stop = started.pop_all().close

    def write_config(self, path: Path, namespace: str, token: str = _ADMIN_TOKEN) -> Path:
        """Write a kubeconfig whose only context is called ``here``."""
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": str(self._authority.file)}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "here",
            "clusters": [{"name": "here", "cluster": cluster}],
            "users": [{"name": "here", "user": {"token": token}}],
            "contexts": [{"name": "here", "context": {"cluster": "here", "user": "here", "namespace": namespace}}],
        }
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(config))
        return path

    @contextmanager
    def unreachable(self, config: Path) -> Iterator[None]:
        """Simulate an outage for the users of one kubeconfig, by a proxy that is down."""
        text = config.read_text()
        changed = json.loads(text)
        changed["clusters"][0]["cluster"]["proxy-url"] = f"http://127.0.0.1:{free_ports(1)[0]}"
        config.write_text(json.dumps(changed))
        try:
            yield
        finally:
            config.write_text(text)

    def kubectl(self, *words: str) -> str:
        """The output of a command that the administrator runs."""
        environment = {"KUBECONFIG": str(self._config), "HOME": str(self._directory)}
        return run([str(self.programs / "kubectl"), *words], env=environment, stdin=subprocess.DEVNULL).strip()

    def create_namespace(self) -> str:
        """Return the name of a new namespace."""
        name = f"shop-{os.urandom(4).hex()}"
        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        return name

    def call(self, method: str, path: str, document: Mapping[str, Any] | None = None) -> dict[str, Any]:
        """The answer to a request of the administrator, which must succeed.  Much faster than `kubectl`."""
        headers = {"Authorization": f"Bearer {_ADMIN_TOKEN}", "Content-Type": "application/json"}
        status, _, text = self.request(method, path, headers, json.dumps(document).encode() if document else b"")
        assert status < 300, text
        return json.loads(text)

    def request_status(self, path: str, token: str) -> int:
        """The HTTP status of a GET with this token."""
        return self.request("GET", path, {"Authorization": f"Bearer {token}"})[0]

    def request(self, method: str, path: str, headers: Mapping[str, str], body: bytes = b"") -> tuple[int, str, bytes]:
        """The status, content type and body of the answer."""
        context = ssl.create_default_context(cafile=self._authority.file)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        connection = HTTPSConnection("127.0.0.1", self.port, context=context, timeout=WAIT_TIMEOUT)
        try:
            connection.request(method, path, body, dict(headers))
            answer = connection.getresponse()
            return answer.status, answer.getheader("Content-Type", ""), answer.read()
        finally:
            connection.close()

    def _is_ready(self) -> bool:
        assert self._process.running, "\n".join(self._process.errors[-20:])
        with suppress(OSError, HTTPException):
            return self.request_status("/readyz", _ADMIN_TOKEN) == 200
        return False


class Namespace:
    """A new namespace, which keeps one test apart from the others.

    Attributes:
        config: a kubeconfig that leads to it, as the administrator unless `log_in` was called.
        environment: makes kubectl the one of the server's version, with that kubeconfig.
    """

    def __init__(self, server: ApiServer, directory: Path) -> None:
        self.server = server
        self.name = server.create_namespace()
        self.path = f"/api/v1/namespaces/{self.name}"
        self.config = server.write_config(directory / "kubeconfig", self.name)
        self.environment = {"KUBECONFIG": str(self.config), "PATH": f"{server.programs}:{os.environ['PATH']}"}

    def create(self, resource: str, name: str, **fields: Any) -> dict[str, Any]:
        """Create an object of the core API."""
        return self.server.call("POST", f"{self.path}/{resource}", {"metadata": {"name": name}, **fields})

    def read_secrets(self) -> dict[str, dict[str, bytes]]:
        """The values of each Secret, by their keys."""
        return {
            item["metadata"]["name"]: {key: b64decode(value) for key, value in item.get("data", {}).items()}
            for item in self.server.call("GET", f"{self.path}/secrets")["items"]
        }

    def log_in(self, rules: Mapping[str, str]) -> str:
        """Switch the kubeconfig to a new service account, role and role binding called ``dev``; return the token.

        Args:
            rules: the verbs, separated by commas, that it may use on each ``RESOURCE`` or ``RESOURCE:NAME``.
        """
        metadata = {"metadata": {"name": "dev"}}
        rbac = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{self.name}"
        listed = [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get"]}]  # shows when the role applies
        for what, verbs in rules.items():
            resource, *names = what.split(":")
            listed += [{"apiGroups": [""], "resources": [resource], "resourceNames": names, "verbs": verbs.split(",")}]
        self.create("serviceaccounts", "dev")
        self.server.call("POST", f"{rbac}/roles", {**metadata, "rules": listed})
        subjects = [{"kind": "ServiceAccount", "name": "dev", "namespace": self.name}]
        binding = {**metadata, "roleRef": {"kind": "Role", "name": "dev"}, "subjects": subjects}
        self.server.call("POST", f"{rbac}/rolebindings", binding)
        token = self.server.call("POST", f"{self.path}/serviceaccounts/dev/token", {"spec": {}})["status"]["token"]
        eventually(lambda: self.server.request_status(f"{self.path}/configmaps/none", token) == 404, "the role applies")
        self.server.write_config(self.config, self.name, token)
        return token

    def accepts(self, token: str) -> bool:
        """Whether the token is valid.  The server caches that for ten seconds, but for each list of audiences."""
        review = {"spec": {"token": token, "audiences": [_ISSUER, os.urandom(8).hex()]}}
        status = self.server.call("POST", "/apis/authentication.k8s.io/v1/tokenreviews", review)["status"]
        return status.get("authenticated", False)


_SHARED = pytest.StashKey[ApiServer]()


@pytest.fixture(scope="session")
def api_server(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> ApiServer:
    """One server for a test process, however many modules import this fixture.  Each test needs its own namespace."""
    if _SHARED not in pytestconfig.stash:
        pytestconfig.stash[_SHARED] = server = ApiServer(tmp_path_factory.mktemp("kube-apiserver"))
        pytestconfig.add_cleanup(server.stop)
    return pytestconfig.stash[_SHARED]


@pytest.fixture
def cluster(
    api_server: ApiServer, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> Namespace:
    """A namespace that kubectl uses in this process, and in a `command` fixture that is requested after it."""
    namespace = Namespace(api_server, tmp_path_factory.mktemp("namespace"))
    for name, text in namespace.environment.items():
        monkeypatch.setenv(name, text)
    return namespace
