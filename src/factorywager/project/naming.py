"""Which entry a name means, for every command and pattern, and which variable an entry holds.

In a project's services, ``STRIPE_KEY`` and ``stripe-key`` mean the same entry. If both exist, a declared variable means
the one that `run` uses, and with ``--service`` or a reference the exact name wins. Other services take names as given.

Reading falls back to the service that all projects share. A change stays in the project and in the selected profile.
"""

from __future__ import annotations

import os
from contextlib import nullcontext, suppress
from typing import TYPE_CHECKING, Final

from ..errors import AccessDeniedError, ArgumentValueError, ConflictError, FactoryWagerError
from ..model import Ref
from ..model.ref import entry_name, is_variable, typed
from . import current
from .location import here, may_have_project

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ..cli.session import Session
    from ..operations import Operations
    from .manifest.compiled import Declaration, Manifest
    from .project import Project

QUICK: Final = ("secret-service", "keychain", "credential-manager", "vault", "team", "memory")
"""The stores that are asked only for a hint; a server may take long to answer."""


# --- from a name to its entry -----------------------------------------------------------------


def to_read(session: Session, name: str) -> Ref:
    """The entry that a name means, whether or not it exists."""
    session.tolerate_broken_manifest((name,))
    if _is_exact(session, name) and len(set(list_candidates(session, name))) == 1:
        return session.ref(name)
    return find_entry(session, name) or find_shared(session, name) or _name_new_entry(session, name)


def to_change(session: Session, name: str) -> Ref:
    """Like `to_read`, but never an inherited profile's entry, and a shared one only for the guide's fixed names."""
    if _is_exact(session, name):
        return session.ref_to_write(name)
    if (found := find_entry(session, name, reading=False)) is not None:
        return _select_profile(session, name, found)
    return (find_shared(session, name) if is_fixed_name(session, name) else None) or _name_new_entry(session, name)


def to_store(session: Session, name: str) -> Ref:
    """The entry to which a new value goes. Warns of each entry with the same name that keeps its value."""
    ref = session.ref_to_write(name)
    if not _is_exact(session, name):
        found = None
        with nullcontext() if _uses_project(session, name) else suppress(AccessDeniedError):  # it may be write-only
            found = find_first(session, list_candidates(session, name, reading=False))
        ref = _name_new_entry(session, name) if found is None else _select_profile(session, name, found)
    if (other := _find_shared_twin(session, name, ref)) is not None:
        session.output.warning(
            f"this changes only {ref}; the shared secret {other} keeps its value (add `--service {other.service}` to "
            f"change it instead)"
        )
    _warn_of_twin(session, ref)
    return ref


def to_store_fixed(session: Session, name: str) -> Ref:
    """`to_store` for `store-token` and `generate-jwt`, whose new entries go to the shared service."""
    new, candidates = Ref(session.shared or session.service, name), list(list_candidates(session, name))
    found = None if set(candidates) == {new} else find_first(session, candidates)
    return new if found is None else _select_profile(session, name, found)


def find_entry(session: Session, name: str, *, reading: bool = True) -> Ref | None:
    """The first of `list_candidates` that exists."""
    found = find_first(session, list_candidates(session, name, reading=reading))
    if found is not None and session.store in QUICK and (other := _find_shared_twin(session, name, found)) is not None:
        session.output.warning(
            f"using {found}; to use the shared secret {other} instead, add `--service {other.service}`"
        )
    asked = session.ref(name)
    if found is not None and entry_name(found.name) != entry_name(asked.name):
        from .other_names import other_name

        if found == other_name(Ref(found.service, entry_name(asked.name))):
            session.output.warning(f"{asked} not found; using {found}, which is the same variable under another name")
    return found


def find_shared(session: Session, name: str) -> Ref | None:
    """In a project, the entry of that name in the service that all projects share."""
    ref = find_first(session, list_shared_candidates(session, name))
    if ref is not None and not is_fixed_name(session, name):
        session.output.note(f"Not found in {session.service}; using {ref}, which all projects share.")
    return ref


