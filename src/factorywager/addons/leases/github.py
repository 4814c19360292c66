"""Leases from GitHub: installation access tokens of a GitHub App.

The app signs in with its private key, finds its installation on the account, and asks for a token that lasts an hour
("Create an installation access token for an app", docs.github.com/rest/apps/apps).  A token is revoked with itself, so
never before it is obtained.
"""

import re
import time
from base64 import b64decode, urlsafe_b64encode
from collections.abc import Mapping
from datetime import datetime
from json import dumps, loads
from typing import Any, Final, NamedTuple
from urllib.parse import quote, urlsplit

lazy from cryptography.exceptions import UnsupportedAlgorithm
lazy from cryptography.hazmat.primitives.asymmetric.padding import PKCS1v15
lazy from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey
lazy from cryptography.hazmat.primitives.hashes import SHA256
lazy from cryptography.hazmat.primitives.serialization import load_der_private_key

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    AuthenticationError,
    CorruptError,
    DeadlineError,
    NotFoundError,
    PlatformError,
    StoreError,
    UnavailableError,
    UnrevokedError,
)
from factorywager.flow import Flow, Pause
from factorywager.model import Secret
from factorywager.model.shell import format_clock_advice, redirect_input
from factorywager.project.sources.lease_record import AuthLookup
from factorywager.stores.origin import parse_origin
from factorywager.stores.remote import Throttle, send_with_retries
from factorywager.stores.store import Terms
from factorywager.system.http import HttpClient, HttpRequest, HttpResponse
from factorywager.system.http_message import Headers

from .lease import ExpiringLeaseIssuer, LeaseGrant

_TOKEN_LIFETIME: Final = 3600  # seconds of every token
# Seconds until all of GitHub knows a new token (github.com/octokit/auth-app.js).
_PROPAGATION_DELAY: Final = 5
_PUBLIC_API: Final = "https://api.github.com"
_KEY: Final = re.compile(r"-----BEGIN (?:RSA )?PRIVATE KEY-----(.+?)-----END (?:RSA )?PRIVATE KEY-----", re.DOTALL)
_BREAKS: Final = re.compile(r"\\+[rn]|\s")
_LEVELS: Final = ("read", "write", "admin")


class GitHubAnswer(NamedTuple):
    """One answer, or the reason why there is none; see `remote.RequestAttempt`.

    Attributes:
        message: of an error, to be compared and never shown.
    """

    status: int
    body: Mapping[str, Any]
    headers: Headers
    failure: StoreError | None = None

    @property
    def message(self) -> str:
        return str(self.body.get("message", ""))

    @property
    def retryable(self) -> bool:
        return self.failure is not None or self.status >= 500

    @property
    def retry_after(self) -> float | None:
        """The seconds for which GitHub asks to be left alone ("Rate limits for the REST API")."""
        if self.status not in (403, 429):
            return None
        after, reset = (self.headers.get(name) for name in ("Retry-After", "X-RateLimit-Reset"))
        if after.isdecimal():
            return float(after)
        if self.headers.get("X-RateLimit-Remaining") == "0" and reset.isdecimal():
            return max(float(reset) - self.headers.server_time, 1.0)
        return 60.0 if self.status == 429 or "rate limit" in self.message else None


