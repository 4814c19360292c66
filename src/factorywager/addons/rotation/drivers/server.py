"""The base class of drivers for database and queue servers: addresses, credentials and the admin session.

The entry contains credentials and the server's address, as a URL, a connection string or a document. Or it contains
only a password, and the ``url`` option has the rest.
"""

import math
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any, ClassVar, Final, Self
from urllib.parse import SplitResult, parse_qsl, quote, unquote, urlencode, urlsplit

from factorywager.addons.rotation.driver import ContinuedMeans, Facts, Means
from factorywager.addons.rotation.embedded_secret import MEMBER_OPTION, ambiguous_secret_error
from factorywager.detection.login import Login, restore_password
from factorywager.errors import ArgumentValueError, AuthenticationError, ConflictError, PlatformError, UnavailableError
from factorywager.flow import Deadline, Flow, Work
from factorywager.matching.logins import FoundLogin, apply_libpq_parameters, find_logins, replace_login
from factorywager.matching.parts import find_secret_parts
from factorywager.matching.tls_names import detect_syntax
from factorywager.model import Ref, Secret
from factorywager.system.database_tls.options import TLS_SCHEMES, Engine, mark_syntax, read_tls_policy
from factorywager.system.database_tls.policy import TlsPolicy

from . import ENGINES
from .generated import Generated
from .redirections import find_other_port, reject_other_address

OPTIONS: Final = {
    "url": "server and user, if the secret does not contain them: SCHEME://USER@HOST:PORT/…",
    "admin": "secret with the URL of an account that is allowed to change the password "
    "(default: the user being rotated)",
    "length": "number of characters in the new password (default: 32)",
    **MEMBER_OPTION,
}

# Seconds until a standby has replicated a change, or a pooler's cached credentials have expired.
PROPAGATION_TIMEOUT: Final = 10.0

# Seconds for a login at another port, which a firewall may silence. They allow twelve round trips of 250 ms.
_PROBE_TIMEOUT: Final = 3.0
_PROBE_SHARE: Final = 0.25  # of a shorter timeout, so that the operation itself still has time

_LINE_ENDS: Final = "\r\n"  # which some programs leave behind a password
_URL: Final = re.compile(r"(?P<scheme>[a-z0-9+]+)://(?:(?P<user>[^/?#]*)@)?(?P<hosts>[^/?#]*)(?P<rest>.*)", re.DOTALL)