def list_candidates(session: Session, name: str, *, reading: bool = True) -> Iterator[Ref]:
    """Yield the entries of the store in use that a name may mean, the strongest first, without the shared ones.

    Args:
        reading: whether to include the names that an earlier `migrate` may have given a variable.
    """
    ref = session.ref(name)
    is_named, is_project = not _uses_project(session, name), not _is_exact(session, name)
    services = [ref.service] if is_named else session.own
    project = find_project(session, ref.service)
    declaration = project and _find_declaration(project.manifest, ref.name)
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
        from .other_names import other_name

        usual = entry_name(ref.name) if is_project and is_typed_as_variable(ref.name) else ref.name
        for other in filter(None, (other_name(Ref(service, usual)) for service in services)):
            if declaration is None or not list_declarations(session, other):  # DB_PASSWORD is not DATABASE_PASSWORD
                yield other


def list_shared_candidates(session: Session, name: str) -> list[Ref]:
    """The entries of the shared service that a name falls back to in a project."""
    if not _uses_project(session, name) or session.shared is None:
        return []
    names = [name] if declared(session, name) else [name, _find_migrated_name(name)]
    return [Ref.of(session.shared, each) for each in dict.fromkeys(names)]


def declared(session: Session, name: str) -> Declaration | None:
    """The declaration that a name means, in any spelling, unless the user has named a service."""
    manifest = current.manifest(session) if _uses_project(session, name) else None
    return None if manifest is None else _find_declaration(manifest, name)


def match_name(session: Session, pattern: str, ref: Ref) -> bool:
    """Whether a name or a pattern with wildcards matches an entry, by its stored name or by its variable."""
    from fnmatch import fnmatchcase

    from ..model.standard_names import variable_of

    names = [ref.name, entry_name(ref.name), variable_of(ref.service, ref.name)]
    if is_project_service(session, ref.service):
        names += [each.variable for each in list_declarations(session, ref)]
        if any(fnmatchcase(entry_name(name), entry_name(pattern)) for name in names):
            return True
    return any(fnmatchcase(name, pattern) for name in names)


def select_service(session: Session, service: str) -> str:
    """The service to change in place of one that is read: the selected profile's, if this one is inherited."""
    manifest = find_manifest(session)
    return service if manifest is None else manifest.select_service(service)


def _select_profile(session: Session, name: str, found: Ref) -> Ref:
    """The entry to change in place of the one that was found for a name; see `select_service`."""
    selected = Ref(select_service(session, found.service), found.name)
    return selected if selected != found and selected in list_candidates(session, name) else found


def is_typed_as_variable(name: str) -> bool:
    """Whether a name is a valid variable that is not spelled like a stored name: ``API_KEY`` or ``api_key``."""
    return name.isascii() and name.isidentifier() and name != entry_name(name)


def _uses_project(session: Session, name: str) -> bool:
    return not name.startswith("fw://") and session.in_project


def _is_exact(session: Session, name: str) -> bool:
    return not is_project_service(session, session.ref(name).service)


def is_fixed_name(session: Session, name: str) -> bool:
    """Whether `store-token`, `store-db` or `generate-jwt` keeps this name in the shared service."""
    from ..model.standard_names import NAME_OF_VARIABLE

    return name in NAME_OF_VARIABLE.values() and declared(session, name) is None


def _find_declaration(manifest: Manifest, name: str) -> Declaration | None:
    if name in manifest.declarations:
        return manifest.declarations[name]
    every = manifest.declarations.values()
    by_entry = (each for each in every if each.kept_as is None and each.entry == name)
    by_spelling = (each for each in every if entry_name(each.variable) == entry_name(name))
    return next(by_entry, None) or next(by_spelling, None)


def _list_declared_entries(session: Session, declaration: Declaration) -> list[Ref]:
    """The entries of the store in use in which `run` looks for a variable."""
    manifest, refs = current.project(session).manifest, []
    for source in manifest.list_keepers(declaration):
        said = manifest.sources[source]
        if said["kind"] == "store":
            refs += manifest.list_refs(declaration, source, said.get("service"))
        elif said["kind"] == session.store:
            stores = current.resolver(session).list_stores(declaration)
            refs += next(each for each in stores if each.name == source).refs(declaration)
    return list(dict.fromkeys(refs))


def _list_spellings(name: str) -> list[str]:
    """``STRIPE_KEY``, ``stripe-key`` and ``stripe_key`` for any of them."""
    variable = name.replace("-", "_")
    if not (variable.isascii() and variable.isidentifier()) or name.startswith("-"):
        return [name]
    return list(dict.fromkeys((name, entry_name(name), variable.upper(), variable.lower())))