class GitHubLeaseIssuer(ExpiringLeaseIssuer):
    """A `LeaseIssuer` for the installation tokens of a GitHub App.

    The lease's key holds the token. Until there is one, it holds the time at which the token would expire.
    """

    def __init__(self, known: Mapping[str, Any], environment: Mapping[str, str], auth: AuthLookup | None) -> None:
        super().__init__("GitHub", _TOKEN_LIFETIME)
        self._config = known
        self._auth = auth
        self._client = HttpClient()
        self._quiet = Throttle()
        self._url = get_api_url(known.get("server", ""))

    def close(self) -> None:
        self._client.close()

    def begin(self, terms: Terms) -> Flow[Secret]:
        for name, example in (("app", "Iv23liExample"), ("account", "acme")):
            if not self._config.get(name):
                raise ArgumentValueError(
                    f"the GitHub lease is missing `{name}`",
                    hint=f'add it in factorywager.toml, for example: github = {{ {name} = "{example}" }}',
                )
        for name in ("repositories", "permissions"):
            if name in self._config and not self._config[name]:
                raise ArgumentValueError(
                    f"`{name}` is empty in the GitHub lease",
                    hint=f"remove `{name}` to give the token all of the app's {name}",
                )
        return (yield from super().begin(terms))

    def obtain(self, key: Secret, terms: Terms) -> Flow[LeaseGrant]:
        private_key = None if self._auth is None else (yield from self._auth("key", terms.deadline))
        if private_key is None:
            raise ArgumentValueError(
                "the GitHub lease needs the app's private key",
                hint='add it in factorywager.toml, for example: auth = { key = "store:github-app" }',
            )

        try:
            signed = create_app_jwt(self._config["app"], load_private_key(private_key), time.time())
        finally:
            private_key.wipe()

        installation = yield from self._find_installation(signed, terms)
        request = {name: self._config[name] for name in ("repositories", "permissions") if name in self._config}
        url = f"/app/installations/{installation['id']}/access_tokens"
        answer = yield from self._ask("POST", url, signed, terms, request)
        if answer.status == 422:
            raise self._permission_error(answer, installation.get("permissions") or {})
        if answer.status != 201:
            raise self._translate_error(answer)

        try:
            token, until = answer.body["token"], datetime.fromisoformat(answer.body["expires_at"]).timestamp()
        except KeyError, TypeError, ValueError:
            raise self._unexpected_response_error() from None
        kept = Secret(dumps({"token": token, "at": int(time.time())}))
        return LeaseGrant({"token": Secret(token)}, kept, until - answer.headers.server_time)

    def _find_installation(self, signed: str, terms: Terms) -> Flow[Mapping[str, Any]]:
        """The app's installation on the account."""
        account = quote(self._config["account"], safe="")
        answer = yield from self._ask("GET", f"/users/{account}/installation", signed, terms)
        if answer.status == 404:
            answer = yield from self._ask("GET", f"/orgs/{account}/installation", signed, terms)
        if answer.status != 200:
            raise self._translate_error(answer)
        if "id" not in answer.body:
            raise self._unexpected_response_error()
        if answer.body.get("suspended_at"):
            raise self._suspended_error()
        return answer.body

    def revoke(self, key: Secret, terms: Terms) -> Flow[None]:
        key_data = loads(key.reveal())
        if isinstance(key_data, int):
            left = key_data - int(time.time())
            if left > 0:
                raise UnrevokedError(
                    f"`fw run` was killed while GitHub was issuing the token, which may stay valid for "
                    f"{-(-left // 60)} min",
                    hint="to revoke the token now, suspend the app's installation on GitHub",
                )
            return

        while time.time() < key_data["at"] + _TOKEN_LIFETIME:
            answer = yield from self._ask("DELETE", "/installation/token", key_data["token"], terms)
            if answer.status == 204:
                return
            if answer.status != 401:
                raise self._translate_error(answer)
            if time.time() >= key_data["at"] + _PROPAGATION_DELAY:
                return  # the token is no longer valid
            yield Pause(1)

    def _ask(
        self, method: str, path: str, token: str, terms: Terms, document: Mapping[str, Any] | None = None
    ) -> Flow[GitHubAnswer]:
        headers = {
            "Authorization": f"Bearer {token}",
            "Accept": "application/vnd.github+json",
        }
        body = None if document is None else dumps(document).encode()

        def send() -> Flow[GitHubAnswer]:
            try:
                reply: HttpResponse = yield HttpRequest(
                    self._client, method, self._url + path, terms.deadline, headers=headers, body=body
                )
            except (UnavailableError, DeadlineError) as error:
                if terms.deadline.passed:
                    raise
                return GitHubAnswer(0, {}, Headers({}), error)
            try:
                document = loads(reply.body or b"{}")
            except ValueError:
                document = None
            return GitHubAnswer(reply.status, document if isinstance(document, dict) else {}, reply.headers)

        return (yield from send_with_retries(send, terms.deadline, self._translate_error, self._quiet))[0]

    # --- rejections -------------------------------------------------------------------------------

    def _translate_error(self, answer: GitHubAnswer) -> StoreError:
        if answer.failure is not None:
            return answer.failure

        app, account = self._config.get("app"), self._config.get("account")
        if answer.retry_after is not None:
            return UnavailableError.for_now(
                "GitHub's rate limit was exceeded", hint=f"try again in {-(-int(answer.retry_after) // 60)} min"
            )
        if answer.status == 401 and "claim ('iss')" in answer.message:
            return AuthenticationError(
                f"GitHub does not accept {app} as a client ID or app ID",
                hint="set `app` to the client ID on the app's settings page, not to the app's name",
            )
        if answer.status == 401 and re.search(r"claim \('(iat|exp)'\)", answer.message):
            return AuthenticationError(
                f"this machine's clock is {_format_clock_skew(time.time() - answer.headers.server_time)} GitHub's",
                hint=format_clock_advice(),
            )
        if "Integration" in answer.message:
            return NotFoundError(
                f"GitHub App {app} not found", hint="check `app` against the client ID on the app's settings page"
            )
        if answer.status == 401:
            return AuthenticationError(
                f"the private key does not belong to GitHub App {app}",
                hint="check the client ID on the app's settings page, or generate a new private key there",
            )
        if answer.status == 404:
            return NotFoundError(
                f"GitHub App {app} is not installed on {account}",
                hint="choose `Install App` on the app's settings page",
            )
        if "suspended" in answer.message:
            return self._suspended_error()
        if answer.status >= 500:
            return UnavailableError.for_now(
                "GitHub is temporarily unavailable", hint="check www.githubstatus.com and try again later"
            )
        return PlatformError(
            f"GitHub rejected the request (HTTP {answer.status})",
            hint="check `server` in factorywager.toml and your proxy settings",
        )

    def _permission_error(self, answer: GitHubAnswer, granted: Mapping[str, str]) -> StoreError:
        """Return the error for requesting more permissions than the installation has."""
        app, account = self._config["app"], self._config["account"]
        if "repositor" in answer.message:
            return AccessDeniedError(
                f"GitHub App {app} cannot access one or more of these repositories: "
                f"{', '.join(self._config['repositories'])}",
                hint=f"add the repositories to the app's installation on {account}, "
                "and list them without the owner prefix",
            )

        wanted = self._config.get("permissions", {})
        beyond = {
            name: level
            for name, level in wanted.items()
            if _rank_permission(level) > _rank_permission(granted.get(name))
        } or wanted
        return AccessDeniedError(
            f"GitHub App {app} lacks these permissions on {account}: "
            + ", ".join(f"{name} = {level}" for name, level in beyond.items()),
            hint=f"add the permissions on the app's settings page, then approve them in the settings of {account}",
        )

    def _suspended_error(self) -> StoreError:
        return AccessDeniedError(
            f"GitHub App {self._config.get('app')} is suspended on {self._config.get('account')}",
            hint="unsuspend the installation in the account's or the app's settings",
        )

    def _unexpected_response_error(self) -> StoreError:
        return CorruptError(
            "unexpected response from the GitHub API",
            hint="check `server` in factorywager.toml and your proxy settings",
        )


