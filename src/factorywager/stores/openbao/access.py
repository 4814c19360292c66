"""Read OpenBao's connection settings (servers, CAs, namespace) and login method from the environment.

``BAO_*`` is looked at first, then ``VAULT_*``, as OpenBao does.  ``BAO_SKIP_VERIFY`` is not followed: the server's
certificate is always verified.
"""

import json
import re
from collections.abc import Mapping
from typing import Final, NamedTuple
from urllib.parse import quote

from factorywager.errors import ArgumentValueError, AuthenticationError
from factorywager.system.http import HttpClient
from factorywager.system.http_network import Proxy, is_localhost, parse_proxy_url

from .location import UNIX_PREFIX, OpenBaoLocation, parse_location
from .translate import STORE

MAX_TOKEN_SIZE: Final = 65536  # bytes; a batch token has some hundred, a JWT thousands
# Kubernetes replaces this token before it expires.
_POD_TOKEN_PATH: Final = "/var/run/secrets/kubernetes.io/serviceaccount/token"  # noqa: S105
_DEFAULT_ADDRESS: Final = "https://127.0.0.1:8200"
_CA_SETTINGS: Final = ("CACERT", "CACERT_BYTES", "CAPATH")
_TRUE: Final = ("1", "t", "true")
_HEADER_NAME: Final = r"[-!#$%&'*+.^_`|~0-9A-Za-z]+"
# The HTTP client sets these itself.  Go's ignores the first four too.
_OWN_HEADERS: Final = ("host", "content-length", "transfer-encoding", "trailer", "accept-encoding")


class OpenBaoAccess(NamedTuple):
    """The settings and the HTTP client for connecting to a cluster.

    Attributes:
        namespace: whose engines are meant; ``None`` for the root.
        headers: the user's additional headers; they may be secret.
        address: the server's address as the user wrote it.
    """

    location: OpenBaoLocation
    client: HttpClient
    namespace: str | None
    headers: Mapping[str, str]
    address: str

    def __repr__(self) -> str:
        return f"<access to {self.address}>"


class LoginRequest(NamedTuple):
    """A request that is answered with a token.

    Attributes:
        path: after ``/v1/``.
        body: holds secrets.
    """

    path: str
    body: Mapping[str, str]


def build_access(text: str, environment: Mapping[str, str]) -> OpenBaoAccess:
    """Build the connection settings from the store's address and the environment.

    Args:
        text: the part after ``openbao://``.

    Raises:
        ArgumentValueError: a host, a path or a certificate's file is missing or cannot be.
    """
    address = find_address(environment)
    location = parse_location(
        text,
        address,
        _format_variable_name("AGENT_ADDR" if read_bao_variable("AGENT_ADDR", environment) else "ADDR", environment),
    )
    display_address = location.nodes[0] if text.partition("/")[0] or address is None else address
    if _is_enabled("SRV_LOOKUP", environment) and not re.match(r"unix:|\w+://[^/]*:[0-9]+(?![^/,])", display_address):
        raise ArgumentValueError(
            f"{_format_variable_name('SRV_LOOKUP', environment)} is not supported",
            hint="put the host and port from the SRV record in the server address",
        )

    unix_socket = location.nodes[0].removeprefix(UNIX_PREFIX) if location.nodes[0].startswith(UNIX_PREFIX) else None
    # `vault` uses the first of these settings, and `bao` all of them.
    cas = [name for name in _CA_SETTINGS if read_bao_variable(name, environment)]
    client = HttpClient(
        ca_certs=read_bao_variable(cas[0], environment) if cas else None,
        extra_ca_certs=[environment[f"BAO_{name}"] for name in cas[1:] if f"BAO_{name}" in environment],
        certificate=_read_client_certificate(environment),
        proxy=None if unix_socket else _read_proxy(location, environment),
        server_hostname=read_bao_variable("TLS_SERVER_NAME", environment),
        unix_socket=unix_socket,
        untrusted_hint=_suggest_ca(environment),
    )

    headers = _read_headers(environment)
    namespace = read_bao_variable("NAMESPACE", environment) or headers.get("x-vault-namespace")
    return OpenBaoAccess(location, client, namespace, headers, display_address)


def find_address(environment: Mapping[str, str]) -> str | None:
    """The server's address: a local agent comes first, which uses a token of its own.

    The CLIs' default address has a private certificate, so it is used only if there are TLS settings to verify one.
    """
    has_tls_settings = any(read_bao_variable(name, environment) for name in (*_CA_SETTINGS, "TLS_SERVER_NAME"))
    default = _DEFAULT_ADDRESS if has_tls_settings else None
    return read_bao_variable("AGENT_ADDR", environment) or read_bao_variable("ADDR", environment) or default


def find_wrapping_token(environment: Mapping[str, str]) -> str | None:
    """The wrapping token that holds the token, or the secret of the role."""
    return read_bao_variable("WRAPPING_TOKEN", environment)


