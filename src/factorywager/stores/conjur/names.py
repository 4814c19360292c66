"""Map entries to Conjur variable IDs: ``SERVICE/NAME``.

The name part never contains a slash, so each variable maps to one entry. Variables without a slash appear in the
service ``/``.
"""

from typing import Final

from factorywager.model import Ref

ROOT_SERVICE: Final = "/"
"""The service of variables outside of any branch."""


def encode_variable_id(ref: Ref) -> str | None:
    """The variable's identifier within its account; ``None`` if none can be this entry."""
    if "/" in ref.name:
        return None
    return ref.name if ref.service == ROOT_SERVICE else f"{ref.service}/{ref.name}"


def decode_ref(variable: str) -> Ref | None:
    """The entry that a variable is; ``None`` if no entry can have that name."""
    service, slash, name = variable.rpartition("/")
    ref = Ref(service if slash else ROOT_SERVICE, name)
    return ref if Ref.possible(*ref) and encode_variable_id(ref) == variable else None
