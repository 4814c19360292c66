"""The first step of `rotate --exposed`: choose how to replace each value, and start a rotation that is then held."""

import os
from contextlib import closing
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from factorywager.addons.rotation.drivers import ENGINES, detect_driver
from factorywager.addons.rotation.record import UNTIL_DEPLOYED, RotationRecord
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.addons.rotation.schedule import plan_entry
from factorywager.cli.entries.hints import format_entry_command, get_hint_builder
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import resolve_for_changing
from factorywager.cli.project import current
from factorywager.cli.secrets.declaration_rules import reject_path
from factorywager.cli.terminal.secret_input import read_secret
from factorywager.detection.tokens import identify_token
from factorywager.errors import AccessDeniedError, ConflictError
from factorywager.matching.logins import contains_secret, list_contained_secrets
from factorywager.model.ref import escape_text
from factorywager.project.team.checkout import find_exposed_values
from factorywager.project.trust import Trust
from factorywager.records.journal import Journal, Stage
from factorywager.stores.team.file import STORE

from .app_entries import add_app_entries
from .exposed_checklist import reveal_text
from .menu import choose_action
from .opening import open_team_rotations
from .report import describe_rotation
from .team_mirror import TeamStores

if TYPE_CHECKING:
    from collections.abc import Mapping

    from factorywager.cli.session import Session
    from factorywager.model import Ref, Secret

    from .rotate import Options

_EXPOSED_TOO: Final = "that value is exposed too: a removed member, or somebody outside its profile, can read it"
_ONLY_FOR_OWN_KEYS: Final = """\
Generating revokes nothing, and no provider accepts a generated value.
If a provider issued the old one, create a new one there, and enter it with e.
"""
_ALTERNATING: Final = {"postgresql": "roles", "rabbitmq": "users"}  # the option that names two accounts
_MIN_KEY_LENGTH: Final = 12


