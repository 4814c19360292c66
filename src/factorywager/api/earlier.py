"""Fallback to the default service, for programs written for version 1.3 whose `Secrets` has another service.

In 1.3, `SecretsManager` and `HybridConfig` ignored that service. A secret that is missing there is therefore read from
the default service, with a warning. Nothing is written to the default service. This module is imported only for such a
`Secrets`.
"""

from __future__ import annotations

from ..errors import StoreError, warn
from ..flow import Flow
from ..model import Ref, Secret, standard_names
from ..model.ref import typed
from ..operations import Operations
from ..operations.follow import follow


def get(operations: Operations, ref: Ref, *, follows: bool = False) -> Flow[str | None]:
    """The value of the default service's entry of that name; ``None`` if there is none.

    Args:
        follows: whether a reference there stands for the value that it leads to.
    """
    earlier = Ref(standard_names.SERVICE, ref.name)
    value = yield from operations.get(earlier)
    if value is None:
        return None
    warn(
        f"{ref} was not found, so {earlier} is used instead, as in version 1.3. Run `fw set {typed(ref)}` to store "
        f"the secret, or pass service={earlier.service!r}",
        FutureWarning,
    )
    return operations.text(earlier, (yield from follow(operations, value)) if follows else value)


def store(operations: Operations, ref: Ref, value: Secret) -> Flow[None]:
    """Store a value, and warn if the default service's entry of that name is the one that was used until now."""
    earlier, deletes = Ref(standard_names.SERVICE, ref.name), value.empty
    stays = False
    try:
        if deletes or not (yield from operations.exists(ref)):
            stays = yield from operations.exists(earlier)
    except StoreError:
        pass  # a user who may write need not be allowed to read
    yield from operations.set(ref, value)
    if stays:
        done = "was deleted" if deletes else "was stored"
        warn(f"{ref} {done}, but {earlier}, which version 1.3 used instead, was not changed", FutureWarning)
