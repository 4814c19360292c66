"""Rewords the library's errors about one secret for the command line: the user's name for it, and a useful hint."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ...detection.tokens import identify_token
from ...errors import FactoryWagerError, NotFoundError
from ...middleware import NOT_FOUND
from ...model import Ref
from ...model.plurals import format_count
from ...model.ref import describe_store, format_list_hint, variable_to_entry_name
from ...model.reference import format_reference
from ...model.shell import quote_argument
from ...model.suggestions import suggest_name
from ..registry import get_display_name
from .hints import format_entry_command, rewrite_library_commands
from .labels import label_secret
from .naming import (
    find_manifest,
    find_variable,
    select_writable_service,
)
from .not_found_hints import improve_not_found_hint, list_refs_for_hints
from .remaining_values import find_used_place

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..session import Session

_VERSION_CLAUSE_PREFIX: Final = ", or it "  # continues NOT_FOUND if a version was requested
_SIMILARITY_CUTOFF: Final = 0.75  # names often share a suffix such as _TOKEN, which is not enough for a suggestion


def reword_error(session: Session, error: FactoryWagerError, ref: Ref) -> None:
    """Change the error's text and hint.  This never prompts or raises, so the exit status stays the same."""
    with suppress(FactoryWagerError):
        if isinstance(error, NotFoundError) and error.message.startswith(NOT_FOUND):
            _reword_not_found(session, error, ref)
            return
        if isinstance(error, NotFoundError):
            improve_not_found_hint(session, error)
        if hasattr(session.options, "name"):  # other commands may not have loaded the manifest
            _replace_message(error, f"{label_secret(session, ref)}: {error.message}")
        if error.hint is not None:
            error.hint = rewrite_library_commands(session, error.hint, error.store)


def _reword_not_found(session: Session, error: NotFoundError, ref: Ref) -> None:
    rest = error.message.removeprefix(NOT_FOUND)
    stored = list_refs_for_hints(session) if error.store == session.store else None
    if stored is not None and ref in stored and rest.startswith(_VERSION_CLAUSE_PREFIX):
        error.hint = f"run `{format_entry_command(session, 'secret history', ref)}` to see its versions"
        _replace_message(error, f"{label_secret(session, ref)} {rest.removeprefix(_VERSION_CLAUSE_PREFIX)}")
        return
    if stored is not None and rest.startswith(_VERSION_CLAUSE_PREFIX):
        rest = ""  # the secret itself is missing
    name = find_variable(session, ref) or ref.name
    manifest = find_manifest(session)
    is_own = manifest is not None and ref.service in manifest.services
    place = f"project {manifest.project}" if manifest is not None and is_own else f"service {ref.service}"
    if is_own and (profiles := session.settings.profiles):
        place += f" with profile {','.join(profiles)}"
    with suppress(FactoryWagerError):  # an invalid manifest, which the command did not need
        _improve_hint(session, error, ref, stored)
    subject = (
        f"named {name}" if identify_token(ref.name) is None else "with that name (which looks like a secret value)"
    )
    _replace_message(error, f"no secret {subject} in {place}{rest}")


def _improve_hint(session: Session, error: NotFoundError, ref: Ref, stored: Sequence[Ref] | None) -> None:
    if session.command == "restore" and identify_token(ref.name) is None and _may_be_backup(ref.name):
        error.hint = f"to restore a backup file, run `fw store restore {quote_argument(ref.name)}`"
        return
    if session.command == "rotate" and (advice := _advise_rotating_inherited(session, ref)) is not None:
        error.hint = advice
        return
    if ref.service not in session.services or error.store != session.store:
        return
    own_refs = None if stored is None else [each for each in stored if each.service in session.services]
    if error.hint == format_list_hint(session.store, ref):  # and not a command's own hint
        error.hint = _advise_listing(session, own_refs)
    is_elsewhere = any(each.name in (ref.name, variable_to_entry_name(ref.name)) for each in stored or ())
    if (inherited := _find_inherited(session, ref, own_refs or ())) is not None:
        error.hint = (
            f"its value is inherited from another profile; to use that one, specify {format_reference(inherited, None)}"
        )
    elif (advice := _advise_source(session, ref)) is not None:
        error.hint = advice
    elif not is_elsewhere and (variable := _suggest_variable(session, ref, own_refs or ())) is not None:
        error.hint = f"did you mean {variable}?"
    else:
        improve_not_found_hint(session, error)


def _advise_rotating_inherited(session: Session, ref: Ref) -> str | None:
    """The hint for a variable that the profile inherits, from the user's store or from the team file."""
    place = find_used_place(session, ref.name)
    if place is None or place.ref is None or select_writable_service(session, place.ref.service) == place.ref.service:
        return None
    driver = getattr(session.options, "driver", None)
    command = format_entry_command(session, "rotate", place.ref, *(("--driver", driver) if driver else ()))
    return f"its value is inherited from another profile; to rotate it for all that use it, run `{command}`"


def _advise_source(session: Session, ref: Ref) -> str | None:
    """The hint for a variable that `run` takes from another source."""
    place = find_used_place(session, ref.name)
    if place is None or place.kind == "env" or (place.operations and place.operations.name == session.store):
        return None
    if place.operations is None or place.ref is None:
        return f"`fw run` takes its value from {place.description}"
    store = place.operations.name
    if store == "team" and session.command in ("history", "diff", "restore"):
        from ...project.team.file import TeamFileIndex

        file = TeamFileIndex("").name_file(place.ref.service)
        return f"its value is in the team file, whose versions are in git; run `git log -- {file}`"
    if session.command in ("delete", "purge", "history"):
        command = format_entry_command(session, get_display_name(session.command), place.ref, store=store)
        return f"its value is in {describe_store(store)}; run `{command}`"
    return f"its value is in {describe_store(store)}; add `--store {store}`"


def _find_inherited(session: Session, ref: Ref, own_refs: Sequence[Ref]) -> Ref | None:
    """The secret that the selected profile inherits in place of a missing one."""
    candidates = (Ref(service, ref.name) for service in session.services if service != ref.service)
    return next(
        (
            each
            for each in candidates
            if each in own_refs and select_writable_service(session, each.service) == ref.service
        ),
        None,
    )


def _may_be_backup(name: str) -> bool:
    return name.endswith(".age") or os.path.isfile(name)


def _advise_listing(session: Session, own_refs: Sequence[Ref] | None) -> str:
    service = session.options.service
    options = session.profile_option if service is None else f" --service {quote_argument(service)}"
    options += session.store_option
    if own_refs is None:
        return f"run `fw list{options}` to see the stored secrets"
    count = len({each.name for each in own_refs})
    if not count:
        return f"it has no secrets yet; run `fw set NAME{options}` to store one"
    return f"run `fw list{options}` to see its {format_count(count, 'secret')}"


def _suggest_variable(session: Session, ref: Ref, own_refs: Sequence[Ref]) -> str | None:
    """The project's variable that the name is a misspelling of."""
    manifest = find_manifest(session)
    if manifest is None or any(ref.name in (each.variable, each.entry) for each in manifest.declarations.values()):
        return None
    names = [*manifest.declarations, *(each.name for each in own_refs)]
    by_entry_name = {variable_to_entry_name(name): name for name in reversed(names)}
    closest = suggest_name(variable_to_entry_name(ref.name), by_entry_name, cutoff=_SIMILARITY_CUTOFF)
    return None if closest is None else by_entry_name[closest]


def _replace_message(error: FactoryWagerError, message: str) -> None:
    """Set a message that identifies the secret itself, so that it needs no prefix."""
    error.message, error.service, error.name = message, None, None
