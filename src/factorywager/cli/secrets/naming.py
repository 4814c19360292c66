"""Map a name or pattern that the user typed to a stored entry, and an entry back to its variable.

In a project's services, ``STRIPE_KEY`` and ``stripe-key`` mean the same entry. If both exist, a declared variable means
the one that `run` uses, and with ``--service`` or a reference the exact name wins. Other services take names as given.
A new entry gets the name as typed, by which the library, Bun and references read it, unless that name is a variable.

Reading falls back to the service that all projects share. A change stays in the project and in the selected profile.
"""

from __future__ import annotations

import os
from contextlib import nullcontext, suppress
from typing import TYPE_CHECKING, Final

from ...errors import AccessDeniedError, ArgumentValueError, ConflictError, FactoryWagerError
from ...model import Ref
from ...model.ref import looks_like_variable, variable_to_entry_name
from ...project.location import get_current_directory, may_have_project
from ..project import current
from ..registry import get_display_name

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ...operations import Operations
    from ...project.manifest.compiled import Declaration, Manifest
    from ...project.project import Project
    from ..session import Session

LOCAL_STORES: Final = ("secret-service", "keychain", "credential-manager", "vault", "team", "memory")
"""The stores that are asked only for a hint; a server may take long to answer."""


# --- from a name to its entry -----------------------------------------------------------------


def resolve_for_reading(session: Session, name: str) -> Ref:
    """The entry that a name means, whether or not it exists."""
    session.tolerate_broken_manifest((name,))
    if _is_outside_project(session, name) and len(set(list_candidates(session, name))) == 1:
        return session.ref(name)
    found = find_entry(session, name) or find_shared_entry(session, name)
    return found or _name_new_entry(session, name, is_exact=not _uses_project(session, name))


def resolve_for_changing(session: Session, name: str) -> Ref:
    """Like `resolve_for_reading`, but never an inherited profile's entry, and a shared one only if `is_fixed_name`."""
    if _is_outside_project(session, name):
        return session.ref_to_write(name)
    if (found := find_entry(session, name, reading=False)) is not None:
        return _select_profile(session, name, found)
    shared = find_shared_entry(session, name) if is_fixed_name(session, name) else None
    return shared or _name_new_entry(session, name, is_exact=not _uses_project(session, name))


def resolve_for_storing(session: Session, name: str, *, is_plain: bool = False) -> Ref:
    """The entry to which a new value goes. Warns of each entry with the same name that keeps its value.

    Args:
        is_plain: whether the name is a reference that the command has made of a name without a service.
    """
    ref = session.ref_to_write(name)
    if not _is_outside_project(session, name):
        found = None
        with nullcontext() if _uses_project(session, name) else suppress(AccessDeniedError):  # it may be write-only
            found = find_first_existing(session, list_candidates(session, name, reading=False))
        is_exact = not (is_plain or _uses_project(session, name))
        typed = ref.name
        if found is None:
            ref = _name_new_entry(session, name, is_exact=is_exact)
        else:
            ref = _select_profile(session, name, found)
        if ref.name != typed and (is_exact or not looks_like_variable(typed)):
            _explain_stored_name(session, typed, ref, is_exact=is_exact)
    if (other := _find_shared_duplicate(session, name, ref)) is not None:
        session.output.warning(
            f"this changes only {ref}; the shared secret {other} keeps its value (add `--service {other.service}` to "
            f"change it instead)"
        )
    _warn_of_duplicate_spelling(session, ref)
    return ref


def resolve_fixed_name(session: Session, name: str) -> Ref:
    """`resolve_for_storing` for `store-token` and `generate-jwt`, whose new entries go to the shared service."""
    new, candidates = Ref(session.shared_service or session.service, name), list(list_candidates(session, name))
    found = None if set(candidates) == {new} else find_first_existing(session, candidates)
    return new if found is None else _select_profile(session, name, found)


