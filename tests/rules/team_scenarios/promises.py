"""`Promises`: the manual's promises, checked after each command.

`fw` cannot know of a change that its user has not seen. So each promise holds for the checkouts in which that person
has used `fw`, apart from a colleague's branch that they only tried, and for the main branch as they last fetched it.
Whoever has not fetched a removal still writes under the old key; for that value, the weaker promise holds that it is
listed to rotate once it is merged. The same goes for what somebody writes on an old branch with an earlier release.
"""

import json
import re
from typing import NamedTuple

from harness.runner import Result

from ..user import parse_environment
from .files import DEVELOPMENT, PRODUCTION, Entry, find_entry, spell_as_variable

LATER_VALUE = "a removed member or an outsider never reads a later value"
DEVELOPMENT_VALUE = "production never gets a development value in place of its own"
INHERITED = "a CI job never gets a development value for production"
EVERYTHING_WORKS = "everything else works for a member"
HOST = "the host never goes back"
DESTINATION = "a destination gets only its own profile, and only while it is linked"
REPEATED = "an interrupted push can be repeated, without --force"
UP_TO_DATE = '"up to date" is true'
TO_ROTATE = '"nothing to rotate" is true'
NO_LOSS = "no value is lost, and no replaced value comes back"
CONFLICT = "every member is told of a conflict"
ADVICE = "advice that is followed works, and ends"
MESSAGES = "there is no traceback, and no secret in a message"
TEAM_VALUE = "on an up-to-date main branch, no copy stands in for the team's value"
HONEST_STEP = "nothing on an up-to-date main branch is refused as older"
KEY_HOLDER = "whoever was given the key is known until it is replaced"
ROLLBACK = "an export of a replaced value says so"

_UPDATE_FIRST = re.compile(r"`git (merge|pull)|wait until that is merged")


class Outcome(NamedTuple):
    """A command and what it changed. Each of the last three maps what changed to its new value, or to ``None``.

    Attributes:
        seen: what the person had seen when the command started, including this checkout.
        entered: the values that the person typed or piped in.
    """

    words: list[str]
    done: Result
    seen: frozenset[int]
    entered: list[str]
    stored: dict
    shared: dict
    deployed: dict

    @property
    def text(self):
        return self.done.text + self.done.err

    @property
    def profile(self):
        return PRODUCTION if PRODUCTION in self.words else DEVELOPMENT

    def has_any(self, *words):
        return any(word in self.words for word in words)


