"""Revoke an old value at its issuer, by sending it there, without any other login.

Nothing is sent unless a person, or a script on purpose, has asked for exactly that.  Each `RevocationApi` is as its
issuer documents it:

- GitHub: "Revoke a list of credentials" (docs.github.com/rest/credentials/revoke), and "Get the authenticated user"
- GitLab: "Self-revoke" (docs.gitlab.com/api/personal_access_tokens)
- Slack: ``auth.revoke`` (docs.slack.dev/reference/methods/auth.revoke)
- npm: the request of ``npm logout`` (github.com/npm/cli, lib/commands/logout.js)
- crates.io: ``DELETE /tokens/current`` (github.com/rust-lang/crates.io, src/controllers/token.rs)
- Google: "Revoking a token" (developers.google.com/identity/protocols/oauth2/web-server), which follows RFC 7009
"""

import json
import re
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import quote

from factorywager.detection.heuristics import Appearance, classify_value
from factorywager.detection.login import Login
from factorywager.detection.tokens import find_tokens
from factorywager.errors import CorruptError, PlatformError
from factorywager.flow import Deadline, Flow, Pause
from factorywager.matching.logins import contains_secret
from factorywager.matching.parts import SecretParts, find_secret_parts
from factorywager.model import Ref, Secret
from factorywager.stores.provider import is_user_store
lazy from factorywager.system.http import HttpClient, HttpRequest

from .copies import read_text_values
from .embedded_secret import select_innermost

if TYPE_CHECKING:
    from factorywager.operations import Operations
    from factorywager.system.http import HttpResponse


class RevocationRequest(NamedTuple):
    """One HTTP request.

    Attributes:
        target: path and query; may hold the credential.
    """

    method: str
    target: str
    headers: Mapping[str, str] = {}
    body: bytes | None = None


class RevocationApi(NamedTuple):
    """An issuer's API for revoking a token.

    Attributes:
        issuer: its name.
        at: the address of its own server.
        revoke: makes the request that revokes a credential.
        check: makes a request that the issuer refuses with 401 once the credential is revoked, where the answer to the
            first one does not tell that; ``None`` where it does.
        forbidden: if the issuer answers 403 for a credential that it does not know or will not revoke, the reasons.
        side_effect: what else ends with the credential, as a sentence.
    """

    issuer: str
    at: str
    revoke: Callable[[str], RevocationRequest]
    check: Callable[[str], RevocationRequest] | None = None
    forbidden: str = ""
    side_effect: str = ""


