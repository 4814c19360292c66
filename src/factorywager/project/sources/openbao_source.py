"""Open the OpenBao store of a source that sets its own address, path or credentials."""

from collections.abc import Callable, Mapping
from typing import Any, Final

from factorywager.errors import ArgumentValueError, NotFoundError, make_untrusted_error
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.model.settings import Settings
from factorywager.stores import registry
from factorywager.stores.fields import FieldsStore
from factorywager.stores.openbao.any_version import AnyVersionStore
from factorywager.stores.registry import BUILT_IN_BY_NAME
from factorywager.stores.store import Store, Terms

_AUTH_KEYS: Final = ("token", "role_id", "secret_id", "username", "password")


def open_openbao_source(
    name: str,
    source_keys: Mapping[str, Any],
    profile: str,
    environment: Mapping[str, str],
    credential: Callable[[str, Deadline], Flow[tuple[Secret | None, str]]],
    allowed: Callable[[], bool],
) -> tuple[Store, str | None]:
    """The store, and the service that the path names.  Nothing is connected yet.

    Args:
        source_keys: the source's keys in the manifest.
        profile: replaces ``{profile}`` in the path.
        credential: reads a credential that ``auth`` names, and returns its place.

    Raises:
        AccessDeniedError: the manifest chooses the server or the login, and the user has not allowed that.
        ArgumentValueError: ``auth`` has a key that no login has.
    """
    address, auth = source_keys.get("address"), source_keys.get("auth", {})
    if (address or auth) and not allowed():
        raise make_untrusted_error("this project is not allowed to set a server address or credentials")
    for key in auth:
        if key not in _AUTH_KEYS:
            raise ArgumentValueError(
                f"unknown key {key} in `auth` of source {name}", hint=f"choose from: {', '.join(_AUTH_KEYS)}"
            )

    def login(terms: Terms) -> Flow[Mapping[str, str]]:
        variables = {}
        for key, location in auth.items():
            value, place = yield from credential(location, terms.deadline)
            if value is None:
                raise NotFoundError(
                    f"source {name} needs its {key}, which was not found in {place}",
                    hint="store the secret there, or fix `auth` in the manifest",
                )
            variables[f"BAO_{key.upper()}"] = value.reveal()
            value.wipe()
        return variables

    mount, _, service = source_keys.get("path", "").replace("{profile}", profile).strip("/").partition("/")
    server_environment = {**environment, "BAO_ADDR": address} if address else environment
    place = f"/{mount}" if mount else ""

    def open_store(_: Settings) -> Store:
        store = AnyVersionStore(place, server_environment, login if auth else None)
        return FieldsStore(store, store)

    provider = BUILT_IN_BY_NAME["openbao"].with_factory(open_store)
    return registry.open_provider(provider, Settings.current()), service or None
