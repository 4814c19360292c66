"""Gives the broker's event loop its credentials, reloads them when needed, and records their use."""

from __future__ import annotations

import asyncio
import re
import ssl
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Final, TypeVar

from .credential import Credential, Credentials
from .database import Database, reached
from .exchange import Admitted, Headers, Request, admitted
from .logins import Logins
from .refusal import Refusal
from .restorer import repeated

T = TypeVar("T")

_PATIENCE: Final = 20  # seconds for a store that asks its user, or does not answer
_PAUSE: Final = 10  # seconds from one 401 after which they are read again to the next


class Values:
    """Inserts a session's credentials into requests, and tracks the values that responses may repeat.

    Attributes:
        logins: the credentials from helpers, which need no rule.
    """

    def __init__(self, credentials: Credentials) -> None:
        self.logins = Logins()
        self._credentials = credentials
        self._reading: asyncio.Future[Sequence[Credential]] | None = None
        self._next_look = 0.0
        self._recorder = ThreadPoolExecutor(1, "records")  # one thread keeps their order
        self._known: dict[tuple[str, int], dict[bytes, bytes]] = {}

    def may_reach(self, host: str, port: int) -> bool:
        """Whether a rule is about this server."""
        return any(rule.reaches(host, port) for each in self._now() for rule in each.requests)

    async def admitted(self, request: Request) -> Admitted:
        """See `exchange.admitted`."""
        return await self._decided(lambda known: admitted(request, known))

    async def database(self, placeholder: bytes, engine: str) -> tuple[Credential, Database]:
        """See `database.reached`."""
        return await self._decided(lambda known: reached(placeholder, engine, known))

    async def _decided(self, check: Callable[[Sequence[Credential]], T]) -> T:
        """What the check returns; what it refuses is looked at again with the credentials as they are by now.

        So what follows a new rule, or a new value, works.

        Raises:
            Refusal: the check's.
        """
        try:
            return check(self._now())
        except Refusal as refusal:
            if not refusal.name:
                raise
        try:
            return check(await self._renewed())
        except Refusal as refusal:
            self._note("refused", refusal.name, refusal.request)
            raise

    def repeatable(self, request: Request, head: Admitted) -> Mapping[bytes, bytes]:
        """The texts that the answer to a request may repeat, with those that the client has in their place.

        Any answer of a server may have a value that it got before.
        """
        server = request.host, request.port
        for credential in head.used:
            if credential is not head.signer:
                self._known.setdefault(server, {}).update(repeated(credential))
        return {**self._known.get(server, {}), **head.encoded}

    def used(self, request: Request, head: Admitted) -> None:
        """Keep a record of what a server has got."""
        for credential in head.used:
            self.noted(credential, head.rules.get(credential.name) or str(request))

    def noted(self, credential: Credential, request: str) -> None:
        """Keep a record of a use."""
        if credential.variable:
            self._note("used", credential.name, request)

    def note_untrusted(self, host: str, port: int, error: ssl.SSLError) -> None:
        """Keep a record if a handshake failed because the client rejected the broker's certificate."""
        if re.search("_ALERT_(?:UNKNOWN_CA|.*CERTIFICATE)", error.reason or ""):
            self._note("untrusted", "", host if port == 443 else f"{host}:{port}")

    async def denied(self, request: Request, head: Admitted, headers: Headers) -> None:
        """Take note that a server wants another login, or none yet.

        Args:
            headers: of its answer.
        """
        self.logins.refer(request.host, request.port, headers)
        if head.used:
            await self.doubted()

    async def doubted(self) -> None:
        """Read them again after a server has not accepted one, but not after each time."""
        now = asyncio.get_running_loop().time()
        if now >= self._next_look:
            self._next_look = now + _PAUSE
            await self._renewed()

    async def close(self) -> None:
        """Wait until all records are kept."""
        await asyncio.to_thread(self._recorder.shutdown)

    def _now(self) -> Sequence[Credential]:
        return [*self._credentials.now(), *self.logins]

    async def _renewed(self) -> Sequence[Credential]:
        """The credentials, read after this call has begun, by one thread at a time."""
        before = self._reading
        if before is not None:
            await asyncio.wait({before}, timeout=_PATIENCE)
        if self._reading is before and (before is None or before.done()):
            loop = asyncio.get_running_loop()
            self._reading = loop.run_in_executor(None, self._credentials.renewed)
        if self._reading is not None:
            await asyncio.wait({self._reading}, timeout=_PATIENCE)
        return self._now()

    def _note(self, outcome: str, name: str, request: str) -> None:
        self._recorder.submit(self._credentials.note, outcome, name, request)