def _find_migrated_name(name: str) -> str:
    """The entry in which `migrate` stores a variable outside a project: ``db-host`` for ``DATABASE_HOST``."""
    from ..model.standard_names import NAME_OF_VARIABLE

    usual = entry_name(name) if is_variable(name) else name
    return next((entry for variable, entry in NAME_OF_VARIABLE.items() if entry_name(variable) == usual), usual)


def _name_new_entry(session: Session, name: str) -> Ref:
    """The entry for a name that has none yet."""
    ref = session.ref(name)
    if _is_exact(session, name):
        return ref
    from .other_names import ask_prefers_variables

    project, service = find_project(session, ref.service), ref.service
    names = [entry_name(ref.name), ref.name] if is_typed_as_variable(ref.name) else [ref.name]
    if project is not None and (declaration := _find_declaration(project.manifest, ref.name)) is not None:
        refs = _list_declared_entries(session, declaration) if _uses_project(session, name) else []
        refs = refs or project.manifest.list_refs(declaration, "store", service)
        home = project.manifest.home_of(declaration.variable)
        service = home if any(each.service == home for each in refs) else refs[0].service
        names = [each.name for each in refs if each.service == service]
    is_variable_first = len(names) > 1 and session.run(ask_prefers_variables(session.operations, service))
    return Ref(service, names[-1] if is_variable_first else names[0])


def find_first(session: Session, candidates: Iterable[Ref]) -> Ref | None:
    """The first that exists. A store or a policy need not allow the spellings besides the usual one."""
    for ref in candidates:
        try:
            if session.run(session.operations.exists(ref)):
                return ref
        except (AccessDeniedError, ArgumentValueError, ConflictError):
            if ref.name == entry_name(ref.name):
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
    return session.once(_map_services).get(service)


def is_project_service(session: Session, service: str) -> bool:
    """Whether a service belongs to `find_project`, or is the one that `migrate` gave this folder."""
    return find_project(session, service) is not None or service == session.once(_find_folder_service)


def list_members(session: Session, variable: str) -> list[Project]:
    """The apps below this folder of a monorepo that have their own value of a variable."""
    if (manifest := find_manifest(session)) is None or not manifest.members:
        return []
    below = os.path.join(current.project(session).directory, "")
    return [
        project
        for service, project in session.once(_map_services).items()
        if project.directory.startswith(below) and variable in project.manifest.declarations
        if service == project.manifest.service == project.manifest.services_of(variable)[-1] != manifest.service
    ]


def list_project_services(session: Session) -> set[str]:
    """The services that `is_project_service` accepts here, or in any folder that was imported or set up."""
    from .folders import recorded

    services = set(session.once(_map_services))
    for folder, service in recorded():
        services |= {service, *_map_services(session, folder)}
    return services


def _map_services(session: Session, folder: str | None = None) -> dict[str, Project]:
    found: dict[str, Project] = {}
    if not may_have_project(folder or here()):
        return found
    from .. import __version__
    from .project import load

    selected = tuple(session.settings.profiles)
    waiting: list[tuple[str | None, tuple[str, ...]]] = [(folder, selected), (folder, ())]
    for directory, profiles in waiting:
        with suppress(FactoryWagerError):  # a command with --service works in spite of a broken manifest
            project = load(directory, profiles, os.environ, __version__)
            found = dict.fromkeys(project.manifest.services, project) | found
            profiled = ((directory, (profile,)) for profile in project.profiles if profile != "default")
            members = ((member, each) for member in project.manifest.members for each in (selected, ()))
            waiting += [each for each in dict.fromkeys((*profiled, *members)) if each not in waiting]
    return found


def _find_folder_service(_: Session) -> str | None:
    from .folders import service_of

    with suppress(FactoryWagerError):
        return service_of(here())
    return None


# --- from an entry to its variable ------------------------------------------------------------


def list_declarations(session: Session, ref: Ref) -> list[Declaration]:
    """The declarations whose values are looked for in this entry, in the manifest of `find_project`."""
    if (project := find_project(session, ref.service)) is None:
        return []
    manifest = project.manifest
    return [
        each
        for each in manifest.declarations.values()
        if manifest.is_entry_of(each, ref.name)
        if each.kept_as is None and ref.service in manifest.services_of(each.variable)
    ]


