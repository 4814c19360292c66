"""Decide which of the user's values go to other people only if the user names them.

`fw team push`, `fw store sync` and the library's `Sync` ask `find_withheld`. For a host, see `addons/push/plan.py`.
"""

import os
from collections.abc import Collection
from typing import TYPE_CHECKING, Literal, NamedTuple

from factorywager.model import Ref
from factorywager.model.paths import format_path
from factorywager.project.dotenv.syntax.lines import get_shadowed_entry_name
from factorywager.project.location import LOCAL_MANIFEST_NAME
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
lazy from factorywager.project.dotenv.layout import DotenvLayout
lazy from factorywager.project.dotenv.misfiled import find_misfiled

from . import overrides
from .entries import find_source

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.manifest.compiled import Declaration, Manifest


class Withheld(NamedTuple):
    """Why a value is not shared.

    Attributes:
        kind: ``unshared`` if its chain opts out, so that the other side's changes do not reach it either.
            ``undeclared`` if it is an app's value in place of the root's, which sharing would make a left-over one.
        reason: a clause for the user.
        shadowed: the entry of the value in ``.env``, if the user's is from a ``.local`` file that overrides it.
    """

    kind: Literal["unshared", "personal", "undeclared", "misfiled", "inherited"]
    reason: str
    shadowed: Ref | None = None


def find_withheld(
    manifest: Manifest | None, own: Operations, refs: Collection[Ref], *, to_team: bool
) -> Flow[dict[Ref, Withheld]]:
    """Return those of the entries that are shared only by name.

    Args:
        manifest: of the selected profile; ``None`` outside a project.
        own: the user's own store.
        to_team: whether the values would go to the team file, and not to another store.
    """
    unshared = set() if manifest is None else _list_unshared(manifest, to_team=to_team)
    # Without a team, a value from `.env.local` is simply the user's value, and the remote may be their own.
    has_team = manifest is None or manifest.reads_team
    personal = (yield from find_personal(manifest, own, refs)) if has_team else {}

    misfiled = {} if manifest is None else _find_misfiled(manifest)

    undeclared = (yield from _find_undeclared(manifest, own, refs)) if manifest and to_team else set()

    withheld = {}
    for ref in refs:
        if ref in unshared:
            withheld[ref] = Withheld("unshared", "its `chain` keeps it out of sharing")
        elif ref in undeclared:
            withheld[ref] = Withheld("undeclared", "it replaces the root's value only for you")
        elif ref in misfiled:
            reason = f"it is from {misfiled[ref]}, which may not be development's (see `fw check`)"
            withheld[ref] = Withheld("misfiled", reason)
        elif ref in personal:
            origin = "" if personal[ref] is None else ", from a .local file"
            withheld[ref] = Withheld("personal", f"it is your personal value{origin}", personal[ref])
        elif manifest is not None and is_inherited(manifest, ref):
            withheld[ref] = Withheld("inherited", f"{manifest.profiles[-1]} only inherits it")
    return withheld


def find_personal(manifest: Manifest | None, own: Operations, refs: Collection[Ref]) -> Flow[dict[Ref, Ref | None]]:
    """Return the entries whose value the user has chosen, or has imported from a ``.local`` file over another.

    The latter come with the entry of the overridden value.
    """
    tables = () if manifest is None else manifest.dotenvs
    has_local_file = any(path.endswith(".local") for table in tables for path in table.files)

    personal: dict[Ref, Ref | None] = {}
    for ref in refs:
        shadowed = _locate_shadowed(ref)
        if overrides.has_choice(own.name, ref):
            personal[ref] = None
        elif has_local_file and (yield from own.exists(shadowed)):
            personal[ref] = shadowed
    return personal


def is_inherited(manifest: Manifest, ref: Ref) -> bool:
    """Whether an entry is a weaker profile's than the selected one, so that more people may be able to read it."""
    return manifest.select_service(ref.service) != ref.service


def _find_undeclared(manifest: Manifest, own: Operations, refs: Collection[Ref]) -> Flow[set[Ref]]:
    """Return the entries of an app that come before the root's value of a variable that only the root declares."""
    undeclared = set()
    for ref in refs:
        for declaration in manifest.list_declarations(ref.name):
            variable = declaration.variable
            if not manifest.replaces_home(variable, ref.service):
                continue
            home = Ref(manifest.find_home_service(variable), declaration.entry)
            if manifest.was_shared(home) or (yield from own.exists(home)):
                undeclared.add(ref)
    return undeclared


def _find_misfiled(manifest: Manifest) -> dict[Ref, str]:
    """Return the default profile's entries that are from a file such as ``.env.prod.db``, each with that file."""
    paths = {}
    for table in manifest.dotenvs:
        for misfiled in find_misfiled(DotenvLayout(table, table.directory)):
            for name in misfiled.exclusive:
                services = manifest.map_service_profiles(name)
                for service in [service for service in services if services[service] == DEFAULT_PROFILE]:
                    ref = Ref(service, manifest.declarations[name].entry)
                    paths[ref] = paths[_locate_shadowed(ref)] = format_path(misfiled.file.path)
    return paths


def _list_unshared(manifest: Manifest, *, to_team: bool) -> set[Ref]:
    """Return the user's entries of the variables that are opted out, under every spelling."""
    opted_out: set[Ref] = set()
    shared: set[Ref] = set()  # two variables may read one entry
    for declaration in manifest.declarations.values():
        source = find_source(manifest, declaration, "store")
        if source is None or declaration.foreign_entry is not None:
            continue
        refs = manifest.list_refs(declaration, source, manifest.sources[source].get("service"))
        if _is_opted_out(manifest, declaration, to_team=to_team):
            opted_out.update(refs, map(_locate_shadowed, refs))
        else:
            shared.update(refs)
    return opted_out - shared


def _is_opted_out(manifest: Manifest, declaration: Declaration, *, to_team: bool) -> bool:
    if find_source(manifest, declaration, "team") is not None:
        return False
    if to_team and manifest.reads_team:
        return True

    # A committed `chain = ["store"]` is usual where a sync fills that store, so only the user's own one counts here.
    places = manifest.origin(declaration.variable, "chain")
    is_local = bool(places) and os.path.basename(places[-1]).startswith(f"{LOCAL_MANIFEST_NAME}:")
    is_for_all = places == manifest.origin("", "chain")
    return is_local and not is_for_all and len(declaration.chain) == 1


def _locate_shadowed(ref: Ref) -> Ref:
    return Ref(ref.service, get_shadowed_entry_name(ref.name))
