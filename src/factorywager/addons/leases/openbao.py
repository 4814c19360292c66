"""Leases from an OpenBao server: users of a database, tokens of a role, anything that its engines issue for a while.

Everything that is obtained with a token ends when the token does.  So each lease begins with a token of its own, which
is recorded before it is used: revoking it revokes everything, whatever was killed in between.  A token that is not
renewed expires by itself, even if this machine never comes back.
"""

from collections.abc import Mapping
from contextlib import suppress
from json import dumps
from typing import Any, Final

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    AuthenticationError,
    CorruptError,
    DeadlineError,
    StoreError,
)
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.project.sources.lease_record import CREATE_TOKEN_PATH
from factorywager.stores.openbao.location import SCHEME
from factorywager.stores.openbao.responses import OpenBaoResponse
from factorywager.stores.openbao.session import OpenBaoSession
from factorywager.stores.openbao.translate import STORE, translate
from factorywager.stores.store import Terms

from .lease import LeaseGrant

TOKEN_TTL: Final = 900  # seconds that a lease outlives a run that does not renew it: a laptop may sleep for a while


class OpenBaoLeaseIssuer:
    """A `LeaseIssuer` for credentials from an OpenBao server."""

    def __init__(self, known: Mapping[str, Any], environment: Mapping[str, str]) -> None:
        path = str(known["path"])
        text = path.removeprefix(f"{SCHEME}://") if path.startswith(f"{SCHEME}://") else f"/{path}"
        self._session = OpenBaoSession(text, {**environment, **known["reached"]})
        self._request = known["request"]
        self._leases: list[str] = []
        self._tokens: list[str] = []

    def close(self) -> None:
        self._session.close()

    def begin(self, terms: Terms) -> Flow[Secret]:
        body = {"ttl": f"{TOKEN_TTL}s", "renewable": True, "display_name": "factorywager-lease"}
        answer = yield from self._session.request("POST", CREATE_TOKEN_PATH, terms, dumps(body).encode())
        if answer.has_error("batch tokens cannot"):
            raise AccessDeniedError(
                "your token is a batch token, which cannot create the child token that a lease needs",
                hint="log in with a role that has token_type=service",
                store=STORE,
            )
        if answer.status == 403:
            raise AccessDeniedError(
                "your token is not allowed to create the child token that a lease needs",
                hint=f'add this rule to your policy: path "{CREATE_TOKEN_PATH}" {{ capabilities = ["update"] }}',
                store=STORE,
            )
        return Secret(_get_token(_require_success(answer)))

    def obtain(self, key: Secret, terms: Terms) -> Flow[LeaseGrant]:
        token, path = key.reveal(), self._session.access.location.mount
        body = None if self._request is None else dumps(self._request).encode()
        try:
            answer = yield from self._session.request("GET" if body is None else "POST", path, terms, body, token=token)
        except DeadlineError as error:  # the database behind the server may be unreachable
            error.message = f"cannot get credentials from {path}: {error.message}"
            error.hint = self._format_debug_hint(path)
            raise

        if answer.status in (400, 404):
            raise ArgumentValueError(
                f"the server does not issue credentials at {path}",
                hint=self._format_debug_hint(path),
            )
        _require_success(answer)

        values = {name: field if isinstance(field, str) else dumps(field) for name, field in answer.data.items()}
        duration = answer.body.get("lease_duration")
        if answer.body.get("lease_id"):
            self._leases.append(answer.body["lease_id"])
        if isinstance(answer.body.get("auth"), dict):
            values["token"] = _get_token(answer)
            duration = answer.body["auth"].get("lease_duration")
            self._tokens.append(values["token"])
            if answer.body["auth"].get("orphan"):
                yield from self._revoke_token(values["token"], terms)
                raise ArgumentValueError(
                    f"{path} issues orphan tokens, which would outlive the lease",
                    hint="set orphan=false in the role",
                )

        seconds = min(duration, TOKEN_TTL) if isinstance(duration, int) and duration > 0 else TOKEN_TTL
        return LeaseGrant({name: Secret(text) for name, text in values.items()}, key, seconds)

    def _format_debug_hint(self, path: str) -> str:
        return f"run `bao {'read' if self._request is None else 'write -f'} {path}` to see the server's error"

    def renew(self, key: Secret, terms: Terms) -> Flow[float | None]:
        with suppress(StoreError):  # the user's own token: everything that it has created ends with it
            yield from self._session.request("POST", _RENEW_SELF_PATH, terms, b"{}")

        durations = [
            _get_lease_duration(
                (yield from self._session.request("POST", _RENEW_SELF_PATH, terms, _RENEW_BODY, token=key.reveal()))
            )
        ]
        for token in self._tokens:
            durations.append(
                _get_lease_duration(
                    (yield from self._session.request("POST", _RENEW_SELF_PATH, terms, b"{}", token=token))
                )
            )
        for lease_id in self._leases:
            body = dumps({"lease_id": lease_id}).encode()
            answer = yield from self._session.request("POST", "sys/leases/renew", terms, body, token=key.reveal())
            durations.append(_get_lease_duration(answer))
        return min(durations)

    def revoke(self, key: Secret, terms: Terms) -> Flow[None]:
        yield from self._revoke_token(key.reveal(), terms)

    def _revoke_token(self, token: str, terms: Terms) -> Flow[None]:
        answer = yield from self._session.request("POST", "auth/token/revoke-self", terms, b"{}", token=token)
        if answer.status == 403:  # one text for a token that has ended, and for one that may not do this
            answer = yield from self._session.request("GET", "auth/token/lookup-self", terms, token=token)
            if answer.status == 403:
                return
            raise AccessDeniedError("the lease's token is not allowed to revoke itself", hint=_POLICY_HINT, store=STORE)
        _require_success(answer)


_RENEW_SELF_PATH: Final = "auth/token/renew-self"
_RENEW_BODY: Final = dumps({"increment": f"{TOKEN_TTL}s"}).encode()
_POLICY_HINT: Final = "allow auth/token/revoke-self in the `default` policy"


def _require_success(answer: OpenBaoResponse) -> OpenBaoResponse:
    if not answer.ok:
        raise translate(answer)
    return answer


def _get_token(answer: OpenBaoResponse) -> str:
    auth = answer.body.get("auth")
    token = auth.get("client_token") if isinstance(auth, dict) else None
    if not isinstance(token, str):
        raise CorruptError(
            "the server's response does not contain a token", hint="check BAO_ADDR and your proxy settings", store=STORE
        )
    return token


def _get_lease_duration(answer: OpenBaoResponse) -> float:
    """Seconds that a renewed credential lasts."""
    if answer.status in (400, 403):
        raise AuthenticationError("the server rejected the renewal", store=STORE)
    body = _require_success(answer).body
    duration = (body.get("auth") or body).get("lease_duration")
    return float(duration) if isinstance(duration, int) else 0.0