def find_variable(session: Session, ref: Ref) -> str | None:
    """The variable that one of the project's entries holds: the one that the user typed, or a declared one."""
    if not is_project_service(session, ref.service):
        return None
    variables = [each.variable for each in list_declarations(session, ref)]
    for given in (getattr(session.options, field, None) for field in ("name", "target")):
        if isinstance(given, str) and (
            given in variables or (not variables and is_typed_as_variable(given) and ref.name in _list_spellings(given))
        ):
            return given
    return next(iter(variables), None)


def words(session: Session, ref: Ref) -> str:
    """Format an entry as a command-line argument for this directory: its name alone, if that is enough."""
    from ..model.shell import quote_argument
    from ..scan.finding import words_of

    is_plain = ref.service == session.service and session.options.service is None and not ref.name.startswith("-")
    name = quote_argument(find_declared_variable(session, ref) or ref.name) if is_plain else words_of(*ref)
    return f"{name}{session.profile_option if is_plain else ''}{session.store_option}"


def format_command(session: Session, command: str, store: str, ref: Ref) -> str:
    """The command line that works on exactly this entry, in any directory."""
    from ..model.shell import quote_argument

    option = session.store_option if store == session.store else f" --store {quote_argument(store)}"
    return f"fw {command}{option} {typed(ref)}"


def find_declared_variable(session: Session, ref: Ref) -> str | None:
    """The declared variable that leads to exactly this entry here."""
    is_here = find_manifest(session) is not None and ref.service == session.service
    return next((each.variable for each in list_declarations(session, ref) if is_here and each.entry == ref.name), None)


# --- two entries for one name -----------------------------------------------------------------


def _warn_of_twin(session: Session, ref: Ref) -> None:
    """Warn if an entry that is about to be written also exists under another spelling of its name."""
    from ..stores.spelling import ignores_case

    others = _list_spellings(ref.name)[1:]
    is_word = ref.name.islower() and ref.name.isalnum()  # not worth a lookup, and a row in the audit log, on each `set`
    if not others or not (is_project_service(session, ref.service) or (not is_word and _is_quick(session))):
        return
    for twin in (Ref(ref.service, name) for name in others if not ignores_case(session.store, ref.service)):
        if _exists_quietly(session, twin) and not _are_distinct(session, ref, twin):
            session.output.warning(
                f"{ref.service} also has {twin.name}, a separate secret that keeps its value; if you need only "
                f"{ref.name}, run `{format_command(session, 'delete', session.store, twin)}`"
            )


def list_twins(session: Session) -> list[tuple[Ref, Ref, str]]:
    """The names that the project's services have in two spellings; none outside a project.

    Returns:
        For each, the entry that counts, the other one, and the command that deletes the other one.
    """
    twins = []
    for service in dict.fromkeys(filter(None, (*session.once(_map_services), session.once(_find_folder_service)))):
        refs = [Ref(service, info.name) for info in session.run(session.operations.list(service))]
        refs.sort(key=lambda ref: (not list_declarations(session, ref), ref.name != entry_name(ref.name)))
        first: dict[str, Ref] = {}
        for ref in refs:
            used = first.setdefault(entry_name(ref.name), ref)
            if used != ref and not _are_distinct(session, used, ref):
                twins.append((used, ref, format_command(session, "delete", session.store, ref)))
    return twins


def open_for_hints(session: Session) -> Operations:
    """The store in use, for lookups that only improve a message: they never prompt."""
    operations = session.operations.internally("hint")
    operations.interactive = False
    return operations


def _are_distinct(session: Session, *refs: Ref) -> bool:
    """Whether each entry has its own variable, as when both ``http_proxy`` and ``HTTP_PROXY`` are declared."""
    return all(any(each.entry == ref.name for each in list_declarations(session, ref)) for ref in refs)


def _is_quick(session: Session) -> bool:
    operations = session.operations
    return session.run(operations.serving(operations.terms())).name in QUICK


def _find_shared_twin(session: Session, name: str, ref: Ref) -> Ref | None:
    """The shared entry with the same name, which may be another project's."""
    if not _uses_project(session, name) or session.shared is None:
        return None
    other = Ref(session.shared, ref.name)
    return other if other != ref and _exists_quietly(session, other) else None


def _exists_quietly(session: Session, ref: Ref) -> bool:
    with suppress(FactoryWagerError):
        return session.run(open_for_hints(session).exists(ref))
    return False
