"""The app gets the same values as its plaintext copy, or `fw` has named the variable and its advice works.

Conversely, a start that gives it those values prints nothing, except that it mentions a typed value once.
"""

import re
import shlex
from typing import NamedTuple

from . import apps, files
from .checkout import mentions, parse_messages

NOT_STARTED = "(the app did not start)"

# These repair nothing: they start the app, leave for good, change other people's values, or show something.
# `team trust` accepts this branch's value, while the plaintext copy's untracked file keeps that of an unmerged branch.
_NO_REPAIR = ("run", "import --undo", "team push", "team trust", "get", "list", "project explain", "help")

# A script's `fw set` may be a forgotten push, and a typed value an old one of the team's, so the copy's value need not
# be the right one. The choice of the store is announced once, by whichever command comes first. So is what depends on
# whether the app loads a profile's file.
_NOT_ABOUT_THE_PLAINTEXT = re.compile(
    r"differs from factorywager\.team|does not follow the team's value|no system keyring"
    r"|if the command uses that file|only if it loads that file|in \.env\.production, but not declared"
)

_ADVICE = re.compile(r"\b(?:[Rr]un|with|use) `fw ([^`]+)`")
_EDIT_FIRST = re.compile(r" in (\S+):(\d+), [^;]*; remove that line and run `fw ")


class Difference(NamedTuple):
    name: str
    expected: str | None
    seen: str | None

    def __str__(self):
        return f"{self.name} is {self.seen!r}, and {self.expected!r} in the plaintext copy"


class Finding(NamedTuple):
    kind: str
    text: str