def build_login_request(environment: Mapping[str, str]) -> LoginRequest | None:
    """Build the login request for the configured method: cert, kubernetes, approle, userpass or jwt.

    Raises:
        ArgumentValueError: ``BAO_AUTH_METHOD`` is neither ``cert`` nor ``kubernetes``.
        AuthenticationError: the method is ``kubernetes``, and there is no service account token.
    """
    body: dict[str, str | None]
    suffix, role = "", read_bao_variable("AUTH_ROLE", environment)
    if method := read_bao_variable("AUTH_METHOD", environment):
        if method not in ("cert", "kubernetes"):
            raise ArgumentValueError("invalid BAO_AUTH_METHOD", hint="expected cert or kubernetes")
        body = {"name": role} if method == "cert" else {"role": role, "jwt": _read_pod_token()}
    elif role_id := read_bao_variable("ROLE_ID", environment):
        method, body = "approle", {"role_id": role_id, "secret_id": read_bao_variable("SECRET_ID", environment)}
    elif user := read_bao_variable("USERNAME", environment):
        method, suffix, body = (
            "userpass",
            f"/{quote(user, safe='')}",
            {"password": read_bao_variable("PASSWORD", environment)},
        )
    elif jwt := read_bao_variable("ID_TOKEN", environment):
        method, body = "jwt", {"role": role, "jwt": jwt}
    else:
        return None

    mount = (read_bao_variable("AUTH_PATH", environment) or method).strip("/")
    return LoginRequest(f"auth/{quote(mount)}/login{suffix}", {key: value for key, value in body.items() if value})


def read_bao_variable(name: str, environment: Mapping[str, str]) -> str | None:
    """Return ``BAO_<name>``, or else ``VAULT_<name>``. An empty value counts as unset."""
    return environment.get(f"BAO_{name}", environment.get(f"VAULT_{name}")) or None


def _read_pod_token() -> str:
    """The token of the pod's service account."""
    try:
        with open(_POD_TOKEN_PATH, encoding="ascii") as file:
            return file.read(MAX_TOKEN_SIZE).strip()
    except OSError, ValueError:
        raise AuthenticationError(
            "no Kubernetes service account token found",
            hint="mount one in the pod (automountServiceAccountToken), or choose another BAO_AUTH_METHOD",
            store=STORE,
        ) from None


def _format_variable_name(name: str, environment: Mapping[str, str]) -> str:
    """The full name of a variable, with the prefix that the user works with."""
    used = next((candidate for candidate in (name, "ADDR") if read_bao_variable(candidate, environment)), name)
    return f"VAULT_{name}" if f"BAO_{used}" not in environment and f"VAULT_{used}" in environment else f"BAO_{name}"


def _is_enabled(name: str, environment: Mapping[str, str]) -> bool:
    return (read_bao_variable(name, environment) or "").lower() in _TRUE


def _suggest_ca(environment: Mapping[str, str]) -> str:
    """The hint for a certificate that is not trusted."""
    fix = (
        f"set {_format_variable_name('CACERT', environment)} to a PEM file with the server's CA or its own certificate"
    )
    if _is_enabled("SKIP_VERIFY", environment):
        return f"{_format_variable_name('SKIP_VERIFY', environment)} is not supported; {fix}"
    if setting := next((name for name in _CA_SETTINGS if read_bao_variable(name, environment)), None):
        return (
            f"{_format_variable_name(setting, environment)} replaces the system's CAs; "
            "add the server's CA to it, or unset it"
        )
    return fix


def _read_client_certificate(environment: Mapping[str, str]) -> tuple[str, str] | None:
    for suffix in ("", "_BYTES"):
        names = (f"CLIENT_CERT{suffix}", f"CLIENT_KEY{suffix}")
        certificate, key = (read_bao_variable(name, environment) for name in names)
        if certificate and key:
            return certificate, key
        if certificate or key:
            raise ArgumentValueError(
                "a client certificate and its key must be set together",
                hint=f"set both {' and '.join(_format_variable_name(name, environment) for name in names)}",
            )
    return None


def _read_proxy(servers: OpenBaoLocation, environment: Mapping[str, str]) -> Proxy | None:
    for name in ("PROXY_ADDR", "HTTP_PROXY"):
        if url := read_bao_variable(name, environment):
            proxy = parse_proxy_url(url, _format_variable_name(name, environment))
            if not is_localhost(proxy.host) and any(node.startswith("http:") for node in servers.nodes):
                raise ArgumentValueError(
                    f"the server address does not use TLS, so secrets sent through the proxy in {proxy.variable} "
                    "could be read on the network",
                    hint=f"use https://, or unset {proxy.variable}",
                )
            return proxy
    return None


def _read_headers(environment: Mapping[str, str]) -> dict[str, str]:
    """The headers from ``VAULT_HEADERS`` and ``VAULT_MFA``, by lowercase name."""
    variable = _format_variable_name("HEADERS", environment)
    try:
        headers = json.loads(read_bao_variable("HEADERS", environment) or "{}")
    except ValueError, RecursionError:
        headers = None
    if not isinstance(headers, dict) or not all(
        re.fullmatch(_HEADER_NAME, name) and isinstance(value, str) and value.replace("\t", " ").isprintable()
        for name, value in headers.items()
    ):
        raise ArgumentValueError(
            f"invalid {variable}", hint='expected a JSON object of header names and strings: {"X-Team": "web"}'
        )

    if any(name.startswith("X-Vault-") for name in headers):
        raise ArgumentValueError(
            f"{variable} cannot set headers that start with X-Vault-", hint="use VAULT_TOKEN or VAULT_NAMESPACE instead"
        )

    if mfa := read_bao_variable("MFA", environment):
        headers["X-Vault-MFA"] = mfa
    return {
        name.lower(): value.encode(errors="surrogateescape").decode("latin-1")  # sent as UTF-8
        for name, value in headers.items()
        if name.lower() not in _OWN_HEADERS
    }
