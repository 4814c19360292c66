"""Map a name or pattern that the user typed to a stored entry, and an entry back to its variable.

An *entry* is a stored secret, identified by a service and a name. A *declaration* is a variable's table in the
manifest. ``STRIPE_KEY``, ``stripe-key`` and ``stripe_key`` are *spellings* of one name, and ``stripe-key`` is the
*usual* one for an entry. The *candidates* of a typed name are the entries that it may mean. The *shared service* is the
one that is used outside projects. A *fixed name* is one that `store-token`, `store-db` or `generate-jwt` keeps there.
A name is *exact* if the user has also given its service, with ``--service`` or in a reference (``fw://SERVICE/NAME``).

In a project's services, all spellings mean the same entry. If several exist, an exact name means the entry that is
spelled like it, and a declared variable means the one that `fw run` uses. Other services take names as given.

A new entry gets the name as typed, because the library, Bun and references read it by that name. In a project, a name
that stands for a variable gets the usual spelling instead.

Reading falls back to the shared service. A change stays in the project and in the selected profile.
"""

import os
from contextlib import suppress
from typing import TYPE_CHECKING, Final
lazy from fnmatch import fnmatchcase

from factorywager.cli.project import current
from factorywager.cli.registry import get_display_name
from factorywager.errors import AccessDeniedError, ArgumentValueError, ConflictError, FactoryWagerError
from factorywager.model import Ref
from factorywager.model.paths import get_current_directory
from factorywager.model.ref import looks_like_variable, variable_to_entry_name
from factorywager.project.location import may_have_project
lazy from factorywager.model.standard_names import NAME_OF_VARIABLE, variable_for_name
lazy from factorywager.project.folder_services import find_folder_service, list_folder_services
lazy from factorywager.project.legacy_names import get_alternate_ref
lazy from factorywager.project.service_projects import map_services_to_projects
lazy from factorywager.project.variable_names import prefers_variable_names
lazy from factorywager.stores.spelling import ignores_case

lazy from .hints import get_hint_builder

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from factorywager.cli.session import Session
    from factorywager.operations import Operations
    from factorywager.project.manifest.compiled import Declaration, Manifest
    from factorywager.project.project import Project

LOCAL_STORES: Final = ("secret-service", "keychain", "credential-manager", "vault", "team", "memory")
"""The stores that answer fast enough for a lookup that only improves a message."""


# --- from a name to its entry -----------------------------------------------------------------


def resolve_for_reading(session: Session, name: str) -> Ref:
    """Return the entry that a name means, whether or not it exists."""
    if not _is_in_project_service(session, name):
        candidates = set(list_candidates(session, name))
        if len(candidates) == 1:
            return session.ref(name)

    existing = find_entry(session, name) or find_shared_entry(session, name)
    if existing is not None:
        return existing
    return _name_new_entry(session, name, is_exact=not _uses_project(session, name))


def resolve_for_changing(session: Session, name: str) -> Ref:
    """Return the entry to change for a name, whether or not it exists.

    Unlike `resolve_for_reading`, this never returns an inherited profile's entry, and it falls back to the shared
    service only for a fixed name.
    """
    if not _is_in_project_service(session, name):
        return session.ref_to_write(name)

    existing = find_entry(session, name, reading=False)
    if existing is not None:
        return _map_to_selected_profile(session, name, existing)
    # Other projects may use a shared secret, so a name that is missing here must not delete or replace it.
    if is_fixed_name(session, name):
        shared = find_shared_entry(session, name)
        if shared is not None:
            return shared
    return _name_new_entry(session, name, is_exact=not _uses_project(session, name))