def find_entry(session: Session, name: str, *, reading: bool = True) -> Ref | None:
    """The first of `list_candidates` that exists."""
    found = find_first_existing(session, list_candidates(session, name, reading=reading))
    if (
        found is not None
        and session.store in LOCAL_STORES
        and (other := _find_shared_duplicate(session, name, found)) is not None
    ):
        session.output.warning(
            f"using {found}; to use the shared secret {other} instead, add `--service {other.service}`"
        )
    requested = session.ref(name)
    if found is not None and variable_to_entry_name(found.name) != variable_to_entry_name(requested.name):
        from ...project.legacy_names import get_alternate_ref

        if found == get_alternate_ref(Ref(found.service, variable_to_entry_name(requested.name))):
            session.output.warning(
                f"{requested} not found; using {found}, which is the same variable under another name"
            )
    return found


def find_shared_entry(session: Session, name: str) -> Ref | None:
    """In a project, the entry of that name in the service that all projects share."""
    ref = find_first_existing(session, list_shared_candidates(session, name))
    if ref is not None and not is_fixed_name(session, name):
        session.output.note(f"Not found in {session.service}; using {ref}, which all projects share.")
    return ref


def list_candidates(session: Session, name: str, *, reading: bool = True) -> Iterator[Ref]:
    """Yield the entries of the store in use that a name may mean, the strongest first, without the shared ones.

    Args:
        reading: whether to include the names that an earlier `migrate` may have given a variable.
    """
    ref = session.ref(name)
    is_named, is_project = not _uses_project(session, name), not _is_outside_project(session, name)
    services = [ref.service] if is_named else session.services
    project = find_project(session, ref.service)
    declaration = project and find_declaration(project.manifest, ref.name)
    if declaration is not None and not is_named and (refs := _list_declared_entries(session, declaration)):
        if ref.name not in (declaration.variable, declaration.entry):
            yield from (Ref(service, name) for service in services)
        yield from refs
    else:
        names = [ref.name]
        if project is not None and declaration is not None:
            names += [each.name for each in project.manifest.list_refs(declaration, "store", ref.service)]
        elif is_project:
            names += _list_spellings(ref.name)
        elif reading and name == ref.name and not session.has_named_service:
            names.append(_find_migrated_name(name))
        yield from (Ref(service, each) for service in services for each in dict.fromkeys(names))
    if reading or (is_project and declaration is None and not is_typed_as_variable(ref.name)):
        from ...project.legacy_names import get_alternate_ref

        usual = variable_to_entry_name(ref.name) if is_project and is_typed_as_variable(ref.name) else ref.name
        for other in filter(None, (get_alternate_ref(Ref(service, usual)) for service in services)):
            if declaration is None or not list_declarations(session, other):  # DB_PASSWORD is not DATABASE_PASSWORD
                yield other


def list_shared_candidates(session: Session, name: str) -> list[Ref]:
    """The entries of the shared service that a name falls back to in a project."""
    if not _uses_project(session, name) or session.shared_service is None:
        return []
    names = [name] if find_named_declaration(session, name) else [name, _find_migrated_name(name)]
    return [Ref.of(session.shared_service, each) for each in dict.fromkeys(names)]


def find_named_declaration(session: Session, name: str) -> Declaration | None:
    """The declaration that a name means, in any spelling, unless the user has named a service."""
    manifest = current.manifest(session) if _uses_project(session, name) else None
    return None if manifest is None else find_declaration(manifest, name)


def match_name(session: Session, pattern: str, ref: Ref) -> bool:
    """Whether a name or a pattern with wildcards matches an entry, by its stored name or by its variable."""
    from fnmatch import fnmatchcase

    from ...model.standard_names import variable_for_name

    names = [ref.name, variable_to_entry_name(ref.name), variable_for_name(ref.service, ref.name)]
    if is_project_service(session, ref.service):
        names += [each.variable for each in list_declarations(session, ref)]
        if any(fnmatchcase(variable_to_entry_name(name), variable_to_entry_name(pattern)) for name in names):
            return True
    return any(fnmatchcase(name, pattern) for name in names)


def select_writable_service(session: Session, service: str) -> str:
    """The service to change in place of one that is read: the selected profile's, if this one is inherited."""
    manifest = find_manifest(session)
    return service if manifest is None else manifest.select_service(service)