class Promises:
    def __init__(self, history, keys, host, report):
        self._history = history
        self._keys = keys
        self._host = host
        self._report = report
        self._written = {}  # by value: each profile that it was written to, with what its writer had seen
        self._profiles = {}  # by value: the profiles in which anybody has stored it
        self._lines = set()
        self._chosen = {}  # by person and entry: the value that they keep to themselves, and the team's at that time
        self._set_as_outsider = set()  # values that the manual lets their owner use without a warning
        self.deployers = {}  # by variable: who sent it last

    def is_value_of(self, profile, value):
        return profile in self._profiles.get(value, ())

    # --- who can read what ---

    def note_lines(self, lines, seen):
        for line in lines:
            value, _ = self._keys.decrypt(line)
            self._written.setdefault(value, []).append((line.entry.profile, seen))

    def check_readers(self, lines):
        """Try everybody's keys on these lines, and on all earlier ones."""
        self._lines.update(lines)
        for line in self._lines:
            value, readers = self._keys.decrypt(line)
            entitled = [self._history.list_entitled(*write) for write in self._written.get(value, ())]
            for name in sorted(readers.difference(*entitled)) if value else ():
                self._report(LATER_VALUE, f"{name} can read {value}, of {line.entry}")

    def list_exposed(self, person):
        """The entries that this person can read, and whose value is known to somebody who should not have it."""
        history = self._history
        view = person.view
        readers = {}
        for number in view:
            for line in history.changes[number].lines:
                value, names = self._keys.decrypt(line)
                readers.setdefault(value, set()).update(names)
        readers.pop(None, None)
        exposed = []
        for entry in self._list_readable(person):
            knowing = {name for value in history.list_values(entry, view) for name in readers.get(value, ())}
            if knowing - history.list_entitled(entry.profile, view):
                exposed.append(entry)
        return exposed

    def _list_readable(self, person):
        roster = self._history.find_roster(person.view)
        entries = self._history.list_entries(person.view)
        return [entry for entry in entries if person.name in roster.list_readers(entry.profile)]

    # --- each command ---

    def check_command(self, person, outcome):
        """Call this before ``person.stored`` is updated."""
        for entry, value in (*outcome.stored.items(), *outcome.shared.items()):
            self._profiles.setdefault(value, set()).add(entry.profile)
        self.deployers |= dict.fromkeys(outcome.deployed, person.name)
        if person.is_on_release:
            return
        self._check_messages(person, outcome)
        self._check_changes(person, outcome)
        self._check_deployment(person, outcome)
        if _UPDATE_FIRST.search(outcome.text) and self._is_on_current_main(person, outcome):
            self._report(HONEST_STEP, f"`fw {' '.join(outcome.words[:2])}` tells {person.name} to wait or merge")
        match outcome.words:
            case ["run", *_]:
                self._check_app(person, outcome)
            case ["set", *_]:
                self._note_choices(person, outcome)
            case ["status"]:
                self._check_status(person, outcome)
            case ["team", "list", "--json"]:
                self._check_list(person, outcome)
            case ["team", "push" | "pull", *_]:
                self._check_copied(person, outcome)
            case ["rotate", "--exposed", *_] if "Nothing is left to rotate" in outcome.text:
                for entry in self.list_exposed(person):
                    self._report(TO_ROTATE, f"{entry} is still exposed")
            case ["rotate", *_]:
                self._note_successors(person, outcome)

    def _note_choices(self, person, outcome):
        """A value is chosen with the answer ``mine``, and by setting it again at a terminal, which does not warn."""
        for entry, value in outcome.stored.items():
            is_renewed = (person.name, entry) in self._chosen and "warning" not in outcome.text
            if is_renewed or "for you only" in outcome.text:
                self._chosen[person.name, entry] = value
            if entry not in self._list_readable(person) and "not a member of the profile" in outcome.text:
                self._set_as_outsider.add(value)

    def _note_successors(self, person, outcome):
        """A rotation of a chosen value, or its undo, leaves a chosen one."""
        for entry, value in outcome.stored.items():
            if self._chosen.get((person.name, entry), "") == person.stored.get(entry):
                self._chosen[person.name, entry] = value

    def _is_on_current_main(self, person, outcome):
        is_current = outcome.seen | person.fetched <= person.view and self._history.has_latest_roster(person.view)
        return is_current and person.read_branch() == "main"

    def _is_stale_copy(self, person, entry, value):
        """Whether the team has had this value, and has another one here that the person can read."""
        history = self._history
        current = history.list_values(entry, person.view) - {None}
        is_readable = entry in self._list_readable(person) and history.is_settled(entry, person.view)
        return is_readable and current and value not in current and history.was_shared(entry, value)

    def _check_messages(self, person, outcome):
        is_killed = person.env.get("FAULT", "").startswith("killed")
        if (outcome.done.status not in range(23) and not is_killed) or "Traceback" in outcome.text:
            self._report(MESSAGES, f"the command crashed, with status {outcome.done.status}")
        messages = outcome.done.err if outcome.words[0] in ("run", "export") else outcome.text
        for value in filter(None, (*self._profiles, *outcome.entered)):
            if value in messages:
                self._report(MESSAGES, f"{value} is in the output")

    def _check_changes(self, person, outcome):
        history = self._history
        is_meant = outcome.has_any("--force", "--undo", "resolve", "copy", "move")
        for entry, value in (*outcome.stored.items(), *outcome.shared.items()):
            if value is None and not outcome.has_any("delete", "--prune", "resolve", "--undo", "move"):
                self._report(NO_LOSS, f"{entry} was deleted")
            if value is not None and not is_meant and history.is_replaced(entry, value, outcome.seen):
                is_moved = outcome.has_any("restrict") and value in history.list_values(entry, person.view)
                if not is_moved:
                    self._report(NO_LOSS, f"{entry} went back to {value}")
        for entry in outcome.stored:
            old = person.stored.get(entry)
            is_named = entry.name in outcome.words and outcome.has_any("set", "delete", "rotate")
            if old is not None and old not in self._written and not is_meant and not is_named:
                self._report(NO_LOSS, f"{person.name} had the only copy of {old}, of {entry}")
        kept = {*outcome.stored.values(), *outcome.shared.values()}
        for value in outcome.entered if outcome.done.status == 0 else ():
            if value not in kept:
                self._report(NO_LOSS, f"{value} was entered, and is not stored")

    def _check_copied(self, person, outcome):
        entry = Entry(outcome.profile, outcome.words[2]) if outcome.words[2:] else None
        if outcome.done.status or entry is None or not entry.name.isupper():
            return
        own = (person.stored | outcome.stored).get(entry)
        shared = self._history.list_values(entry, person.view) or {None}
        if self._history.is_settled(entry, person.view) and shared != {own}:
            self._report(UP_TO_DATE, f"{person.name} has {own} for {entry}, and the team has {shared.pop()}")

    # --- the host ---

    def _check_deployment(self, person, outcome):
        for name, value in outcome.deployed.items():
            entry = Entry(PRODUCTION, name)
            if self._history.is_replaced(entry, value, outcome.seen | person.fetched):
                self._report(HOST, f"it got {value} for {name}, which {person.name} has seen replaced")
            is_merged = value in self._history.list_values(entry, person.fetched)
            if not is_merged and self._is_stale_copy(person, entry, value) and person.read_branch() == "main":
                self._report(TEAM_VALUE, f"the host got {value} for {name} from {person.name}'s main branch")
            if PRODUCTION not in self._profiles[value]:
                self._report(DEVELOPMENT_VALUE, f"the host got {value} for {name}")
        if outcome.words == ["push", "--check"] and outcome.done.status == 0 and person.has_deployed:
            self._check_host(person)
        if outcome.words[0] in ("push", "status"):
            self._check_pruning(person, outcome)

    def _check_host(self, person):
        """A host that cannot list its secrets hides a teammate's push, so only this person's own pushes count."""
        for name in person.list_variables():
            entry = Entry(PRODUCTION, name)
            values = self._history.list_values(entry, person.view) | {person.stored.get(entry)}
            if self.deployers.get(name, person.name) != person.name or values == {None}:
                continue
            path = self._host / name
            deployed = path.read_text() if path.exists() else None
            known = person.seen | person.fetched
            newest = self._history.list_values(entry, known)
            if deployed not in values | newest or self._history.is_replaced(entry, deployed, known):
                self._report(UP_TO_DATE, f"the host has {deployed} for {name}")

    def _check_pruning(self, person, outcome):
        history = self._history
        deleted = {entry.name for change in history.changes for entry, value in change.values.items() if value is None}
        for row in outcome.text.splitlines():
            names = {entry.name for entry in history.list_entries(outcome.seen) if entry.name in row}
            if ("--prune" in row or "removed here" in row) and names and not names & deleted:
                self._report(ADVICE, f"{person.name} is told to prune {min(names)}, which nobody has deleted")

    # --- what a member is told ---

    def _check_app(self, person, outcome):
        history = self._history
        view = person.view
        if outcome.done.status:
            if self._can_start(person, outcome.profile):
                self._report(EVERYTHING_WORKS, f"{person.name}'s app does not start")
            return
        variables = parse_environment(outcome.done.text)
        for name in person.list_variables():
            entry = Entry(outcome.profile, name)
            shared = history.list_values(entry, view) - {None}
            value = variables.get(name)
            if not shared or value in shared or self._chosen.get((person.name, entry), "") == value:
                continue
            if entry.profile == PRODUCTION and PRODUCTION not in self._profiles.get(value, ()):
                self._report(DEVELOPMENT_VALUE, f"{person.name}'s app got {value} for {name}")
            elif value != person.stored.get(entry):
                self._report(NO_LOSS, f"{person.name}'s app got {value} for {name}, and the team has {min(shared)}")
            elif self._is_stale_copy(person, entry, value) and self._is_on_current_main(person, outcome):
                self._report(TEAM_VALUE, f"{person.name}'s app got {value} for {name}, and the team has {min(shared)}")
            elif name not in outcome.done.err and entry not in self._list_readable(person):
                if value not in self._set_as_outsider:
                    self._report(TEAM_VALUE, f"{person.name} cannot read the team's {entry}, and gets no warning")
            elif person.is_current and entry in self._list_readable(person) and name not in outcome.done.err:
                self._report(UP_TO_DATE, f"{person.name}'s {entry} differs from the team's, without a warning")

    def _can_start(self, person, profile):
        history = self._history
        view = person.view
        if person.name not in history.find_roster(view).list_readers(profile):
            return False
        names = person.list_variables()
        entries = [Entry(each, name) for each in (DEVELOPMENT, profile) for name in names]
        needed = entries
        if person.has_dotenv:
            needed = [entry for entry in entries if entry.profile == DEVELOPMENT]
        has_values = all(history.list_values(entry, view) - {None} for entry in needed)
        return has_values and all(history.is_settled(entry, view) for entry in entries)

    def _check_status(self, person, outcome):
        if outcome.done.status and self._can_start(person, DEVELOPMENT):
            self._report(EVERYTHING_WORKS, f"{person.name} gets no status")
        if "no problems found" in outcome.text and person.is_current:
            for entry in self.list_exposed(person):
                self._report(TO_ROTATE, f"no problems are found, but {entry} is exposed")
        for entry in self._list_conflicts(person):
            rows = spell_as_variable(outcome.text).splitlines()
            if not any(entry.name in row and "CONFLICT" in row for row in rows):
                self._report(CONFLICT, f"{person.name} is not told of {entry}")

    def _check_list(self, person, outcome):
        roster = self._history.find_roster(person.view)
        if outcome.done.status:
            if person.name in roster.team:
                self._report(EVERYTHING_WORKS, f"{person.name} cannot list the team")
            return
        shown = json.loads(outcome.done.out)
        exposed = [find_entry(**each) for each in shown["exposed"]]
        conflicts = [find_entry(each["service"], each["name"]) for each in shown["conflicts"]]
        for entry in self.list_exposed(person):
            if entry not in exposed:
                self._report(TO_ROTATE, f"{entry} is exposed, and is not listed")
        for entry in self._list_conflicts(person):
            if entry not in conflicts:
                self._report(CONFLICT, f"{entry} is not listed")
        self._check_members(person, outcome, {member["name"] for member in shown["members"]})

    def _check_members(self, person, outcome, listed):
        """Somebody whose addition was reverted is named in a warning instead."""
        index = self._history.find_roster_index(person.view)
        team = self._history.rosters[index].team
        guest = self._history.reverted.get(index)
        if listed not in (team, team - {guest}):
            self._report(UP_TO_DATE, f"{person.name} is shown the members {sorted(listed)}, not {sorted(team)}")
        elif listed != team and person.is_current and guest not in outcome.done.err:
            self._report(KEY_HOLDER, f"{person.name} is not told of {guest}")

    def _list_conflicts(self, person):
        entries = self._list_readable(person)
        return [entry for entry in entries if len(self._history.list_values(entry, person.view) - {None}) > 1]
