"""Naming conventions of stores: which expect ``DB_PASSWORD`` instead of ``db-password``, and which ignore case."""

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from factorywager.flow import Flow

    from .store import Store, Terms

_ROOT_SERVICE: Final = "/"


def prefers_variables(store: Store, terms: Terms, service: str) -> Flow[bool]:
    """Whether the names of a service become environment variables as they are, as with a pod's ``envFrom``."""
    if hasattr(store, "prefers_variables"):
        return bool((yield from store.prefers_variables(service, terms)))
    return store.name == "k8s" or (service == _ROOT_SERVICE and store.name in ("doppler", "infisical"))


def ignores_case(store: str, service: str) -> bool:
    """Whether ``DB-PASSWORD`` and ``db-password`` are the same secret."""
    return (store, service) == ("azure", _ROOT_SERVICE)
