"""Set up `Rotations` for a command, also for the team file beside the command's store."""

import os
import time
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING

from factorywager.addons.rotation.drivers import ENGINES, by_hand, make
from factorywager.addons.rotation.rotations import Rotations
from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.entries.labels import label_for_prompt
from factorywager.cli.entries.naming import find_project, find_variable
from factorywager.cli.project import current
from factorywager.cli.secrets.declaration_rules import reject_path
from factorywager.cli.terminal.secret_input import read_secret
from factorywager.errors import FactoryWagerError
from factorywager.model import Ref
from factorywager.model.ref import escape_text
lazy from factorywager.addons.rotation.drivers.redirections import ADDRESS_VARIABLES, DOTENV_PREFIX

from .host_question import HostQuestion
from .team_mirror import TeamMirror, TeamStores, is_team_selected

if TYPE_CHECKING:
    from collections.abc import Callable

    from factorywager.addons.rotation.driver import Driver, Means
    from factorywager.addons.rotation.host_guard import HostGuard
    from factorywager.cli.session import Session
    from factorywager.flow import Flow
    from factorywager.model import Secret

    type _AskForValue = Callable[[Ref, str], Secret]  # gets the entry and the question


def open_rotations(session: Session) -> Rotations:
    """Return the rotations of the command's store. The caller closes them."""

    def ask(ref: Ref, question: str) -> Secret:
        return read_secret(session, None, question, partial(reject_path, session, ref))

    guard = session.get_cached(HostQuestion).guard
    if is_team_selected(session):
        return open_team_rotations(session, ask, guard)
    mirror = None if get_team_copy_updater(session) is None else TeamMirror(session, in_team=False)
    maker = partial(_make_driver, session, ask)
    now = int(time.time())
    return Rotations(
        session.operations, maker, os.environ, now, mirror=mirror, guard=guard, is_foreign=session.is_foreign
    )


def open_team_rotations(
    session: Session, ask: _AskForValue | None = None, guard: HostGuard | None = None, *, is_exposed: bool = False
) -> Rotations:
    """Return the rotations of the team file, whichever store the command has. The caller closes them."""
    team = session.get_cached(TeamStores).team
    mirror = TeamMirror(session, in_team=True, is_exposed=is_exposed)
    maker = partial(_make_team_driver, session, ask)
    return Rotations(team, maker, os.environ, int(time.time()), mirror=mirror, guard=guard)


def _make_driver(session: Session, ask: _AskForValue | None, name: str, means: Means) -> Flow[Driver]:
    """A driver knows only the stored name, so the usual prompt gets the variable's here."""
    if name in ENGINES and find_variable(session, means.ref) is not None:
        settings = yield from _read_address_settings(session, means.ref)
        means = means._replace(environment={**settings, **means.environment})
    if ask is None:
        return (yield from make(name, means))

    def ask_for_value(question: str) -> Secret:
        if name == "by-hand" and find_variable(session, means.ref) is not None:
            question = by_hand.format_question(escape_text(label_for_prompt(session, means.ref)), means)
        return ask(means.ref, question)

    return (yield from make(name, means._replace(ask=ask_for_value)))


def _read_address_settings(session: Session, ref: Ref) -> Flow[dict[str, str]]:
    """Return ``PGPORT`` and the like from the project's dotenv files: the app gets them, and so must a timer."""
    project = find_project(session, ref.service) or current.project(session)
    with closing(current.create_resolver(session, project)) as resolver:
        outcomes = yield from resolver.read_settings(ADDRESS_VARIABLES, unlock=False)
    return {
        DOTENV_PREFIX + name: outcome.value.reveal() for name, outcome in outcomes.items() if outcome.value is not None
    }


def _make_team_driver(session: Session, ask: _AskForValue | None, name: str, means: Means) -> Flow[Driver]:
    """Admin credentials are often not shared with the team, so they may come from the user's own store."""
    stores = session.get_cached(TeamStores)
    admin = means.options.get("admin")
    if isinstance(admin, str) and stores.own is not None:
        ref = Ref.of(means.ref.service, admin)
        with suppress(FactoryWagerError):  # the driver reports that they are missing
            if not (yield from stores.team.exists(ref)) and (yield from stores.own.exists(ref)):
                means = means._replace(operations=stores.own)
    return (yield from _make_driver(session, ask, name, means))
