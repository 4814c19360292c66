"""Trust this project's manifest.

A trusted project can run the commands in its manifest, load variables into your shell, read files and secrets outside
the project, and use your credentials with the servers that it lists. Review the manifest first.

Trust applies to the selected profile and the current contents of the manifest files. Run `fw allow` again after they
change, for example after a `git pull`. Use `fw project deny` to withdraw it.

With `--shell`, the shell hook (`fw hook`) loads the project's variables when you enter its directory, so every program
that you start there gets the secrets. This choice is yours alone, and is not written to the manifest. In a monorepo, it
also trusts the manifests of the apps.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....model.paths import format_path
from ...options import DryRunOptions, ProjectOptions, flag
from ...results import Result
from ...session import Session
from .. import current

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....project.project import Project
    from .documents import TrustResult


class Options(DryRunOptions, ProjectOptions):
    shell: bool = flag(
        "--shell", help="let the shell hook load the variables that `fw run` passes, until `fw project deny`"
    )


def run(session: Session, options: Options) -> Result[TrustResult]:
    from ....project.trust import Trust

    trust, project = Trust(), current.project(session)
    had_shell = trust.is_shell_allowed(project)
    shell = options.shell or had_shell
    members = _list_members(session) if shell else []
    changed = shell != had_shell or not all(map(trust.is_allowed, [*members, project]))
    for each in () if options.dry_run else [*members, project]:
        trust.allow(each, shell=shell)
    extra_note = _describe_loading(project, members, shell=shell)
    return build_trust_result(session, options, allowed=True, changed=changed, extra_note=extra_note)


def _list_members(session: Session) -> list[Project]:
    """The apps of a monorepo, whose variables `run` passes too."""
    members = []
    for member in current.resolver(session).open_members():
        members.append(member.project)
        member.close()
    return members


def _describe_loading(project: Project, members: Sequence[Project], *, shell: bool) -> str:
    """What a shell loads from now on."""
    from ....project.delivery import list_deliverable

    if shell:
        apps = ", ".join(format_path(each.directory) for each in members)
        also = f" The manifests in {apps} are allowed too." if apps else ""
        files = [name for name in list_deliverable(project.manifest, "run") if project.manifest.declarations[name].file]
        exception = f" except {', '.join(files)} (passed as files)" if files else ""
        return (
            f"The shell hook (`fw hook`) will load the project's variables{exception}, "
            f"until you run `fw project deny`.{also}"
        )
    if names := list_deliverable(project.manifest, "shell"):
        return f"The shell hook (`fw hook`) will load {', '.join(names)} in this directory."
    return "To load its variables with the shell hook (`fw hook`), run `fw allow --shell`."


def build_trust_result(
    session: Session, options: DryRunOptions, *, allowed: bool, changed: bool, extra_note: str | None = None
) -> Result[TrustResult]:
    """The report of `allow` and `deny`.

    Args:
        extra_note: a further note for the user.
    """
    from ....project.trust import describe_scope

    project = current.project(session)
    place = describe_scope(project) if allowed else project.root  # `deny` covers all apps and profiles
    if options.dry_run:
        message = f"Would {'allow' if allowed else 'deny'} the project in {place}."
    elif changed:
        message = f"{'Allowed' if allowed else 'Denied'} the project in {place}."
    else:
        message = f"The project in {place} is already {'allowed' if allowed else 'denied'}."
    return Result(
        lambda: {
            "root": project.root,
            "profiles": list(project.manifest.profiles),
            "allowed": allowed,
            "changed": changed and not options.dry_run,
            "dry_run": options.dry_run,
        },
        note=[message, *([extra_note] if extra_note else [])],
    )
