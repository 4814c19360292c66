"""`Kubectl`: requests to the API of a cluster, through kubectl.

It finds the cluster and logs in, in each of the ways that clusters have; what it is given and prints passes through
pipes.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any, Final

from ...errors import ArgumentValueError, CorruptError
from ...flow import Flow
from ...model.named_tuple import NamedTuple
from ..programs import ran
from ..store import Terms
from .translate import STORE, reason_of

PAGE: Final = 100  # objects in one answer
_LONGEST: Final = PAGE * (2 << 20)  # bytes; an object has up to 1 MiB of values, in base 64, and its annotations


class Place(NamedTuple):
    """Where kubectl leads.

    Attributes:
        context: its name in the kubeconfig.
        namespace: that of the context.
        server: the URL of the cluster.
    """

    context: str
    namespace: str
    server: str


class Kubectl:
    """
    Args:
        context: of the kubeconfig; empty for the current one.
    """

    def __init__(self, context: str = "") -> None:
        self._program = ["kubectl", *([f"--context={context}"] if context else [])]

    def call(
        self, verb: str, url: str, terms: Terms, document: Mapping[str, Any] | None = None
    ) -> Flow[tuple[dict[str, Any] | None, str | None]]:
        """The cluster's answer, or the reason for its refusal, which is empty if kubectl got no answer.

        Args:
            verb: ``get``, ``create``, ``replace`` or ``delete``.
            url: path and query.
        """
        # Flags override the defaults in the user's kuberc.  KUBERC=off would also disable its policy for login plugins.
        argv = [*self._program, verb, f"--raw={url}", "--output=", *([] if document is None else ["-f", "-"])]
        given = None if document is None else json.dumps(document).encode()
        done = yield from ran(argv, terms.deadline, given, here=True, longest=_LONGEST)
        if done.status and verb == "delete" and "--interactive" in done.errors:  # older versions lack the flag
            done = yield from ran([*argv, "--interactive=false"], terms.deadline, here=True)
        if done.status:
            return None, reason_of(done.errors)
        try:
            answer = json.loads(done.output)
        except ValueError:
            answer = None
        if not isinstance(answer, dict):
            raise CorruptError("unexpected output from kubectl: expected a Kubernetes object", store=STORE)
        return answer, None

    def place(self, terms: Terms) -> Flow[Place]:
        """
        Raises:
            ArgumentValueError: there is no such context.
        """
        done = yield from ran([*self._program, "config", "view", "--minify", "-o=json"], terms.deadline, here=True)
        if done.status:
            raise ArgumentValueError(
                "no cluster is configured for this kubectl context",
                hint="run `kubectl config get-contexts`, then specify the store as k8s://CONTEXT",
            )
        found = json.loads(done.output)
        context, cluster = ((found.get(key) or [{}])[0] for key in ("contexts", "clusters"))
        return Place(
            context.get("name") or "",
            (context.get("context") or {}).get("namespace") or "default",
            (cluster.get("cluster") or {}).get("server") or "",
        )