def _bearer(token: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"}


_JSON: Final = {"Content-Type": "application/json", "Accept": "application/vnd.github+json"}
_FORM: Final = {"Content-Type": "application/x-www-form-urlencoded"}

_GITHUB: Final = RevocationApi(
    "GitHub",
    "https://api.github.com",
    lambda token: RevocationRequest(
        "POST", "/credentials/revoke", _JSON, json.dumps({"credentials": [token]}).encode()
    ),
    lambda token: RevocationRequest("GET", "/user", _bearer(token)),
)
_GITLAB: Final = RevocationApi(
    "GitLab",
    "https://gitlab.com",
    lambda token: RevocationRequest("DELETE", "/api/v4/personal_access_tokens/self", {"PRIVATE-TOKEN": token}),
)
_SLACK: Final = RevocationApi(
    "Slack",
    "https://slack.com",
    lambda token: RevocationRequest("POST", "/api/auth.revoke", _bearer(token) | _FORM, b""),
)
_NPM: Final = RevocationApi(
    "npm",
    "https://registry.npmjs.org",
    lambda token: RevocationRequest("DELETE", f"/-/user/token/{quote(token, safe='')}", _bearer(token)),
)
_CRATES: Final = RevocationApi(
    "crates.io",
    "https://crates.io",
    lambda token: RevocationRequest("DELETE", "/api/v1/tokens/current", {"Authorization": token}),
    forbidden="the token has scopes (so it cannot revoke itself), or is already revoked",
)
_GOOGLE: Final = RevocationApi(
    "Google",
    "https://oauth2.googleapis.com",
    lambda token: RevocationRequest("POST", "/revoke", _FORM, f"token={quote(token, safe='')}".encode()),
    side_effect="Google also revokes every other token of the same grant, including refresh tokens and possibly the "
    "secret's new value.",
)

_BY_PREFIX: Final = {
    "ghp_": _GITHUB,
    "github_pat_": _GITHUB,
    "gho_": _GITHUB,
    "ghu_": _GITHUB,
    "glpat-": _GITLAB,
    "xoxp-": _SLACK,  # with a bot's token, Slack would take the bot out of its channels
    "npm_": _NPM,
    "cio": _CRATES,
    "ya29.": _GOOGLE,
}


def is_revoked(status: int, body: bytes) -> bool | None:
    """Whether an answer to `RevocationApi.revoke` means revoked, or not known to the issuer; ``None`` if it
    is unclear.
    """
    try:
        response = json.loads(body or b"{}")
    except ValueError:
        response = {}
    response = response if isinstance(response, dict) else {}
    if "ok" in response:  # Slack answers 200 to everything
        if response["ok"] is True:
            return True if response.get("revoked") is True else None
        return False if response.get("error") in _UNKNOWN_TO_SLACK else None
    if 200 <= status < 300:
        return True
    return False if status == 401 or (status == 400 and response.get("error") == "invalid_token") else None


_UNKNOWN_TO_SLACK: Final = ("invalid_auth", "token_revoked", "token_expired", "account_inactive")


_POLL_INTERVAL: Final = 0.5  # seconds until an issuer that revokes later is asked again
_TIMEOUT: Final = 20.0  # seconds for that


class RevocableToken(NamedTuple):
    """A token, and the API that can revoke it.

    Attributes:
        at: the address of the server that it would be sent to.
    """

    interface: RevocationApi
    credential: str
    at: str


class SecretsInValue(NamedTuple):
    """The secrets in a value.

    Attributes:
        issued: the credentials that their issuers revoke when they are sent, each once.
        others: for every other secret, a sentence on how to revoke it.
    """

    issued: list[RevocableToken]
    others: list[str]


def find_secrets(value: Secret | None, issuer_url: str | None) -> SecretsInValue:
    """All secrets in a value, which counts as revoked only when each of them is.

    Args:
        value: ``None`` if the store does not keep it.
        issuer_url: the address of the server, in place of the issuer's own.
    """
    text = ""
    with suppress(CorruptError):  # the value is not text
        text = "" if value is None else value.reveal()

    within = find_secret_parts(text)
    tokens = {
        credential: token
        for piece in (text, *(part.text for part in within))
        for token, credential in find_tokens(piece)
    }
    # a URL with a login is a kind of token too, and its secret is the token within it
    tokens = {
        credential: token
        for credential, token in tokens.items()
        if not any(other in credential for other in tokens.keys() - {credential})
    }

    contents = SecretsInValue([], [])
    for credential, token in tokens.items():
        interface = next((api for mark, api in _BY_PREFIX.items() if credential.startswith(mark)), None)
        if interface is None:
            contents.others.append(token.revoke_hint)
        else:
            contents.issued.append(RevocableToken(interface, credential, issuer_url or interface.at))
    if not tokens or _has_other_secret(text, within, tokens):
        contents.others.append(
            f"Revoke {'the other secrets in it with their issuers' if tokens else 'it with its issuer'}."
        )
    return contents


def _has_other_secret(text: str, within: SecretParts, tokens: Collection[str]) -> bool:
    """Whether a text may hold a secret besides these tokens."""
    # A text that is too long to parse may hold anything.
    if not within.is_complete:
        return True

    # A secret field without a token, such as a document's `password`, is another secret.
    fields = [part.text for part in select_innermost(within)]
    for field in fields:
        if not any(token in field for token in tokens):
            return True

    # A password may also stand beside a token, in the same field or in a text without fields.
    rest = " ".join(fields) if within.is_certain and fields else text
    for token in tokens:
        rest = rest.replace(token, " ")
    return any(classify_value(word) >= Appearance.PASSWORD for word in re.split(r"[\s,;:|]+", rest) if word)


def revoke(operations: Operations, issued: RevocableToken) -> Flow[bool]:
    """Have the issuer revoke a credential.

    Returns:
        ``False`` if the server does not accept it: it is revoked already, or another server has made it.  See
        also `RevocationApi.forbidden`.

    Raises:
        PlatformError: the server's answer does not tell whether it is revoked.
        UnavailableError, DeadlineError: there was no answer.
    """
    interface, credential, base_url = issued
    check = None if interface.check is None else interface.check(credential)
    if check is not None and not (yield from _accepts(operations, base_url, check)):
        return False

    reply = yield from _send(operations, base_url, interface.revoke(credential))
    if reply.status == 403 and interface.forbidden:
        return False
    revoked = is_revoked(reply.status, bytes(reply.body))
    if revoked is None:
        raise _unknown_outcome_error(base_url, reply.status)

    deadline = Deadline(_TIMEOUT)
    while revoked and check is not None and (yield from _accepts(operations, base_url, check)):
        if deadline.passed:
            raise PlatformError(
                f"{base_url} accepted the revocation request, but the old value is still valid", hint="try again later"
            )
        yield Pause(_POLL_INTERVAL)
    return revoked


def find_holders(operations: Operations, ref: Ref, credential: str) -> Flow[list[Ref]]:
    """The entries whose value now is a credential, or contains it: their users could no longer log in.

    Args:
        ref: the entry that had it; of a server, only its service is read.
    """
    operations = operations.internally(f"searched for earlier values of {ref.name}")
    texts = yield from read_text_values(operations, ref.service, everywhere=is_user_store(operations.name))
    return [
        holder
        for holder, text in texts.items()
        if credential in text or contains_secret(text, [Login(None, credential)])
    ]


def _accepts(operations: Operations, base_url: str, check: RevocationRequest) -> Flow[bool]:
    status = (yield from _send(operations, base_url, check)).status
    if not 200 <= status < 300 and status != 401:
        raise _unknown_outcome_error(base_url, status)
    return status != 401


def _send(operations: Operations, base_url: str, call: RevocationRequest) -> Flow[HttpResponse]:
    client, deadline = HttpClient(), Deadline(operations.timeout)
    try:
        reply: HttpResponse = yield HttpRequest(
            client, call.method, f"{base_url}{call.target}", deadline, headers=call.headers, body=call.body
        )
        return reply
    finally:
        client.close()


def _unknown_outcome_error(base_url: str, status: int) -> PlatformError:
    return PlatformError(f"{base_url} returned HTTP {status}; the old value may or may not be revoked")
