"""A week from the team's first commit until everything is merged, rotated and deployed, and its report."""

import atexit
import contextlib
import functools
import random
import shutil
import subprocess
import tempfile
from pathlib import Path

from harness.release import ROOT
from harness.runner import git
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from released.place import machine

from ..user import parse_environment
from . import git_steps, hosting, steps
from .advice import clear_status
from .files import DEVELOPMENT, PRODUCTION, Entry, select_profile
from .promises import ADVICE, EVERYTHING_WORKS, NO_LOSS, TO_ROTATE, UP_TO_DATE
from .week import CI, FOUNDER, StuckError, Week

RELEASES = {"1.5": "0e615b9", "1.6": "a41e1251", "1.8": "3676a6c"}  # 1.5.0 is the last one without restricted profiles
VARIANTS = ("vault", "keyring", "clocks", *RELEASES)
WITH_WRONG_CLOCKS = ("clocks", "1.8")
HOURS_AHEAD = (-9, -2, 0, 2, 7)  # one for each person
STEPS = 25

# How often people do each, relative to the others.
WEIGHTS = {
    steps.change_value: 4,
    steps.set_team_value: 1,
    steps.add_variable: 2,
    steps.delete_variable: 3,
    steps.pull_values: 3,
    steps.push_values: 1,
    steps.sync: 1,
    steps.copy_value: 1,
    steps.rotate: 2,
    steps.undo_rotation: 1,
    steps.collide: 2,
    steps.push_stale_change: 2,
    steps.catch_up: 2,
    steps.fetch: 1,
    steps.publish: 1,
    steps.start_branch: 2,
    steps.work_on_old_branch: 3,
    steps.merge_and_review: 3,
    steps.abandon_branch: 1,
    steps.start_app: 2,
    steps.tidy_up: 2,
    steps.deploy: 2,
    steps.release_new_value: 3,
    hosting.relink: 2,
    hosting.push_second_profile: 1,
    hosting.interrupt_pushes: 2,
    steps.run_ci_job: 1,
    steps.remove_member: 4,
    steps.remove_as_outsider: 3,
    steps.remove_from_production: 2,
    steps.finish_removal: 3,
    steps.add_member: 4,
    steps.restrict: 4,
    steps.rotate_exposed: 2,
    steps.meet_foreign_file: 1,
    git_steps.review_pull_request: 4,
    git_steps.revert_change: 2,
    git_steps.revert_earlier_change: 2,
    git_steps.pick_later_change: 2,
    git_steps.revert_addition: 2,
    git_steps.check_out_old_tag: 2,
    git_steps.rename_variable: 2,
    git_steps.restore_on_new_laptop: 2,
}
# A short scenario of the steps in which most can go wrong.
TOUR = (
    steps.add_variable,
    steps.release_new_value,
    steps.meet_foreign_file,
    steps.remove_member,
    steps.merge_and_review,
    steps.undo_rotation,
    steps.collide,
    steps.work_on_old_branch,
    steps.restrict,
    steps.remove_as_outsider,
    steps.finish_removal,
    steps.add_member,
    hosting.roll_back_unconfirmed_writes,
    hosting.relink,
    hosting.push_second_profile,
)
GIT_TOUR = (
    git_steps.drop_pull_request,
    git_steps.squash_pull_request,
    git_steps.revert_change,
    git_steps.check_out_old_tag,
    git_steps.restore_on_new_laptop,
    git_steps.rename_variable,
    git_steps.revert_addition,
)
TOURS = {
    "members": TOUR,
    "git": GIT_TOUR,
    "revert": (git_steps.revert_earlier_change,),
    "pick": (git_steps.pick_later_change,),
    "stale": (steps.remove_member, steps.push_stale_change),
}


def extract_release(folder, variant):
    """Return the source folder of the variant's earlier release, if it has one."""
    if variant not in RELEASES:
        return None
    folder /= variant
    folder.mkdir()
    archive = git(ROOT, "archive", RELEASES[variant], "src")
    subprocess.run(["tar", "-x"], input=archive.out, cwd=folder, check=True, timeout=60)
    return folder / "src"


def draw_steps(week, count=STEPS, without=()):
    """A step that makes no sense at the moment does not count."""
    weights = {step: weight for step, weight in WEIGHTS.items() if step.__name__ not in without}
    while week.step_count < count:
        yield week.random.choices(list(weights), list(weights.values()))[0]


def list_tour(_week, name):
    return TOURS[name]


def run_scenario(root, seed, plan=draw_steps, *, variant="vault", release=None):
    """Return the week after the scenario. A broken promise does not end it, but a failed command that must work does.

    Args:
        release: the source folder of an earlier release, which one member uses; 1.5.0 until production is restricted.
    """
    week = Week(root, seed)
    library = _compile_clock() if variant in WITH_WRONG_CLOCKS else None
    clocks = random.Random(seed).sample(HOURS_AHEAD, len(HOURS_AHEAD))
    with contextlib.ExitStack() as stack:
        for name, hours in zip((FOUNDER, "bob", "carol", "dave", "erin"), clocks, strict=True):
            bus = _start_desktop(stack) if variant == "keyring" else None
            person = week.add_person(name, bus, release if name == "bob" else None, library)
            if library is not None:
                person.set_clock(hours)
                week.transcript.append(f"# {name}'s clock is off by {hours:+} hours.")
        try:
            start_team(week)
            for step in plan(week):
                _take_step(week, step)
            if not week.findings:
                week.transcript.append("\n# The end of the week.")
                finish_week(week)
        except StuckError as error:
            week.report(EVERYTHING_WORKS, str(error))
    check_remote(week)
    return week


