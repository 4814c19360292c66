"""A secret that the broker inserts into requests, and the protocol for its source."""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from factorywager.project.manifest.requests import AllowedRequest


class BrokerCredential(NamedTuple):
    """A project variable or a tool's login, with its placeholder and rules.

    Attributes:
        name: the variable's name, or the name of the login's entry. Rejections and usage records show it.
        placeholder: the text that the program gets instead of the value.
        value: ``None`` if it is not stored yet.
        requests: the requests that may carry it.
        is_login: whether it came from a credential helper (`logins.py`); the store has already recorded that read.
    """

    name: str
    placeholder: str
    value: bytes | None
    requests: Sequence[AllowedRequest]
    is_login: bool = False

    @property
    def variable(self) -> str:
        """The variable's name, if the manifest declares it."""
        return "" if self.is_login else self.name

    def __repr__(self) -> str:
        return f"BrokerCredential({self.name})"


class CredentialSource(Protocol):
    """The source of the broker's credentials. All methods except `get_cached` are called on worker threads."""

    def get_cached(self) -> Sequence[BrokerCredential]:
        """Return the credentials as last read, without I/O."""

    def reload(self) -> Sequence[BrokerCredential]:
        """The credentials, read again from the manifest and the store: after a rejection, and after a 401.

        A failure to read leaves them as they were.
        """

    def record_use(self, outcome: str, name: str, request: str) -> None:
        """Record that a request ``used`` a value, or was ``refused`` one."""
