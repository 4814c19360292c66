"""`OwnKeys`: finds this user's team identity, in their own store or in a file."""

import os
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from factorywager.errors import NotFoundError
from factorywager.flow import Flow, Work
from factorywager.model import Secret
from factorywager.model.ref import describe_store
from factorywager.model.settings import DELIVERED_VARIABLE, TEAM_IDENTITY_FILE
from factorywager.stores.store import PLAIN, Store, Terms

from . import storage
from .file import STORE
from .identity import IDENTITY_REF, TeamIdentity, read_team_identities

if TYPE_CHECKING:
    from factorywager.model.settings import Settings
    from factorywager.stores.choice import StoreChoice


class OwnKeys:
    """The keys that open a team's files.

    Args:
        key_store: selects the store that holds this user's identity.
    """

    def __init__(self, settings: Settings, key_store: Callable[[], StoreChoice]) -> None:
        self._settings = settings
        self._make_key_store = key_store
        self._key_store: StoreChoice | None = None
        self._identities: Sequence[TeamIdentity] = ()

    @property
    def uses_file(self) -> bool:
        """Whether the identity is in a file, as on a machine without a store of its own."""
        return bool(self._settings.team_identity_file)

    def list_identities(
        self, terms: Terms, generate: Callable[[], Secret] | None = None
    ) -> Flow[Sequence[TeamIdentity]]:
        """This user's identities; there is at least one.

        Args:
            generate: makes one, which is stored, if there is none.

        Raises:
            NotFoundError: there is none.
        """
        file = self._settings.team_identity_file
        if file:
            identities: Sequence[TeamIdentity] = yield Work(
                lambda: read_team_identities(storage.read_private_key(file), file, may_prompt=terms.interactive),
                terms.deadline,
            )
            return identities

        store = yield from self.open_store(terms)
        key = yield from store.get(IDENTITY_REF, terms)
        if key is None and generate is not None:
            yield from store.set(IDENTITY_REF, generate(), terms, PLAIN)
            key = yield from store.get(IDENTITY_REF, terms)

        if key is None:
            hint = "run `fw team key` to create one, then ask a member to add you with `fw team add`"
            hint = f"if a backup has your key, run `fw store restore FILE`; otherwise, {hint}"
            if DELIVERED_VARIABLE in os.environ:
                hint = (
                    f"set {TEAM_IDENTITY_FILE.variable} for this command too: `fw run` does not pass it on; or {hint}"
                )
            error = NotFoundError("you do not have a team key yet", hint=hint, store=STORE)
            error.lacks_team = True
            raise error
        return read_team_identities(key, f"the secret {IDENTITY_REF} in {describe_store(store.name)}", may_prompt=False)

    def recall_identities(self, terms: Terms) -> Flow[Sequence[TeamIdentity]]:
        """Like `list_identities`, but a key's passphrase is asked for once for all of a team's files."""
        identities = self._identities or (yield from self.list_identities(terms))
        self._identities = identities
        return identities

    def forget(self) -> None:
        """Forget what `recall_identities` has read."""
        self._identities = ()

    def open_store(self, terms: Terms) -> Flow[Store]:
        """Return the user's own store."""
        if self._key_store is None:
            self._key_store = self._make_key_store()
        return (yield from self._key_store.choose(terms))

    def close(self) -> None:
        """Close the user's own store."""
        if self._key_store is not None:
            self._key_store.close()
