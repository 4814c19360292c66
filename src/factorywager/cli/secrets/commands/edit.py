"""Edit a secret in your editor (`$VISUAL` or `$EDITOR`).

The value is saved when the editor exits, if you changed it. If NAME does not exist, it is created as with `fw set`. If
you leave the file empty, you are asked whether to delete the secret.

The temporary file is in an in-memory directory that only you can read. If none is available, as on Windows, you are
asked before a private file on disk is used. vim, nano, emacs and VS Code are started with options that stop them from
keeping their own copies.
"""

from __future__ import annotations

import os
from contextlib import closing
from typing import TYPE_CHECKING

from ....errors import CanceledError, ConflictError, FactoryWagerError, InteractionNotAllowedError, PlatformError
from ....model import Ref, Secret
from ....model.ref import describe_store, escape_text
from ....model.storable import require_storable
from ....stores.store import Options as StoreOptions
from ...disk_consent import confirm_disk
from ...options import ConfirmedOptions, InternalOptions, argument, flag, parse_new_name
from ...project.current import team_manifest
from ...results import Result
from ...session import Session
from ..app_variables import confirm_root_value
from ..declaration_rules import warn_of_invalid_value
from ..editor import Editor
from ..labels import label_secret
from ..moving import EntryLocation, find_entry_info
from ..naming import is_fixed_name, resolve_for_changing, resolve_for_storing
from ..remaining_values import warn_of_other_entry
from .declaring import PendingDeclaration

if TYPE_CHECKING:
    from .documents import Edited, Outcome


class Options(ConfirmedOptions, InternalOptions):
    name: str = argument("NAME", "name of the secret", read=parse_new_name)
    allow_disk: bool = flag(
        "--allow-disk",
        help="use a private temporary file on disk if no in-memory directory is available, as on Windows",
    )


def run(session: Session, options: Options) -> Result[Edited]:
    if session.settings.interactive is False:
        raise InteractionNotAllowedError("cannot open an editor, because interactive input is disabled")
    if session.in_project and team_manifest(session) is not None:
        from ..team_changes import choose_session

        session = choose_session(session, options.name)
    ref = (resolve_for_changing if is_fixed_name(session, options.name) else resolve_for_storing)(session, options.name)
    confirm_root_value(session, options.name, ref)
    session.allow_protected([ref])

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
        while True:
            text = editor.edit(text)
            try:
                outcome = _store(session, options, ref, before, text)
                break
            except CanceledError:
                raise
            except FactoryWagerError as error:  # the text would be lost
                if not session.can_prompt_at_terminal:
                    raise
                session.output.error(error)
                if not session.prompts.confirm("Edit again?"):
                    raise CanceledError("nothing was changed") from None
    if outcome == "deleted":
        warn_of_other_entry(session, options.name, ref)
    elif outcome == "unchanged" and editor.exited_immediately:
        session.output.warning(
            f"{os.path.basename(editor.program)} exited immediately, so anything that you type in it now is not saved; "
            f"add its option for waiting, such as --wait, to VISUAL or EDITOR"
        )
    past = {"stored": options.past_or_would("stored", "store"), "deleted": options.past_or_would("deleted", "delete")}
    pending = PendingDeclaration.plan(session, options.name, ref) if outcome == "stored" and before is None else None
    result: Result[Edited] = Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "outcome": "unchanged" if options.dry_run else outcome,
            "dry_run": options.dry_run,
        },
        note=f"{past[outcome].capitalize()} {label_secret(session, ref)} in {describe_store(session.store)}."
        if outcome in past
        else f"{label_secret(session, ref)} is unchanged.",
    )
    if pending is not None:
        result.notes = (*result.notes, *pending.apply(session))
    return result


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
            f"{describe_store(session.store)}?",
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
    session.run(operations.set(ref, after, StoreOptions(expires=info and info.expires)))
    return "stored"
