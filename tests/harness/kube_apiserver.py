"""`ApiServer`: a real kube-apiserver with its etcd, on loopback.  RBAC, tokens and quotas work without a node."""

from __future__ import annotations

import json
import os
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPException, HTTPSConnection
from pathlib import Path

import pytest

from .conda import install_programs
from .ports import free_ports
from .process import PATIENCE, Process, eventually
from .web_server import Authority
from .windows_python import run

_ADMIN_TOKEN = "made-up-admin-token"


class ApiServer:
    """A cluster without nodes.

    Attributes:
        programs: the directory of a kubectl of the same version.
    """

    def __init__(self, directory: Path) -> None:
        self.programs = install_programs("kubernetes")
        self._directory = directory
        self._authority = Authority(directory)
        self.port, clients, peers = free_ports(3)
        (directory / "tokens.csv").write_text(f'{_ADMIN_TOKEN},admin,1,"system:masters"\n')
        self._config = self.write_config(directory / "admin.json", "default")
        cert, key = self._authority.issue("127.0.0.1")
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
            "--service-account-issuer=https://kubernetes.default.svc",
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
        self.kubectl("create", "namespace", name)
        return name

    def request_status(self, path: str, token: str) -> int:
        """The HTTP status of a GET with this token."""
        context = ssl.create_default_context(cafile=self._authority.file)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        connection = HTTPSConnection("127.0.0.1", self.port, context=context, timeout=PATIENCE)
        try:
            connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
            return connection.getresponse().status
        finally:
            connection.close()

    def _is_ready(self) -> bool:
        assert self._process.running, "\n".join(self._process.errors[-20:])
        with suppress(OSError, HTTPException):
            return self.request_status("/readyz", _ADMIN_TOKEN) == 200
        return False


@pytest.fixture(scope="module")
def api_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ApiServer]:
    """One server for the tests of a module, which should each use a namespace of their own."""
    server = ApiServer(tmp_path_factory.mktemp("kube-apiserver"))
    yield server
    server.stop()