def _select_profile(session: Session, name: str, found: Ref) -> Ref:
    """The entry to change in place of the one that was found for a name; see `select_writable_service`."""
    selected = Ref(select_writable_service(session, found.service), found.name)
    return selected if selected != found and selected in list_candidates(session, name) else found


def is_typed_as_variable(name: str) -> bool:
    """Whether a name is a valid variable that is not spelled like a stored name: ``API_KEY`` or ``api_key``."""
    return name.isascii() and name.isidentifier() and name != variable_to_entry_name(name)


def _uses_project(session: Session, name: str) -> bool:
    return not name.startswith("fw://") and session.in_project


def _is_outside_project(session: Session, name: str) -> bool:
    return not is_project_service(session, session.ref(name).service)


def is_fixed_name(session: Session, name: str) -> bool:
    """Whether `store-token`, `store-db` or `generate-jwt` keeps this name in the shared service."""
    from ...model.standard_names import NAME_OF_VARIABLE

    return name in NAME_OF_VARIABLE.values() and find_named_declaration(session, name) is None


def find_declaration(manifest: Manifest, name: str) -> Declaration | None:
    """The declaration of a variable or entry, in any spelling."""
    if name in manifest.declarations:
        return manifest.declarations[name]
    declarations = manifest.declarations.values()
    by_entry = (each for each in declarations if each.foreign_entry is None and each.entry == name)
    by_spelling = (
        each for each in declarations if variable_to_entry_name(each.variable) == variable_to_entry_name(name)
    )
    return next(by_entry, None) or next(by_spelling, None)


def _list_declared_entries(session: Session, declaration: Declaration) -> list[Ref]:
    """The entries of the store in use in which `run` looks for a variable."""
    manifest, refs = current.project(session).manifest, []
    for source in manifest.list_writable_sources(declaration):
        source_keys = manifest.sources[source]
        if source_keys["kind"] == "store":
            refs += manifest.list_refs(declaration, source, source_keys.get("service"))
        elif source_keys["kind"] == session.store:
            stores = current.resolver(session).list_stores(declaration)
            refs += next(each for each in stores if each.name == source).list_refs(declaration)
    return list(dict.fromkeys(refs))


def _list_spellings(name: str) -> list[str]:
    """``STRIPE_KEY``, ``stripe-key`` and ``stripe_key`` for any of them."""
    variable = name.replace("-", "_")
    if not (variable.isascii() and variable.isidentifier()) or name.startswith("-"):
        return [name]
    return list(dict.fromkeys((name, variable_to_entry_name(name), variable.upper(), variable.lower())))


def _find_migrated_name(name: str) -> str:
    """The entry in which `migrate` stores a variable outside a project: ``db-host`` for ``DATABASE_HOST``."""
    from ...model.standard_names import NAME_OF_VARIABLE

    usual = variable_to_entry_name(name) if looks_like_variable(name) else name
    return next(
        (entry for variable, entry in NAME_OF_VARIABLE.items() if variable_to_entry_name(variable) == usual), usual
    )


def _name_new_entry(session: Session, name: str, *, is_exact: bool) -> Ref:
    """The entry for a name that has none yet: the name as typed, unless it stands for a variable.

    Args:
        is_exact: whether the user has named the service. Then only a declaration that would miss the entry changes it.
    """
    ref = session.ref(name)
    if _is_outside_project(session, name):
        return ref
    from ...project.legacy_names import prefers_variable_names

    project = find_project(session, ref.service)
    service = ref.service
    names = [ref.name]
    if project is not None and (declaration := find_declaration(project.manifest, ref.name)) is not None:
        refs = _list_declared_entries(session, declaration) if _uses_project(session, name) else []
        refs = refs or project.manifest.list_refs(declaration, "store", service)
        if is_exact and ref in refs:
            return ref
        home = project.manifest.find_home_service(declaration.variable)
        service = home if any(each.service == home for each in refs) else refs[0].service
        names = [each.name for each in refs if each.service == service]
    elif looks_like_variable(ref.name) and not is_exact:
        names = [variable_to_entry_name(ref.name), ref.name]
    is_variable_first = len(names) > 1 and session.run(prefers_variable_names(session.operations, service))
    return Ref(service, names[-1] if is_variable_first else names[0])


