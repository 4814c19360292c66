"""Find and clean up stray databases next to the vault's current one.

An interrupted rekey leaves the previous database behind. File sync tools add others: a conflicting copy of a database
that was changed on two machines, or a vault created on another machine. These may hold the only copy of a secret.
"""

import os

from factorywager.errors import ConflictError

from . import header_copies
from .home import VaultDirectory
from .wire import STORE, VaultHeader, parse_generation

MERGE_HINT = "merge its secrets into the vault (see docs/stores/vault.md), then delete it"


def find_strays(home: VaultDirectory, current: VaultHeader) -> list[str]:
    """The names of databases that may have entries which the current one lacks."""
    return [
        name
        for name in sorted(os.listdir(home.path))
        if name.startswith("vault-") and ".db" in name and "-journal" not in name and name != current.database
        if (generation := parse_generation(name)) is None or not _is_obsolete(home, generation, current)
    ]


def reject_conflicting_copies(home: VaultDirectory, current: VaultHeader) -> None:
    """Raise `ConflictError` if there is a conflicting copy of the database, which a rekey would make unreadable."""
    for name in find_strays(home, current):
        if name.startswith(f"vault-{current.generation}"):
            raise ConflictError(
                f"{home.file(name)} is a conflicting copy of the vault, and would be unreadable after a key change",
                hint=MERGE_HINT,
                store=STORE,
            )


def remove_stale_generations(home: VaultDirectory, before: VaultHeader, after: VaultHeader) -> list[VaultHeader]:
    """Remove what killed processes have left of generations that are not current.

    Returns:
        The headers of the generations that were proposed but never committed.
    """
    stale = []
    for generation in home.list_other_generations(before.generation, after.generation):
        proposed = home.read_proposal(generation)
        if proposed is not None:
            stale.append(proposed)
        if _is_obsolete(home, generation, before):
            home.remove_generation(generation)
    return stale


def _is_obsolete(home: VaultDirectory, generation: str, current: VaultHeader) -> bool:
    """Whether a generation was to be removed, or nothing opens it."""
    if home.has(f"vault-{generation}.header"):
        return True
    names = [name for name in os.listdir(home.path) if name != "vault.header" and parse_generation(name) is None]
    # without its copy, another version of ``vault.header`` may open it
    is_lost = header_copies.read(home, header_copies.format_copy_name(current._replace(generation=generation))) is None
    return is_lost and not any(name.startswith("vault") and "header" in name for name in names)
