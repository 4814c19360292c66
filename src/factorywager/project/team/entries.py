"""Which of the team's entries a variable reads, according to the manifest."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from factorywager.model import Ref
    from factorywager.project.manifest.compiled import Declaration, Manifest


def find_source(manifest: Manifest, declaration: Declaration, *kinds: str) -> str | None:
    """Return the first source in a variable's chain that is of one of these kinds."""
    return next((item.source for item in declaration.chain if manifest.sources[item.source]["kind"] in kinds), None)


def list_team_refs(manifest: Manifest, declaration: Declaration, kind: str = "team") -> list[Ref]:
    """Return the team's entries that may hold a variable, strongest first; none if it is not shared.

    Args:
        kind: of another source that reads the team file, as ``store`` does under ``--store team``.
    """
    source = find_source(manifest, declaration, "team", kind)
    if source is None or declaration.foreign_entry is not None:
        return []
    return manifest.list_refs(declaration, source, manifest.sources[source].get("service"))
