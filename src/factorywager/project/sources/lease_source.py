"""A source of short-lived credentials, which are created for one run of a program."""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Protocol

from factorywager.errors import make_untrusted_error
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.project.manifest.compiled import Declaration

from .source import SourceAnswer

if TYPE_CHECKING:
    from .lease_record import AuthLookup, LeaseRecord


class LeaseProvider(Protocol):
    """Obtains the leases of one run, and owns their values. The `leases` add-on implements it."""

    def obtain(self, lease: LeaseRecord, deadline: Deadline, auth: AuthLookup, /) -> Flow[Mapping[str, Secret]]: ...


class LeaseSource:
    """A source backed by one lease. Each declaration selects one of its fields, such as the password.

    Args:
        leases: obtains the run's leases; ``None`` if the caller cannot renew and revoke them.
        allowed: whether the project may request leases.
        auth: looks up the credentials that the issuer requires.
    """

    may_block = is_text = False
    is_expensive = True

    def __init__(
        self, name: str, lease: LeaseRecord, leases: LeaseProvider | None, allowed: Callable[[], bool], auth: AuthLookup
    ) -> None:
        self.name = name
        self._lease = lease
        self._leases = leases
        self._allowed = allowed
        self._auth = auth

    def describe_location(self, declaration: Declaration) -> str:
        return f"{self.name} (lease from {self._lease.place})"

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        if self._leases is None:
            yield from ()
            return SourceAnswer(
                {}, {}, {declaration.variable: "is only available to `fw run`" for declaration in wanted}
            )
        if not self._allowed():
            raise make_untrusted_error("this project is not allowed to request leases")
        values = yield from self._leases.obtain(self._lease, deadline, self._auth)
        names = {
            declaration.variable: declaration.name_in_source(self.name) or _choose_part(declaration, values)
            for declaration in wanted
        }
        missing = f"provides only {', '.join(values)}"
        return SourceAnswer(
            {variable: Secret(values[name].bytes) for variable, name in names.items() if name in values},
            {},
            {variable: missing for variable, name in names.items() if name not in values},
        )


def _choose_part(declaration: Declaration, values: Collection[str]) -> str:
    """The part that a declaration means without naming it: the only one, or that with the variable's own name."""
    lowercase = declaration.variable.lower()
    return next(iter(values)) if len(values) == 1 else lowercase if lowercase in values else declaration.entry