class Comparison:
    """One way of starting one person's app in one environment.

    Attributes:
        variables: what the caller has set, in both copies.
        inherited: what only the copy with `fw` has in its environment.
        ignored: the variables whose values are not compared.
        deleted: the secrets that an old branch still declares, so that a start rightly misses them.
        named: the differences that `fw` has named in this step.
        remaining: the differences that are left at the end.
    """

    def __init__(self, checkout, environment, start=None, variables=None, inherited=None, ignored=(), deleted=()):
        self.checkout = checkout
        self.environment = environment
        self.start = start or checkout.start_app
        self.variables = variables or {}
        self.inherited = inherited or {}
        self.ignored = ignored
        self.deleted = deleted
        self.named = []
        self.findings = []
        self.remaining = []
        self.seen = {}
        self._start_messages = []

    def judge(self):
        self.remaining = self._find_differences()
        if not self.remaining and not self.ignored:
            self._judge_silence()
        for difference in list(self.remaining):
            if difference in self.remaining and not self._is_known(difference):
                self._judge_difference(difference)
        self.checkout.known.update(self.remaining)

    def has_started(self):
        return all(difference.seen != NOT_STARTED for difference in self.remaining)

    def _is_known(self, difference):
        """A profile's line that is switched off gives nothing under `fw`, and the line of `.env` once `fw` is gone."""
        forms = [difference]
        if self.start is apps.start_without_fw:
            forms += [difference._replace(seen=nothing) for nothing in (None, "")]
        return any(form in self.checkout.known for form in forms)

    def _judge_silence(self):
        if self.start not in (apps.start_with_run, apps.start_with_hook):
            return
        for message in self._start_messages:
            if _NOT_ABOUT_THE_PLAINTEXT.search(message) or any(mentions(message, name) for name in self.deleted):
                continue
            is_typed = any(self._has_typed(name) for name in files.KEYS if mentions(message, name))
            if not is_typed or message in self.checkout.mentioned:
                self._report("needless", message)
            self.checkout.mentioned.add(message)

    def _has_typed(self, name):
        return any(self.checkout.has_edited(environment, name) for environment in self.checkout.environments)

    def _judge_difference(self, difference):
        messages = self._find_messages(difference.name)
        if not messages:
            self._report("silent", str(difference))
            return
        self.named.append(difference)
        commands = _list_advised_commands(messages, difference)
        if commands and (edit := _EDIT_FIRST.search(" ".join(messages))):
            self.checkout.write(edit[1], files.remove_line(self.checkout.read(edit[1]), int(edit[2])))
        for words in commands:
            needs_value = words[0] == "set" or (words[0] == "setup" and difference.seen == NOT_STARTED)
            self.checkout.try_fw(words, difference.expected if needs_value else "", self.inherited)
            self.remaining = self._find_differences()
            if all(each.name != difference.name for each in self.remaining):
                self._settle_messages(messages, words, difference)
                return
        if commands:
            self._report("advice", f"after `fw {shlex.join(commands[-1])}`, still {difference}")

    def _settle_messages(self, messages, words, difference):
        """A message whose advice has worked explains no difference that is left in another environment."""
        for message in messages:
            if words in _list_advised_commands([message], difference):
                self.checkout.settled.add((difference.name, message))

    def _find_messages(self, name):
        """What the first command that named the variable said about it."""
        for messages in self.checkout.messages:
            naming = [message for message in messages if mentions(message, name)]
            naming = [message for message in naming if (name, message) not in self.checkout.settled]
            if name in files.BUILT_FROM:
                replaced = f"replaces your own value of {files.BUILT_FROM[name]}"
                naming += [message for message in messages if replaced in message]
            if name in files.SETTINGS:
                naming += [message for message in messages if f"{self.environment.file} not found" in message]
            if naming:
                return naming
        return []

    def _find_differences(self):
        return [each for each in self._start_both() if each.name not in self.ignored]

    def _start_both(self):
        expected = self.checkout.start_plaintext(self.environment, self.variables)
        done = self.start(self.checkout, self.environment, self.inherited | self.variables)
        self._start_messages = parse_messages(done.err)
        if done.status:
            named = [name for name in files.NAMES if mentions(done.err, name)]
            return [Difference(name, expected.get(name), NOT_STARTED) for name in named or ["everything"]]
        self.seen = apps.parse_variables(self.checkout.app, done.out)
        return [
            Difference(name, expected.get(name), self.seen.get(name))
            for name in files.NAMES
            if expected.get(name) != self.seen.get(name) and not _follows_part(name, expected, self.seen)
        ]

    def find_leaks(self, production_values):
        """Report production's values anywhere in a development run, unless the app's own code reads that file."""
        if self.environment is apps.PRODUCTION or self.checkout.app.names_production:
            return
        expected = str(self.checkout.start_plaintext(self.environment, self.variables))
        for name, seen in self.seen.items():
            for value in production_values:
                leak = Difference(name, None, value)
                if value in seen and value not in expected and leak not in self.checkout.leaks:
                    self.checkout.leaks.add(leak)
                    self._report("leak", f"{name} has production's {value}")

    def _report(self, kind, text):
        self.findings.append(Finding(kind, f"{self.checkout.name}, {self.environment.file}: {text}"))


def _follows_part(name, expected, seen):
    """Whether a built value differs only as the variable does from which it is built. That one is judged."""
    part = files.BUILT_FROM.get(name)
    if part is None or not expected.get(name) or not seen.get(name):
        return False
    around_part = r"(?<=[:/]){}(?=@|/v)"
    expected_form = re.sub(around_part.format(re.escape(expected.get(part) or "")), "$", expected[name])
    return expected_form == re.sub(around_part.format(re.escape(seen.get(part) or "")), "$", seen[name])


def _list_advised_commands(messages, difference):
    """The commands that the messages advise, without those that would ask for a value that nobody has.

    If one message advises something else, such as an edit, the others may be about another matter, so none is followed.
    """
    if not all(map(_ADVICE.search, messages)):
        return []
    lines = _ADVICE.findall(re.sub(r"\bNAME\b", difference.name, " ".join(messages)))
    commands = [shlex.split(line) for line in dict.fromkeys(lines) if not line.startswith(_NO_REPAIR)]
    if difference.expected:
        return commands
    asking = ("set", "setup") if difference.seen == NOT_STARTED else ("set",)
    return [words for words in commands if words[0] not in asking]