def find_first_existing(session: Session, candidates: Iterable[Ref]) -> Ref | None:
    """The first that exists. A store or a policy need not allow the spellings besides the usual one."""
    for ref in candidates:
        try:
            if session.run(session.operations.exists(ref)):
                return ref
        except (AccessDeniedError, ArgumentValueError, ConflictError):
            if ref.name == variable_to_entry_name(ref.name):
                raise
    return None


# --- finding the project ----------------------------------------------------------------------


def find_manifest(session: Session) -> Manifest | None:
    """The manifest whose services this command uses; None outside a project, with `--service`, or if it is invalid."""
    with suppress(FactoryWagerError):
        return current.manifest(session) if session.in_project else None
    return None


def find_project(session: Session, service: str) -> Project | None:
    """This directory's project, in the profile and the member that have a service; None if none has it."""
    if (manifest := find_manifest(session)) is not None and service in manifest.services:
        return current.project(session)
    return session.get_cached(_map_services).get(service)


def is_project_service(session: Session, service: str) -> bool:
    """Whether a service belongs to `find_project`, or is the one that `migrate` gave this folder."""
    return find_project(session, service) is not None or service == session.get_cached(_find_folder_service)


def list_apps_declaring(session: Session, variable: str) -> list[Project]:
    """The apps below this folder of a monorepo that have their own value of a variable."""
    if (manifest := find_manifest(session)) is None or not manifest.members:
        return []
    prefix = os.path.join(current.project(session).directory, "")
    return [
        project
        for service, project in session.get_cached(_map_services).items()
        if project.directory.startswith(prefix) and variable in project.manifest.declarations
        if service == project.manifest.service == project.manifest.services_of(variable)[-1] != manifest.service
    ]


def list_project_services(session: Session) -> set[str]:
    """The services that `is_project_service` accepts here, or in any folder that was imported or set up."""
    from ...project.folder_services import list_folder_services

    services = set(session.get_cached(_map_services))
    for folder, service in list_folder_services():
        services |= {service, *_map_services(session, folder)}
    return services


def _map_services(session: Session, folder: str | None = None) -> dict[str, Project]:
    found: dict[str, Project] = {}
    if not may_have_project(folder or get_current_directory()):
        return found
    from ...model import __version__
    from ...project.project import load_project

    selected = tuple(session.settings.profiles)
    pending: list[tuple[str | None, tuple[str, ...]]] = [(folder, selected), (folder, ())]
    for directory, profiles in pending:
        with suppress(FactoryWagerError):  # a command with --service works in spite of a broken manifest
            project = load_project(directory, profiles, os.environ, __version__)
            found = dict.fromkeys(project.manifest.services, project) | found
            profiled = ((directory, (profile,)) for profile in project.profiles if profile != "default")
            members = ((member, each) for member in project.manifest.members for each in (selected, ()))
            pending += [each for each in dict.fromkeys((*profiled, *members)) if each not in pending]
    return found


def _find_folder_service(_: Session) -> str | None:
    from ...project.folder_services import find_folder_service

    with suppress(FactoryWagerError):
        return find_folder_service(get_current_directory())
    return None


# --- from an entry to its variable ------------------------------------------------------------


def list_declarations(session: Session, ref: Ref) -> list[Declaration]:
    """The declarations whose values are looked for in this entry, in the manifest of `find_project`."""
    if (project := find_project(session, ref.service)) is None:
        return []
    manifest = project.manifest
    return [
        each
        for each in manifest.list_declarations(ref.name)
        if each.foreign_entry is None and ref.service in manifest.services_of(each.variable)
    ]


def find_variable(session: Session, ref: Ref) -> str | None:
    """The variable that one of the project's entries holds: the one that the user typed, or a declared one."""
    if not is_project_service(session, ref.service):
        return None
    variables = [each.variable for each in list_declarations(session, ref)]
    for typed in (getattr(session.options, field, None) for field in ("name", "target")):
        if isinstance(typed, str) and (
            typed in variables or (not variables and is_typed_as_variable(typed) and ref.name in _list_spellings(typed))
        ):
            return typed
    return next(iter(variables), None)


