"""The password of a user of MariaDB or MySQL, which accepts the old one beside the new one for as long as it should.

The server receives hashes that are made here, by the account's own plug-in, so that its log shows no password.
"""

import re
from contextlib import suppress
from functools import partial
from typing import Final
from urllib.parse import SplitResult

from factorywager.addons.databases.mariadb import quote_string
from factorywager.addons.databases.mariadb_plugins import NATIVE, PLUGINS
from factorywager.addons.databases.mariadb_session import MariaDbSession
from factorywager.addons.rotation.driver import Facts
from factorywager.detection.login import Login
from factorywager.errors import AuthenticationError, ConflictError, PlatformError, UnavailableError
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.model.paths import identify_path
from factorywager.system.database_tls.policy import TlsMode

from . import ENGINES, server
from .server import ServerDriver, mark_outcome_unknown

# A proxy greets with a version of its own.
_IS_MARIADB: Final = "select lower(version()) like '%mariadb%'"
_SOCKET_OPTIONS: Final = ("socket", "unix_socket", "socketpath")  # Prisma and Rails, PyMySQL, Node
_HOSTS: Final = "select host from mysql.user where user = {}"
_AUTH_METHOD: Final = re.compile(r" (?:VIA|OR) (\w+)(?: USING '([^']*)')?")
_NATIVE: Final = re.compile(r" IDENTIFIED BY PASSWORD '(\*[0-9A-F]{40})'")
# MySQL's manual, "The Grant Tables": what an account has besides its first password is in user_attributes.
_MYSQL_AUTH_QUERY: Final = """
select plugin, hex(authentication_string), hex(json_unquote(json_extract(user_attributes, '$.additional_password'))),
json_extract(user_attributes, '$.multi_factor_authentication') from mysql.user where user = {} and host = {}"""
_SESSIONS: Final = "select id from information_schema.processlist where user = {}"


def find_accounts(session: MariaDbSession, user: str, *passwords: str | None) -> list[MariaDbAccount]:
    """Return the user's accounts (one per client host) that accept one of these passwords.

    Raises:
        ConflictError: no account matches, the account is ambiguous, or it has another way to log in too.
    """
    hosts = session.query(_HOSTS.format(quote_string(user)))
    kind = MariaDbAccount if session.query(_IS_MARIADB) == [["1"]] else MySqlAccount

    accounts = []
    for (host,) in hosts:
        try:
            account = kind(session, user, str(host))
        except ConflictError:
            if len(hosts) == 1:
                raise
        else:
            if len(hosts) == 1 or any(word and account.find(word) for word in passwords):
                accounts.append(account)

    if not hosts:
        raise ConflictError(f"database user {user} not found")
    if not accounts:
        raise ConflictError(f"the stored password does not match any of the {len(hosts)} accounts named {user}")
    return accounts


class MariaDbAccount:
    """An account of MariaDB, which can log in by several plug-ins, or by one with several passwords.

    Attributes:
        label: its name in SQL.
        kept: its passwords, as the server keeps them.
        needs_cleartext: see `AuthPlugin`.
        holds_two: whether it can have two at a time.  MariaDB 11.8 loses a connection with TLS if it asks a second time
            for the login ``parsec``, with any client.
    """

    def __init__(self, session: MariaDbSession, user: str, host: str) -> None:
        self.label = f"{quote_string(user)}@{quote_string(host)}"
        self._session = session
        self._user = user
        self._host = host

        methods = self._read_auth_methods()
        plugin = methods[0][0] if methods else NATIVE
        if plugin not in PLUGINS or any(method != plugin for method, _ in methods):
            raise ConflictError(
                f"{self.label} can also log in without a password or with a different authentication plugin; change "
                f"that before rotating"
            )

        self._name = plugin
        self._plugin = PLUGINS[plugin]
        self.needs_cleartext = self._plugin.needs_cleartext
        self.holds_two = plugin != "parsec"
        self.kept = [kept for _, kept in methods if kept]

    def find(self, password: str) -> str | None:
        """Return the server's stored form of a password; ``None`` if the account does not accept it."""
        return next((kept for kept in self.kept if self._plugin.keeps(password, kept)), None)

    def other(self, kept: str | None) -> str | None:
        """Return the stored form of another password that the account accepts."""
        return next((candidate for candidate in self.kept if candidate != kept), None)

    def make(self, password: str) -> str:
        """Return the stored form for a new password."""
        return self._plugin.make(password, self.kept[0] if self.kept else "")

    def accept(self, new: str, old: str | None) -> None:
        """Have the server accept these passwords, and no other.

        Args:
            new, old: as `find` and `make` return them.
        """
        # Some clients answer only the first question: programs that run have the old password.
        both = [old, new] if old is not None and self.holds_two else [new]
        clauses = " or ".join(f"{self._name} using {quote_string(kept)}" for kept in both)
        self._session.query(f"alter user {self.label} identified via {clauses}")

    def end_sessions(self) -> None:
        self._session.query(f"kill user {quote_string(self._user)}")

    def _read_auth_methods(self) -> list[tuple[str, str]]:
        """Return each of the account's authentication plugins, with its stored password."""
        ((statement,),) = self._session.query(f"show create user {self.label}")
        return _AUTH_METHOD.findall(str(statement)) or [(NATIVE, kept) for kept in _NATIVE.findall(str(statement))]


