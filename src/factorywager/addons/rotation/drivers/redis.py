"""The password of a user of Redis, which accepts the old one beside the new one for as long as it should.

The server gets hashes, so that neither MONITOR nor its log shows a password, and keeps them on its disk at once.
"""

from functools import partial
from hashlib import sha256
from typing import Final
from urllib.parse import SplitResult

from factorywager.addons.databases.redis_session import RedisSession
from factorywager.addons.rotation.driver import Facts
from factorywager.detection.login import Login, encode_password
from factorywager.errors import ConflictError, PlatformError
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret

from . import ENGINES, server
from .redis_config import find_rewrite_risk
from .server import ServerDriver

OPTIONS: Final = server.OPTIONS

_NO_SUCH_PASSWORD: Final = "does not exist"  # a password that is to be removed  # noqa: S105
_NO_FILE: Final = ("not configured to use an ACL file", "without a config file")
_MANUAL_HINT: Final = (
    "change the password in the server's startup configuration, then store it with `fw rotate NAME --driver by-hand`"
)


class RedisDriver(ServerDriver):
    """Rotates the password of a Redis or Valkey user."""

    schemes = ("redis", "rediss", "valkey", "valkeys")
    engines = ENGINES["redis"]
    protocol = "redis"
    port = 6379
    names_user = False  # a URL without one means the user `default`
    facts = Facts(overlap=True)

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        return self.run_blocking(partial(self._revoke, value.reveal(), valid.reveal(), sessions))

    def connect(self, url: SplitResult, login: Login, deadline: Deadline) -> RedisSession:
        return RedisSession(url.hostname or "", url.port or self.port, login, self.tls_policy(url), deadline)

    # --- on the thread that blocks ------------------------------------------------------------------

    def put(self, new: str, old: str | None) -> None:
        with self.open_admin_session(new, old) as session:
            self._examine(session, self.login(new).user or "default")
            try:
                _save_users(session)  # before anything is changed
            except PlatformError as error:
                raise ConflictError(
                    f"the server cannot save its configuration, so it would lose the new password on restart: "
                    f"{error.message}",
                    hint=_MANUAL_HINT,
                ) from None
            self._set(session, new, "#")

    def examine(self, old: str) -> None:
        with self.open_admin_session(old) as session:
            self._examine(session, self.login(old).user or "default")

    def _revoke(self, value: str, valid: str, sessions: bool) -> None:
        with self.open_admin_session(valid) as session:
            if session.command("ACL", "GETUSER", self.login(value).user or "default") is None:
                raise ConflictError(f"Redis user {self.login(value).user} not found")  # a change would make one
            self._set(session, value, "!")
            if sessions:  # of every password, since the server does not know with which one a session began
                session.command("CLIENT", "KILL", "USER", self.login(value).user or "default")

    def _set(self, session: RedisSession, value: str, sign: str) -> None:
        """Add (``#``) or remove (``!``) a password, so that the change survives a restart."""
        user, password = self.login(value)
        try:
            session.command("ACL", "SETUSER", user or "default", sign + sha256(encode_password(password)).hexdigest())
        except PlatformError as error:
            if _NO_SUCH_PASSWORD not in str(error.native):
                raise
        try:
            _save_users(session)
        except PlatformError as error:
            if _has_no_file(error):  # `put` rejects such a server, but it may have been restarted since
                return
            raise PlatformError(f"the server could not save the change to disk: {error.message}") from None

    def _examine(self, session: RedisSession, user: str) -> None:
        """Reject a user if changing the password would change other settings, or would not persist.

        Raises:
            ConflictError: the user is missing or needs no password, or the server cannot save it or has replicas.
        """
        reply = session.command("ACL", "GETUSER", user)
        if not isinstance(reply, list):  # a change would make one
            raise ConflictError(f"Redis user {user} not found")
        flags = reply[1] if len(reply) > 1 and isinstance(reply[1], list) else []
        if b"nopass" in flags:
            raise ConflictError(
                f"{user} has no password (nopass), and setting one would lock out its existing clients",
                hint=f"set a password first with `ACL SETUSER {user} >PASSWORD`",
            )

        facts = dict(line.partition(":")[::2] for line in _try_command(session, "INFO").splitlines())
        if (
            facts.get("role") == "slave"
            or int(facts.get("connected_slaves", "0"))
            or facts.get("cluster_enabled") == "1"
        ):
            raise ConflictError(
                "the server uses replication or Redis Cluster, and the other nodes would reject the new password",
                hint="change the password on every node, then store it with `fw rotate NAME --driver by-hand`",
            )

        if _has_acl_file(session):
            return
        if not facts.get("config_file", "unknown"):
            raise ConflictError(
                "the server has no configuration file, so it would lose the new password on restart", hint=_MANUAL_HINT
            )
        if risk := find_rewrite_risk(session):
            raise ConflictError(
                f"saving the password requires CONFIG REWRITE, which could prevent the server from restarting: {risk}",
                hint=f"move the server's users to an `aclfile`, or {_MANUAL_HINT}",
            )


def _save_users(session: RedisSession) -> None:
    """Have the server write its users to its disk.

    Raises:
        PlatformError: it cannot.
    """
    try:
        session.command("ACL", "SAVE")
    except PlatformError as error:
        if not _has_no_file(error):
            raise
        if risk := find_rewrite_risk(session):
            raise PlatformError(f"CONFIG REWRITE could prevent the server from restarting: {risk}") from None
        session.command("CONFIG", "REWRITE")


def _has_no_file(error: PlatformError) -> bool:
    return any(message in str(error.native) for message in _NO_FILE)


def _has_acl_file(session: RedisSession) -> bool:
    """Whether the server has an ACL file. If it does not tell, it is asked to save the file before the change."""
    try:
        reply = session.command("CONFIG", "GET", "aclfile")
    except PlatformError:
        return True
    return isinstance(reply, list) and len(reply) > 1 and bool(reply[1])


def _try_command(session: RedisSession, *words: str) -> str:
    """The server's answer; empty if this login may not ask."""
    try:
        reply = session.command(*words)
    except PlatformError:
        return ""
    return reply.decode("utf-8", "replace") if isinstance(reply, bytes) else ""


make = RedisDriver.create