def resolve_for_storing(session: Session, name: str, *, is_plain: bool = False) -> Ref:
    """Return the entry to which a new value goes, and warn of each entry with the same name that keeps its value.

    Args:
        is_plain: whether the user typed a name without a service, which the command has turned into a reference. Such
            a reference does not count as exact.
    """
    ref = session.ref_to_write(name)
    if _is_in_project_service(session, name):
        typed_name = ref.name
        uses_project = _uses_project(session, name)
        is_exact = not (is_plain or uses_project)
        try:
            existing = find_first_existing(session, list_candidates(session, name, reading=False))
        except AccessDeniedError:
            if uses_project:
                raise
            existing = None  # a service that the user has specified may be write-only

        if existing is None:
            ref = _name_new_entry(session, name, is_exact=is_exact)
        else:
            ref = _map_to_selected_profile(session, name, existing)
        expects_typed_name = is_exact or not looks_like_variable(typed_name)
        if expects_typed_name and ref.name != typed_name:
            _explain_stored_name(session, typed_name, ref, is_exact=is_exact)

    shared = _find_shared_duplicate(session, name, ref)
    if shared is not None:
        session.output.warning(
            f"this changes only {ref}; the shared secret {shared} keeps its value "
            f"(add `--service {shared.service}` to change it instead)"
        )
    _warn_of_duplicate_spelling(session, ref)
    return ref


def resolve_fixed_name(session: Session, name: str) -> Ref:
    """Return the entry that `store-token` or `generate-jwt` writes. A new one goes to the shared service."""
    new_entry = Ref(session.shared_service or session.service, name)
    candidates = list(list_candidates(session, name))
    if set(candidates) == {new_entry}:
        return new_entry
    existing = find_first_existing(session, candidates)
    if existing is None:
        return new_entry
    return _map_to_selected_profile(session, name, existing)


def find_entry(session: Session, name: str, *, reading: bool = True) -> Ref | None:
    """Return the first of `list_candidates` that exists. Warn if it hides a shared entry or has a legacy name."""
    entry = find_first_existing(session, list_candidates(session, name, reading=reading))
    if entry is None:
        return None

    if session.store in LOCAL_STORES:
        shared = _find_shared_duplicate(session, name, entry)
        if shared is not None:
            session.output.warning(
                f"using {entry}; to use the shared secret {shared} instead, add `--service {shared.service}`"
            )

    requested = session.ref(name)
    usual_name = variable_to_entry_name(requested.name)
    if variable_to_entry_name(entry.name) != usual_name:
        if entry == get_alternate_ref(Ref(entry.service, usual_name)):
            session.output.warning(
                f"{requested} not found; using {entry}, which is the same variable under another name"
            )
    return entry


def find_shared_entry(session: Session, name: str) -> Ref | None:
    """Return the shared entry that a name falls back to in a project. Tell the user, unless it is a fixed name."""
    ref = find_first_existing(session, list_shared_candidates(session, name))
    if ref is not None and not is_fixed_name(session, name):
        session.output.note(f"Not found in {session.service}; using {ref}, which all projects share.")
    return ref


def list_candidates(session: Session, name: str, *, reading: bool = True) -> Iterator[Ref]:
    """Yield the entries of the selected store that a name may mean, in order of precedence, without the shared ones.

    Args:
        reading: whether to include every name that an earlier `migrate` may have given a variable.
    """
    ref = session.ref(name)
    uses_project = _uses_project(session, name)
    is_in_project_service = _is_in_project_service(session, name)
    services = session.services if uses_project else [ref.service]
    project = find_project(session, ref.service)
    declaration = None if project is None else find_declaration(project.manifest, ref.name)

    declared_entries = []
    if declaration is not None and uses_project:
        declared_entries = _list_declared_entries(session, declaration)

    if declaration is not None and declared_entries:
        # STRIPE_KEY and stripe-key mean the entry that `fw run` uses. For another spelling, such as stripe_key,
        # an entry with exactly that name comes first.
        is_other_spelling = ref.name not in (declaration.variable, declaration.entry)
        if is_other_spelling:
            for service in services:
                yield Ref(service, name)
        yield from declared_entries
    else:
        entry_names = [ref.name]
        if project is not None and declaration is not None:
            entry_names += [entry.name for entry in project.manifest.list_refs(declaration, "store", ref.service)]
        elif is_in_project_service:
            # In a project's services, STRIPE_KEY, stripe_key and stripe-key mean the same secret.
            entry_names += _list_spellings(ref.name)
        elif reading and name == ref.name and not session.has_named_service:
            # Elsewhere, a read also tries the name that `migrate` gives, but not for a reference or with --service.
            entry_names.append(_find_migrated_name(name))

        for service in services:
            for entry_name in dict.fromkeys(entry_names):
                yield Ref(service, entry_name)

    is_declared = declaration is not None
    yield from _list_migrated_entries(
        session, services, ref.name, in_project=is_in_project_service, is_declared=is_declared, reading=reading
    )


