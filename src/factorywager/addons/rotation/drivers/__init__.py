"""Rotation drivers: one module for each kind of target, with ``OPTIONS`` and ``make``. `DRIVERS` lists them.

An installed package adds one with an entry point in the group ``factorywager.drivers`` that names such a module
(docs/guides/providers.md).
"""

import re
from collections.abc import Iterable
from contextlib import suppress
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

from factorywager.addons.rotation.driver import Driver, Means
from factorywager.detection.tokens import GENERIC_TOKENS, identify_token_in_buffer
from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Flow
from factorywager.matching.logins import find_logins
from factorywager.model import Secret
from factorywager.model.suggestions import suggest_name
from factorywager.stores.plugins import Plugins

if TYPE_CHECKING:  # as in `stores.provider`
    from . import (  # noqa: F401
        aws,
        by_hand,
        command,
        generated,
        jwks,
        mariadb,
        openbao,
        postgresql,
        rabbitmq,
        redis,
        ssh,
    )

DRIVERS: Final = frozendict(
    {
        "generated": "a random value that no other system needs to be told about",
        "postgresql": "the password of a PostgreSQL role, or of two alternating roles",
        "mariadb": "the password of a MariaDB or MySQL user",
        "redis": "the password of a Redis user",
        "rabbitmq": "the password of a RabbitMQ user, or of two alternating users",
        "openbao": "an OpenBao or HashiCorp Vault token, AppRole secret ID or static role password",
        "aws": "an AWS IAM access key, or a secret that AWS Secrets Manager rotates",
        "ssh": "an SSH private key",
        "jwks": "a private key for signing tokens, and its public JWKS file",
        "by-hand": "a value that you create, enter and revoke yourself",
        "command": "anything that your own script can change",
    }
)


# The names of the servers in URLs and documents.
ENGINES: Final = frozendict(
    {
        "postgresql": "postgres|pgsql|psql",
        "mariadb": "maria|mysql",
        "redis": "redis|valkey",
        "rabbitmq": "amqp|rabbit",
    }
)
_PLUGINS: Final = Plugins("factorywager.drivers", "driver")


def detect_driver(value: Secret) -> str | None:
    """Detect the driver from the value itself: database credentials, or a known issuer's token."""
    with suppress(CorruptError):  # it is not text
        for access in find_logins(Secret(value.bytes).reveal()):
            for name, engines in ENGINES.items():
                if access.is_certain and re.search(engines, access.engine):
                    return name
    with value.bytes as view:
        token = identify_token_in_buffer(view)
    return None if token is None or token in GENERIC_TOKENS else "by-hand"


def names() -> tuple[str, ...]:
    """All drivers, those of this package first."""
    return (*DRIVERS, *(name for name, _ in _PLUGINS.list_declared() if name not in DRIVERS))


def make(name: str, means: Means) -> Flow[Driver]:
    """The driver of that name.

    Raises:
        ArgumentValueError: there is no such driver, or an option is wrong.
        UnavailableError: an installed package declares it, and it cannot be used.
    """
    module = import_module(f".{name.replace('-', '_')}", __name__) if name in DRIVERS else _load_plugin(name)
    for option in means.options:
        if option not in module.OPTIONS:
            known = ", ".join(module.OPTIONS)
            raise ArgumentValueError(
                f"unknown option for the `{name}` driver{_suggest_name(option, module.OPTIONS)}",
                hint=f"use one of: {known}" if known else "remove the option; this driver has none",
            )
    driver: Driver = yield from module.make(means)
    return driver


def _suggest_name(word: str, known: Iterable[str]) -> str:
    near = suggest_name(word, known)
    return "" if near is None else f"; did you mean `{near}`?"


def _load_plugin(name: str) -> Any:
    plugin = _PLUGINS.load(name)
    if plugin is None:
        raise ArgumentValueError(
            f"unknown driver{_suggest_name(name, names())}", hint=f"use one of: {', '.join(names())}"
        )
    module, advice = plugin
    lacking = [member for member in ("OPTIONS", "make") if not hasattr(module, member)]
    if lacking:
        raise _PLUGINS.make_error(name, f"lacks {', '.join(lacking)}", advice)
    return module