@functools.cache
def _compile_clock():
    folder = Path(tempfile.mkdtemp(prefix="fw-clock-"))
    atexit.register(shutil.rmtree, folder)
    return machine(folder)


def _take_step(week, step):
    person = week.random.choice(week.list_members())
    title = f"\n# {person.name}: {step.__name__.replace('_', ' ')}"
    week.transcript.append(title)
    step(week, person)
    if week.transcript[-1] is title:
        week.transcript.pop()
    else:
        week.step_count += 1


def _start_desktop(stack):
    bus = Bus()
    stack.callback(bus.stop)
    stack.callback(GnomeKeyring(bus).start().stop)
    return bus


def start_team(week):
    """Four members and a CI key. The fifth person may join later."""
    founder = week.people[FOUNDER]
    job = week.add_person(CI)
    (week.root / "ci.key").touch(0o600)
    (week.root / "ci.key").write_text(job.fw("get identity --service com.factorywager.team").text)
    week.git(founder, "init", "-q", "--bare", "-b", "main", str(week.remote))
    week.git(founder, "init", "-q", "-b", "main")
    (founder.clone / ".gitignore").write_text(".env*\n")
    for file in (".env", ".env.production"):
        (founder.clone / file).write_text("".join(f"{name}={week.draw_value()}\n" for name in steps.VARIABLES))
    week.require(founder, "import", "--yes", ".env", ".env.production")
    week.require(founder, "team", "init", FOUNDER)
    for profile in (DEVELOPMENT, PRODUCTION):
        week.require(founder, "team", "push", *steps.VARIABLES, *select_profile(profile))
    for name in ("bob", "carol", "dave", CI):
        week.require(founder, "team", "add", name, week.people[name].public_key)
    week.commit(founder)
    week.git(founder, "remote", "add", "origin", str(week.remote))
    week.git(founder, "push", "-qu", "origin", "main")
    for person in week.people.values():
        if person not in (founder, job):
            week.git(person, "clone", "-q", str(week.remote), ".")


def finish_week(week):
    """Everybody merges their work and does what `fw status` says. Then nothing is left, and everybody agrees."""
    for person in week.list_members():
        steps.merge_branches(week, person)
    steps.finish_removal(week, None)
    members = sorted(week.list_members(), key=lambda person: person not in week.list_members(PRODUCTION))
    for person in members:
        steps.catch_up(week, person)
        person.upgrade()
    for _ in range(4):
        if not [person for person in members if _catch_up_and_tidy(week, person)]:
            break
    else:
        week.report(ADVICE, "the members keep undoing each other's work")
    lead = members[0]
    for entry in week.promises.list_exposed(lead):
        week.report(TO_ROTATE, f"{entry} is still exposed")
    _complete_production(week, lead)
    steps.deploy(week, lead)
    job = steps.run_ci_job(week, None)
    variables = parse_environment(job.done.text)
    for name in lead.list_variables():
        values = week.history.list_values(Entry(PRODUCTION, name), lead.view) - {None}
        if values and values != {variables.get(name)}:
            week.report(NO_LOSS, f"CI gets {variables.get(name)} for {name}, and the team has {sorted(values)}")
        # This host cannot list its secrets, so a member cannot know what somebody outside production sent last.
        is_known = week.promises.deployers.get(name, lead.name) in week.history.rosters[-1].list_readers(PRODUCTION)
        if values and is_known and values != {week.read_host().get(name)}:
            week.report(UP_TO_DATE, f"the host does not have the team's {name}")


def _complete_production(week, lead):
    """A job does not start while only development has one of the secrets, so give production its own."""
    for name in lead.list_variables():
        entry = Entry(PRODUCTION, name)
        has_own = week.history.list_values(entry, lead.view) - {None}
        if not has_own and week.history.list_values(Entry(DEVELOPMENT, name), lead.view) - {None}:
            week.reached["secret that production lacks"] += 1
            steps.run_ci_job(week, None)
            week.require(lead, "set", *entry.words, value=week.draw_value())
            week.require(lead, "team", "push", *entry.words, "--force")
            steps.publish(week, lead)


def _catch_up_and_tidy(week, person):
    """Return whether that changed the team's files."""
    week.merge(person, "pull", "-q", "origin", "main")
    before = person.view
    clear_status(week, person)
    if person.view != before:
        steps.publish(week, person)
    return person.view != before


def check_remote(week):
    """Try everybody's key on every team file of every commit."""
    founder = week.people[FOUNDER]
    lines = []
    for row in founder.git("--git-dir", week.remote, "rev-list", "--all", "--objects").text.splitlines():
        blob, _, name = row.partition(" ")
        if name.endswith(".team"):
            lines += week.keys.read_lines({name: founder.git("--git-dir", week.remote, "cat-file", "blob", blob).out})
    week.promises.check_readers(lines)


def format_findings(week):
    return "\n".join(f"{finding.promise}: {finding.text}" for finding in week.findings)


def format_transcript(week, *, is_whole=False):
    """The commands and their output, up to the first broken promise."""
    end = week.findings[0].position if week.findings and not is_whole else None
    return "\n".join(week.transcript[:end]).replace(str(week.root), "$T")
