"""Rotate an OpenBao or HashiCorp Vault token, an AppRole secret ID, or the password of a static database role.

A secret ID is generated here, so that it can be sent to the server twice, and again after it was revoked. A token is
created by the server, with the policies, lifetime and metadata of the old one. The server also creates and stores a
static role's password.
"""

import json
from collections.abc import Mapping
from typing import Any, Final
from urllib.parse import quote
from uuid import uuid4

from factorywager.addons.rotation.driver import Facts, Means
from factorywager.addons.rotation.embedded_secret import MEMBER_OPTION, EmbeddedSecretDriver, replace_credentials
from factorywager.detection.login import Login
from factorywager.errors import ArgumentValueError, ConflictError, PlatformError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.stores.openbao.location import SCHEME
from factorywager.stores.openbao.responses import OpenBaoResponse
from factorywager.stores.openbao.session import OpenBaoSession
from factorywager.stores.openbao.translate import translate

from . import detect_driver
from .generated import Generated
from .issuer import IssuerDriver
from .mariadb import MariaDbDriver
from .postgresql import PostgresDriver
from .redis import RedisDriver
from .server import ServerDriver

OPTIONS: Final = {
    "role": "AppRole that the secret ID belongs to (omit for a token)",
    "auth": "mount path of the AppRole auth method (default: approle)",
    "static": "static database role that the password belongs to",
    "engine": "mount path of the database secrets engine (default: database)",
    "admin": "secret with a token that is allowed to create and revoke the value (default: the token being rotated; "
    "for a static role, the token from `bao login` or BAO_TOKEN)",
    "url": "server, or all servers of a cluster: openbao://HOST[:PORT],… (default: BAO_ADDR)",
    **MEMBER_OPTION,
}


_INVALID: Final = 400
_MIN_USES: Final = 10  # of a token, for the questions whether it is valid
_SERVERS: Final = {"postgresql": PostgresDriver, "mariadb": MariaDbDriver, "redis": RedisDriver}


def make(means: Means) -> Flow[EmbeddedSecretDriver | StaticRoleDriver]:
    """Create the driver.

    Raises:
        ArgumentValueError: the options contradict each other, or there is no such role.
        NotFoundError: there is no such entry as ``admin`` names.
    """
    options = means.options
    admin = None
    if "admin" in options:
        admin = (yield from means.operations.require(Ref.of(means.ref.service, options["admin"]))).reveal()
    url = options.get("url", "").removeprefix(f"{SCHEME}://")

    if "static" in options:
        if "role" in options:
            raise ArgumentValueError(
                "`role` (an AppRole) and `static` (a static database role) cannot be used together"
            )
        return StaticRoleDriver(_OpenBaoClient(means, url, admin or ""), means)

    server = _OpenBaoClient(means, url, admin)
    if "role" not in options:
        return EmbeddedSecretDriver(TokenDriver(server), options.get("member"))
    if admin is None:
        raise ArgumentValueError(
            "rotating a secret ID requires a token that is allowed to manage the role's secret IDs",
            hint="specify the secret that holds such a token (options=admin=NAME)",
        )

    path = f"auth/{quote(options.get('auth', 'approle').strip('/'))}/role/{quote(options['role'], safe='')}"
    if (yield from server.request("GET", path)).absent:  # the paths below it answer 500 then, as if it were for now
        raise ArgumentValueError(f"AppRole {options['role']} not found on the server")
    return EmbeddedSecretDriver(SecretIdDriver(server, options["role"], path), options.get("member"))


