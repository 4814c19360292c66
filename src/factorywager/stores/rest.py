"""`RestClient`: a JSON API client with retries, and `RestStore`, the base class of the stores that use it."""

import json
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final, NamedTuple, Protocol

from factorywager.errors import DeadlineError, PlatformError, StoreError, UnavailableError
from factorywager.flow import Deadline, Flow
from factorywager.model import Info, Ref
from factorywager.system.http import MAX_BODY_SIZE, HttpClient, HttpRequest, HttpResponse

from .remote import Throttle, send_with_retries
from .store import Terms

_FIRST_ERROR_STATUS: Final = 400
_UNAUTHORIZED: Final = 401
_REJECTION_STATUSES: Final = (400, 401, 403)  # OAuth answers wrong credentials with 400 (RFC 6749 §5.2)


class RestResponse(NamedTuple):
    """One response, or the reason why there is none.

    Attributes:
        status: the HTTP status; 0 if the service could not be reached.
        kind: the service's error code, or the status; empty on success.
        body: the JSON document.
        failure: the reason why there is no response.
        message: the error message. It is compared but never shown, because it may quote the request.
        maybe_applied: whether an earlier attempt of the same request may have been applied.
        retry_after: the seconds in ``Retry-After``; ``None`` if there are none.
        challenge: the ``WWW-Authenticate`` header of a 401.
        final: whether a retry is ruled out.
    """

    status: int
    kind: str
    body: dict[str, Any]
    failure: StoreError | None = None
    message: str = ""
    maybe_applied: bool = False
    retry_after: float | None = None
    challenge: str = ""
    final: bool = False

    @classmethod
    def parse(
        cls, status: int, raw: bytes | bytearray, kind: Callable[[Mapping[str, Any]], object] = lambda _error: None
    ) -> RestResponse:
        """Parse a response. A body that is not JSON comes from an intermediary, such as a proxy.

        Args:
            kind: extracts the error code from the body's ``error`` object. By default, the status is the code.
        """
        try:
            body = json.loads(raw or b"{}")
        except ValueError:
            body = None
        if not isinstance(body, dict):
            return cls(status, "NotJson", {})
        if status < _FIRST_ERROR_STATUS:
            return cls(status, "", body)
        error = body.get("error")
        code = kind(error) if isinstance(error, dict) else None
        return cls(status, code if isinstance(code, str) else str(status), {})

    @property
    def ok(self) -> bool:
        return not self.kind and self.failure is None

    @property
    def login_rejection_code(self) -> str | None:
        """For a login response: the service's code if it rejected the credentials, which deletes offline copies."""
        return self.kind if self.status in _REJECTION_STATUSES else None

    @property
    def retryable(self) -> bool:
        """Whether the failure is temporary, so that the same request may succeed if it is sent again."""
        return self.failure is not None or (not self.final and (self.status >= 500 or self.status == 429))


type ErrorTranslator = Callable[[RestResponse], StoreError]


class ServiceErrors:
    """An `ErrorTranslator` that maps a service's final error responses to exceptions with a table.

    Each error gets the store's name and the service's own code, and never the service's text, which may quote what was
    sent.  If there is no response, the error is the reason for that.

    Args:
        service: as part of a sentence: ``the Key Vault``.
        known_errors: the class, message and hint of errors, by a response's kind or status.
        rejected_hint: the hint for every other response.
        unavailable_hint: the hint while the service is not available.
    """

    def __init__(
        self,
        store: str,
        service: str,
        known_errors: Mapping[str | int, tuple[type[StoreError], str, str]],
        *,
        rejected_hint: str,
        unavailable_hint: str = "try again later",
    ) -> None:
        self._store = store
        self._service = service
        self._known_errors = known_errors
        self._rejected_hint = rejected_hint
        self._unavailable_hint = unavailable_hint

    def __call__(self, response: RestResponse) -> StoreError:
        error = response.failure or self._make_error(response)
        error.store = self._store
        error.native = response.kind or None
        return error

    def _make_error(self, response: RestResponse) -> StoreError:
        spec = self._known_errors.get(response.kind) or self._known_errors.get(response.status)
        if spec is not None:
            error, message, hint = spec
            return error(message, hint=hint)
        if response.retryable or response.status >= 500:
            return UnavailableError.for_now(f"{self._service} is temporarily unavailable", hint=self._unavailable_hint)
        return PlatformError(f"{self._service} rejected the request", hint=self._rejected_hint)


class RestAccess(Protocol):
    """A service's URL, and the credentials for it.

    Attributes:
        url: the base URL.
    """

    @property
    def url(self) -> str: ...

    def headers(self, action: str, body: bytes | None) -> Mapping[str, str]:
        """Return the authentication headers.

        ``action`` names the operation, for APIs that do not put it in the path.
        """
        ...


class BearerAccess(NamedTuple):
    """A `RestAccess` that uses a bearer token.

    Attributes:
        extra_headers: additional headers.
    """

    token: str
    url: str
    extra_headers: Mapping[str, str] = frozendict()

    def headers(self, action: str, body: bytes | None) -> Mapping[str, str]:
        content_type = {} if body is None else {"Content-Type": "application/json"}
        return {"Authorization": f"Bearer {self.token}", **self.extra_headers, **content_type}