class ServerDriver(Generated):
    """Rotates the password of one user on one server.

    Attributes:
        schemes: of its URLs.
        protocol: decides which TLS defaults apply.
        engines: an expression for the names of such a server in documents.
        port: where such servers listen by default.
        names_user: whether a URL must name the user.
        turns: the option that names two users who take turns; the server accepts each one's password, so that the old
            one stays valid for a while.
    """

    schemes: ClassVar[tuple[str, ...]]
    protocol: ClassVar[Engine]
    engines: ClassVar[str]
    port: ClassVar[int]
    names_user: ClassVar[bool] = True
    facts = Facts(patience=PROPAGATION_TIMEOUT)
    turns: ClassVar[str] = ""

    def __init__(self, means: Means) -> None:
        super().__init__({key: text for key, text in means.options.items() if key == "length"})
        self._means = means
        self._member = means.options.get("member")
        self._url = means.options.get("url")
        self._admin: str | None = None
        self._checked_values: set[int] = set()  # hashes of those for which no other server is in question

        self.users: Sequence[str] = means.options.get(self.turns, ())
        if self.users:
            if isinstance(self.users, str) or len(set(self.users)) != 2 or "admin" not in means.options:
                raise ArgumentValueError(
                    f"alternating requires exactly two {self.turns} "
                    "and an admin account that can change both passwords",
                    hint=f"specify each of the two (options={self.turns}=NAME) and the secret with the admin "
                    f"credentials (options=admin=NAME)",
                )
            self.facts = self.facts._replace(overlap=True)

    @classmethod
    def create(cls, means: Means) -> Flow[Self]:
        """The driver, ready for use.

        Raises:
            ArgumentValueError: the options contradict each other.
            NotFoundError: there is no such entry as ``admin`` names.
        """
        driver = cls(means)
        yield from driver.prepare()
        return driver

    def prepare(self) -> Flow[None]:
        """Read the login that may change the password.

        Raises:
            NotFoundError: there is no such entry.
        """
        admin = self._means.options.get("admin")
        if admin is not None:
            ref = Ref.of(self._means.ref.service, admin)
            self._admin = (yield from self._means.operations.require(ref)).reveal()
            self.server_urls(self._admin)

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        yield from ()
        before = old.reveal()
        user, access = self._next_user(before), self.access(before)
        password = self.draw(old)
        if access is None:
            after = password.reveal() + before[len(before.rstrip(_LINE_ENDS)) :]
        else:
            after = replace_login(before, access.login, Login(user or access.login.user, password.reveal()))

        # No other server knows a new password, and waiting for one would keep the app locked out for longer.
        self._checked_values.add(hash(after))
        return Secret(after)

    def verify(self, value: Secret) -> Flow[bool]:
        text = value.reveal()
        return (yield from self.run_blocking(lambda: self.accepts(text)))

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        return self._run_rejectable(partial(self.put, new.reveal(), None if old is None else old.reveal()))

    def _run_rejectable(self, function: Callable[[], None]) -> Flow[None]:
        """Run a function that blocks, and that the server may refuse.

        Raises:
            ConflictError: the server refused, and nothing was changed.
        """
        try:
            yield from self.run_blocking(function)
        except PlatformError as error:
            if error.native is None:
                raise
            raise ConflictError(f"the server rejected the request, and nothing was changed: {error.message}") from None

    def check(self, old: Secret) -> Flow[None]:
        """Raise if the server would reject or not persist the change, before anything is recorded.

        Raises:
            ArgumentValueError: the entry may hold more than a password, and no option tells.
            ConflictError: see `examine`.
        """
        text = old.reveal()
        yield from self.run_blocking(partial(self._require_one_server, text))
        yield from self._run_rejectable(partial(self.examine, text))
        ambiguous = find_logins(text) if self.access(text) is None else ()
        if ambiguous and not (yield from self.verify(old)):
            raise ArgumentValueError(
                f"the server rejects the stored value as a password; it may be USER:PASSWORD for the user "
                f"{ambiguous[0].login.user}",
                hint=f"if so, specify the user (options=url={self.schemes[0]}://USER@HOST/…); if it is an outdated "
                f"password, replace it first with `fw set NAME --generate`",
            )

    def _require_one_server(self, value: str) -> None:
        """Raise if some clients use another port, unless only the default port's server accepts the login. Blocks."""
        other_port = find_other_port(self.protocol, self.server_urls(value), self.port, self._means.environment)
        # An outdated password fits neither server, but an admin could still change it on the wrong one.
        if other_port is not None and not self.accepts(value):
            raise other_port.make_error()

    def _reject_redirection(self, urls: Sequence[SplitResult], value: str) -> None:
        """Raise if the app may use this value on another server than that of its URLs. Blocks."""
        # A rotation must end on the server on which it began, and its recorded URLs can no longer be corrected.
        if isinstance(self._means, ContinuedMeans):
            return
        reject_other_address(self.protocol, urls, self.read_options(value), self._means.environment)

        # Once for each value, because the other server may count failed logins.
        other_port = find_other_port(self.protocol, urls, self.port, self._means.environment)
        if other_port is not None and hash(value) not in self._checked_values:
            other_port.reject_if_usable(lambda url: self.probe(url, self.login(value), self._make_probe_deadline()))
            self._checked_values.add(hash(value))

    def _make_probe_deadline(self) -> Deadline:
        """Return the deadline for a login at a port that may never answer."""
        timeout = self._means.operations.timeout or math.inf
        return Deadline(min(_PROBE_TIMEOUT, timeout * _PROBE_SHARE))

    def _next_user(self, before: str) -> str | None:
        """The user of the next value; ``None`` if it stays."""
        if not self.users:
            return None
        access = self.access(before)
        if access is None or access.login.user not in self.users:
            raise ArgumentValueError(f"the secret must contain a URL for {' or '.join(self.users)}")
        return next(other for other in self.users if other != access.login.user)

    # --- for the drivers --------------------------------------------------------------------------

    def put(self, new: str, old: str | None) -> None:
        """Have the server accept ``new``; blocks.  See `Driver.install`.

        Raises:
            PlatformError: with ``native``, the server refused, and nothing was changed.
        """
        raise NotImplementedError

    def examine(self, old: str) -> None:
        """Check that a new password would change nothing else, and that the server would remember it; blocks.

        Args:
            old: the entry's value; the server may refuse it.

        Raises:
            ConflictError: it would change more, or be forgotten.
        """

    def open_session(self, value: str, *, leads: bool = False) -> Any:
        """Open a session with this value's credentials on the first available host, for ``with``. Blocks.

        Args:
            leads: whether to skip replicas, if there are other hosts.

        Raises:
            AuthenticationError: the server refuses the login.
            ArgumentValueError: the app may use another server.
        """
        urls = self.server_urls(value)
        self._reject_redirection(urls, value)

        *others, last = urls
        for url in others:
            try:
                session = self.connect(url, self.login(value), self.deadline)
            except UnavailableError:
                continue
            except AuthenticationError:
                if leads:  # a replica may not have received the password yet
                    continue
                raise
            if not leads or not self.is_replica(session):
                return session
            session.close()
        return self.connect(last, self.login(value), self.deadline)

    def is_replica(self, session: Any) -> bool:
        """Whether a session's server is a read-only replica."""
        return False

    def connect(self, url: SplitResult, login: Login, deadline: Deadline) -> Any:
        """A session with one host; blocks.

        Raises:
            AuthenticationError: the server refuses the login.
        """
        raise NotImplementedError

    def probe(self, url: SplitResult, login: Login, deadline: Deadline) -> Any:
        """Like `connect`, but it succeeds wherever the app's client would, even if the password goes unchecked."""
        return self.connect(url, login, deadline)

    def tls_policy(self, url: SplitResult) -> TlsPolicy:
        """Return the TLS settings for a URL, from its options and the environment.

        Raises:
            ArgumentValueError: a TLS option is unknown, or cannot be enforced.
        """
        return read_tls_policy(self.protocol, url, self._means.environment)

    def accepts(self, value: str) -> bool:
        """Whether the server accepts a value's login; blocks."""
        try:
            with self.open_session(value):
                return True
        except AuthenticationError:
            return False

    def open_admin_session(self, *values: str | None) -> Any:
        """Open a session that may change the password: as the configured admin, or else as the user.

        Raises:
            ConflictError: the server rejects all credentials.
        """
        candidates = values if self._admin is None else (self._admin,)
        for value in candidates:
            if value is not None:
                try:
                    return self.open_session(value, leads=True)
                except AuthenticationError:
                    continue
        raise ConflictError(
            "cannot log in to change the password: the server rejects all known credentials",
            hint="specify a secret with admin credentials (options=admin=NAME)",
        )

    def run_blocking[T](self, function: Callable[[], T]) -> Flow[T]:
        """Run a function that blocks."""
        result: T = yield Work(function, self.deadline)
        return result

    @property
    def deadline(self) -> Deadline:
        """The deadline for one driver operation."""
        return Deadline(self._means.operations.timeout)

    def login(self, value: str) -> Login:
        """The user and the password of a value."""
        access = self.access(value)
        password = value.rstrip(_LINE_ENDS) if access is None else restore_password(access.login.password, value)
        user = None if access is None else access.login.user
        return Login(user or unquote(self.server_urls(value)[0].username or "") or None, password)

    def access(self, value: str) -> FoundLogin | None:
        """The login within a value; ``None`` if all of it is a password.

        Raises:
            ArgumentValueError: there is none, or several have different passwords.
        """
        logins = self._list_logins(value)
        if not logins and not find_secret_parts(value).is_certain:
            return None

        # The option `member` names a field of the rotated secret, so it does not apply to the admin's.
        if self._member is not None and value != self._admin:
            candidates = [access for access in logins if access.name == self._member]
        else:
            candidates = self._select_by_engine(logins)
        if not candidates:
            raise ArgumentValueError(
                f"the secret does not contain a {self.schemes[0]} password", hint=_advise_on_other_logins(logins)
            )
        if len({access.login for access in candidates}) > 1:
            raise ambiguous_secret_error(access.name for access in candidates)

        # All candidates have the same user and password, so prefer one that also names the server.
        return next((access for access in candidates if access.hosts), candidates[0])

    def read_options(self, value: str) -> dict[str, str]:
        """Return the connection options beside a value's address, by their names in lower case."""
        access = self.access(value)
        if access is None or not access.hosts:
            return {name.lower(): text for name, text in parse_qsl((self._url or "").partition("?")[2])}

        # In a document, the options of `prod.password` are the other members of `prod`.
        parent = access.name.rpartition(".")[0]
        members = ((part.name.rpartition("."), part.text) for part in find_secret_parts(value, include_public=True))
        return {name.lower(): text for (owner, _, name), text in members if owner == parent}

    def _list_logins(self, value: str) -> list[FoundLogin]:
        """Return the logins within a value, for any kind of server."""
        # `app:abc` may be a login or just a password. It counts as a login if the option `url` names the user `app`.
        url_user = next((url.username for url in _split_host_urls(self._url or "")), None)
        return [
            access
            for access in find_logins(value)
            if access.is_certain or (url_user is not None and access.login.user == unquote(url_user))
        ]

    def _select_by_engine(self, logins: Sequence[FoundLogin]) -> list[FoundLogin]:
        """Return the logins for this kind of server, or else those that name no kind."""
        matching = [access for access in logins if re.search(self.engines, access.engine)]
        return matching or [access for access in logins if not access.engine]

    def server_urls(self, value: str) -> list[SplitResult]:
        """The URL of the server, or of each of its hosts.

        Raises:
            ArgumentValueError: neither the value nor ``url`` has one.
        """
        access = self.access(value)
        configured = [
            url
            for url in _split_host_urls(self._url or "")
            if url.scheme.partition("+")[0] in self.schemes and url.hostname
        ]

        if access is None:
            # The value is only a password, so the option `url` has everything else.
            urls = configured
            value_user = None
        else:
            # A server that the value names wins over that of the option.
            addresses = self._build_host_urls(access, configured) if access.hosts else configured
            urls = _add_tls_options(addresses, access, value)
            value_user = access.login.user

        needs_user_in_url = self.names_user and not value_user
        if not urls or (needs_user_in_url and not urls[0].username):
            raise ArgumentValueError(
                f"the secret does not contain a server address and user name ({self.schemes[0]}://USER:…@HOST)",
                hint=f"specify the user and server (options=url={self.schemes[0]}://USER@HOST/…)",
            )
        return urls

    def _build_host_urls(self, access: FoundLogin, configured: Sequence[SplitResult]) -> list[SplitResult]:
        """Return a URL for each host of a login, with the TLS requirements of the option ``url`` for that host."""
        engine = access.engine.partition("+")[0]  # `postgresql+asyncpg` is `postgresql`
        scheme = engine if engine in self.schemes else self.schemes[0]
        user = f"{quote(access.login.user, safe='')}@" if access.login.user else ""
        hosts = ",".join(map(_quote_host, access.hosts))
        urls = _split_host_urls(f"{scheme}://{user}{hosts}")

        configured_by_host = {url.hostname: url for url in configured}
        return [_merge_tls(url._replace(path=access.path), configured_by_host.get(url.hostname)) for url in urls]