class _OpenBaoClient:
    """Sends requests to the cluster, with the admin token or the token being rotated.

    Args:
        admin: a token; empty for that of the environment.
    """

    def __init__(self, means: Means, text: str, admin: str | None) -> None:
        self._session = OpenBaoSession(text)
        self._means = means
        self._admin = admin

    @property
    def has_admin(self) -> bool:
        """Whether a token other than the value itself makes the values."""
        return bool(self._admin)

    def request(
        self, method: str, path: str, body: Mapping[str, Any] | None = None, own: Secret | None = None
    ) -> Flow[OpenBaoResponse]:
        """Send a request with the admin's token, or else with the rotated token, and return the response."""
        token = self._admin if own is None else Secret(own.bytes).reveal()
        data = None if body is None else json.dumps(body).encode()
        return self._session.request(method, path, self._means.operations.terms(), data, token=token)

    def order(self, path: str, body: Mapping[str, Any], own_token: Secret | None = None) -> Flow[OpenBaoResponse]:
        """Send a request that changes something.

        Raises:
            StoreError: the server rejected the request.
        """
        answer = yield from self.request("POST", path, body, None if self._admin else own_token)
        if not answer.ok:
            raise translate(answer)
        return answer


class TokenDriver(Generated):
    """Rotates a token."""

    facts = Facts(overlap=True, mints=True)

    def __init__(self, server: _OpenBaoClient) -> None:
        super().__init__({})
        self._server = server

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        """Create a token like the old one. If the response is lost, the new token is left to expire."""
        answer = yield from self._server.request("GET", "auth/token/lookup-self", own=old)
        token_info = answer.data
        if not answer.ok:
            raise ConflictError("the server rejects the stored token, so its policies cannot be copied to a new one")

        if not str(token_info.get("path")).startswith("auth/token/create") or token_info.get("type") != "service":
            raise ConflictError(
                "this token was issued by logging in; rotate the credentials that you log in with instead"
            )
        role = token_info.get("role")
        if token_info.get("identity_policies"):
            raise ConflictError("this token gets extra policies from an identity, which a new token would not have")
        if role and not (token_info.get("orphan") or self._server.has_admin):
            raise ConflictError(
                f"role {role} creates child tokens, so the new token would be revoked together with the old one",
                hint="specify a secret with another token that is allowed to create tokens (options=admin=NAME)",
            )
        uses = token_info.get("num_uses") or 0
        if 0 < uses < _MIN_USES:
            raise ConflictError(f"the token has only {uses} uses left, which is not enough for a rotation")

        policies = token_info.get("policies") or []
        wanted = {
            "policies": policies,
            "no_default_policy": "default" not in policies,
            "ttl": f"{token_info.get('creation_ttl', 0)}s",
            "explicit_max_ttl": f"{token_info.get('explicit_max_ttl', 0)}s",
            "period": f"{token_info.get('period', 0)}s",
            "renewable": bool(token_info.get("renewable")),
            "meta": token_info.get("meta") or {},
            "display_name": str(token_info.get("display_name", "")).removeprefix("token-").removeprefix("token"),
        }
        if uses:
            wanted["num_uses"] = uses

        # Not a child of the old token, or it would be revoked with it. A role has limits of its own.
        path = f"auth/token/create/{quote(role, safe='')}" if role else "auth/token/create-orphan"
        return Secret((yield from self._create_token(path, wanted, old)))

    def _create_token(self, path: str, wanted: Mapping[str, Any], old: Secret) -> Flow[str]:
        try:
            answer = yield from self._server.order(path, wanted, old)
        except PlatformError as error:
            if error.native != _INVALID or self._server.has_admin:
                raise
            raise ConflictError(
                "this token is periodic or has a use limit, and is not allowed to create another token like itself",
                hint="specify a secret with an admin token (options=admin=NAME)",
            ) from None
        return str(answer.body["auth"]["client_token"])

    def verify(self, value: Secret) -> Flow[bool]:
        answer = yield from self._server.request("GET", "auth/token/lookup-self", own=value)
        if answer.status not in (200, 403):
            raise translate(answer)
        return answer.ok

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        """Revoke a token, and those that were made with it, which the server does not keep."""
        if (yield from self.verify(value)):
            answer = yield from self._server.request("POST", "auth/token/revoke-self", {}, value)
            if not answer.ok:
                raise translate(answer)


