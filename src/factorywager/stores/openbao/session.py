"""`OpenBaoSession`: sends requests to any available server of a cluster, and gets the leader's response.

- Standby servers see a write up to a third of a second late. So each request asks for a state index that none of
  them has, which makes them forward it to the leader. A user therefore always reads their own writes, even those of
  another process. The index format is learned from the first response, which describes the mount.
- A server that is unreachable, sealed or without a leader is skipped for the next one. A redirect is followed only to
  a server that the user has listed, because the token is sent along.
"""

import os
from collections.abc import Callable, Mapping
from typing import Final

from factorywager.errors import AuthenticationError, DeadlineError, StoreError, UnavailableError
from factorywager.flow import Deadline, Flow
from factorywager.stores.remote import Throttle, back_off
from factorywager.stores.store import Terms
from factorywager.system.http import HttpRequest, HttpResponse

from .access import OpenBaoAccess, build_access
from .identity import OpenBaoIdentity
from .location import KV_V1_SUFFIX, UNIX_PREFIX, parse_address
from .responses import OpenBaoResponse, make_future_index, parse_response
from .translate import STORE, translate

_NODE_TIMEOUT: Final = 5.0  # seconds for one server of several; an election took 4.3 to 4.7
_MAX_ROUNDS: Final = 3  # in which no server can be reached; a kept connection may have ended, or a server be restarting
_INDEX: Final = "X-Vault-Index"


