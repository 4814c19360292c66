"""`Kubectl`: sends requests to a cluster's API through kubectl.

kubectl finds the cluster and supports every authentication method. Its input and output go through pipes.
"""

import json
import os
import re
from collections.abc import Mapping
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Flow
from factorywager.stores.programs import run_store_command
from factorywager.stores.store import Terms

from .translate import STORE, parse_failure_reason

PAGE_SIZE: Final = 100  # objects in one response
# In bytes. An object has up to 1 MiB of values, in base64, and its annotations.
_MAX_OUTPUT_SIZE: Final = PAGE_SIZE * (2 << 20)
_SERVICE_ACCOUNT: Final = "/var/run/secrets/kubernetes.io/serviceaccount"
_LOGGED_PROBE: Final = re.compile(r'https?://[^/\s"]+(?P<prefix>[^\s"]*)/version\b')

# Flags override the defaults in the user's kuberc, of which these conflict with --raw.  KUBERC=off would also disable
# its policy for login plugins.
_COMMON_FLAGS: Final = ("--output=", "--recursive=false")
_FLAGS: Final = {
    "get": (*_COMMON_FLAGS, "--selector=", "--watch=false"),
    "create": (*_COMMON_FLAGS, "--selector=", "--edit=false"),
    "replace": _COMMON_FLAGS,
    "delete": (*_COMMON_FLAGS, "--selector="),
}


class KubeContext(NamedTuple):
    """The context, namespace and server that kubectl uses.

    Attributes:
        context: its name in the kubeconfig.
        namespace: that of the context.
        server: the URL of the cluster.
    """

    context: str
    namespace: str
    server: str


class Kubectl:
    """Runs raw API requests with kubectl, always against the same context.

    Args:
        context: a context in the kubeconfig; empty for the current one.
    """

    def __init__(self, context: str = "") -> None:
        self._context = context
        self._resolved_context: KubeContext | None = None
        self._prefix: str | None = None

    def reset(self) -> None:
        """Read the kubeconfig again at the next request."""
        self._resolved_context = self._prefix = None

    def call(
        self, verb: str, url: str, terms: Terms, document: Mapping[str, Any] | None = None
    ) -> Flow[tuple[dict[str, Any] | None, str | None]]:
        """Return the response, or ``None`` and the failure's reason (empty if the cluster was unreachable).

        Args:
            verb: ``get``, ``create``, ``replace`` or ``delete``.
            url: path and query.
        """
        prefix = self._prefix
        if prefix is None:
            prefix, reason = yield from self._find_prefix(terms)
            if prefix is None:
                return None, reason
            self._prefix = prefix if self._resolved_context else None

        argv = self._build_command(verb, f"--raw={prefix}{url}", *_FLAGS[verb])
        argv += [] if document is None else ["-f", "-"]
        stdin = None if document is None else json.dumps(document).encode()
        process = yield from run_store_command(argv, terms.deadline, stdin, in_cwd=True, max_output=_MAX_OUTPUT_SIZE)
        if process.status and verb == "delete" and "--interactive" in process.errors:  # older versions lack the flag
            process = yield from run_store_command([*argv, "--interactive=false"], terms.deadline, in_cwd=True)
        if process.status:
            return None, parse_failure_reason(process.errors)

        try:
            response = json.loads(process.output)
        except ValueError:
            response = None
        if not isinstance(response, dict):
            raise CorruptError("unexpected output from kubectl: expected a Kubernetes object", store=STORE)
        return response, None

    def resolve_context(self, terms: Terms) -> Flow[KubeContext]:
        """Return the kubectl context that the store uses.

        Raises:
            ArgumentValueError: there is no such context.
        """
        context = yield from self._find_context(terms)
        if context is None:
            raise ArgumentValueError(
                "no cluster is configured for this kubectl context",
                hint="run `kubectl config get-contexts`, then specify the store as k8s://CONTEXT",
            )
        return context

    def _find_context(self, terms: Terms) -> Flow[KubeContext | None]:
        if self._resolved_context is None:
            process = yield from run_store_command(
                self._build_command("config", "view", "--minify", "-o=json"), terms.deadline, in_cwd=True
            )
            if not process.status:
                self._resolved_context = _parse_context(json.loads(process.output))
            elif not self._context:
                self._resolved_context = _find_pod_context()
        return self._resolved_context

    def _find_prefix(self, terms: Terms) -> Flow[tuple[str | None, str]]:
        """Return the prefix that ``--raw`` needs before an API path, or ``None`` and the reason why it is unknown.

        Rancher and other proxies serve a cluster under a path.  Some versions of kubectl drop it from a raw request
        (1.32 does, 1.34 does not), which then reaches another cluster.  The log of a harmless request tells which.
        """
        context = yield from self._find_context(terms)
        prefix = urlsplit(context.server).path.rstrip("/") if context and "://" in context.server else ""
        if not prefix:
            return "", ""
        probe = self._build_command("get", "--raw=/version", *_FLAGS["get"], "-v=6")
        process = yield from run_store_command(probe, terms.deadline, in_cwd=True)
        logged = _LOGGED_PROBE.search(process.errors)
        if logged is None:
            return None, parse_failure_reason(process.errors)
        return "" if logged["prefix"] else prefix, ""

    def _build_command(self, *words: str) -> list[str]:
        """Requests stay with one context, even if the user switches to another or kuberc has a default for it."""
        context = self._resolved_context.context if self._resolved_context else self._context
        return ["kubectl", *words, *([f"--context={context}"] if context else [])]


def _parse_context(config: Mapping[str, Any]) -> KubeContext:
    context, cluster = ((config.get(key) or [{}])[0] for key in ("contexts", "clusters"))
    return KubeContext(
        context.get("name") or "",
        (context.get("context") or {}).get("namespace") or "default",
        (cluster.get("cluster") or {}).get("server") or "",
    )


def _find_pod_context() -> KubeContext | None:
    """Without a kubeconfig, kubectl uses the pod's service account (``inClusterClientConfig`` of client-go)."""
    host, port = os.environ.get("KUBERNETES_SERVICE_HOST"), os.environ.get("KUBERNETES_SERVICE_PORT")
    if not (host and port and os.path.isfile(f"{_SERVICE_ACCOUNT}/token")):
        return None
    try:
        with open(f"{_SERVICE_ACCOUNT}/namespace", encoding="utf-8") as file:
            namespace = file.read().strip()
    except OSError:
        namespace = ""
    server = f"https://[{host}]:{port}" if ":" in host else f"https://{host}:{port}"
    return KubeContext("", os.environ.get("POD_NAMESPACE") or namespace or "default", server)
