"""After a command has changed entries, tell the user where their old values remain."""

import os
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError
from factorywager.model.home import records_directory
from factorywager.model.settings import Settings
from factorywager.model.shell import quote_argument
lazy from factorywager.project.deployment.pushed_copies import describe_old_copies

lazy from .exposed_changes import warn_of_exposed_values
lazy from .team_changes import get_team_copy_updater

if TYPE_CHECKING:
    from collections.abc import Mapping

    from factorywager.cli.session import Session
    from factorywager.model import Ref


def report_other_copies(session: Session, changes: Mapping[tuple[str, Ref], bool]) -> None:
    """Name the copies in the team file (or the user's store, for an entry of the team), on remotes and on hosts.

    Args:
        changes: see `ChangeLog.entries`.
    """
    compares_team = not session.dry_run or session.intent.runs("team_in_dry_run")
    with suppress(FactoryWagerError):  # the changes themselves have succeeded
        if current.team_manifest(session) is not None and compares_team:
            if (other := get_team_copy_updater(session)) is not None:
                other.warn_of_changes(changes)
    with suppress(FactoryWagerError):  # a command with --service works in spite of a broken manifest
        _report_remotes(session, changes)
    if session.intent.names_hosts:
        return
    is_exposed = False
    with suppress(FactoryWagerError):  # a user who is no member cannot tell
        if session.intent.chooses_value and current.team_manifest(session) is not None:
            is_exposed = warn_of_exposed_values(session, changes)
    with suppress(FactoryWagerError):
        _report_hosts(session, changes, may_push=not is_exposed)
    if session.store_override == "team":
        with suppress(FactoryWagerError):  # a CI job has no store of its own
            _report_own_hosts(session, changes, may_push=not is_exposed)


def _report_own_hosts(session: Session, changes: Mapping[tuple[str, Ref], bool], *, may_push: bool) -> None:
    """Like `_report_hosts`, after ``--store team``: the records of `fw push` belong to the user's own store."""
    # Without a push from this computer, there is no reason to look for a keyring.
    if not os.path.isdir(os.path.dirname(records_directory("pushes", session.store))):
        return

    name = Settings.current().store
    with closing(session.open_store(name)) as operations:
        session.run(operations.serving(operations.terms()))  # which gives the store its name
        _report_hosts(session.switch_store(name, operations.unprompted()), changes, may_push=may_push)


def _report_hosts(session: Session, changes: Mapping[tuple[str, Ref], bool], *, may_push: bool) -> None:
    """Name the hosts to which `fw push` has sent the old values."""
    if session.dry_run or not session.intent.runs("hosts"):
        return
    if not os.path.isdir(records_directory("pushes", session.store)):
        return
    if (manifest := current.manifest(session)) is not None and any(
        f"{ref.service}/".startswith(f"{service}/") for _, ref in changes for service in manifest.services
    ):
        # `current.resolver` would be that of the command's store, also in a view of another one.
        with closing(current.create_resolver(session, current.project(session))) as resolver:
            for text in session.run(describe_old_copies(resolver, may_push=may_push)):
                session.output.warning(text)


def _report_remotes(session: Session, changes: Mapping[tuple[str, Ref], bool]) -> None:
    """Name the remotes that get the changes only with the next sync; none of them is contacted."""
    manifest = current.manifest(session)
    if manifest is None or session.dry_run or session.store_override is not None or not session.intent.runs("remotes"):
        return

    synced = (session.store, manifest.services[0])
    synced_changes = {ref: is_deleted for (store, ref), is_deleted in changes.items() if (store, ref.service) == synced}
    if not synced_changes:
        return

    has_deletion = any(synced_changes.values())
    for name, remote in manifest.sync.items():
        if remote.get("direction") == "pull":  # a sync never changes this remote
            continue
        if remote["store"] == "team" and manifest.reads_team:  # `team_changes` warns of the team's copies
            continue

        command = f"fw store sync {quote_argument(name)}"
        if has_deletion:
            advice = f"Run `{command} --dry-run` to see what it still contains."
        else:
            advice = f"Run `{command}` to update it."
        session.output.note(f"The remote {name} was not changed. {advice}")
