"""Testing tools: store isolation, conformance suites for stores and rotation drivers, and a mock keyring daemon.

`isolated` works without pytest. The library never imports this package, and its names are imported lazily.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .conformance import StoreConformance
    from .conformance.drivers import DriverConformance
    from .isolation import IsolatedSecrets, isolated
    from .secret_service import GNOME_KEYRING, KEEPASSXC, KWALLET, FakeSecretService, Fault, Personality, User

_HOME = {
    "StoreConformance": ".conformance",
    "DriverConformance": ".conformance.drivers",
    "FakeSecretService": ".secret_service",
    "IsolatedSecrets": ".isolation",
    "isolated": ".isolation",
    "Fault": ".secret_service",
    "GNOME_KEYRING": ".secret_service",
    "KEEPASSXC": ".secret_service",
    "KWALLET": ".secret_service",
    "Personality": ".secret_service",
    "User": ".secret_service",
}

__all__ = [
    "GNOME_KEYRING",
    "KEEPASSXC",
    "KWALLET",
    "DriverConformance",
    "FakeSecretService",
    "Fault",
    "IsolatedSecrets",
    "Personality",
    "StoreConformance",
    "User",
    "isolated",
]


if not TYPE_CHECKING:  # or a type checker would accept any name

    def __getattr__(name: str) -> Any:
        if name not in _HOME:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        if name in ("StoreConformance", "DriverConformance"):
            import pytest  # noqa: PLC0415 - optional

            pytest.register_assert_rewrite(f"{__name__}.conformance")  # so that a failure shows both sides
        value = getattr(import_module(_HOME[name], __name__), name)
        globals()[name] = value
        return value