def _list_migrated_entries(
    session: Session, services: Iterable[str], name: str, *, in_project: bool, is_declared: bool, reading: bool
) -> Iterator[Ref]:
    """Yield the entries in which another version of `migrate` may have stored the same variable."""
    is_project_variable = in_project and is_typed_as_variable(name)
    is_undeclared_entry = in_project and not is_declared and not is_project_variable

    # A read always tries them. A change does only for a name such as db-password that the project does not declare.
    if reading or is_undeclared_entry:
        current_name = variable_to_entry_name(name) if is_project_variable else name
        yield from _list_legacy_candidates(session, services, current_name, is_declared=is_declared)


def _list_legacy_candidates(
    session: Session, services: Iterable[str], name: str, *, is_declared: bool
) -> Iterator[Ref]:
    """Yield the entries in which another version of `migrate` may have stored the same variable."""
    for service in services:
        alternate = get_alternate_ref(Ref(service, name))
        if alternate is None:
            continue
        # If both are declared, DB_PASSWORD and DATABASE_PASSWORD are separate variables.
        if is_declared and list_declarations(session, alternate):
            continue
        yield alternate


def list_shared_candidates(session: Session, name: str) -> list[Ref]:
    """Return the entries of the shared service that a name falls back to in a project."""
    if not _uses_project(session, name) or session.shared_service is None:
        return []
    entry_names = [name]
    if find_named_declaration(session, name) is None:
        entry_names.append(_find_migrated_name(name))
    return [Ref.of(session.shared_service, entry_name) for entry_name in dict.fromkeys(entry_names)]


def find_named_declaration(session: Session, name: str) -> Declaration | None:
    """Return the declaration that a typed name means, in any spelling. An exact name has none."""
    if not _uses_project(session, name):
        return None
    manifest = current.manifest(session)
    if manifest is None:
        return None
    return find_declaration(manifest, name)


def match_name(session: Session, pattern: str, ref: Ref) -> bool:
    """Return whether a name or a pattern with wildcards matches an entry, by its stored name or by its variable."""
    names = [ref.name, variable_to_entry_name(ref.name), variable_for_name(ref.service, ref.name)]
    if is_project_service(session, ref.service):
        names += [declaration.variable for declaration in list_declarations(session, ref)]
        usual_pattern = variable_to_entry_name(pattern)
        if any(fnmatchcase(variable_to_entry_name(name), usual_pattern) for name in names):
            return True
    return any(fnmatchcase(name, pattern) for name in names)


def select_writable_service(session: Session, service: str) -> str:
    """Map an inherited profile's service to the selected profile's. Any other service is returned unchanged."""
    manifest = find_manifest(session)
    if manifest is None:
        return service
    return manifest.select_service(service)


def _map_to_selected_profile(session: Session, name: str, existing: Ref) -> Ref:
    """Map an inherited profile's entry to the selected profile's, if that is also a candidate of the typed name."""
    service = select_writable_service(session, existing.service)
    if declaration := find_named_declaration(session, name):  # an app's own variable may still have the root's value
        service = current.project(session).manifest.select_service_of(declaration.variable, existing.service)
    selected = Ref(service, existing.name)
    if selected != existing and selected in list_candidates(session, name):
        return selected
    return existing


def is_typed_as_variable(name: str) -> bool:
    """Return whether a name is a valid variable that is not in the usual spelling: ``API_KEY`` or ``api_key``."""
    return name.isascii() and name.isidentifier() and name != variable_to_entry_name(name)


def _uses_project(session: Session, name: str) -> bool:
    """Return whether the current project chooses a name's service, because the user has specified none."""
    return not name.startswith("fw://") and session.in_project


def _is_in_project_service(session: Session, name: str) -> bool:
    """Return whether a name's service is one of the project's, whether the project or the user has chosen it."""
    return is_project_service(session, session.ref(name).service)


