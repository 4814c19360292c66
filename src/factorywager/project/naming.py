"""The entry that a name means in a project: the project's own, else the one that all projects share.

Reading finds both.  Changing stops at the project's own entries, so that no project changes another one's value: the
shared entry needs ``--service``.  Likewise it stops at the selected profile, and leaves inherited values alone.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ..errors import FactoryWagerError
from ..model import Ref
from ..model.ref import entry_name
from ..model.ref import is_variable as is_variable  # noqa: PLC0414
from . import current
from .other_names import ask_prefers_variables, has_other_spelling, standing

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..cli.session import Session
    from .manifest.compiled import Declaration

QUICK: Final = ("secret-service", "keychain", "credential-manager", "vault", "team", "memory")
"""The stores that are asked only for a hint; a server may take long to answer."""


def to_read(session: Session, name: str) -> Ref:
    """The entry of that name; if it is the shared one, the user gets a note."""
    session.tolerate_broken_manifest((name,))
    own = existing(session, name) or shared(session, name) if session.in_project else None
    return own or session.ref(name)


def to_change(session: Session, name: str) -> Ref:
    """The entry of that name, but in a project never the shared one, or that of an inherited profile."""
    new = session.ref_to_write(name)
    found = existing(session, name) if session.in_project else None
    return new if found is None else _select_entry(session, name, found)


def to_store(session: Session, name: str) -> Ref:
    """The entry to which a new value of that name goes."""
    ref = session.ref_to_write(name)
    if not session.in_project:
        return ref
    declaration = declared(session, name)
    if declaration is not None:
        keeper = current.resolver(session).destination(declaration)
        if keeper is not None and keeper.operations.name == session.store:
            ref = session.run(keeper.other(declaration))
    elif (there := _find_own(session, name)) is not None:
        ref = _select_entry(session, name, there)
    elif is_variable(name) and not session.run(ask_prefers_variables(session.operations, ref.service)):
        ref = Ref(ref.service, entry_name(name))
    if (other := _find_shared_twin(session, ref)) is not None:
        session.output.warning(
            f"this changes only {ref}; the shared secret {other} keeps its value (add `--service {other.service}` to "
            f"change it instead)"
        )
    return ref


def select_service(session: Session, service: str) -> str:
    """The service to change in place of one that is read: the selected profile's, if this one is inherited."""
    manifest = current.manifest(session) if session.in_project else None
    return service if manifest is None else manifest.select_service(service)


def _select_entry(session: Session, name: str, found: Ref) -> Ref:
    return found if name.startswith("fw://") else Ref(select_service(session, found.service), found.name)


def existing(session: Session, name: str) -> Ref | None:
    """The entry in the service that the user has named, or in those of the project."""
    found = _find_own(session, name)
    if found is not None and session.store in QUICK and (other := _find_shared_twin(session, found)) is not None:
        session.output.warning(
            f"using {found}; to use the shared secret {other} instead, add `--service {other.service}`"
        )
    return found


def _find_own(session: Session, name: str) -> Ref | None:
    declaration = declared(session, name)
    variables = {} if declaration is None else current.project(session).manifest.variable_names
    for ref in list_own_entries(session, name):
        if ref.name in variables.values():
            if session.run(has_other_spelling(session.operations, ref)):
                return ref
            continue
        found = session.run(standing(session.operations, ref))
        if session.run(session.operations.exists(found)):
            if found != ref:
                session.output.warning(f"{ref} not found; using {found}, which is the same variable under another name")
            return found
    return None


def shared(session: Session, name: str) -> Ref | None:
    """The entry that all projects share, in a project; a note names it."""
    if session.shared is None or name.startswith("fw://"):
        return None
    ref = session.run(standing(session.operations, Ref.of(session.shared, name)))
    if not session.run(session.operations.exists(ref)):
        return None
    session.output.note(f"Not found in {session.service}; using {ref}, which all projects share.")
    return ref


def words(session: Session, ref: Ref) -> str:
    """An entry as a command takes it here: by its name alone, if that is enough."""
    from ..model.shell import quote_argument
    from ..scan.finding import words_of

    is_plain = ref.service == session.service and session.options.service is None and not ref.name.startswith("-")
    name = quote_argument(find_declared_variable(session, ref) or ref.name) if is_plain else words_of(*ref)
    return f"{name}{session.store_option}"


def find_declared_variable(session: Session, ref: Ref) -> str | None:
    """The variable that the project declares for a secret of the service in use."""
    with suppress(FactoryWagerError):  # an invalid manifest must not hide a command's result
        declaration = declared(session, ref.name) if ref.service == session.service else None
        if declaration is not None and declaration.entry == ref.name:
            return declaration.variable
    return None


def declared(session: Session, name: str) -> Declaration | None:
    """The declaration of that variable, or of the variable that has that entry, unless the user has named a service."""
    manifest = current.manifest(session) if session.in_project else None
    if manifest is None:
        return None
    named = (each for each in manifest.declarations.values() if name == each.entry and each.kept_as is None)
    return manifest.declarations.get(name) or next(named, None)


def entry_of(session: Session, name: str) -> str:
    """The entry's name for a variable that the project declares; any other name as it is."""
    manifest = current.manifest(session) if session.in_project else None
    declaration = None if manifest is None else manifest.declarations.get(name)
    return name if declaration is None else declaration.entry


def list_own_entries(session: Session, name: str) -> Sequence[Ref]:
    """The entries that the name may mean besides the shared one, the strongest first."""
    if name.startswith("fw://"):
        return [session.ref(name)]
    declaration = declared(session, name)
    if declaration is None:
        names = dict.fromkeys((name, entry_name(name) if session.in_project and is_variable(name) else name))
        if not (session.in_project or session.has_named_service):
            names[_find_migrated_name(name)] = None
        return [Ref.of(service, each) for service in session.own for each in names]
    keeper = current.resolver(session).destination(declaration)
    if keeper is None or declaration.kept_as is not None or keeper.operations.name != session.store:
        return ()
    return keeper.refs(declaration)


def _find_migrated_name(name: str) -> str:
    """The entry in which `migrate` stores a variable outside a project: ``db-host`` for ``DATABASE_HOST``."""
    from ..model.standard_names import NAME_OF_VARIABLE

    usual = entry_name(name) if is_variable(name) else name
    return next((entry for variable, entry in NAME_OF_VARIABLE.items() if entry_name(variable) == usual), usual)


def _find_shared_twin(session: Session, ref: Ref) -> Ref | None:
    """The shared entry with the same name, which may be another project's."""
    if session.shared in (None, ref.service):
        return None
    other = Ref(session.shared or "", ref.name)
    operations = session.operations.internally("hint")
    operations.interactive = False
    with suppress(FactoryWagerError):
        if session.run(operations.exists(other)):
            return other
    return None
