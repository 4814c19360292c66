"""Opens an entry's value in your editor (`$VISUAL`, else `$EDITOR`), and stores it when the editor ends.

The text is in a folder in memory that only you can read.  Where there is none, as on Windows, `edit` asks before it
uses a private temporary file, which may reach the disk.  vim, nano, emacs and VS Code are started so that they keep no
copy elsewhere.  A text that was not changed is not stored again.  An emptied one deletes the entry if you agree.  A new
NAME makes a new entry.
"""

from __future__ import annotations

import os
from contextlib import closing
from typing import TYPE_CHECKING

from ...cli.disk_consent import confirm_disk
from ...cli.options import ConfirmedOptions, InternalOptions, argument, flag, name_to_store
from ...cli.output import shown
from ...cli.results import Result
from ...cli.session import Session
from ...errors import CanceledError, ConflictError, FactoryWagerError, InteractionNotAllowedError, PlatformError
from ...model import Ref, Secret
from ...model.storable import require_storable
from ...project.current import team_manifest
from ...project.demands import warn_of_rules
from ...project.naming import to_store
from ...stores.store import Options as StoreOptions
from ..editor import Editor
from ..moving import EntryLocation, info_of

if TYPE_CHECKING:
    from .documents import Edited, Outcome


class Options(ConfirmedOptions, InternalOptions):
    name: str = argument("NAME", "the entry", read=name_to_store)
    allow_disk: bool = flag(
        "--allow-disk", help="without a folder in memory, as on Windows: use a private temporary file on disk"
    )


def run(session: Session, options: Options) -> Result[Edited]:
    if session.settings.interactive is False:
        raise InteractionNotAllowedError("an editor is needed, but nothing may be asked")
    if session.in_project and team_manifest(session) is not None:
        from ...project.team_changes import choose_session

        session = choose_session(session, options.name)
    ref = to_store(session, options.name)

    def confirm(reason: PlatformError) -> None:
        reason.hint = "`fw set NAME` takes a new value at a prompt, also several pasted lines"
        confirm_disk(session, shown(options.name), reason, is_allowed=options.allow_disk)

    with closing(Editor(ref.name, os.environ, confirm)) as editor:  # it forks, so before a value is here
        before = session.run(session.operations.get(ref))
        if before is None and session.shared and session.run(session.operations.exists(Ref(session.shared, ref.name))):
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
                if not session.at_terminal:
                    raise
                session.output.error(error)
                if not session.prompts.confirm("Edit the text again?"):
                    raise CanceledError("nothing was changed") from None
    past = {"stored": options.done("stored", "store"), "deleted": options.done("deleted", "delete")}
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "outcome": "unchanged" if options.dry_run else outcome,
            "dry_run": options.dry_run,
        },
        note=f"{past[outcome]} {ref} in the {session.store} store" if outcome in past else f"{ref} is as it was",
    )


def _store(session: Session, options: Options, ref: Ref, before: Secret | None, text: bytes) -> Outcome:
    """Store what has changed; the expiry date stays.

    Raises:
        ArgumentValueError: it is no value.
        ConflictError: another program has changed the entry meanwhile, and there is no terminal to ask at.
        CanceledError: the answer was no.
    """
    after, operations = Secret(text), session.operations
    if after == (before or Secret("")):
        return "unchanged"
    if not text and (session.at_terminal or options.yes):
        session.confirm(ref, f"The text is empty. Delete {shown(str(ref))} from the {session.store} store?")
        session.run(operations.delete(ref))
        return "deleted"
    after = require_storable(after)
    warn_of_rules(session, ref, after)
    if session.run(operations.get(ref)) != before:
        if not (session.at_terminal or options.yes):
            raise operations.error(ConflictError, "another program has changed it meanwhile: nothing was changed", ref)
        session.confirm(ref, f"Another program has changed {shown(str(ref))} meanwhile. Replace its value?")
    info = session.run(info_of(EntryLocation(operations, ref)))
    session.run(operations.set(ref, after, StoreOptions(expires=info and info.expires)))
    return "stored"