class OpenBaoSession:
    """Connections to the servers of one cluster.

    Args:
        text: the part after ``openbao://``.
        environment: the variables with the other connection settings and the credentials.
        login: see `OpenBaoIdentity`.
    """

    def __init__(
        self,
        text: str,
        environment: Mapping[str, str] = os.environ,
        login: Callable[[Terms], Flow[Mapping[str, str]]] | None = None,
    ) -> None:
        self._text = text
        self._environment = environment
        self._access: OpenBaoAccess | None = None
        self._identity = OpenBaoIdentity(
            lambda path, body, terms, token: self.request("POST", path, terms, body, token=token),
            lambda: self.access.address,
            environment,
            login,
        )
        self._node_index = 0
        self._throttle = Throttle()
        self._reset()

    def _reset(self) -> None:
        self._has_read_mount = False
        self._version: str | None = None  # of the KV engine, once it is known
        self._unlisted_leader: str | None = None  # the target of the last redirect, if the user has not listed it
        self._engine: OpenBaoResponse | None = None  # the mount's description, cached until it is needed
        self._index = ""

    @property
    def access(self) -> OpenBaoAccess:
        """The connection settings, read from the environment at the first request."""
        if self._access is None:
            self._access = build_access(self._text, self._environment)
        return self._access

    def close(self) -> None:
        """Close the connections, and forget the token."""
        if self._access is not None:
            self._access.client.close()
        self._access = None
        self._identity.forget()
        self._reset()

    # --- requests ---------------------------------------------------------------------------------

    def request(
        self, method: str, path: str, terms: Terms, body: bytes | None = None, *, token: str | None = ""
    ) -> Flow[OpenBaoResponse]:
        """Send an idempotent request, and retry it until a server gives a final response.

        Args:
            path: the URL's path after ``/v1/``.
            token: the token to send; the session's own by default, and ``None`` for none.

        Raises:
            AuthenticationError: the session has no valid token, and could not get one.
            UnavailableError: no server can be reached, or all are sealed.
            DeadlineError: no server responded in time.
        """
        unreachable = attempt = 0
        renewed = False
        while True:
            is_first_request = token == "" and not self._has_read_mount
            response = yield from (
                self.send("GET", self._mount_info_path, terms)
                if is_first_request
                else self.send(method, path, terms, body, token=token)
            )

            if token == "" and response.unauthorized and (yield from self._check_token_expired(terms)):
                if not response.errors:  # the server always gives a reason
                    raise AuthenticationError(
                        f"a proxy or firewall in front of {self._describe_servers()} rejected the request",
                        hint="if it requires a header, set it in VAULT_HEADERS",
                        store=STORE,
                        native=response.status,
                    )
                if self._identity.is_anonymous:
                    hint = "run `bao login`, or set BAO_TOKEN"
                    raise AuthenticationError("no OpenBao token found", hint=hint, store=STORE, native=response.status)
                if renewed:
                    raise AuthenticationError(
                        "the token is invalid or has expired",
                        hint="run `bao login`, or set BAO_TOKEN to a new token",
                        store=STORE,
                        native=response.status,
                    )
                renewed = True
                continue

            if response.availability == "yes":
                if is_first_request:
                    self._has_read_mount, self._engine = True, response
                if not is_first_request or (method, path) == ("GET", self._mount_info_path):
                    return response
                continue

            unreachable = unreachable + 1 if response.availability == "no" else 0
            if unreachable >= _MAX_ROUNDS * len(self.access.location.nodes):
                raise translate(response)
            if unreachable % len(self.access.location.nodes):
                continue
            attempt += 1
            yield from self.pause(attempt, terms)

    def send(
        self, method: str, path: str, terms: Terms, body: bytes | None = None, *, token: str | None = ""
    ) -> Flow[OpenBaoResponse]:
        """Send a request once, to one server. Only a final response shows whether a change was applied."""
        if token == "":
            token = yield from self._identity.token(terms)
        yield from self._throttle.wait(terms.deadline)

        nodes, node_index = self.access.location.nodes, self._node_index
        deadline = terms.deadline
        if len(nodes) > 1:
            deadline = Deadline(
                min(_NODE_TIMEOUT, _NODE_TIMEOUT if (remaining := deadline.remaining()) is None else remaining)
            )

        node = nodes[node_index % len(nodes)]
        base = "http://localhost" if node.startswith(UNIX_PREFIX) else node
        request = HttpRequest(
            self.access.client, method, f"{base}/v1/{path}", deadline, headers=self._headers(token, body), body=body
        )
        try:
            reply: HttpResponse = yield request
        except (UnavailableError, DeadlineError) as error:
            if terms.deadline.passed:
                raise
            self.switch_node(node_index)
            # A server that hangs may come back.
            return OpenBaoResponse(504 if isinstance(error, DeadlineError) else 0, {}, error)

        if index := reply.headers.get(_INDEX):
            self._index = make_future_index(index)
        response = parse_response(reply.status, reply.body)._replace(retry_after=reply.retry_after)
        reply.body[:] = bytes(len(reply.body))
        if response.status == 429:  # a limit is the cluster's, and not that of one server
            self._throttle.record_retry_after(response.retry_after)
        if response.availability != "yes":
            self.switch_node(node_index, reply.headers.get("Location"))
        return response

    def switch_node(self, node_index: int | None = None, location: str | None = None) -> None:
        """Switch to the server that a redirect names, if it is a configured one, and otherwise to the next.

        Args:
            node_index: the server that failed. If another thread has already switched, nothing happens.
        """
        nodes = self.access.location.nodes
        if node_index is not None and node_index != self._node_index:
            return
        try:
            leader = parse_address(location.partition("/v1/")[0]) if location else None
        except StoreError:
            leader = None
        self._unlisted_leader = None if leader in nodes else leader
        self._node_index = nodes.index(leader) if leader in nodes else (self._node_index + 1) % len(nodes)

    def pause(self, attempt: int, terms: Terms) -> Flow[None]:
        """Wait before every attempt but the first, with exponential backoff and jitter.

        Raises:
            DeadlineError: there is no time left.
        """
        hint = "run `bao status` to check whether the cluster has a leader"
        if self._unlisted_leader is not None:
            hint = (
                f"the server redirects to {self._unlisted_leader}; if you trust it, add it to BAO_ADDR, after a comma"
            )
        yield from back_off(attempt, terms.deadline, hint)

    # --- token and engine checks --------------------------------------------------------------

    def _check_token_expired(self, terms: Terms) -> Flow[bool]:
        """Return whether a request was denied because of its token. The error is the same as for a policy."""
        response = yield from self.send("GET", "auth/token/lookup-self", terms)
        if response.unauthorized and not self._identity.is_anonymous:
            self._identity.forget()
        return response.unauthorized

    def find_version(self, terms: Terms) -> Flow[str | None]:
        """The version of the KV engine at the mount; ``None`` if there is none, or the server does not tell."""
        if self._version is None:
            response = self._engine = self._engine or (yield from self.request("GET", self._mount_info_path, terms))
            mount, path = f"{self.access.location.mount}/", response.data.get("path")
            # NAMESPACE/MOUNT is reported without its namespace, and MOUNT/FOLDER without its folder
            is_mount = mount == path or (mount.endswith(f"/{path}") and not mount.startswith(str(path)))
            if response.ok and is_mount and response.data.get("type") in ("kv", "generic"):
                options = response.data.get("options")
                self._version = "2" if isinstance(options, dict) and options.get("version") == "2" else "1"
        return self._version

    def check_engine(self, version: str, terms: Terms) -> Flow[None]:
        """Check the engine's KV version. The wrong version responds "not found" to every request.

        Raises:
            UnavailableError: there is no KV engine of this version.
        """
        mounted_version = yield from self.find_version(terms)
        if mounted_version == version:
            return

        response, self._engine, self._version = self._engine, None, None  # the user may fix it before the next call
        mount = self.access.location.mount
        if response is not None and response.absent:
            raise UnavailableError(
                f"no OpenBao or Vault API found at {self._describe_servers()}",
                hint="check the port and the path in the server address",
                store=STORE,  # no `native`: a gateway's 404 must not delete the offline cache
            )
        if response is not None and not response.ok:
            raise translate(response)

        if mounted_version is None:
            raise UnavailableError(
                f"no KV engine is mounted at {mount}",
                hint="specify the mount path after the host: openbao://HOST/MOUNT",
                store=STORE,
            )

        hint = f"specify the store as openbao://HOST/{mount}"
        if mounted_version == "1":
            hint += f"{KV_V1_SUFFIX}, or upgrade the engine with `bao kv enable-versioning {mount}`"
        raise UnavailableError(f"the engine mounted at {mount} is KV version {mounted_version}", hint=hint, store=STORE)

    def _describe_servers(self) -> str:
        return ", ".join(self.access.location.nodes)

    @property
    def _mount_info_path(self) -> str:
        return f"sys/internal/ui/mounts/{self.access.location.mount}"

    def _headers(self, token: str | None, body: bytes | None) -> Mapping[str, str]:
        headers = {**self.access.headers, "X-Vault-Request": "true"}
        if token is not None:
            headers["X-Vault-Token"] = token
        if self.access.namespace is not None:
            headers["X-Vault-Namespace"] = self.access.namespace
        if body is not None:
            headers["Content-Type"] = "application/json"
        if self._index:
            headers[_INDEX] = self._index
            headers["X-Vault-Inconsistent"] = "forward-active-node"
        return headers
