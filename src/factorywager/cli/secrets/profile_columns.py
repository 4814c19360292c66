"""What `fw list` adds at a terminal: a column for each profile, with each secret's state there."""

from contextlib import closing
from functools import partial
from typing import TYPE_CHECKING, Final

from factorywager.cli.project.lacking_profiles import describe_lacking, limit_lines, list_folder_variables
from factorywager.model.plurals import join_first
from factorywager.project.deployment.profile_states import ProfileSurvey
from factorywager.system.terminal.width import display_width, terminal_width

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from factorywager.cli.session import Session
    from factorywager.project.deployment.profile_states import ProfileState
    from factorywager.project.inventory import Inventory
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.resolver import Resolver

_GAP: Final = 2  # between columns
_UNDECLARED: Final = "-"


class ProfileColumns:
    """The profiles of the current folder and of its apps. Wherever a method takes an app, ``None`` is the folder."""

    def __init__(self, session: Session, inventory: Inventory) -> None:
        self._session = session
        root = inventory.resolvers[0]
        self._selected = root.manifest.profiles[-1]
        self._states: dict[Resolver | None, dict[str, ProfileState]] = {}

        select = partial(list_folder_variables, session)
        with closing(ProfileSurvey(root, inventory)) as survey:
            for folder in (root, *inventory.apps):
                states = session.run(survey.list_profiles(folder, folder.project.profiles, select))
                self._states[None if folder is root else folder] = {state.profile: state for state in states}
        self._profiles = list(dict.fromkeys(profile for states in self._states.values() for profile in states))
        self._hidden: list[str] = []

    def list_declared(self) -> Iterator[tuple[Resolver | None, Declaration]]:
        """Yield the variables that need a row: each secret of any profile, and each setting that one lacks."""
        for app, states in self._states.items():
            declared = {}
            for state in states.values():
                for name, variable in state.variables.items():
                    declaration = state.resolver.manifest.declarations[name]
                    if declaration.secret or variable.is_lacking:
                        declared[name] = declaration
            yield from ((app, declaration) for declaration in declared.values())

    def build(
        self, rows: Sequence[tuple[Resolver | None, str | None]], others: Sequence[Sequence[str]]
    ) -> list[list[str]]:
        """Return the columns that fit, with their headers. The selected profile gets room first, then lacking ones.

        Args:
            rows: the app and the variable of each row.
            others: the columns that cannot be dropped, with their headers.
        """
        columns = {profile: [self._format_cell(app, name, profile) for app, name in rows] for profile in self._profiles}
        lacking = {state.profile for state in self._list_states() if state.lacking}

        room = terminal_width() - sum(map(_measure, others)) + _GAP
        shown: list[str] = []
        for profile in sorted(columns, key=lambda profile: (profile != self._selected, profile not in lacking)):
            room -= _measure([profile, *columns[profile]])
            if room >= 0 or not shown:
                shown.append(profile)
        self._hidden = [profile for profile in columns if profile not in shown]
        return [[profile, *cells] for profile, cells in columns.items() if profile in shown]

    def list_notes(self, *, is_complete: bool) -> list[str]:
        """Return the lines below the table; call `build` first.

        Args:
            is_complete: whether no pattern limits the rows.
        """
        notes = []
        if self._hidden:
            notes.append(f"No room for {join_first(self._hidden)}; select one with --profile.")
        if closed := list(dict.fromkeys(state.profile for state in self._list_states() if state.is_closed)):
            notes.append(f"You may not read {join_first(closed)}.")
        if is_complete:
            notes += limit_lines(describe_lacking(self._session, self._list_states()))
        return notes

    def _list_states(self) -> list[ProfileState]:
        return [state for states in self._states.values() for state in states.values()]

    def _format_cell(self, app: Resolver | None, name: str | None, profile: str) -> str:
        state = self._states[app].get(profile)
        variable = None if state is None else state.variables.get(name or "")
        return _UNDECLARED if variable is None else variable.label


def _measure(cells: Sequence[str]) -> int:
    return max(map(display_width, cells)) + _GAP