def is_fixed_name(session: Session, name: str) -> bool:
    """Return whether `store-token`, `store-db` or `generate-jwt` keeps this name in the shared service."""
    return name in NAME_OF_VARIABLE.values() and find_named_declaration(session, name) is None


def find_declaration(manifest: Manifest, name: str) -> Declaration | None:
    """Return the declaration whose variable has this name, or else whose entry has it, or else any spelling of it."""
    if name in manifest.declarations:
        return manifest.declarations[name]
    for declaration in manifest.declarations.values():
        if declaration.foreign_entry is None and declaration.entry == name:
            return declaration
    usual_name = variable_to_entry_name(name)
    for declaration in manifest.declarations.values():
        if variable_to_entry_name(declaration.variable) == usual_name:
            return declaration
    return None


def _list_declared_entries(session: Session, declaration: Declaration) -> list[Ref]:
    """Return the entries of the selected store in which `fw run` looks for a variable."""
    manifest = current.project(session).manifest
    refs = []
    for source in manifest.list_writable_sources(declaration):
        source_keys = manifest.sources[source]
        if source_keys["kind"] == "store":
            refs += manifest.list_refs(declaration, source, source_keys.get("service"))
        elif source_keys["kind"] == session.store:
            stores = current.resolver(session).list_stores(declaration)
            source_store = next(store for store in stores if store.name == source)
            refs += source_store.list_refs(declaration)
    return list(dict.fromkeys(refs))


def _list_spellings(name: str) -> list[str]:
    """Return a name, followed by its other spellings. A name that cannot be a variable has no others."""
    variable = name.replace("-", "_")
    is_valid_variable = variable.isascii() and variable.isidentifier()
    if name.startswith("-") or not is_valid_variable:
        return [name]
    spellings = (name, variable_to_entry_name(name), variable.upper(), variable.lower())
    return list(dict.fromkeys(spellings))


def _find_migrated_name(name: str) -> str:
    """Return the name under which `migrate` stores a variable outside a project: ``db-host`` for ``DATABASE_HOST``."""
    usual_name = variable_to_entry_name(name) if looks_like_variable(name) else name
    for variable, fixed_name in NAME_OF_VARIABLE.items():
        if variable_to_entry_name(variable) == usual_name:
            return fixed_name
    return usual_name


def _name_new_entry(session: Session, name: str, *, is_exact: bool) -> Ref:
    """Return the entry to create for a name. It has the name as typed, unless that stands for a project's variable.

    Args:
        is_exact: whether the user has specified the service. Then the name changes only if it is declared, and
            `fw run` would not find it as typed.
    """
    ref = session.ref(name)
    if not _is_in_project_service(session, name):
        return ref
    project = find_project(session, ref.service)
    declaration = None if project is None else find_declaration(project.manifest, ref.name)
    if project is not None and declaration is not None:
        declared_entries = []
        if _uses_project(session, name):
            declared_entries = _list_declared_entries(session, declaration)
        if not declared_entries:
            declared_entries = project.manifest.list_refs(declaration, "store", ref.service)
        if is_exact and ref in declared_entries:
            return ref

        # In a monorepo, prefer the service of the project that declares the variable.
        home_service = project.manifest.find_home_service(declaration.variable)
        if any(entry.service == home_service for entry in declared_entries):
            service = home_service
        else:
            service = declared_entries[0].service
        spellings = [entry.name for entry in declared_entries if entry.service == service]
    elif looks_like_variable(ref.name) and not is_exact:
        service = ref.service
        spellings = [variable_to_entry_name(ref.name), ref.name]
    else:
        return ref

    # The usual spelling is first. The variable's is last, and is for stores whose names become variables as they are.
    if len(spellings) > 1 and session.run(prefers_variable_names(session.operations, service)):
        return Ref(service, spellings[-1])
    return Ref(service, spellings[0])


def find_first_existing(session: Session, candidates: Iterable[Ref]) -> Ref | None:
    """Return the first candidate that exists. A store or a policy may reject any spelling but the usual one."""
    for ref in candidates:
        try:
            if session.run(session.operations.exists(ref)):
                return ref
        except (AccessDeniedError, ArgumentValueError, ConflictError) as error:
            if error.is_undecryptable or ref.name == variable_to_entry_name(ref.name):
                raise
    return None


