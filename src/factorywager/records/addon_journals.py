"""The journal kinds of add-ons, for commands such as `purge` and `rename` that must see every journal.

An add-on is imported only if its journals' directory exists, that is, if the user has used it.
"""

import os
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

from factorywager.model.home import default_vault_directory

if TYPE_CHECKING:
    from .reader import JournalKind

# By `JournalKind.name`: the module, and the name of the kind in it. Leases are not here: they hold no stored secret.
ADDON_JOURNALS: Final = {
    "rotations": ("factorywager.addons.rotation.record", "JOURNAL_KIND"),
    "syncs": ("factorywager.addons.sync.record", "JOURNAL_KIND"),
    "integrations": ("factorywager.addons.integrations.setup.runs", "INTEGRATIONS"),
}


def load_journal_kind(name: str) -> JournalKind[Any] | None:
    """Return an add-on's journal kind, or ``None`` if no store has journals of that kind.

    Raises:
        UnavailableError: the user has no home directory.
    """
    if not os.path.lexists(os.path.join(default_vault_directory(), name)):
        return None
    module, attribute = ADDON_JOURNALS[name]
    kind: JournalKind[Any] = getattr(import_module(module), attribute)
    return kind