class RestIdentity(Protocol):
    """The user's login to a service.

    Attributes:
        client: the HTTP client for both the service and its login endpoint.
    """

    client: HttpClient

    def where(self) -> str | None:
        """See `abilities.Remote`."""
        ...

    def access(self, terms: Terms) -> Flow[RestAccess]: ...

    def forget(self) -> None:
        """Look for the login again at the next request."""
        ...


class RestClient:
    """Sends authenticated requests. Retries temporary failures, and logs in again after a 401.

    Args:
        parse: builds a response from a status and a body.
        translate: builds the exception for a failed response.
        max_size: the maximum size of a response, in bytes.
    """

    def __init__(
        self,
        identity: RestIdentity,
        parse: Callable[[int, bytearray], RestResponse],
        translate: ErrorTranslator,
        max_size: int = MAX_BODY_SIZE,
    ) -> None:
        self.identity = identity
        self._parse = parse
        self._translate = translate
        self._max_size = max_size
        self._throttle = Throttle()

    def close(self) -> None:
        """Close the connections, and forget the credentials."""
        self.identity.client.close()
        self.identity.forget()

    def request(
        self, method: str, path: str, terms: Terms, body: Mapping[str, Any] | bytes | None = None, action: str = ""
    ) -> Flow[RestResponse]:
        """Send an idempotent request with retries, and return the final response.

        Raises:
            UnavailableError: the service cannot be reached.
            DeadlineError: it did not respond in time.
            AuthenticationError: there are no credentials.
        """
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()

        def send() -> Flow[RestResponse]:
            response = yield from self._send(method, path, data, terms, action)
            if response.status == _UNAUTHORIZED:  # the token may have expired early
                self.identity.forget()
                response = yield from self._send(method, path, data, terms, action)
            return response

        response, maybe_applied = yield from send_with_retries(send, terms.deadline, self._translate, self._throttle)
        return response._replace(maybe_applied=maybe_applied)

    def _send(self, method: str, path: str, body: bytes | None, terms: Terms, action: str) -> Flow[RestResponse]:
        access = yield from self.identity.access(terms)
        request = HttpRequest(
            self.identity.client,
            method,
            f"{access.url}{path}",
            terms.deadline,
            headers=access.headers(action, body),
            body=body,
            max_size=self._max_size,
        )
        return (yield from _send_once(request, self._parse, terms))


class RestStore:
    """The base class of the stores that use `RestClient`."""

    name: str
    lasting = True
    _api: RestClient

    def where(self) -> str | None:
        return self._api.identity.where()

    def close(self) -> None:
        self._api.close()

    def _build_infos(self, refs: Iterable[Ref | None], service: str | None) -> list[Info]:
        """Build the result of `list`. ``None`` stands for a secret whose name does not decode to a `Ref`."""
        return sorted({Info(*ref, self.name) for ref in refs if ref is not None and service in (None, ref.service)})


def send_unauthenticated(
    request: Callable[[], HttpRequest],
    parse: Callable[[int, bytearray], RestResponse],
    terms: Terms,
    throttle: Throttle,
    translate: ErrorTranslator,
) -> Flow[RestResponse]:
    """The final response to a request that needs no login, such as the login itself.

    Args:
        request: builds the request for each attempt.
        throttle: of the service that is asked.
        translate: the error if there is no response.

    Raises:
        UnavailableError: the service cannot be reached.
        DeadlineError: it did not respond in time.
    """

    def send() -> Flow[RestResponse]:
        return _send_once(request(), parse, terms)

    return (yield from send_with_retries(send, terms.deadline, translate, throttle))[0]


def fetch_page(
    client: HttpClient, url: str, deadline: Deadline, headers: Mapping[str, str] = frozendict()
) -> Flow[HttpResponse]:
    """GET a URL. If the response has ``Retry-After``, wait and retry.

    Raises:
        UnavailableError: the server cannot be reached.
        DeadlineError: it did not answer in time, or wants more time than there is.
    """
    throttle = Throttle()
    while True:
        yield from throttle.wait(deadline)
        reply: HttpResponse = yield HttpRequest(client, "GET", url, deadline, headers=headers)
        if reply.retry_after is None:
            return reply
        throttle.record_retry_after(reply.retry_after)


def _send_once(
    request: HttpRequest, parse: Callable[[int, bytearray], RestResponse], terms: Terms
) -> Flow[RestResponse]:
    """Send a request once. Return its response, or the reason why there is none."""
    try:
        reply: HttpResponse = yield request
    except (UnavailableError, DeadlineError) as error:
        if terms.deadline.passed:
            raise
        return RestResponse(0, "", {}, error)
    response = parse(reply.status, reply.body)
    reply.body[:] = bytes(len(reply.body))
    challenge = reply.headers.get("WWW-Authenticate", "") if reply.status == _UNAUTHORIZED else ""
    return response._replace(retry_after=reply.retry_after, challenge=challenge)
