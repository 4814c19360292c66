"""Edit a secret in your editor (`$VISUAL` or `$EDITOR`).

The value is saved when the editor exits, if you changed it. If NAME does not exist, it is created as with `fw set`. If
you leave the file empty, you are asked whether to delete the secret. With a team file, you are asked whether the new
value is for the team too, as with `fw set`.

The temporary file is in an in-memory directory that only you can read. If none is available, as on Windows, you are
asked before a private file on disk is used. vim, nano, emacs and VS Code are started with options that stop them from
keeping their own copies.
"""

import os
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.cli.changes.app_variables import confirm_root_value
from factorywager.cli.changes.remaining_values import warn_of_other_entry
from factorywager.cli.disk_consent import confirm_disk
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import is_fixed_name, resolve_for_changing, resolve_for_storing
from factorywager.cli.intent import Intent
from factorywager.cli.options import ConfirmedOptions, InternalOptions, argument, flag, parse_new_name
from factorywager.cli.project.current import team_manifest
from factorywager.cli.results import Result
from factorywager.cli.secrets.declaration_rules import warn_of_invalid_value
from factorywager.cli.secrets.deleting import describe_reach
from factorywager.cli.secrets.editor import Editor
from factorywager.cli.secrets.moving import EntryLocation, find_entry_info
from factorywager.cli.secrets.replacing import confirm_unsaved_version
from factorywager.cli.session import Session
from factorywager.errors import (
    CanceledError,
    ConflictError,
    FactoryWagerError,
    InteractionNotAllowedError,
    PlatformError,
)
from factorywager.model import Ref, Secret
from factorywager.model.ref import describe_store, escape_text
from factorywager.model.storable import require_storable
from factorywager.stores.store import Options as StoreOptions
lazy from factorywager.cli.changes.team_changes import choose_session
lazy from factorywager.cli.secrets.team_offer import open_team_offer

from .declaring import PendingDeclaration
from .storing import finish_storing

if TYPE_CHECKING:
    from factorywager.cli.secrets.team_offer import TeamOffer

    from .documents import Edited, Outcome


class Options(ConfirmedOptions, InternalOptions):
    name: str = argument("NAME", "name of the secret", read=parse_new_name)
    allow_disk: bool = flag(
        "--allow-disk",
        help="use a private temporary file on disk if no in-memory directory is available, as on Windows",
    )

    def get_intent(self) -> Intent:
        return Intent(names_secrets=True, chooses_value=True, overrides_team=True, names_files=True)


def run(session: Session, options: Options) -> Result[Edited]:
    if session.settings.interactive is False:
        raise InteractionNotAllowedError("cannot open an editor, because interactive input is disabled")
    own_session = session
    has_team = team_manifest(session) is not None
    if has_team and session.in_project:
        session = choose_session(session, options.name)
    ref = (resolve_for_changing if is_fixed_name(session, options.name) else resolve_for_storing)(session, options.name)
    confirm_root_value(session, options.name, ref)
    session.allow_protected([ref])
    offer = None
    if has_team:
        offer = open_team_offer(own_session, ref, "text", in_team=session is not own_session)

    def confirm(reason: PlatformError) -> None:
        reason.hint = "run `fw set NAME` to enter a new value at a prompt; you can paste several lines"
        confirm_disk(session, escape_text(options.name), reason, is_allowed=options.allow_disk)

    with closing(Editor(ref.name, os.environ, confirm)) as editor:  # it forks, so before a value is here
        before = session.run(session.operations.get(ref))
        if (
            before is None
            and session.shared_service
            and session.run(session.operations.exists(Ref(session.shared_service, ref.name)))
        ):
            raise session.operations.missing(ref)  # the hint names the shared one, which a project does not change
        text = b"" if before is None else bytes(before.bytes)
        edit = _Edit(session, options, ref, before, offer)
        outcome = edit.run_editor(editor, text)
    if outcome == "deleted":
        warn_of_other_entry(session, options.name, ref)
    elif outcome == "unchanged" and editor.exited_immediately:
        session.output.warning(
            f"{os.path.basename(editor.program)} exited immediately, so anything that you type in it now is not saved; "
            f"add its option for waiting, such as --wait, to VISUAL or EDITOR"
        )
    return edit.finish(outcome)


