"""Decide whether two apps' values are one credential, so that a rotation has to change both. No I/O."""

import re
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.detection.tokens import identify_token
from factorywager.matching.logins import find_logins

from .drivers import ENGINES

if TYPE_CHECKING:
    from collections.abc import Mapping

    from factorywager.detection.login import Login

_DEFAULT_PORTS: Final = {"postgresql": ":5432", "mariadb": ":3306", "redis": ":6379", "rabbitmq": ":5672"}
_LOOPBACK: Final = re.compile(r"\A(?:127\.0\.0\.1|\[::1\])(?=:|\Z)")


class AppValue(NamedTuple):
    """A variable's value in one app.

    Attributes:
        address: what the app says about the server outside the value, such as ``DB_PORT`` beside ``DB_PASSWORD``.
    """

    variable: str
    text: str
    address: Mapping[str, str]

    def __repr__(self) -> str:
        return f"AppValue({self.variable!r})"


class _Account(NamedTuple):
    login: Login
    engine: str
    hosts: frozenset[str]


def is_same_credential(rotated: AppValue, other: AppValue, driver: str) -> bool:
    """Whether a rotation of one value with this driver must give the other one the new secret too."""
    if is_for_another_server(rotated, other):
        return False

    account = _find_account(rotated.text)
    if other.text == rotated.text:
        # Under another name, a bare value may be equal by chance, and may be a key that must not change.
        return other.variable == rotated.variable or account is not None or identify_token(rotated.text) is not None

    # A URL for another database of the same account. Only a server's driver is certain to change just the login.
    return driver in ENGINES and account is not None and account == _find_account(other.text)


def is_for_another_server(rotated: AppValue, other: AppValue) -> bool:
    """Whether the values are known to be for different servers, as are two containers with one password."""
    if any(other.address.get(key, setting) != setting for key, setting in rotated.address.items()):
        return True
    first, second = _find_account(rotated.text), _find_account(other.text)
    if first is None or second is None:
        return False
    return first.engine != second.engine or first.hosts.isdisjoint(second.hosts)


def normalize_host(host: str) -> str:
    """Return one spelling for all names of this machine."""
    return _LOOPBACK.sub("localhost", host.lower())


def _find_account(text: str) -> _Account | None:
    """Return the only login of a text, if that names its server."""
    logins = find_logins(text)
    if len(logins) != 1 or not logins[0].hosts:
        return None
    (access,) = logins
    engine = next((name for name, pattern in ENGINES.items() if re.search(pattern, access.engine)), access.engine)
    hosts = (normalize_host(host).removesuffix(_DEFAULT_PORTS.get(engine, "")) for host in access.hosts)
    return _Account(access.login, engine, frozenset(hosts))