# --- finding the project ----------------------------------------------------------------------


def find_manifest(session: Session) -> Manifest | None:
    """Return the manifest that the command uses. There is none outside a project, with `--service`, or if invalid."""
    with suppress(FactoryWagerError):
        if session.in_project:
            return current.manifest(session)
    return None


def find_project(session: Session, service: str) -> Project | None:
    """Return this directory's project, loaded for the profile and monorepo member that have a service, if any has."""
    manifest = find_manifest(session)
    if manifest is not None and service in manifest.services:
        return current.project(session)
    return current.find_service_project(session, service)


def is_project_service(session: Session, service: str) -> bool:
    """Return whether a service belongs to this directory's project, or is the one that `migrate` gave this folder."""
    return find_project(session, service) is not None or service == session.get_cached(_find_folder_service)


def list_apps_declaring(session: Session, variable: str) -> list[Project]:
    """Return the apps below this folder of a monorepo that have their own value of a variable."""
    manifest = find_manifest(session)
    if manifest is None or not manifest.members:
        return []
    directory_prefix = os.path.join(current.project(session).directory, "")
    apps = []
    for service, app in session.get_cached(_map_services_to_projects).items():
        is_below = app.directory.startswith(directory_prefix)
        if is_below and variable in app.manifest.declarations and service == app.manifest.service:
            if app.manifest.is_home_of(variable) and service != manifest.service:
                apps.append(app)
    return apps


def list_project_services(session: Session) -> set[str]:
    """Return the services that `is_project_service` accepts here, or in any folder that was imported or set up."""
    services = set(session.get_cached(_map_services_to_projects))
    for folder, service in list_folder_services():
        services.add(service)
        services.update(_map_services_to_projects(session, folder))
    return services


def _map_services_to_projects(session: Session, folder: str | None = None) -> dict[str, Project]:
    """See `map_services_to_projects`. It starts in the current directory by default."""
    if not may_have_project(folder or get_current_directory()):
        return {}
    return map_services_to_projects(folder, session.settings.profiles)


def _find_folder_service(_: Session) -> str | None:
    """Return the service that `migrate` gave the current folder. The argument is for `Session.get_cached`."""
    with suppress(FactoryWagerError):
        return find_folder_service(get_current_directory())
    return None


# --- from an entry to its variable ------------------------------------------------------------


def list_declarations(session: Session, ref: Ref) -> list[Declaration]:
    """Return the declarations whose values are looked for in an entry, from the project that has its service."""
    project = find_project(session, ref.service)
    if project is None:
        return []
    manifest = project.manifest
    declarations = []
    for declaration in manifest.list_declarations(ref.name):
        if declaration.foreign_entry is None and ref.service in manifest.services_of(declaration.variable):
            declarations.append(declaration)
    return declarations


def find_variable(session: Session, ref: Ref) -> str | None:
    """Return the variable that a project's entry holds: the one that the user typed, or else a declared one."""
    if not is_project_service(session, ref.service):
        return None
    declared_variables = [declaration.variable for declaration in list_declarations(session, ref)]
    for option in ("name", "target"):
        typed_name = getattr(session.options, option, None)
        if not isinstance(typed_name, str):
            continue
        if declared_variables:
            is_match = typed_name in declared_variables
        else:
            is_match = is_typed_as_variable(typed_name) and ref.name in _list_spellings(typed_name)
        if is_match:
            return typed_name
    return declared_variables[0] if declared_variables else None


def find_declared_variable(session: Session, ref: Ref) -> str | None:
    """Return the declared variable whose entry is exactly this one, in the service that the command writes to."""
    is_current_service = find_manifest(session) is not None and ref.service == session.service
    for declaration in list_declarations(session, ref):
        if is_current_service and declaration.entry == ref.name:
            return declaration.variable
    return None


# --- two entries for one name -----------------------------------------------------------------


