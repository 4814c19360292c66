"""`Week`: the people, the remote and the hosts. It runs and records their commands, and checks the promises."""

import collections
import random
import re
import shlex
from typing import NamedTuple

from .files import PRODUCTION, Keys, read_team_files
from .github import GitHub
from .history import History
from .person import Person
from .promises import Outcome, Promises

FOUNDER = "alice"
CI = "deploy"
_READING = ("run", "status", "list", "check")
_MAX_QUESTIONS = 60
_VALUE_PROMPT = re.compile(r"(?i)\bvalue\b[^?]*: $")


class Finding(NamedTuple):
    """A broken promise, and the length of the transcript when it broke."""

    promise: str
    text: str
    position: int


class StuckError(Exception):
    """A command failed that the rest of the scenario depends on."""


class Week:
    """One scenario's world.

    Attributes:
        reached: how often each of the situations occurred in which a promise is at risk.
        unfinished: somebody whom an outsider has removed, and who is still in production's file.
        last_token: the number in the name of the latest new variable.
    """

    def __init__(self, root, seed):
        self.root = root
        self.random = random.Random(seed)
        self.remote = root / "origin"
        self.host = root / "host"
        self.host.mkdir()
        self.people = {}
        self.history = History(FOUNDER)
        self.keys = Keys()
        self.promises = Promises(self.history, self.keys, self.host, self.report)
        self.github = GitHub(root / "github", self.promises, self.history, self.report)
        self.transcript = []
        self.findings = []
        self.reached = collections.Counter()
        self.unfinished = None
        self.step_count = 0
        self.last_token = 0
        self._count = 0
        self._place = None

    def toss(self, chance):
        return self.random.random() < chance

    def draw_number(self):
        self._count += 1
        return self._count

    def draw_value(self):
        return f"v{self.draw_number():03}-Zq7Rk2Vx9Lm4Tb"

    def report(self, promise, text):
        if not any(finding[:2] == (promise, text) for finding in self.findings):
            self.transcript.append(f"# BROKEN: {promise}: {text}")
            self.findings.append(Finding(promise, text, len(self.transcript)))

    def add_person(self, name, bus=None, release=None, library=None):
        person = self.people[name] = Person(self.root / name, bus, release, library)
        self.github.install_cli(person)
        person.public_key = person.fw("team key").text.strip()
        self.keys.add_person(name, person.fw("get identity --service com.factorywager.team").text)
        return person

    def list_members(self, profile=None):
        """The people who are members now, whether or not everybody knows."""
        names = self.history.rosters[-1].list_readers(profile)
        return [person for name, person in self.people.items() if name in names and name != CI]

    def list_candidates(self):
        """The people who have a clone, whether or not they are members."""
        return [person for name, person in self.people.items() if name not in (CI, "stranger")]

    # --- git ---

    def git(self, person, *words, check=True):
        before = person.view
        done = person.git(*words, status=None)  # a failure is logged first
        if words[0] == "revert":
            self.history.undone |= before - person.view
        if words[0] in ("fetch", "pull"):
            person.update_fetched()
        self._log(person, f"git {shlex.join(words)}", "", done.status)
        if check and done.status:
            raise StuckError(f"git {words[0]} failed: {done.output}")
        return done

    def commit(self, person):
        if person.git("status --porcelain").out:
            self.git(person, "add", "-A")
            self.git(person, "commit", "-qm", "Change")

    def merge(self, person, *words):
        """Run `git merge` or `git pull`. Only the manifest may need the person's help."""
        self.commit(person)
        done = self.git(person, *words, check=False)
        if done.status == 0:
            return
        if person.git("diff --name-only --diff-filter=U").out != b"factorywager.toml\n":
            raise StuckError(f"git {words[0]} failed: {done.output}")
        person.fix_manifest()
        self.git(person, "commit", "-qam", "Keep both sides' declarations")

    # --- fw ---

    def fw(self, person, *words, value=None, answer=None):
        """Run a command and check the promises.

        Args:
            value: what is piped in.
            answer: run it at a terminal, and answer this where it is offered, and otherwise yes.
                With "either", each question gets yes or no by chance.
        """
        words = list(words)
        files = read_team_files(person.directory)
        host = self.read_host()
        repositories = self.github.read_secrets()
        seen = person.view if person.is_on_release else person.seen | person.view
        entered = [value] if value else []
        if answer is None:
            done = person.fw(*words, stdin=value or "", status=None)  # a random step may fail; the promises judge it
        else:
            done = person.use_terminal(words, self._make_typist(answer, entered))
        self._log_command(person, words, done, value, entered)
        shared = self._record_change(person, words, files, seen)
        person.seen = seen | person.view
        is_reading = words[0] in (*_READING, "push") or words[:2] in (["team", "list"], ["team", "add"])
        stored = person.stored if is_reading else person.read_store()
        changes = [_compare(person.stored, stored), shared, _compare(host, self.read_host())]
        outcome = Outcome(words, done, seen, entered, *changes)
        self.promises.check_command(person, outcome)
        self.github.check_command(person, outcome, _compare(repositories, self.github.read_secrets()))
        person.stored = stored
        if words[:2] == ["team", "trust"] and done.status == 0 and person.has_abandoned:
            person.seen = person.view
            person.has_abandoned = False
        return outcome

    def require(self, person, *words, **options):
        outcome = self.fw(person, *words, **options)
        if outcome.done.status:
            raise StuckError(f"`fw {shlex.join(words)}` failed")
        return outcome

    def _make_typist(self, choice, entered):
        questions = []

        def answer(line):
            if not line.endswith((": ", "? ")):
                return None
            questions.append(line)
            if len(questions) > _MAX_QUESTIONS:
                return "\x03"
            if "[e]nter" in line:
                return "e\n"
            if _VALUE_PROMPT.search(line):
                entered.append(self.draw_value())
                return f"{entered[-1]}\n"
            if choice == "either":
                return self.random.choice(["y\n", "n\n"])
            return f"{choice}\n" if f"/{choice}" in line.lower() else "y\n"

        return answer

    def _record_change(self, person, words, files_before, seen):
        """Add what a command wrote to the history, and return the team's new values."""
        files = read_team_files(person.directory)
        if files == files_before:
            return {}
        before = self.keys.read_lines(files_before)
        after = self.keys.read_lines(files)
        identities = {(line.file, line.identity) for line in before}
        values = {}
        for line in after:
            if (line.file, line.identity) not in identities:
                values[line.entry] = self.keys.decrypt(line)[0] or values.get(line.entry)
        values = {entry: value for entry, value in values.items() if value or self._is_deleted(person, entry, after)}
        lines = [line for line in after if line not in before]
        self.history.record(person.directory, values, lines, self._predict_roster(person, words))
        known = person.view if person.is_on_release else seen | person.fetched | person.view
        self.promises.note_lines(lines, known)
        self.promises.check_readers(lines)
        return values

    def _is_deleted(self, person, entry, lines):
        """Whether one of the entry's current values is on none of these lines.

        A line that says "gone" may only repeat a deletion, or clear the main file of a restricted profile's old values.
        """
        kept = {self.keys.decrypt(line)[0] for line in lines if line.entry == entry}
        return not self.history.list_values(entry, person.view) <= kept

    def _predict_roster(self, person, words):
        """The members after a command that has changed a team file; ``None`` if it is not about members."""
        roster = self.history.rosters[-1]
        production = roster.production
        match words:
            case ["team", "restrict", _, *names]:
                return roster._replace(production=frozenset([person.name, *names]).difference(["--yes"]))
            case ["team", "add", name, *_]:
                added = production | {name} if PRODUCTION in words else production
                return roster._replace(team=roster.team | {name}, production=added)
            case ["team", "remove", name, *_]:
                team = roster.team if PRODUCTION in words else roster.team - {name}
                if production is None:
                    return roster._replace(team=team)
                if person.name in production and name == self.unfinished:
                    self.unfinished = None
                elif person.name not in production and name in production:
                    self.unfinished = name
                return roster._replace(team=team, production=production - {name})
        return None

    def read_host(self):
        return {path.name: path.read_text() for path in sorted(self.host.iterdir())}

    # --- the transcript ---

    def _log_command(self, person, words, done, value, entered):
        line = f"fw {shlex.join(words)}"
        if value:
            line += f" <<< {value}"
        elif entered:
            line += f"  # types {', '.join(entered)}"
        output = done.text
        if words[0] == "export":
            output = " ".join(output.split())
        elif words[0] == "run":
            output = " ".join(each for each in output.split("\0") if each.partition("=")[0] in person.list_variables())
        elif "--json" in words:
            output = re.sub(r'\s+|"key": "\w+",', "", output)
        self._log(person, line, f"{output}\n{done.err}", done.status)

    def _log(self, person, line, output, status):
        if self._place != person.directory:
            self._place = person.directory
            release = " (on the earlier release)" if person.is_on_release else ""
            self.transcript.append(f"cd {person.directory}  # as {person.name}{release}")
        self.transcript.append(line + (f"  # status {status}" if status else ""))
        self.transcript += [f"    # {row}" for row in output.splitlines() if row]


def _compare(before, after):
    return {key: after.get(key) for key in sorted({*before, *after}) if before.get(key) != after.get(key)}
