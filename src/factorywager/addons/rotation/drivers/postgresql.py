"""Rotate the password of a PostgreSQL role, or alternate between two roles so that the old one stays valid for a while.

The server receives a verifier that is computed here, never the password, so its statement log does not reveal it. The
verifier is of the kind that the server is configured for, as with psql's password command.
"""

import os
from contextlib import suppress
from functools import partial
from hashlib import sha256
from typing import Final
from urllib.parse import SplitResult, unquote

from factorywager.addons.databases.postgresql.messages import (
    INVALID_PASSWORD,
    md5_verifier,
    quote_identifier,
    quote_literal,
)
from factorywager.addons.databases.postgresql.scram import ROUNDS, verifier
from factorywager.addons.databases.postgresql.session import TOO_MANY_CONNECTIONS, PostgreSQLSession
from factorywager.detection.login import Login
from factorywager.errors import (
    BestPracticeWarning,
    ConflictError,
    FactoryWagerError,
    PlatformError,
    UnavailableError,
    warn,
)
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret

from . import ENGINES, server
from .server import ServerDriver, mark_outcome_unknown, other_server_error

OPTIONS: Final = {
    "roles": "two roles to alternate between (pass the option twice); the secret holds the URL of one of them",
    **server.OPTIONS,
}

# AWS logs in here if no database is specified; libpq would use the one with the user's name.
_FALLBACK_DATABASE: Final = "postgres"
_NO_DATABASE: Final = "3D000"
# The settings that psql's \\password follows; up to version 13, `on` means md5.
_SETTINGS: Final = "select current_setting('password_encryption'), current_setting('scram_iterations', true)"
_SCRAM: Final = "scram-sha-256"
_PASSWORDLESS: Final = "select rolpassword is null from pg_authid where rolname = {}"
_EXPIRED: Final = "select rolvaliduntil from pg_roles where rolname = {} and rolvaliduntil <= now()"
_PLAINTEXT_ONLY: Final = "only supports being given plaintext passwords"  # Neon, whose SQLSTATE is XX000
_DENIED: Final = "42501"
_ROLE_SESSIONS: Final = "select {} from pg_stat_activity where usename = {} and pid <> pg_backend_pid()"