class MySqlAccount(MariaDbAccount):
    """An account of MySQL, which can have a second password beside its first one (8.0.14)."""

    def accept(self, new: str, old: str | None) -> None:
        if old is None:
            if self.kept[:1] != [new]:
                self._set(new)
            self._session.query(f"alter user {self.label} discard old password")
        elif self.kept != [new, old]:
            if self.kept[0] != old:
                self._set(old)
            self._set(new, " retain current password")

    def end_sessions(self) -> None:
        for (number,) in self._session.query(_SESSIONS.format(quote_string(self._user))):
            with suppress(PlatformError):  # the session has already ended
                self._session.query(f"kill {number}")

    def _set(self, kept: str, more: str = "") -> None:
        self._session.query(f"alter user {self.label} identified with {self._name} as 0x{kept.encode().hex()}{more}")

    def _read_auth_methods(self) -> list[tuple[str, str]]:
        ((plugin, first, second, factors),) = self._session.query(
            _MYSQL_AUTH_QUERY.format(quote_string(self._user), quote_string(self._host))
        )
        kept = [bytes.fromhex(encoded).decode() for encoded in (first, second) if encoded]
        return [(str(plugin), stored) for stored in kept or [""]] + ([("", "")] if factors else [])


OPTIONS: Final = server.OPTIONS


class MariaDbDriver(ServerDriver):
    """Rotates the password of a MariaDB or MySQL user."""

    schemes = ("mariadb", "mysql")
    protocol = "mysql"
    engines = ENGINES["mariadb"]
    port = 3306
    facts = Facts(overlap=True, patience=server.PROPAGATION_TIMEOUT)

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        return self.run_blocking(partial(self._revoke, value.reveal(), valid.reveal(), sessions))

    def connect(self, url: SplitResult, login: Login, deadline: Deadline) -> MariaDbSession:
        return MariaDbSession(url.hostname or "", url.port or self.port, login, self.tls_policy(url), deadline)

    # --- on the thread that blocks ------------------------------------------------------------------

    def put(self, new: str, old: str | None) -> None:
        password, former = self.login(new).password, None if old is None else self.login(old).password
        with self.open_admin_session(new, old) as session:
            changes = []
            for account in self._accounts(session, new, former):
                kept = account.find(password)
                before = account.other(kept) if former is None else account.find(former)
                if former is not None and kept is before is None:
                    raise ConflictError(
                        f"the password of {account.label} was changed by someone else during the rotation"
                    )
                changes.append((account, kept or account.make(password), before))

            first, *others = changes
            first[0].accept(*first[1:])
            with mark_outcome_unknown():
                for account, after, before in others:
                    account.accept(after, before)

    def is_replica(self, session: MariaDbSession) -> bool:
        return session.query("select @@global.read_only") != [["0"]]

    def examine(self, old: str) -> None:
        with self.open_admin_session(old) as session:
            if self.is_replica(session):
                raise ConflictError(
                    "the server is read-only; it may be a replica",
                    hint="specify a secret with admin credentials for the primary (options=admin=NAME)",
                )

            self._reject_other_socket(session, old)
            for account in self._accounts(session, old):
                if not account.kept:
                    raise ConflictError(
                        f"{account.label} has no password, and setting one would add a new way to log in",
                        hint=f"to use a password, set one with `set password for {account.label}` and store it first",
                    )
                if account.needs_cleartext:
                    self._verify_servers(old)

    def _reject_other_socket(self, session: MariaDbSession, value: str) -> None:
        """Fail if the app connects through the Unix socket of another server than the one at the value's address."""
        options = self.read_options(value)
        # Prisma allows parentheses around the path.
        path = next((options[name].strip("()") for name in _SOCKET_OPTIONS if options.get(name)), None)
        if path is None:
            return
        ((server_path,),) = session.query("select @@global.socket")
        if identify_path(path) != identify_path(server_path or ""):
            raise ConflictError(
                "the connection string names a socket that does not belong to the server at its host and port",
                hint="put the host and port of the socket's server into the connection string, or remove the socket",
            )

    def _verify_servers(self, value: str) -> None:
        """Fail before the change if no login could follow it.  Until then, the server's cache hides the problem."""
        for url in self.server_urls(value):
            host, port, policy = url.hostname or "", url.port or self.port, self.tls_policy(url)
            policy = policy.require_verification(f"{host}:{port}", encrypted=policy.mode != TlsMode.DISABLE)
            with suppress(AuthenticationError, UnavailableError):
                MariaDbSession(host, port, self.login(value), policy, self.deadline).close()

    def _revoke(self, value: str, valid: str, sessions: bool) -> None:
        password, ended = self.login(valid).password, self.login(value).password
        with self.open_admin_session(valid) as session:
            accounts = self._accounts(session, valid, ended)
            for account in accounts:
                kept, gone = account.find(password), account.find(ended)
                if kept is None and gone is not None:  # `valid` was outdated before: others have given it another one
                    kept = account.other(gone)
                account.accept(kept or account.make(password), None)
            if sessions:  # of every password, since the server does not know with which one a session began
                accounts[0].end_sessions()

    def _accounts(self, session: MariaDbSession, value: str, other: str | None = None) -> list[MariaDbAccount]:
        """The accounts that accept the login of a value, or another password of the same user."""
        user, password = self.login(value)
        accounts = find_accounts(session, user or "", password, other)
        self.facts = self.facts._replace(overlap=all(account.holds_two for account in accounts))
        return accounts


make = MariaDbDriver.create
