"""Allows this directory's project to start the commands that its files name, and to load values into your shell.

Read the files first.  The permission is for their present content: any change, such as a pull, revokes it.  So does
`fw deny`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import ProjectOptions, RehearsedOptions
from ...cli.results import Result
from ...cli.session import Session
from .. import current

if TYPE_CHECKING:
    from ..project import Project
    from .documents import Allowed


class Options(RehearsedOptions, ProjectOptions):
    pass


def run(session: Session, options: Options) -> Result[Allowed]:
    from ..trust import Trust

    trust, project = Trust(), current.project(session)
    was = trust.is_allowed(project)
    if not options.dry_run:
        trust.allow(project)
    return outcome(session, options, allowed=True, changed=not was, more=_in_shells(project))


def _in_shells(project: Project) -> str:
    """The variables that a shell loads from now on, in words."""
    from ..delivery import visible

    names = visible(project.manifest, "shell")
    if names:
        return f"a shell with the hook (`fw hook`) loads {', '.join(names)} here"
    how = 'write `deliver = "shell"` into the variable\'s declaration, then run `fw allow` again'
    return f"no variable is loaded into a shell; if one should be, {how}"


def outcome(
    session: Session, options: Options, *, allowed: bool, changed: bool, more: str | None = None
) -> Result[Allowed]:
    """The report of `allow` and `deny`.

    Args:
        more: a further note for the user.
    """
    project = current.project(session)
    past, present = ("allowed", "allow it") if allowed else ("not allowed", "deny it")
    said = options.done(past, present) if changed or options.dry_run else f"already {past}"
    return Result(
        lambda: {
            "root": project.root,
            "profiles": list(project.manifest.profiles),
            "allowed": allowed,
            "changed": changed and not options.dry_run,
            "dry_run": options.dry_run,
        },
        note=[f"{project.root}: {said}", *([more] if more else [])],
    )