def get_api_url(server: str) -> str:
    """The base URL of the REST API of a server; that of github.com if it is empty.

    Raises:
        ArgumentValueError: the text is not a server's address.
    """
    if not server:
        return _PUBLIC_API
    origin = parse_origin(
        server, 443, "the address of the GitHub server", 'use the form server = "https://github.example.com"'
    )
    host = urlsplit(origin).hostname or ""
    if host == "github.com":
        return _PUBLIC_API
    return f"https://api.{host}" if host.endswith(".ghe.com") else f"{origin}/api/v3"


def load_private_key(saved: Secret) -> RSAPrivateKey:
    """The private key in a PEM file, however its lines have been broken since.

    Raises:
        ArgumentValueError: the value is not an RSA private key in PEM format.
    """
    with saved.bytes as view:
        match = _KEY.search(bytes(view).decode("utf-8", "replace"))
    try:
        key = None if match is None else load_der_private_key(b64decode(_BREAKS.sub("", match[1]), validate=True), None)
    except ValueError, TypeError, UnsupportedAlgorithm:
        key = None
    if not isinstance(key, RSAPrivateKey):
        command = redirect_input("fw set github-app", "NAME.private-key.pem")
        raise ArgumentValueError(
            "`auth.key` does not refer to a GitHub App private key",
            hint=f"store the key file that you downloaded from the app's settings page: `{command}`",
        )
    return key


def create_app_jwt(app: str, key: RSAPrivateKey, now: float) -> str:
    """The JWT by which an app signs in ("Generating a JSON Web Token (JWT) for a GitHub App", docs.github.com).

    It begins a minute ago, because clocks differ, and ends within the ten minutes that GitHub allows.
    """
    claims = {"iat": int(now) - 60, "exp": int(now) + 540, "iss": app}
    text = b".".join(_encode_base64url(dumps(part).encode()) for part in ({"alg": "RS256", "typ": "JWT"}, claims))
    return b".".join((text, _encode_base64url(key.sign(text, PKCS1v15(), SHA256())))).decode()


def _encode_base64url(data: bytes) -> bytes:
    return urlsafe_b64encode(data).rstrip(b"=")


def _rank_permission(name: str | None) -> int:
    return _LEVELS.index(name) if name in _LEVELS else -1


def _format_clock_skew(seconds: float) -> str:
    return f"{abs(seconds) / 60:.0f} min {'ahead of' if seconds > 0 else 'behind'}"
