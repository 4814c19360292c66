"""Fallback to the default service, for programs written for version 1.3 whose `Secrets` has another service.

In 1.3, `SecretsManager` and `HybridConfig` ignored that service. A secret that is missing there is therefore read from
the default service, with a warning. Nothing is written to the default service. This module is imported only for such a
`Secrets`.
"""

from __future__ import annotations

from factorywager.errors import StoreError, warn
from factorywager.flow import Flow
from factorywager.model import Ref, Secret, standard_names
from factorywager.model.ref import format_ref_arguments
from factorywager.operations import Operations
from factorywager.operations.follow import follow


def get(operations: Operations, ref: Ref, *, follow_references: bool = False) -> Flow[str | None]:
    """The value of the default service's entry of that name; ``None`` if there is none.

    Args:
        follow_references: whether a reference there stands for the value that it leads to.
    """
    legacy_ref = Ref(standard_names.SERVICE, ref.name)
    value = yield from operations.get(legacy_ref)
    if value is None:
        return None
    warn(
        f"{ref} was not found, so {legacy_ref} is used instead, as in version 1.3. "
        f"Run `fw set {format_ref_arguments(ref)}` to store the secret, or pass service={legacy_ref.service!r}",
        FutureWarning,
    )
    return operations.text(legacy_ref, (yield from follow(operations, value)) if follow_references else value)


def store(operations: Operations, ref: Ref, value: Secret) -> Flow[None]:
    """Store a value, and warn if the default service's entry of that name is the one that was used until now."""
    legacy_ref, deletes = Ref(standard_names.SERVICE, ref.name), value.empty
    legacy_exists = False
    try:
        if deletes or not (yield from operations.exists(ref)):
            legacy_exists = yield from operations.exists(legacy_ref)
    except StoreError:
        pass  # a user who may write need not be allowed to read
    yield from operations.set(ref, value)
    if legacy_exists:
        done = "was deleted" if deletes else "was stored"
        warn(f"{ref} {done}, but {legacy_ref}, which version 1.3 used instead, was not changed", FutureWarning)