@contextmanager
def mark_outcome_unknown() -> Iterator[None]:
    """Wrap the steps after a change, where a rejection does not mean that nothing changed; see `ServerDriver.put`."""
    try:
        yield
    except PlatformError as error:
        error.native = None
        raise


def other_server_error(user: str | None) -> ConflictError:
    """The error for an admin whose server does not know the app's password. No undo could restore the one it has."""
    return ConflictError(
        f"the admin's server has a different password for {user}, so it is not the server that the secret is for",
        hint="correct the host and port in the admin secret",
    )


def _advise_on_other_logins(logins: Sequence[FoundLogin]) -> str:
    """Return the hint for a value in which no login fits the driver."""
    for driver, engines in ENGINES.items():
        if any(re.search(engines, access.engine) for access in logins):
            return f"try `--driver {driver}`, which matches the stored value"
    return "run `fw secret edit NAME` to view or change the value"


def _add_tls_options(urls: Sequence[SplitResult], access: FoundLogin, value: str) -> list[SplitResult]:
    """Return the URLs with the TLS options of a value's login, such as ``sslmode=require``."""
    options = urlencode(access.tls_options, quote_via=quote)
    syntax = detect_syntax(value, access.engine) if options else "url"
    return [mark_syntax(url, syntax)._replace(query=f"{options}&{url.query}".strip("&")) for url in urls]


def _merge_tls(url: SplitResult, configured: SplitResult | None) -> SplitResult:
    """The entry's URL with the TLS requirements of the option ``url`` for the same host."""
    if configured is None:
        return url
    query = f"{configured.query}&ssl=true" if configured.scheme in TLS_SCHEMES else configured.query
    return url._replace(query=query, fragment=configured.fragment)


def _split_host_urls(text: str) -> Iterator[SplitResult]:
    """The URL for each of the hosts that a URL names; none for another text."""
    match = _URL.fullmatch(text)
    if match is None:
        return
    hosts: Sequence[str] = match["hosts"].split(",")
    if match["scheme"].startswith("postgres"):
        hosts = apply_libpq_parameters(hosts, dict(parse_qsl(match["rest"].partition("?")[2])))

    for host in map(_quote_host, hosts):
        try:
            url = urlsplit(f"{match['scheme']}://{match['user'] or ''}@{host}{match['rest']}")
            _ = url.port
        except ValueError:
            return
        yield url


def _quote_host(host: str) -> str:
    """A host and port as a URL has them. The host may be the folder of a Unix socket."""
    if not host.startswith("/"):
        return host
    return re.sub(r"%3A(?=[0-9]+\Z)", ":", quote(host, safe=""))