class _Edit:
    """The edit of one entry, from the editor's start to the result."""

    def __init__(
        self, session: Session, options: Options, ref: Ref, before: Secret | None, offer: TeamOffer | None
    ) -> None:
        self._session = session
        self._options = options
        self._ref = ref
        self._before = before
        self._offer = offer
        self._may_declare = before is None
        self._pending: PendingDeclaration | None = None

    def run_editor(self, editor: Editor, text: bytes) -> Outcome:
        """Edit the text and store it. If that fails at a terminal, the user can edit it again."""
        while True:
            text = editor.edit(text)
            try:
                if text and Secret(text) != self._before:
                    self._ask_questions(text)
                    if self._offer is not None and self._offer.is_team_only:
                        warn_of_invalid_value(self._session, self._ref, Secret(text))
                        return "stored"
                return _store(self._session, self._options, self._ref, self._before, text)
            except CanceledError:
                raise
            except FactoryWagerError as error:  # the text would be lost
                if not self._session.can_prompt_at_terminal:
                    raise
                self._session.output.error(error)
                if not self._session.prompts.confirm("Edit again?"):
                    raise CanceledError("nothing was changed") from None

    def finish(self, outcome: Outcome) -> Result[Edited]:
        """Declare and share a stored value, as the user has answered."""
        session = self._session
        options = self._options
        ref = self._ref
        result: Result[Edited] = Result(
            lambda: {
                "service": ref.service,
                "name": ref.name,
                "store": session.store,
                "outcome": "unchanged" if options.dry_run else outcome,
                "dry_run": options.dry_run,
            },
        )

        label = label_secret(session, ref)
        if outcome == "stored":
            finish_storing(session, options, ref, result, self._offer, self._pending)
        elif outcome == "unchanged":
            result.notes = (f"{label} is unchanged.",)
        else:
            verb = options.past_or_would("deleted", "delete").capitalize()
            result.notes = (f"{verb} {label} from {describe_store(session.store)}.",)
        return result

    def _ask_questions(self, text: bytes) -> None:
        value = require_storable(Secret(text))
        offer = self._offer
        if self._may_declare:
            pending = PendingDeclaration.plan(self._session, self._options.name, self._ref)
            self._pending = pending and pending.confirm(self._session, offer)
            self._may_declare = False
        if offer is not None and offer.ask(value) and offer.answer == "mine" and self._session is not offer.session:
            self._session = offer.session  # the text came from the team file, but goes to the user's store
            self._ref = offer.ref
            self._before = None


def _store(session: Session, options: Options, ref: Ref, before: Secret | None, text: bytes) -> Outcome:
    """Store what has changed; the expiry date stays.

    Raises:
        ArgumentValueError: the text is not a valid value.
        ConflictError: another program has changed the entry meanwhile, and there is no terminal to ask at.
        CanceledError: the answer was no.
    """
    after, operations = Secret(text), session.operations
    if after == (before or Secret("")):
        return "unchanged"

    if not text and (session.can_prompt_at_terminal or options.yes):
        session.confirm(
            ref,
            f"The file is empty. Delete {escape_text(label_secret(session, ref))} from "
            f"{describe_reach(session, ref.service)}?",
        )
        session.run(operations.delete(ref))
        return "deleted"

    after = require_storable(after)
    warn_of_invalid_value(session, ref, after)

    current_value = session.run(operations.get(ref))
    if current_value is None and session.unlocker.keys:  # it was protected, and has been deleted
        operations = operations.protecting()
    if current_value != before:
        if not (session.can_prompt_at_terminal or options.yes):
            raise operations.error(
                ConflictError, "another process changed the secret while you were editing; your edit was not saved", ref
            )
        session.confirm(
            ref,
            f"Another process changed {escape_text(label_secret(session, ref))} while you were editing. "
            "Overwrite its value?",
        )

    info = session.run(find_entry_info(EntryLocation(operations, ref)))
    with confirm_unsaved_version(session, ref):
        session.run(operations.set(ref, after, StoreOptions(expires=info and info.expires)))
    return "stored"
