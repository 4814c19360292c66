"""Follow the commands that `fw` quotes in its output, as a trusting user does."""

import json
import re
import shlex

from .files import DEVELOPMENT, PRODUCTION, Entry, find_entry, spell_as_variable
from .promises import ADVICE

_COMMAND = re.compile(r"`((?:fw|git) [^`]+)`")
# Commands that only show something, and advice about other things than the team's secrets.
_IGNORED = re.compile(
    r"fw (run|help|status|audit|store (rekey|backup)|team (list|key)|list)\b|fw .*--(help|check)|git (push|log)"
)
_FOR_OTHERS = re.compile(r"\bask\b|must (run|finish)", re.IGNORECASE)
_UNMERGED = re.compile(r"the branch (\S+); wait until that is merged")
_ADDED_LATER = "if you were added after this commit, merge the main branch"
_IF_REVERTED = "if that change was discarded or reverted, run `fw team trust`"
_MAX_DEPTH = 4
_MAX_ROUNDS = 25


def list_advice(week, person, outcome):
    """The commands of the first line that has any; several are alternatives, or the same for several secrets."""
    for row in outcome.text.splitlines():
        if unmerged := _UNMERGED.search(row):  # the wait is short
            return [["git", "merge", unmerged[1]]]
        commands = [shlex.split(each) for each in _COMMAND.findall(row) if not _IGNORED.match(each)]
        commands = [words for words in commands if _is_possible(week, person, words)]
        if commands and not _FOR_OTHERS.search(row):
            return commands
    return []


def _is_possible(week, person, words):
    if words[1:3] in (["team", "add"], ["team", "remove"]):
        return words[2:4] == ["remove", week.unfinished] and week.history.has_latest_roster(person.view)
    return {"NAME", "MEMBER..."}.isdisjoint(words)  # placeholders that the user chooses


def follow_advice(week, person, outcome, depth=0):
    """Run a command that the output advises. If that fails, it must say what to do next."""
    commands = list_advice(week, person, outcome)
    if not commands or person.is_on_release:
        return False
    words = week.random.choice(commands) if "to keep" in outcome.text else commands[0]
    week.reached[f"advice: {' '.join(word for word in words[:3] if re.fullmatch('[a-z-]+', word))}"] += 1
    if words[0] == "git" and _IF_REVERTED in outcome.text and _lacks_only_reverted_changes(week, person):
        person.has_abandoned = True
        week.require(person, "team", "trust", answer="y")
        return True
    if words[0] == "git":
        _follow_git(week, person, words[1:])
        return True
    if "--forget" in words and "--only" in words:
        _delete_on_host(week, person, words[words.index("--only") + 1])
    result = week.fw(person, *_fill_in(week, person, words[1:]), answer="y")
    if result.done.status == 0 or (depth < _MAX_DEPTH and follow_advice(week, person, result, depth + 1)):
        return True
    if _ADDED_LATER in result.text and _was_added_later(week, person):
        _follow_git(week, person, ["pull", "-q", "origin", "main"])
    elif not _FOR_OTHERS.search(result.text):
        week.report(ADVICE, f"`{shlex.join(words)}` fails, and no advice helps")
    return True


def _lacks_only_reverted_changes(week, person):
    """Somebody who uses a commit from before a revert has seen the change again, and no pull brings it."""
    lacking = (person.seen | person.fetched) - person.view
    return bool(lacking) and lacking <= week.history.undone


def _was_added_later(week, person):
    history = week.history
    return person.name in history.find_roster(person.fetched).team - history.find_roster(person.view).team


def _delete_on_host(week, person, name):
    """`fw` cannot delete on this host, and asks its user to."""
    (week.host / name).unlink(missing_ok=True)
    week.promises.deployers[name] = person.name
    week.transcript.append(f"rm -f {week.host / name}")


def _follow_git(week, person, words):
    if words[0] in ("merge", "pull"):
        before = person.view
        week.merge(person, *words)
        if person.view == before:
            week.report(ADVICE, f"`git {shlex.join(words)}` brings nothing new")
    else:
        week.report(ADVICE, f"`git {shlex.join(words)}` is not a merge, so it can lose a branch's values")


def _fill_in(week, person, words):
    """Choose whose value to keep."""
    if "MEMBER" not in words:
        return words
    conflicts = json.loads(week.require(person, "team", "list", "--json").done.out)["conflicts"]
    entries = {find_entry(each["service"], each["name"]): each["by"] for each in conflicts}
    profile = PRODUCTION if any(word.endswith(PRODUCTION) for word in words) else DEVELOPMENT
    member = week.random.choice(entries.get(Entry(profile, spell_as_variable(words[2])), [person.name]))
    return [member if word == "MEMBER" else word for word in words]


def clear_status(week, person):
    """Do what `fw status` says, until it says nothing more. Returns whether it advised anything."""
    reports = []
    for _ in range(_MAX_ROUNDS):
        outcome = week.fw(person, "status")
        reports.append(outcome.text)
        if reports.count(outcome.text) > 2:
            break
        if not follow_advice(week, person, outcome):
            return len(reports) > 1
    week.report(ADVICE, f"`fw status` keeps advising {person.name}")
    return True
