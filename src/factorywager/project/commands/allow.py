"""Trust this project's manifest.

A trusted project can run the commands in its manifest, load variables into your shell, read files and secrets outside
the project, and use your credentials with the servers that it lists. Review the manifest first.

Trust applies to the current contents of the manifest files. Run `fw allow` again after they change, for example
after a `git pull`. Use `fw deny` to withdraw it.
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
        return f"The shell hook (`fw hook`) will load {', '.join(names)} in this directory."
    how = 'add `deliver = "shell"` to its declaration and run `fw allow` again'
    return f"To load a variable into your shell, {how}."


def outcome(
    session: Session, options: Options, *, allowed: bool, changed: bool, more: str | None = None
) -> Result[Allowed]:
    """The report of `allow` and `deny`.

    Args:
        more: a further note for the user.
    """
    project = current.project(session)
    if options.dry_run:
        said = f"Would {'allow' if allowed else 'deny'} the project in {project.root}."
    elif changed:
        said = f"{'Allowed' if allowed else 'Denied'} the project in {project.root}."
    else:
        said = f"The project in {project.root} is already {'allowed' if allowed else 'denied'}."
    return Result(
        lambda: {
            "root": project.root,
            "profiles": list(project.manifest.profiles),
            "allowed": allowed,
            "changed": changed and not options.dry_run,
            "dry_run": options.dry_run,
        },
        note=[said, *([more] if more else [])],
    )