class ExposedReplacer:
    """Starts the rotations. Close it after use.

    Args:
        driver_options: from ``--with``.

    Attributes:
        rotations: those of the team file.
        known: the exposed values, by entry. None of them is accepted as a new value.
    """

    def __init__(self, session: Session, options: Options, driver_options: Mapping[str, Any]) -> None:
        self._session = session
        self._options = options
        self._driver_options = driver_options
        self._stores = session.get_cached(TeamStores)
        self.rotations = open_team_rotations(session, self._ask_for_value, is_exposed=True)
        self.known: dict[Ref, str] = {}

    def close(self) -> None:
        self.rotations.close()

    def choose_task(self, ref: Ref, title: str) -> RotationTask | None:
        """Return the rotation for an entry, or ``None`` to skip it.

        Raises:
            CanceledError: the user wants to stop.
        """
        options = self._options
        task = self._plan_task(ref)
        if options.driver is not None:
            return task

        # `--yes` replaces only the values that need no input.
        if options.yes and task.driver != "by-hand":
            return task
        if self._session.can_prompt_at_terminal:
            return self._ask_for_task(ref, title, task)

        # A script can pipe in a value only for the secret that it names: `fw rotate STRIPE_KEY --exposed --yes`.
        return task if options.name is not None else None

    def _ask_for_task(self, ref: Ref, title: str, planned: RotationTask) -> RotationTask | None:
        """Show the menu, and return the rotation that the user chooses, or ``None`` to skip the entry."""
        is_manual = planned.driver == "by-hand"
        # Only its issuer can replace a token such as `ghp_…`.
        may_generate = is_manual and identify_token(self.known.get(ref, "")) is None
        extra = ["generate"] if may_generate else []

        answer = choose_action(self._session, title, planned, extra)
        while answer == "generate" and not self._confirm_generating(ref):
            answer = choose_action(self._session, title, planned, extra)

        if answer == "skip":
            return None
        if answer == "generate":
            return planned._replace(driver="generated", options={})
        if answer == "rotate" or is_manual:
            return planned
        # A value that the user enters must not go to the target of the declared driver.
        return add_app_entries(self._stores.view_team(), planned._replace(driver="by-hand", options={}, also=()))

    def causes_downtime(self, task: RotationTask) -> bool:
        """Whether the target cannot keep the old value valid. It raises what starting the rotation would raise."""
        return task.causes_downtime(self._session.run(self.rotations.read_facts(task)))

    def confirm_downtime(self, task: RotationTask) -> bool:
        """Explain why the old value cannot stay valid, and ask. ``--yes`` does not answer this."""
        session = self._session
        label = label_secret(session, task.ref)
        in_apps = [ref for ref in task.refs if ref.service != task.ref.service]
        affected = ", ".join(label_secret(session, ref) for ref in (task.ref, *in_apps, *self._find_sharing(task)))
        session.output.warning(
            f"{label} cannot be rotated without downtime: an app that uses {affected} fails until you deploy"
        )
        if (option := _ALTERNATING.get(task.driver)) is not None:
            words = ("--with", f"{option}=FIRST", "--with", f"{option}=SECOND", "--with", "admin=NAME")
            command = format_entry_command(session, "rotate", task.ref, "--exposed", *words)
            session.output.note(f"To avoid that, alternate between two accounts: `{command}`.")
        return session.can_prompt_at_terminal and session.prompts.confirm(f"Change {escape_text(label)} now?")

    def replace_value(self, task: RotationTask) -> None:
        """Store a new value, and leave the old one valid if the target can."""
        session = self._session
        if _ALTERNATING.get(task.driver, "") in task.options and (others := self._find_sharing(task)):
            raise ConflictError(  # its rotation would then reset the password that this one sets
                f"{label_secret(session, task.ref)} was not rotated: "
                f"{label_secret(session, others[0])} uses the same account",
                hint="give each of them its own accounts",
            )
        self._report_rotation(session.run(self.rotations.rotate(task)))

    def resume_rotation(self, journal: Journal[RotationRecord]) -> None:
        """Continue a rotation that was interrupted, up to the point where it is held."""
        journal = self._session.run(self.rotations.resume(journal))
        self._report_rotation(journal)

    def _confirm_generating(self, ref: Ref) -> bool:
        """Ask whether a value has no issuer. A token of an unknown format looks the same, and would stay valid."""
        session = self._session
        session.prompts.tell(_ONLY_FOR_OWN_KEYS)  # part of the question, so --quiet does not hide it
        label = escape_text(label_secret(session, ref))
        return session.prompts.confirm(f"Is {label} a key of your app's own, like a session key?")

    def _report_rotation(self, journal: Journal[RotationRecord]) -> None:
        session = self._session
        if journal.stage is Stage.ACTING and journal.items[0].is_stored:
            session.output.note(f"Replaced {', '.join(label_secret(session, ref) for ref in journal.items[0].refs)}.")
        else:
            session.output.note(describe_rotation(session, journal))

    def _plan_task(self, ref: Ref) -> RotationTask:
        session, options = self._session, self._options
        task = None if options.driver is not None else self._find_declared_task(ref)
        if task is None:
            driver = options.driver or detect_driver(session.run(self._stores.team.require(ref))) or "by-hand"
            task = RotationTask(ref, driver, {}, os.getcwd())  # noqa: TID251 - commands start there

        team = self._stores.view_team()
        task = task._replace(ref=ref, options={**task.options, **self._driver_options}, overlap=UNTIL_DEPLOYED)
        task = task.add_entries(resolve_for_changing(team, name) for name in options.also)
        if task.driver in ENGINES:  # such as a second URL of the same database
            copies = session.run(self.rotations.find_copies(task))
            task = task.add_entries(copy.ref for copy in copies if copy.ref.service == ref.service and not copy.host)
        return add_app_entries(team, task)

    def _find_declared_task(self, ref: Ref) -> RotationTask | None:
        """Return the task from the manifest of the entry's own app and profile."""
        session = self._session
        entry_name = get_hint_builder(session).find_name(ref, STORE)
        if entry_name is None or (project := entry_name.project) is None or not entry_name.is_variable:
            return None
        declaration = project.manifest.declarations[entry_name.name]
        if declaration.rotate is None:
            return None

        with closing(current.create_resolver(self._stores.view_team(), project)) as resolver:
            planned = plan_entry(resolver, declaration, ref, lambda: Trust().is_allowed(project))
            try:
                return planned.require_task(resolver)
            except AccessDeniedError as error:
                allow = get_hint_builder(session).format_command("allow", project=project)
                error.hint = f"review factorywager.toml, then run `{allow}`"
                raise

    def _find_sharing(self, task: RotationTask) -> list[Ref]:
        """Return the other exposed entries that have a task's secret, and that it does not change."""
        secrets = list_contained_secrets(self.known.get(task.ref, ""))
        return [ref for ref, text in self.known.items() if ref not in task.refs and contains_secret(text, secrets)]

    def _ask_for_value(self, ref: Ref, question: str) -> Secret:
        check = partial(reject_path, self._session, ref)
        value = read_secret(self._session, None, question, check)
        while not self._accept_value(ref, value):
            value = read_secret(self._session, None, question, check)
        return value

    def _accept_value(self, ref: Ref, value: Secret) -> bool:
        """Return whether an entered value may replace the old one. If not, wipe it.

        Raises:
            ConflictError: the value is rejected, and there is no terminal to ask for another.
        """
        session = self._session
        is_exposed = self._is_exposed(ref, value)
        problem = _EXPOSED_TOO if is_exposed else _describe_mismatch(self.known.get(ref, ""), reveal_text(value))
        if problem is None:
            return True

        label = label_secret(session, ref)
        if not session.can_prompt_at_terminal:
            value.wipe()
            hint = "create a new value at its issuer, and enter it in a terminal"
            raise ConflictError(f"{label} was not replaced: {problem}", hint=hint)

        if is_exposed:
            session.output.warning(problem)
        elif session.prompts.confirm(f"{escape_text(label)}: {problem}. Use it anyway?"):
            return True
        session.output.note("Enter another value, or press Enter to stop.")
        value.wipe()
        return False

    def _is_exposed(self, ref: Ref, value: Secret) -> bool:
        secrets = list_contained_secrets(reveal_text(value))
        if any(contains_secret(text, secrets) for text in self.known.values()):
            return True
        return bool(self._session.run(find_exposed_values(self._stores.team, {ref: value})))


def _describe_mismatch(old: str, new: str) -> str | None:
    """Return why an entered value looks like a mistake, as a clause that reveals no part of it; else ``None``."""
    if len(new) < _MIN_KEY_LENGTH and 2 * len(new) <= len(old):
        return "that value is much shorter than the old one"
    token = identify_token(old)
    if token is not None and identify_token(new) is None:
        return f"that value does not have the format of the old one ({token.name})"
    return None