def _explain_stored_name(session: Session, typed_name: str, ref: Ref, *, is_exact: bool) -> None:
    """Tell the user that a value goes to another name than the typed one. Renaming the entry could break a program."""
    declarations = list_declarations(session, ref)
    if not declarations:
        rename = get_hint_builder(session).format_exact_command(get_display_name("rename"), ref, typed_name)
        session.output.warning(
            f"{typed_name} is stored as {ref.name}, and the library, Bun and references find it only by that name; "
            f"to rename it, run `{rename}`"
        )
        return
    is_declared_name = any(typed_name in (declaration.variable, declaration.entry) for declaration in declarations)
    if is_exact or not is_declared_name:
        session.output.note(f"The library, Bun and references find {typed_name} by its stored name, {ref.name}.")


def _warn_of_duplicate_spelling(session: Session, ref: Ref) -> None:
    """Warn if an entry that is about to be written also exists under another spelling of its name."""
    other_spellings = _list_spellings(ref.name)[1:]
    if not other_spellings:
        return
    if not is_project_service(session, ref.service):
        # A name such as `token` is not worth a lookup, and a row in the audit log, on each `set`.
        is_single_word = ref.name.islower() and ref.name.isalnum()
        if is_single_word or not _is_local_store(session):
            return
    if ignores_case(session.store, ref.service):
        return

    for spelling in other_spellings:
        duplicate = Ref(ref.service, spelling)
        if _exists_quietly(session, duplicate) and not _are_declared_separately(session, ref, duplicate):
            delete = get_hint_builder(session).format_exact_command("delete", duplicate)
            session.output.warning(
                f"{ref.service} also has {duplicate.name}, a separate secret that keeps its value; "
                f"if you need only {ref.name}, run `{delete}`"
            )


def list_duplicate_spellings(session: Session) -> list[tuple[Ref, Ref, str]]:
    """Find the names that the project's services have in two spellings. Outside a project, there are none.

    Returns:
        For each name, the entry that is used, the duplicate, and the command that deletes the duplicate.
    """

    def rank_entry(ref: Ref) -> tuple[bool, bool]:
        """Sort declared entries first, and then those in the usual spelling."""
        is_undeclared = not list_declarations(session, ref)
        is_unusual = ref.name != variable_to_entry_name(ref.name)
        return is_undeclared, is_unusual

    services = list(session.get_cached(_map_services_to_projects))
    folder_service = session.get_cached(_find_folder_service)
    if folder_service and folder_service not in services:
        services.append(folder_service)

    duplicates = []
    for service in services:
        infos = session.run(session.operations.list(service))
        refs = [Ref(service, info.name) for info in infos]
        used_by_usual_name: dict[str, Ref] = {}
        for ref in sorted(refs, key=rank_entry):
            used = used_by_usual_name.setdefault(variable_to_entry_name(ref.name), ref)
            if used != ref and not _are_declared_separately(session, used, ref):
                delete = get_hint_builder(session).format_exact_command("delete", ref)
                duplicates.append((used, ref, delete))
    return duplicates


def open_for_hints(session: Session) -> Operations:
    """Return the selected store, for lookups that only improve a message. They never prompt."""
    operations = session.operations.internally("hint")
    operations.interactive = False
    return operations


def _are_declared_separately(session: Session, *refs: Ref) -> bool:
    """Return whether each entry has its own variable, as when both ``http_proxy`` and ``HTTP_PROXY`` are declared."""
    for ref in refs:
        declared_names = [declaration.entry for declaration in list_declarations(session, ref)]
        if ref.name not in declared_names:
            return False
    return True


def _is_local_store(session: Session) -> bool:
    """Return whether the store that handles this command's operations is one of `LOCAL_STORES`."""
    operations = session.operations
    store = session.run(operations.serving(operations.terms()))
    return store.name in LOCAL_STORES


def _find_shared_duplicate(session: Session, name: str, ref: Ref) -> Ref | None:
    """Return the shared entry that has the same name as a project's entry. Another project may be using it."""
    if not _uses_project(session, name) or session.shared_service is None:
        return None
    shared = Ref(session.shared_service, ref.name)
    if shared != ref and _exists_quietly(session, shared):
        return shared
    return None


def _exists_quietly(session: Session, ref: Ref) -> bool:
    """Return whether an entry exists, without a prompt. After an error, the answer is no."""
    with suppress(FactoryWagerError):
        return session.run(open_for_hints(session).exists(ref))
    return False
