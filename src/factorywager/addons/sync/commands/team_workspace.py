"""One plan of `fw team push` or `fw team pull` for a folder and the apps below it."""

from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.cli.entries.hints import format_command, get_hint_builder
from factorywager.cli.project import current
from factorywager.cli.terminal.progress import make_step_progress
from factorywager.errors import CanceledError, FactoryWagerError, NotFoundError, join_hint
from factorywager.flow.progress import Progress
from factorywager.model.paths import format_path
from factorywager.project.trust import Trust
from factorywager.project.workspace import find_copy_error
from factorywager.stores.team.file import STORE, TEAM_FILE_NAME

from .team_plan import PlannedSecret, TeamPlanner

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from contextlib import ExitStack

    from factorywager.addons.sync.one_way import Transfer
    from factorywager.cli.session import Session
    from factorywager.model import Ref
    from factorywager.project.project import Project


class WorkspacePlanner:
    """Joins the plans of the command's folder and of its apps, for the selected profile.

    Args:
        resources: gets the team store and the syncers, which stay open until the caller closes it.

    Attributes:
        planners: that of the command's folder, and after `plan_secrets` those of the apps.
        failures: why each app that could not be planned was skipped.
    """

    def __init__(self, session: Session, transfer: Transfer, resources: ExitStack) -> None:
        self._session = session
        self._transfer = transfer
        self._resources = resources
        self._team_store = resources.enter_context(closing(session.open_store(STORE)))
        self.planners = [TeamPlanner(session, transfer, self._team_store, resources)]
        self.failures: list[str] = []

    def plan_secrets(self, names: Sequence[str]) -> list[PlannedSecret]:
        """Plan the listed secrets in each folder that has them, or all declared ones if ``names`` is empty.

        Raises:
            NotFoundError: no folder has a listed secret in either store.
            ArgumentValueError: the manifest does not share a listed secret.
        """
        here = self.planners[0]
        secrets = here.plan_secrets(names)

        # `fw team push NAME --force` is the advice for this folder's conflict, and must not discard an app's value too.
        if len(here.unmatched) < len(names):
            self._transfer = self._transfer._replace(force=False, prune=False)
        secrets += self._plan_apps(names)
        self._check_matched()

        # Two apps may have one service. A name has succeeded although another app has nothing to send.
        sent = {secret.pair.name for secret in secrets if secret.verdict != "missing"}
        by_entry: dict[Ref, PlannedSecret] = {}
        for secret in secrets:
            if secret.verdict != "missing" or secret.pair.name not in sent:
                by_entry.setdefault(secret.pair.own, secret)
        return list(by_entry.values())

    def withhold_unseen(self, secrets: Sequence[PlannedSecret]) -> list[PlannedSecret]:
        """Skip those changes in apps that need a question or a name, for a command that has neither."""
        checked = []
        for secret in secrets:
            reason = self._explain_unseen(secret)
            checked.append(secret if reason is None else secret._replace(verdict="withheld", reason=reason))
        return checked

    def _explain_unseen(self, secret: PlannedSecret) -> str | None:
        session, transfer = self._session, self._transfer
        if secret.app is None or not transfer.choose_action(secret.verdict):
            return None
        if transfer.is_push and secret.verdict == "add":
            push = format_command(session, "team push", secret.pair.name)
            return f"it is not shared yet; run `{push}`, or push at a terminal without --yes"
        if not Trust().is_allowed(secret.app):
            allow = get_hint_builder(session).format_command("allow", project=secret.app)
            return f"the app's manifest is not trusted yet; review it and run `{allow}`, or name the secret"
        return None

    def _plan_apps(self, names: Sequence[str]) -> Iterator[PlannedSecret]:
        session = self._session
        folders = current.project(session).list_member_folders()
        with make_step_progress(session.output) as show_progress:
            for done, folder in enumerate(folders):
                show_progress(Progress("comparing the apps", done, len(folders)))
                try:
                    yield from self._plan_app(folder, names)
                except CanceledError:
                    raise
                except FactoryWagerError as error:
                    self.failures.append(f"skipped {format_path(folder)}: {join_hint(error)}")

    def _plan_app(self, folder: str, names: Sequence[str]) -> list[PlannedSecret]:
        with closing(current.resolver(self._session).open_directory(folder, profile=None)) as resolver:
            app = resolver.project
        if not self._is_covered(app):
            return []
        if (error := find_copy_error(app)) is not None:
            raise error

        current.add_guard(self._session, app)
        planner = TeamPlanner(self._session, self._transfer, self._team_store, self._resources, app)
        secrets = planner.plan_secrets(names)
        self.planners.append(planner)
        return secrets

    def _is_covered(self, app: Project) -> bool:
        here = self.planners[0].project
        # An app that lacks the selected profile is opened in the default one, which more people may read.
        if app.manifest.profiles[-1] != here.manifest.profiles[-1]:
            return False
        # An app with a team file of its own has other members.
        return app.manifest.reads_team and app.locate_team_file() == here.locate_team_file()

    def _check_matched(self) -> None:
        for name in self.planners[0].unmatched:
            if any(name not in planner.unmatched for planner in self.planners):
                continue
            for planner in self.planners:
                planner.check_shared(name)
            for failure in self.failures:
                self._session.output.warning(failure)
            raise NotFoundError(
                f"{name} is neither in your store nor in {TEAM_FILE_NAME}",
                hint="run `fw list` to see the project's secrets; for one of another profile, add `--profile`",
            )