def find_declared_variable(session: Session, ref: Ref) -> str | None:
    """The declared variable that leads to exactly this entry here."""
    is_here = find_manifest(session) is not None and ref.service == session.service
    return next((each.variable for each in list_declarations(session, ref) if is_here and each.entry == ref.name), None)


# --- two entries for one name -----------------------------------------------------------------


def _explain_stored_name(session: Session, typed: str, ref: Ref, *, is_exact: bool) -> None:
    """Say that a value goes to another name than the typed one. Renaming the entry could break a program."""
    from .hints import get_hint_builder

    declarations = list_declarations(session, ref)
    if not declarations:
        rename = get_hint_builder(session).format_exact_command(get_display_name("rename"), ref, typed)
        session.output.warning(
            f"{typed} is stored as {ref.name}, and the library, Bun and references find it only by that name; to "
            f"rename it, run `{rename}`"
        )
    elif is_exact or not any(typed in (each.variable, each.entry) for each in declarations):
        session.output.note(f"The library, Bun and references find {typed} by its stored name, {ref.name}.")


def _warn_of_duplicate_spelling(session: Session, ref: Ref) -> None:
    """Warn if an entry that is about to be written also exists under another spelling of its name."""
    from ...stores.spelling import ignores_case

    others = _list_spellings(ref.name)[1:]
    is_word = ref.name.islower() and ref.name.isalnum()  # not worth a lookup, and a row in the audit log, on each `set`
    if not others or not (is_project_service(session, ref.service) or (not is_word and _is_local_store(session))):
        return
    for duplicate in (Ref(ref.service, name) for name in others if not ignores_case(session.store, ref.service)):
        if _exists_quietly(session, duplicate) and not _are_distinct(session, ref, duplicate):
            from .hints import get_hint_builder

            command = get_hint_builder(session).format_exact_command("delete", duplicate)
            session.output.warning(
                f"{ref.service} also has {duplicate.name}, a separate secret that keeps its value; if you need only "
                f"{ref.name}, run `{command}`"
            )


def list_duplicate_spellings(session: Session) -> list[tuple[Ref, Ref, str]]:
    """The names that the project's services have in two spellings; none outside a project.

    Returns:
        For each, the entry that counts, the other one, and the command that deletes the other one.
    """
    from .hints import get_hint_builder

    duplicates = []
    for service in dict.fromkeys(
        filter(None, (*session.get_cached(_map_services), session.get_cached(_find_folder_service)))
    ):
        refs = [Ref(service, info.name) for info in session.run(session.operations.list(service))]
        refs.sort(key=lambda ref: (not list_declarations(session, ref), ref.name != variable_to_entry_name(ref.name)))
        first: dict[str, Ref] = {}
        for ref in refs:
            used = first.setdefault(variable_to_entry_name(ref.name), ref)
            if used != ref and not _are_distinct(session, used, ref):
                duplicates.append((used, ref, get_hint_builder(session).format_exact_command("delete", ref)))
    return duplicates


def open_for_hints(session: Session) -> Operations:
    """The store in use, for lookups that only improve a message: they never prompt."""
    operations = session.operations.internally("hint")
    operations.interactive = False
    return operations


def _are_distinct(session: Session, *refs: Ref) -> bool:
    """Whether each entry has its own variable, as when both ``http_proxy`` and ``HTTP_PROXY`` are declared."""
    return all(any(each.entry == ref.name for each in list_declarations(session, ref)) for ref in refs)


def _is_local_store(session: Session) -> bool:
    operations = session.operations
    return session.run(operations.serving(operations.terms())).name in LOCAL_STORES


def _find_shared_duplicate(session: Session, name: str, ref: Ref) -> Ref | None:
    """The shared entry with the same name, which may be another project's."""
    if not _uses_project(session, name) or session.shared_service is None:
        return None
    other = Ref(session.shared_service, ref.name)
    return other if other != ref and _exists_quietly(session, other) else None


def _exists_quietly(session: Session, ref: Ref) -> bool:
    with suppress(FactoryWagerError):
        return session.run(open_for_hints(session).exists(ref))
    return False
