"""The secrets and names that the other side of a forwarded connection may read."""

from factorywager.model import Ref, Secret
from factorywager.stores.forwarded.protocol import VARIABLES_PREFIX


class ForwardedSecrets:
    """The forwarded values.

    Attributes:
        values: the entries, and a project's variables in the service from `format_variables_service`.
        origins: for each variable that was resolved, with or without a value, its entry in the audit log.
        held_back: the variables of the mode files that were not selected. `run` reads those files in case the command
            needs them, so version 1.4 must take these variables for missing: it fails if one is refused.
        stored: the names that exist in a service. They let the other side tell a missing entry from one that was not
            forwarded. In any other service, every name counts as not forwarded.
    """

    def __init__(self) -> None:
        self.values: dict[Ref, Secret] = {}
        self.origins: dict[Ref, Ref] = {}
        self.held_back: set[Ref] = set()
        self.stored: dict[str, set[str]] = {}

    def add_value(self, ref: Ref, value: Secret) -> None:
        """Keep a copy of a value."""
        if ref not in self.values:
            with value.bytes as view:
                self.values[ref] = Secret(view)
            self.values[ref].expires = value.expires

    def is_rejected(self, ref: Ref) -> bool:
        if ref in self.values or ref in self.origins or ref in self.held_back:
            return False
        return ref.service not in self.stored or ref.name in self.stored[ref.service]

    def list_entries(self, service: str | None) -> list[Ref]:
        return sorted(
            ref
            for ref in self.values
            if service in (None, ref.service) and not ref.service.startswith(VARIABLES_PREFIX)
        )

    def close(self) -> None:
        while self.values:
            self.values.popitem()[1].wipe()
