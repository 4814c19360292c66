"""Rewords the library's errors about one secret for the command line: the user's name for it, and a useful hint."""

from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.cli.entries.hints import rewrite_library_commands
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import find_manifest, find_variable
from factorywager.detection.tokens import identify_token
from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.model.ref import format_list_hint
from factorywager.model.shell import quote_argument

from .not_found_hints import advise_not_found

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref


def reword_error(session: Session, error: FactoryWagerError, ref: Ref) -> None:
    """Change the error's text and hint.  This never prompts or raises, so the exit status stays the same."""
    with suppress(FactoryWagerError):
        if isinstance(error, NotFoundError) and error.consequence is not None:
            _reword_not_found(session, error, ref)
            return
        if hasattr(session.options, "name"):  # other commands may not have loaded the manifest
            _replace_message(error, f"{label_secret(session, ref)}: {error.message}")
        if error.hint is not None:
            error.hint = rewrite_library_commands(session, error.hint, error.store)


def _reword_not_found(session: Session, error: NotFoundError, ref: Ref) -> None:
    name = find_variable(session, ref) or ref.name
    manifest = find_manifest(session)
    place = f"service {ref.service}"
    if manifest is not None and ref.service in manifest.services:
        error.variable = name
        place = f"project {manifest.project}"
        if profiles := session.settings.profiles:
            place += f" with profile {','.join(profiles)}"

    with suppress(FactoryWagerError):  # an invalid manifest, which the command did not need
        if ref.service in session.services and error.store in (session.store, "team"):
            error.hint = advise_not_found(session, ref) or _adapt_list_hint(session, error.hint, ref)
    if error.variable is not None and session.settings.named_store is None:
        error.store = None

    subject = (
        f"named {name}" if identify_token(ref.name) is None else "with that name (which looks like a secret value)"
    )
    _replace_message(error, f"no secret {subject} in {place}{error.consequence}")


def _adapt_list_hint(session: Session, hint: str | None, ref: Ref) -> str | None:
    """Give the library's hint the options that the user typed. A command's own hint stays."""
    if hint != format_list_hint(session.store, ref):
        return hint
    service = session.options.service
    options = session.profile_option if service is None else f" --service {quote_argument(service)}"
    return f"run `fw list{options}{session.store_option}` to see the stored secrets"


def _replace_message(error: FactoryWagerError, message: str) -> None:
    """Set a message that identifies the secret itself, so that it needs no prefix."""
    error.message, error.service, error.name = message, None, None
