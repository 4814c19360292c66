"""Steps with a host that has several destinations: a changed link, a second profile and interrupted pushes."""

import re
import shlex

from .files import DEVELOPMENT, PRODUCTION, Entry
from .github import AFTER_A_WRITE, FAULTS, read_app_variables
from .promises import ADVICE, EVERYTHING_WORKS, REPEATED
from .steps import VARIABLES, catch_up, may_write, merge_branches, publish

_NAMED = ("push", "github", "--profile", PRODUCTION, "--yes")
_RECORDED = ("push", "--yes")
_FORGET_HINT = re.compile(r"`fw (push github --forget[^`]*)`")


def _find_deployer(week, person):
    """Return a member in a current checkout, whose repository is up to date; ``None`` if this one cannot get there."""
    if person not in week.list_members(PRODUCTION):
        person = week.random.choice(week.list_members(PRODUCTION))
    catch_up(week, person)
    if not person.is_current:
        merge_branches(week, person)
    if not may_write(week, person, Entry(PRODUCTION, VARIABLES[0])):
        return None
    if "GH_REPO" not in person.env:
        _link(week, person, _create_repository(week, person, PRODUCTION))
        if week.toss(0.5):
            _push_with_fault(week, person, _NAMED, week.random.choice(FAULTS))
    is_ready = week.fw(person, *_NAMED).done.status == 0 and read_app_variables(person, PRODUCTION)
    return person if is_ready else None


def _create_repository(week, person, profile, values=None):
    repository = f"{person.name}/app{week.draw_number()}"
    week.github.create_repository(repository, values or {})
    week.github.profiles[repository] = profile
    return repository


def _link(week, person, repository):
    person.env["GH_REPO"] = repository
    week.transcript.append(f"export GH_REPO={repository}")


def _push_with_fault(week, person, words, fault):
    week.transcript.append(f"# The next push is interrupted: {fault}.")
    with week.github.interrupt(person, fault):
        outcome = week.fw(person, *words)
    week.reached[f"push {fault}"] += outcome.done.status != 0


def _set_value(week, person, name, value):
    week.require(person, "set", *Entry(PRODUCTION, name).words, value=value)


def _share_value(week, person, name):
    week.fw(person, "team", "push", *Entry(PRODUCTION, name).words, "--force")
    publish(week, person)


def relink(week, person):
    """The link leads to another project, which has one of the names. The member links back, or moves there."""
    person = _find_deployer(week, person)
    if person is None:
        return
    before = person.env["GH_REPO"]
    other = _create_repository(week, person, None, {VARIABLES[0]: week.draw_value()})
    name = week.random.choice(VARIABLES)
    _set_value(week, person, name, week.draw_value())
    _link(week, person, other)
    week.reached["relink"] += 1
    week.fw(person, "push", "--check")
    week.fw(person, *week.random.choice([_NAMED, _RECORDED]), "--force")
    outcome = week.fw(person, *_NAMED)
    if week.toss(0.5):
        _link(week, person, before)
        status = week.fw(person, *_NAMED).done.status
    else:
        _follow_forget_hint(week, person, outcome)
        week.github.profiles[other] = PRODUCTION
        status = week.fw(person, *_NAMED, "--force").done.status
    if status:
        week.report(EVERYTHING_WORKS, f"{person.name} cannot push to {person.env['GH_REPO']}")
    _share_value(week, person, name)


def _follow_forget_hint(week, person, outcome):
    week.reached["move to another repository"] += 1
    hint = _FORGET_HINT.search(outcome.text)
    if hint is None:
        week.report(ADVICE, f"{person.name} is not told how to move to another repository")
    else:
        week.require(person, *shlex.split(hint[1]))


def push_second_profile(week, person):
    """First to production's repository, by mistake, and then to its own."""
    person = _find_deployer(week, person)
    if person is None:
        return
    week.reached["second profile"] += 1
    words = ["push", "github", "--profile", "default", "--yes"]
    spelling = week.random.choice([[], ["--", "--repo", person.env["GH_REPO"]]])
    week.fw(person, *words, *spelling)
    week.fw(person, *words, "--force", *spelling)
    previews = week.github.previews
    if person.name not in previews:
        previews[person.name] = _create_repository(week, person, DEVELOPMENT)
    week.fw(person, *words, "--", "--repo", previews[person.name])
    week.fw(person, *_RECORDED, *(["--force"] if week.toss(0.5) else []))


def interrupt_pushes(week, person, faults=None, chance_of_rollback=0.5):
    """A new value may or may not arrive. The member pushes again, perhaps after going back to the previous one."""
    person = _find_deployer(week, person)
    if person is None:
        return
    name = week.random.choice(VARIABLES)
    for fault in faults or week.random.sample(FAULTS, 2):
        previous = read_app_variables(person, PRODUCTION)[name]
        _set_value(week, person, name, week.draw_value())
        _push_with_fault(week, person, week.random.choice([_NAMED, _RECORDED]), fault)
        if week.toss(chance_of_rollback):
            week.reached["rollback after an interrupted push"] += 1
            _set_value(week, person, name, previous)
        week.fw(person, "push", "github", "--check")
        if week.fw(person, *_NAMED).done.status:
            week.report(REPEATED, f"{person.name}'s push fails after this: {fault}")
            week.fw(person, *_NAMED, "--force")
    _share_value(week, person, name)


def roll_back_unconfirmed_writes(week, person):
    interrupt_pushes(week, person, AFTER_A_WRITE, chance_of_rollback=1)
