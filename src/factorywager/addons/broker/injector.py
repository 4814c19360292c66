"""Gives the broker's event loop its credentials, reloads them when needed, and records their use."""

from __future__ import annotations

import asyncio
import re
import ssl
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Final, TypeVar

from .credential import BrokerCredential, CredentialSource
from .database import DatabaseTarget, authorize_database
from .exchange import AdmittedRequest, ClientRequest, Headers, admit_request
from .logins import HelperLogins
from .rejection import Rejection
from .response_masker import build_replacements

T = TypeVar("T")

_RELOAD_TIMEOUT: Final = 20  # seconds for a store that asks its user, or does not answer
_MIN_RELOAD_INTERVAL: Final = 10  # seconds from one 401 after which they are read again to the next


class CredentialInjector:
    """Inserts a session's credentials into requests, and tracks the values that responses may repeat.

    Attributes:
        logins: the credentials from helpers, which need no rule.
    """

    def __init__(self, credentials: CredentialSource) -> None:
        self.logins = HelperLogins()
        self._credentials = credentials
        self._reading: asyncio.Future[Sequence[BrokerCredential]] | None = None
        self._next_reload = 0.0
        self._recorder = ThreadPoolExecutor(1, "records")  # one thread keeps their order
        self._known: dict[tuple[str, int], dict[bytes, bytes]] = {}

    def has_rule_for(self, host: str, port: int) -> bool:
        """Whether a rule is about this server."""
        return any(rule.matches_server(host, port) for each in self._list_credentials() for rule in each.requests)

    async def admit(self, request: ClientRequest) -> AdmittedRequest:
        """See `exchange.admit_request`."""
        return await self._check_with_reload(lambda known: admit_request(request, known))

    async def admit_database(self, placeholder: bytes, engine: str) -> tuple[BrokerCredential, DatabaseTarget]:
        """See `database.authorize_database`."""
        return await self._check_with_reload(lambda known: authorize_database(placeholder, engine, known))

    async def _check_with_reload(self, check: Callable[[Sequence[BrokerCredential]], T]) -> T:
        """Return the result of a check. After a rejection, retry with reloaded credentials.

        So what follows a new rule, or a new value, works.

        Raises:
            Rejection: the check still rejects the request.
        """
        try:
            return check(self._list_credentials())
        except Rejection as rejection:
            if not rejection.name:
                raise
        try:
            return check(await self._reload())
        except Rejection as rejection:
            self._record("refused", rejection.name, rejection.request)
            raise

    def get_replacements(self, request: ClientRequest, head: AdmittedRequest) -> Mapping[bytes, bytes]:
        """Return the texts that a response may echo, each with its replacement for the client.

        Any answer of a server may have a value that it got before.
        """
        server = request.host, request.port
        for credential in head.used:
            if credential is not head.signer:
                self._known.setdefault(server, {}).update(build_replacements(credential))
        return {**self._known.get(server, {}), **head.encoded}

    def record_request(self, request: ClientRequest, head: AdmittedRequest) -> None:
        """Record which values a server has received."""
        for credential in head.used:
            self.record_use(credential, head.rules.get(credential.name) or str(request))

    def record_use(self, credential: BrokerCredential, request: str) -> None:
        """Record one use of a credential."""
        if credential.variable:
            self._record("used", credential.name, request)

    def record_untrusted(self, host: str, port: int, error: ssl.SSLError) -> None:
        """Keep a record if a handshake failed because the client rejected the broker's certificate."""
        if re.search("_ALERT_(?:UNKNOWN_CA|.*CERTIFICATE)", error.reason or ""):
            self._record("untrusted", "", host if port == 443 else f"{host}:{port}")

    async def handle_unauthorized(self, request: ClientRequest, head: AdmittedRequest, headers: Headers) -> None:
        """Handle a response that asks for credentials, or for different ones.

        Args:
            headers: of its answer.
        """
        self.logins.allow_token_realm(request.host, request.port, headers)
        if head.used:
            await self.reload_if_due()

    async def reload_if_due(self) -> None:
        """Reload the credentials after a server has rejected one. Rate-limited."""
        now = asyncio.get_running_loop().time()
        if now >= self._next_reload:
            self._next_reload = now + _MIN_RELOAD_INTERVAL
            await self._reload()

    async def close(self) -> None:
        """Wait until all records are written."""
        await asyncio.to_thread(self._recorder.shutdown)

    def _list_credentials(self) -> Sequence[BrokerCredential]:
        return [*self._credentials.get_cached(), *self.logins]

    async def _reload(self) -> Sequence[BrokerCredential]:
        """The credentials, read after this call has begun, by one thread at a time."""
        before = self._reading
        if before is not None:
            await asyncio.wait({before}, timeout=_RELOAD_TIMEOUT)
        if self._reading is before and (before is None or before.done()):
            loop = asyncio.get_running_loop()
            self._reading = loop.run_in_executor(None, self._credentials.reload)
        if self._reading is not None:
            await asyncio.wait({self._reading}, timeout=_RELOAD_TIMEOUT)
        return self._list_credentials()

    def _record(self, outcome: str, name: str, request: str) -> None:
        self._recorder.submit(self._credentials.record_use, outcome, name, request)
