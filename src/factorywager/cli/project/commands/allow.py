"""Trust this project's manifest.

A trusted project can run the commands in its manifest, load variables into your shell, read files and secrets outside
the project, and use your credentials with the servers that it lists. Review the manifest first. At a monorepo's root,
this also trusts the manifests of the apps that `members` lists.

Trust applies to the selected profile and the current contents of the manifest files. Run `fw allow` again after they
change, for example after a `git pull`. Use `fw project deny` to withdraw it.

If the manifest names a service that holds another repository's secrets, such as `local.api`, this also lets the project
read and change them, until `fw project deny`. Use `--dry-run` to see whose they are.

With `--shell`, the shell hook (`fw hook`) loads the project's variables when you enter its directory, so every program
that you start there gets the secrets. This choice is yours alone, and is not written to the manifest.
"""

from contextlib import closing, suppress
from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, ProjectOptions, flag
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import FactoryWagerError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
lazy from factorywager.project.delivery import list_deliverable
lazy from factorywager.project.hints import HintBuilder
lazy from factorywager.project.ownership.claims import describe_owner, share_service
lazy from factorywager.project.trust import Trust, describe_scope

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.project.project import Project

    from .documents import TrustResult


class Options(DryRunOptions, ProjectOptions):
    shell: bool = flag(
        "--shell", help="let the shell hook load the variables that `fw run` passes, until `fw project deny`"
    )


def run(session: Session, options: Options) -> Result[TrustResult]:
    trust, project = Trust(), current.project(session)
    had_shell = trust.is_shell_allowed(project)
    shell = options.shell or had_shell
    # The user has reviewed the root's manifest, which says nothing of an app that it does not list.
    folders = project.list_member_folders()
    listed = [folder for folder in folders if folder in project.manifest.members]
    members = _open_apps(session, listed)
    unlisted = _open_apps(session, [folder for folder in folders if folder not in listed])
    changed = shell != had_shell or not all(map(trust.is_allowed, [*members, project]))
    sharing = _share_services(session, project, listed)
    if not options.dry_run:
        for trusted in [*members, project]:
            trust.allow(trusted, shell=shell)
    skipped = [_describe_unlisted(session, app) for app in unlisted if not trust.is_allowed(app)]
    notes = [*skipped, *sharing, _describe_loading(project, shell=shell)]
    if members:
        apps = join_first([format_path(member.directory) for member in members])
        notes.insert(0, f"That includes the manifests in {apps}.")
    return build_trust_result(session, options, allowed=True, changed=changed or bool(sharing), notes=notes)


def _share_services(session: Session, project: Project, folders: Sequence[str]) -> list[str]:
    """Share the services of other repositories with this project and its apps, and return a note for each."""
    projects = [project]
    for folder in folders:
        with suppress(FactoryWagerError):  # a command that needs a broken manifest reports it
            projects.append(current.load_project(session, (), folder))
    guards = [current.add_guard(session, guarded) for guarded in projects]
    owners = {service: owner for guard in guards for service, owner in guard.list_foreign_services().items()}
    if not session.dry_run:
        for service in owners:
            share_service(project.root, service)
    verb = "could then" if session.dry_run else "can now"
    return [
        f"{service} holds the secrets of {describe_owner(owner)}. This project {verb} read and change them in all "
        "profiles, until you run `fw project deny`."
        for service, owner in owners.items()
    ]


def _open_apps(session: Session, folders: Sequence[str]) -> list[Project]:
    """The apps in these folders, in the profiles that `run` passes."""
    members = []
    for folder in folders:
        # A command that needs a broken manifest reports it.
        with suppress(FactoryWagerError), closing(current.resolver(session).open_directory(folder, None)) as member:
            members.append(member.project)
    return members


def _describe_unlisted(session: Session, app: Project) -> str:
    allow = HintBuilder(session.settings).format_command("allow", project=app)
    return f"`members` does not list {format_path(app.directory)}. To trust its manifest too, run `{allow}`."


def _describe_loading(project: Project, *, shell: bool) -> str:
    """What a shell loads from now on."""
    if shell:
        files = [name for name in list_deliverable(project.manifest, "run") if project.manifest.declarations[name].file]
        exception = f" except {', '.join(files)} (passed as files)" if files else ""
        return (
            f"The shell hook (`fw hook`) will load the project's variables{exception}, until you run `fw project deny`."
        )
    if names := list_deliverable(project.manifest, "shell"):
        return f"The shell hook (`fw hook`) will load {', '.join(names)} in this directory."
    return "To load its variables with the shell hook (`fw hook`), run `fw allow --shell`."


def build_trust_result(
    session: Session, options: DryRunOptions, *, allowed: bool, changed: bool, notes: Sequence[str]
) -> Result[TrustResult]:
    """The report of `allow` and `deny`.

    Args:
        notes: further notes for the user.
    """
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
        note=[message, *notes],
    )
