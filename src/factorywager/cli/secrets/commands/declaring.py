"""`PendingDeclaration`: adds a project's new secret to the manifest, so that `fw run` passes it to programs."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from ....errors import FactoryWagerError
from ....model.ref import looks_like_variable, variable_to_entry_name
from ....model.standard_names import variable_for_name
from ....project.manifest_file import find_nearest_manifest
from ....project.permission_keeping import keep_permission
from ...output import format_sentence
from ...project import current
from ..naming import find_named_declaration, is_typed_as_variable

if TYPE_CHECKING:
    from ....model import Ref
    from ...session import Session


class PendingDeclaration(NamedTuple):
    """The declaration of a variable whose value is about to be stored.

    Attributes:
        variable: the environment variable's name.
        root: the project's root directory; ``None`` if the variable is not to be declared.
        entry: the entry's name, if it cannot be derived from the variable's.
        profiles: the selected profiles.
    """

    variable: str
    root: str | None
    entry: str | None
    profiles: Sequence[str] = ()

    @classmethod
    def plan(cls, session: Session, name: str, ref: Ref) -> PendingDeclaration | None:
        """Return the declaration that a new secret needs, or ``None`` if it needs none.

        At a terminal the user is asked. In a script, only a name that is written like a variable is declared.
        """
        manifest = current.manifest(session)
        if name.startswith("fw://") or manifest is None or find_named_declaration(session, name) is not None:
            return None
        variable = name if is_typed_as_variable(name) else variable_for_name(ref.service, ref.name)
        should_declare = is_typed_as_variable(name)
        if not (should_declare or looks_like_variable(variable)) or ref.service not in manifest.services:
            return None
        if session.can_prompt_at_terminal and not session.dry_run:
            question = f"Add {variable} to the manifest for `fw run`? [Y/n]"
            should_declare = session.prompts.line(question, "").strip().lower() in ("", "y", "yes")
            if not should_declare:
                return None
        root = current.project(session).root if should_declare else None
        return cls(
            variable,
            root,
            None if ref.name in (variable, variable_to_entry_name(variable)) else ref.name,
            session.settings.profiles,
        )

    def apply(self, *, dry_run: bool) -> str:
        """Declare the variable; returns a note.  The value is stored, so a file that cannot be changed is no error."""
        by_hand = f"run `fw project add {self.variable}` so that `fw run` passes it to your app"
        if self.root is None:
            return format_sentence(by_hand)
        keys = {} if self.entry is None else {"name": self.entry}
        try:
            file = find_nearest_manifest(
                os.path.realpath(os.curdir), self.root
            )  # now: the value's prompt may have waited for long
            with keep_permission(self.variable, self.profiles):
                file.plan_declarations({self.variable: keys}).write(dry_run=dry_run)
        except FactoryWagerError as error:
            return f"Could not add {self.variable} to the manifest: {error}; {error.hint or by_hand}."
        return f"{'Would declare' if dry_run else 'Declared'} {self.variable} in {file.display_path}."


def advise_sharing(session: Session, pending: PendingDeclaration) -> list[str]:
    """In a team project, the note that a new variable has a value only on this machine."""
    if pending.root is None or session.dry_run or session.store == "team" or current.team_manifest(session) is None:
        return []
    return [
        f"Only you have this value, so `fw run` will fail for your teammates. To share it, run `fw team push "
        f"{pending.variable}{session.profile_option}{session.store_option}` and commit both files."
    ]