class SecretIdDriver(Generated):
    """Rotates the secret ID of an AppRole."""

    facts = Facts(overlap=True)

    def __init__(self, server: _OpenBaoClient, role: str, path: str) -> None:
        super().__init__({})
        self._server = server
        self._role = role
        self._path = path

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        yield from ()
        return Secret(str(uuid4()))  # as the server makes them: 122 random bits

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        """Register the new secret ID, with the limits and metadata of the old one."""
        if not (yield from self._look_up(new)):
            token_info = {} if old is None else (yield from self._look_up(old))
            limits = {name: token_info[name] for name in ("cidr_list", "token_bound_cidrs") if token_info.get(name)}
            limits |= {
                name: token_info[f"secret_id_{name}"]
                for name in ("ttl", "num_uses")
                if token_info.get(f"secret_id_{name}")
            }
            metadata = {"metadata": json.dumps(token_info["metadata"])} if token_info.get("metadata") else {}
            yield from self._server.order(
                f"{self._path}/custom-secret-id", {**_secret_id_body(new), **limits, **metadata}
            )

    def verify(self, value: Secret) -> Flow[bool]:
        return bool((yield from self._look_up(value)))

    def _look_up(self, value: Secret) -> Flow[Mapping[str, Any]]:
        """The server's data about a secret id; empty if it does not know it."""
        return (yield from self._server.order(f"{self._path}/secret-id/lookup", _secret_id_body(value))).data

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        yield from self._server.order(f"{self._path}/secret-id/destroy", _secret_id_body(value))
        if sessions:  # of every secret id, since the server does not tell which one a token came from
            yield from self._end_tokens()

    def _end_tokens(self) -> Flow[None]:
        """Revoke the tokens from logins as this role."""
        listed = yield from self._server.request("GET", "auth/token/accessors?list=true")
        if not listed.ok:
            raise translate(listed)
        for accessor in listed.data.get("keys", ()):
            lookup = yield from self._server.request("POST", "auth/token/lookup-accessor", {"accessor": accessor})
            if (lookup.data.get("meta") or {}).get("role_name") == self._role:
                yield from self._server.order("auth/token/revoke-accessor", {"accessor": accessor})


class StaticRoleDriver(IssuerDriver):
    """Has the server rotate the password of a static database role."""

    def __init__(self, server: _OpenBaoClient, means: Means) -> None:
        super().__init__({})
        self._server = server
        self._means = means
        self._role = means.options["static"]
        self._engine = quote(means.options.get("engine", "database").strip("/"))

    def valid(self, text: str) -> Flow[str]:
        answer = yield from self._server.request("GET", f"{self._engine}/static-creds/{quote(self._role, safe='')}")
        if answer.absent or answer.has_error("unknown role"):
            raise ArgumentValueError(f"static role {self._role} not found on the server")
        if not answer.ok:
            raise translate(answer)
        return replace_credentials(
            text, Login(answer.data["username"], answer.data["password"]), self._means.options.get("member")
        )

    def replace(self, identity: str) -> Flow[None]:
        yield from self._server.order(f"{self._engine}/rotate-role/{quote(self._role, safe='')}", {})

    def verify(self, value: Secret) -> Flow[bool]:
        """Whether the database itself accepts the login, if the entry has its address; else the server decides."""
        database = yield from self._database(value)
        return (yield from (super().verify(value) if database is None else database.verify(value)))

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        """End the sessions: the old password has ended already.  Only PostgreSQL lets a user end its own."""
        database = (yield from self._database(valid)) if sessions else None
        if isinstance(database, PostgresDriver):
            yield from database.revoke(value, valid, sessions=True)

    def _database(self, value: Secret) -> Flow[ServerDriver | None]:
        name = detect_driver(value)
        kind = None if name is None else _SERVERS.get(name)
        member = {name: text for name, text in self._means.options.items() if name in MEMBER_OPTION}
        return None if kind is None else (yield from kind.create(self._means._replace(options=member)))


def _secret_id_body(value: Secret) -> Mapping[str, str]:
    return {"secret_id": Secret(value.bytes).reveal()}
