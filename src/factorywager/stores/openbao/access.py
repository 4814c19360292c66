"""`OpenBaoAccess` and `LoginRequest`: servers, authorities, namespace and login, from the environment.

``BAO_*`` is looked at first, then ``VAULT_*``, as OpenBao does.  ``BAO_SKIP_VERIFY`` is not among them: the server's
certificate is always verified.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Final
from urllib.parse import quote

from ...errors import ArgumentValueError, AuthenticationError
from ...model.home import user_home
from ...model.named_tuple import NamedTuple
from ...transports.files.private import read_private
from ...transports.http import Client
from ...transports.http_network import parsed
from .place import OpenBaoPlace, place
from .translate import STORE

_LONGEST_TOKEN: Final = 65536  # bytes; a batch token has some hundred, a JWT thousands
_POD: Final = "/var/run/secrets/kubernetes.io/serviceaccount/token"  # which Kubernetes replaces before it ends
_LEFT: Final = ".vault-token"  # in the home directory, where `bao login` and `vault login` write the token


class OpenBaoAccess(NamedTuple):
    """The way to the servers.

    Attributes:
        namespace: whose engines are meant; ``None`` for the root.
    """

    place: OpenBaoPlace
    client: Client
    namespace: str | None


class LoginRequest(NamedTuple):
    """A request that is answered with a token.

    Attributes:
        path: after ``/v1/``.
        body: holds secrets.
    """

    path: str
    body: Mapping[str, str]


def access(text: str, environment: Mapping[str, str]) -> OpenBaoAccess:
    """The way that the store's name and the environment define.

    Args:
        text: the part after ``openbao://``.

    Raises:
        ArgumentValueError: a host, a path or a certificate's file is missing or cannot be.
    """
    certificate, key = said("CLIENT_CERT", environment), said("CLIENT_KEY", environment)
    if (certificate is None) is not (key is None):
        raise ArgumentValueError(
            "a client certificate and its key must be set together", hint="set both BAO_CLIENT_CERT and BAO_CLIENT_KEY"
        )
    proxy = said("PROXY_ADDR", environment) or said("HTTP_PROXY", environment)
    client = Client(
        authorities=next(
            filter(None, (said(name, environment) for name in ("CACERT", "CACERT_BYTES", "CAPATH"))), None
        ),
        certificate=None if certificate is None or key is None else (certificate, key),
        proxy=None if proxy is None else parsed(proxy, "BAO_PROXY_ADDR"),
        name=said("TLS_SERVER_NAME", environment),
    )
    return OpenBaoAccess(place(text, address(environment)), client, said("NAMESPACE", environment))


def address(environment: Mapping[str, str]) -> str | None:
    """The server's address: a local agent comes first, which uses a token of its own."""
    return said("AGENT_ADDR", environment) or said("ADDR", environment)


def token(environment: Mapping[str, str]) -> str | None:
    """The token of the environment; if that has no `login` either, the one that ``bao login`` has left.

    Raises:
        ArgumentValueError: it is not a token.
        AccessDeniedError: others may read the file.
    """
    found = said("TOKEN", environment) or (None if wrapping(environment) or login(environment) else _left_by_login())
    if found and not (found.isascii() and found.isprintable()):
        raise ArgumentValueError("the token contains invalid characters", hint="run `bao login` again")
    return found or None


def wrapping(environment: Mapping[str, str]) -> str | None:
    """The wrapping token that holds the token, or the secret of the role."""
    return said("WRAPPING_TOKEN", environment)


def login(environment: Mapping[str, str]) -> LoginRequest | None:
    """The request for a token: with a certificate, as a pod, as a role with its secret, as a user with a password, or
    with a token of a different issuer.

    Raises:
        ArgumentValueError: a method is named that needs no name, or does not exist.
        AuthenticationError: the method requires a pod, and this is none.
    """
    body: dict[str, str | None]
    last, role = "", said("AUTH_ROLE", environment)
    if method := said("AUTH_METHOD", environment):
        if method not in ("cert", "kubernetes"):
            raise ArgumentValueError("invalid BAO_AUTH_METHOD", hint="expected cert or kubernetes")
        body = {"name": role} if method == "cert" else {"role": role, "jwt": _of_pod()}
    elif role_id := said("ROLE_ID", environment):
        method, body = "approle", {"role_id": role_id, "secret_id": said("SECRET_ID", environment)}
    elif user := said("USERNAME", environment):
        method, last, body = "userpass", f"/{quote(user, safe='')}", {"password": said("PASSWORD", environment)}
    elif jwt := said("ID_TOKEN", environment):
        method, body = "jwt", {"role": role, "jwt": jwt}
    else:
        return None
    mount = (said("AUTH_PATH", environment) or method).strip("/")
    return LoginRequest(f"auth/{quote(mount)}/login{last}", {key: value for key, value in body.items() if value})


def said(name: str, environment: Mapping[str, str]) -> str | None:
    """A variable of OpenBao's, else the one of Vault's; an empty one counts as not set."""
    return environment.get(f"BAO_{name}", environment.get(f"VAULT_{name}")) or None


def _of_pod() -> str:
    """The token of the pod's service account."""
    try:
        with open(_POD, encoding="ascii") as file:
            return file.read(_LONGEST_TOKEN).strip()
    except (OSError, ValueError):
        raise AuthenticationError(
            "no Kubernetes service account token found",
            hint="mount one in the pod (automountServiceAccountToken), or choose another BAO_AUTH_METHOD",
            store=STORE,
        ) from None


def _left_by_login() -> str:
    home, text = user_home(), bytearray(_LONGEST_TOKEN)
    if home is None:
        return ""
    found = read_private(f"{home}{os.sep}{_LEFT}", memoryview(text))
    return "" if found is None else text[: found.st_size].decode(errors="replace").strip()
