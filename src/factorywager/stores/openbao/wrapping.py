"""Unwrap a response-wrapping token, which contains a token or an AppRole secret ID.

A wrapping token can be used only once, so its content is cached for the life of the process and shared by all stores.
"""

import json
from collections.abc import Callable
from typing import Final

from factorywager.errors import AuthenticationError
from factorywager.flow import Flow, Lock
from factorywager.stores.store import Terms

from .responses import OpenBaoResponse
from .translate import STORE, translate

_lock: Final = Lock("the OpenBao wrapping token")
_opened: Final[dict[str, OpenBaoResponse]] = {}


def unwrap_token(
    post: Callable[[str, bytes, Terms, str | None], Flow[OpenBaoResponse]], wrapping: str, terms: Terms
) -> Flow[OpenBaoResponse]:
    """The content of a wrapping token.

    Args:
        post: see `OpenBaoIdentity`.

    Raises:
        AuthenticationError: it has already been unwrapped, or was not created by a login.
    """
    yield _lock.acquire(terms.deadline)
    try:
        if wrapping not in _opened:
            lookup = yield from post("sys/wrapping/lookup", json.dumps({"token": wrapping}).encode(), terms, None)
            creation_path = lookup.data.get("creation_path")
            # A thief who unwraps a token can wrap something else in its place.
            if lookup.ok and not str(creation_path).startswith("auth/"):
                raise AuthenticationError(
                    "the wrapping token contains neither a token nor an AppRole secret ID",
                    hint="revoke it and ask for a new one; it may have been intercepted and replaced",
                    store=STORE,
                )

            response = lookup if not lookup.ok else (yield from post("sys/wrapping/unwrap", b"{}", terms, wrapping))
            if response.status == 400:
                raise AuthenticationError(
                    "the wrapping token has already been used or has expired",
                    hint="ask for a new one; if you did not use it yourself, revoke the credentials it contained",
                    store=STORE,
                )
            if not response.ok:
                raise translate(response)
            _opened[wrapping] = response
        return _opened[wrapping]
    finally:
        _lock.release()