class PostgresDriver(ServerDriver):
    """Rotates the password of a PostgreSQL role."""

    schemes = ("postgresql", "postgres")
    protocol = "postgresql"
    engines = ENGINES["postgresql"]
    port = 5432
    turns = "roles"

    def drain(self, old: Secret) -> Flow[bool]:
        return self.run_blocking(partial(self._has_no_sessions, old.reveal()))

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        return self.run_blocking(partial(self._revoke, value.reveal(), valid.reveal(), sessions))

    def server_urls(self, value: str) -> list[SplitResult]:
        """A Unix socket's folder that exists here is the only host; see `apply_libpq_parameters`."""
        urls = super().server_urls(value)
        first = unquote(urls[0].hostname or "")
        return urls[:1] if first.startswith("/") and os.path.isdir(first) else urls

    def connect(
        self, url: SplitResult, login: Login, deadline: Deadline, *, allows_trust: bool = False
    ) -> PostgreSQLSession:
        database = unquote(url.path.removeprefix("/"))
        place = unquote(url.hostname or ""), url.port or self.port
        policy = self.tls_policy(url)
        open_database = partial(PostgreSQLSession, *place, login, allows_trust=allows_trust)
        try:
            return open_database(database or login.user or "", policy, deadline)
        except PlatformError as error:
            if database or error.native != _NO_DATABASE:
                raise
        return open_database(_FALLBACK_DATABASE, policy, deadline)

    def probe(self, url: SplitResult, login: Login, deadline: Deadline) -> PostgreSQLSession:
        return self.connect(url, login, deadline, allows_trust=True)

    # --- on the thread that blocks ------------------------------------------------------------------

    def put(self, new: str, old: str | None) -> None:
        role, password = self.login(new)
        with self.open_admin_session(new, old) as session:
            _begin(session)
            # Serialize the changes of this role across machines. The lock ends with the transaction.
            session.query(f"select pg_advisory_xact_lock({_advisory_lock_id(role or '')})")
            if old is not None and not self.accepts(old) and not self.accepts(new):
                raise ConflictError(f"the password of {role} was changed by someone else during the rotation")

            ((method, rounds),) = session.query(_SETTINGS)
            kept = (
                verifier(password, rounds=int(rounds or ROUNDS))
                if method == _SCRAM
                else md5_verifier(role or "", password)
            )
            try:
                session.query(f"alter role {quote_identifier(role or '')} password {quote_literal(kept)}")
                session.query("commit")
            except PlatformError as error:
                if _PLAINTEXT_ONLY not in error.message:
                    raise
                raise ConflictError(
                    "the server (Neon) only accepts new passwords in plaintext, and FactoryWager only sends hashes",
                    hint="reset the role's password in the Neon console, then store the new value with `fw set`",
                ) from None

            with mark_outcome_unknown():
                if method != _SCRAM and not self.accepts(new):  # pg_hba.conf demands SCRAM, whatever is set
                    _change(
                        session,
                        f"alter role {quote_identifier(role or '')} password {quote_literal(verifier(password))}",
                    )

    def accepts(self, value: str) -> bool:
        try:
            return super().accepts(value)
        except UnavailableError as error:
            if error.native != TOO_MANY_CONNECTIONS:
                raise
            return True

    def is_replica(self, session: PostgreSQLSession) -> bool:
        return session.query("select pg_is_in_recovery()") == [["t"]]

    def examine(self, old: str) -> None:
        role = self.login(old).user or ""
        with self.open_admin_session(old) as session:
            if self.is_replica(session):
                raise ConflictError(
                    "the server is a read-only standby and cannot change passwords",
                    hint="specify a secret with admin credentials for the primary (options=admin=NAME)",
                )

            if not self.users and _has_no_password(session, role):
                raise ConflictError(
                    f"{role} has no password, and setting one would add a new way to log in",
                    hint=f"to use a password, set one with `\\password {role}` in psql and store it first",
                )

            after = self._next_user(old) or role
            for (until,) in session.query(_EXPIRED.format(quote_literal(after))):
                raise ConflictError(
                    f"the password of {after} expired at {until}, so a new password would be rejected too",
                    hint=f"remove the expiry date with `alter role {quote_identifier(after)} valid until 'infinity'`",
                )

        # The addresses prove nothing: the app may use a pooler or a standby, and the admin the primary.
        if self._admin is not None and self._has_other_password(self._admin, self.login(old)) and self.accepts(old):
            raise other_server_error(role)

    def _has_other_password(self, admin: str, login: Login) -> bool:
        """Whether each of the admin's hosts calls a password wrong. Other errors, as from pg_hba.conf, do not count."""
        for url in self.server_urls(admin):
            try:
                self.connect(url, login, self.deadline).close()
            except FactoryWagerError as error:
                if error.native == INVALID_PASSWORD:
                    continue
            return False
        return True

    def _revoke(self, old: str, new: str, sessions: bool) -> None:
        if not self.users and not sessions:
            return  # a role has one password, so installing the new one has revoked the old one
        role = self.login(old).user or ""
        with self.open_admin_session(new) as session:
            if self.users:
                _change(session, f"alter role {quote_identifier(role)} password null")
            if sessions:
                self._end_sessions(session, role, new)
        if sessions:
            self._warn_of_pooler(new)

    def _end_sessions(self, session: PostgreSQLSession, role: str, new: str) -> None:
        end = _ROLE_SESSIONS.format("pg_terminate_backend(pid)", quote_literal(role))
        try:
            _change(session, end)
        except PlatformError as error:
            if error.native != _DENIED:
                raise
            admin = quote_identifier(self.login(self._admin or new).user or "")
            error.hint = f"run `grant pg_signal_backend to {admin}`, then resume the rotation"
            if self.users:
                raise
            with self.open_session(new, leads=True) as own_session:  # every role may end its own
                _change(own_session, end)

    def _warn_of_pooler(self, new: str) -> None:
        """A pooler may go on serving a client whose session at the server has ended; it has numbers of its own."""
        with suppress(UnavailableError), self.open_session(new) as session:
            if session.query("select pg_backend_pid()") != [[str(session.process)]]:
                place = self.server_urls(new)[0]
                warn(
                    f"{place.hostname}:{place.port or self.port} is a connection pooler and may keep sessions that "
                    f"were opened with the old password; restart it",
                    BestPracticeWarning,
                )

    def _has_no_sessions(self, value: str) -> bool:
        """Whether the role of a value has no sessions."""
        if not self.users:
            return True  # the server does not tell which password a session began with
        with self.open_admin_session(value) as session:
            role = quote_literal(self.login(value).user or "")
            return not session.query(_ROLE_SESSIONS.format("pid", role))


def _begin(session: PostgreSQLSession) -> None:
    """Begin a change, which settings of the session's login (``alter role … set …``) could forbid."""
    session.query("begin read write")
    session.query("set local role none")


def _change(session: PostgreSQLSession, text: str) -> None:
    _begin(session)
    session.query(text)
    session.query("commit")


def _has_no_password(session: PostgreSQLSession, role: str) -> bool:
    """Whether an existing role has no password, as far as this session is allowed to see."""
    try:
        return session.query(_PASSWORDLESS.format(quote_literal(role))) == [["t"]]
    except PlatformError:
        return False


def _advisory_lock_id(role: str) -> int:
    """The lock's number: 63 bits of the role's name."""
    return int.from_bytes(sha256(f"factorywager {role}".encode()).digest()[:8]) >> 1


make = PostgresDriver.create
