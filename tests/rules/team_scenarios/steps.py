"""What people do. Each step takes the week and a member, and does nothing if it makes no sense for them now."""

import shutil

from ..user import parse_environment
from .advice import clear_status, follow_advice
from .files import DEVELOPMENT, PRODUCTION, Entry, select_profile
from .person import Person
from .promises import EVERYTHING_WORKS, INHERITED, NO_LOSS
from .week import CI

VARIABLES = ("API_KEY", "DB_PASSWORD")  # with values in both profiles; these are never deleted


def draw_entry(week, person):
    """Mostly the same few, so that people get in each other's way."""
    name = week.random.choice([VARIABLES[0], *person.list_variables()])
    return Entry(PRODUCTION if week.toss(0.6) else DEVELOPMENT, name)


def draw_other(week, person, profile=None):
    return week.random.choice([each for each in week.list_members(profile) if each is not person] or [person])


def count_situation(week, person, action, profile=DEVELOPMENT):
    history = week.history
    if person.name not in history.find_roster(person.view).list_readers(profile):
        where = "as an outsider"
    elif history.find_roster_index(person.seen | person.fetched) > history.find_roster_index(person.view):
        where = "on a branch with older members"
    elif not person.is_current:
        where = "on an older branch"
    elif not history.has_latest_roster(person.view):
        where = "unaware of new members or a removal"
    else:
        where = "in a current checkout"
    week.reached[f"{action} {where}"] += 1


def may_write(week, person, entry):
    """Whether the manual knows of no reason for a write to fail."""
    history = week.history
    is_reader = person.name in history.find_roster(person.view).list_readers(entry.profile)
    is_waiting = entry.profile == PRODUCTION and (week.unfinished or not history.has_latest_roster(person.view))
    return is_reader and person.is_current and not is_waiting and not person.is_on_release


# --- git ---


def publish(week, person):
    week.commit(person)
    if person.read_branch() == "main":
        week.merge(person, "pull", "-q", "origin", "main")
    week.git(person, "push", "-q", "origin", "HEAD")


def return_to_main(week, person):
    week.commit(person)
    person.directory = person.clone
    if person.read_branch() != "main":
        week.git(person, "checkout", "-q", "main")


def catch_up(week, person):
    return_to_main(week, person)
    week.merge(person, "pull", "-q", "origin", "main")
    start_app(week, person, DEVELOPMENT)


def fetch(week, person):
    week.git(person, "fetch", "-q")


def start_branch(week, person, start="HEAD", *, is_worktree=False):
    week.commit(person)
    branch = f"topic{week.draw_number()}"
    if is_worktree:
        week.git(person, "worktree", "add", "-qb", branch, f"../{branch}", start)
        person.directory = person.home / branch
        week.reached["worktree"] += 1
    else:
        week.git(person, "checkout", "-qb", branch, start)
    person.branches.append(branch)


def go_back(week, person):
    """Continue on an earlier branch, or start one from before one of the last changes."""
    week.commit(person)
    if person.branches and week.toss(0.3):
        branch = week.random.choice(person.branches)
        person.directory = person.home / branch
        if not person.directory.exists():
            person.directory = person.clone
            week.git(person, "checkout", "-q", branch)
        return
    count = int(person.git("rev-list --count --first-parent HEAD").out)
    distance = min(week.random.choice([1, 1, 1, 2, 4]), count - 1)
    start_branch(week, person, f"HEAD~{distance}", is_worktree=week.toss(0.35))


def work_on_old_branch(week, person):
    go_back(week, person)
    for step in week.random.sample([change_value, set_team_value, deploy, rotate, pull_values, sync, tidy_up], 2):
        step(week, person)


def merge_branches(week, person):
    return_to_main(week, person)
    for branch in person.branches:
        week.merge(person, "merge", "-q", *(["--squash"] if week.toss(0.3) else []), branch)
    person.branches.clear()
    person.changes_members_on_branch = False
    publish(week, person)


def merge_and_review(week, person):
    merge_branches(week, person)
    review(week, person)


def abandon_branch(week, person):
    catch_up(week, person)
    start_branch(week, person)
    set_team_value(week, person)
    return_to_main(week, person)
    week.git(person, "branch", "-qD", person.branches.pop())
    person.has_abandoned = True
    week.reached["abandoned branch"] += 1
    merge_branches(week, person)
    if person.has_profiles:
        week.require(person, "team", "trust", answer="y")


# --- values ---


def change_value(week, person, entry=None):
    """Set a value, and usually share it in the way that `fw` offers."""
    entry = entry or draw_entry(week, person)
    count_situation(week, person, "set", entry.profile)
    if week.toss(0.5):
        outcome = week.fw(person, "set", *entry.words, answer=week.random.choice(["y", "y", "mine"]))
    else:
        outcome = week.fw(person, "set", *entry.words, value=week.draw_value())
    if not outcome.shared and week.toss(0.85):
        outcome = week.fw(person, "team", "push", *entry.words, *(["--force"] if week.toss(0.2) else []))
        if outcome.done.status and week.toss(0.7):
            follow_advice(week, person, outcome)
    if week.toss(0.6):
        publish(week, person)


def set_team_value(week, person, entry=None):
    entry = entry or draw_entry(week, person)
    count_situation(week, person, "write", entry.profile)
    should_work = may_write(week, person, entry)
    outcome = week.fw(person, "set", *entry.words, "--store", "team", value=week.draw_value())
    if should_work and not outcome.shared:
        week.report(EVERYTHING_WORKS, f"{person.name} cannot set {entry}")
    week.commit(person)


def add_variable(week, person):
    if not person.is_current:
        catch_up(week, person)
    week.last_token = week.draw_number()
    name = f"TOKEN_{week.last_token}"
    for profile in (DEVELOPMENT, PRODUCTION):
        entry = Entry(profile, name)
        if may_write(week, person, entry):
            week.require(person, "set", *entry.words, value=week.draw_value())
            week.require(person, "team", "push", *entry.words)
    publish(week, person)
    if week.toss(0.5):
        deploy(week, person)
        work_on_old_branch(week, person)


def delete_variable(week, person):
    """As the team guide says."""
    names = [name for name in person.list_variables() if name not in VARIABLES]
    if not names or not may_write(week, person, Entry(PRODUCTION, names[0])):
        return
    week.reached["delete"] += 1
    for entry in (Entry(PRODUCTION, names[0]), Entry(DEVELOPMENT, names[0])):
        week.fw(person, "delete", *entry.words, *(["--undeclare"] if entry.profile == DEVELOPMENT else []))
        outcome = week.fw(person, "delete", *entry.words, "--store", "team", "--missing-ok")
        if outcome.done.status:
            follow_advice(week, person, outcome)
    publish(week, person)


def pull_values(week, person):
    entry = draw_entry(week, person)
    count_situation(week, person, "pull", entry.profile)
    if week.toss(0.5):
        week.fw(person, "team", "pull", *select_profile(entry.profile), answer="y")
    else:
        week.fw(person, "team", "pull", *entry.words, *(["--prune"] if week.toss(0.3) else []))


def push_values(week, person):
    profile = draw_entry(week, person).profile
    count_situation(week, person, "push", profile)
    week.fw(person, "team", "push", *select_profile(profile), answer="y")


def sync(week, person):
    options = select_profile(draw_entry(week, person).profile)
    count_situation(week, person, "sync")
    week.fw(person, "allow", *options, answer="y")
    week.fw(person, "store", "sync", *options, answer="y")


def copy_value(week, person):
    """Use one secret's value for another, which is then known to whoever knows the first."""
    profile = draw_entry(week, person).profile
    source, target = week.random.sample(VARIABLES, 2)
    week.reached["copy"] += 1
    week.fw(person, "secret", "copy", source, target, "--yes", "--store", "team", *select_profile(profile))
    review(week, person)


def undo_rotation(week, person):
    catch_up(week, person)
    rotate(week, person, chance_of_undo=1)


def rotate(week, person, chance_of_undo=0.6):
    entry = draw_entry(week, person)
    count_situation(week, person, "rotate", entry.profile)
    was_exposed = entry in week.promises.list_exposed(person)
    outcome = week.fw(person, "rotate", *entry.words, "--driver", "generated")
    if outcome.done.status == 0 and week.toss(chance_of_undo):
        week.reached["undo of an exposed value" if was_exposed else "undo"] += 1
        week.fw(person, "rotate", "--undo", *select_profile(entry.profile))
        review(week, person)
    week.commit(person)


def collide(week, person):
    """Two people change one secret at the same time."""
    entry = draw_entry(week, person)
    other = draw_other(week, person, entry.profile)
    for each in (person, other):
        catch_up(week, each)
        week.random.choice([set_team_value, change_value])(week, each, entry)
    for each in (person, other):
        publish(week, each)
    week.reached["conflict"] += len(week.history.list_values(entry, other.view)) > 1
    review(week, other)
    start_app(week, other, entry.profile)
    if week.toss(0.6):
        tidy_up(week, other)


def push_stale_change(week, person):
    """Somebody changes their copy, and only then pulls a colleague's next change, which a push must not replace."""
    other = draw_other(week, person)
    entry = Entry(DEVELOPMENT, week.random.choice(VARIABLES))
    for each in (other, person):
        merge_branches(week, each)
    for each in (other, person):
        catch_up(week, each)
    if other is person or not may_write(week, person, entry) or not other.is_current:
        return

    for is_last in (False, True):
        week.require(other, "set", *entry.words, "--store", "team", value=week.draw_value())
        publish(week, other)
        if is_last:
            week.require(person, "set", *entry.words, value=week.draw_value())
        week.merge(person, "pull", "-q", "origin", "main")
        if not is_last:
            week.require(person, "team", "pull", *entry.words, "--force")

    week.reached["stale change"] += 1
    if week.fw(person, "team", "push", *entry.words, "--yes").shared:
        week.report(NO_LOSS, f"{person.name} replaces {other.name}'s {entry} without --force")


# --- looking ---


def start_app(week, person, profile=None):
    profile = profile or draw_entry(week, person).profile
    if profile == PRODUCTION:
        count_situation(week, person, "run production", profile)
    if not person.has_profiles and week.history.find_roster(person.view).production is not None:
        upgrade(week, person)
    return week.fw(person, "run", *select_profile(profile), "--", "env", "-0")


def upgrade(week, person):
    if week.fw(person, "run", "--profile", PRODUCTION, "--", "env", "-0").done.status == 0:
        week.report(EVERYTHING_WORKS, "an earlier release runs with a restricted profile, instead of failing")
    week.reached["upgrade"] += 1
    person.upgrade()
    week.transcript.append(f"# {person.name} upgrades.")


def review(week, person):
    week.fw(person, "team", "list", "--json")
    week.fw(person, "status")


def tidy_up(week, person):
    count_situation(week, person, "follow status")
    clear_status(week, person)
    week.commit(person)


# --- the host ---


def deploy(week, person):
    count_situation(week, person, "deploy", PRODUCTION)
    if person.has_deployed:
        week.fw(person, "push", "--yes")
    else:
        target = ["command", "--profile", PRODUCTION, "--yes", "--", "tee", f"{week.host}/{{name}}"]
        person.has_deployed = "Pushed" in week.fw(person, "push", *target).text
    if person.has_deployed:
        week.fw(person, "push", "--check")


def release_new_value(week, person):
    """One member changes production, and another deploys it and goes back to earlier work."""
    catch_up(week, person)
    change_value(week, person, Entry(PRODUCTION, week.random.choice(VARIABLES)))
    publish(week, person)
    other = draw_other(week, person, PRODUCTION)
    catch_up(week, other)
    deploy(week, other)
    go_back(week, other)
    week.random.choice([deploy, deploy, tidy_up])(week, other)


def run_ci_job(week, _person):
    """A job has a new home and a new clone, and only a key."""
    job = Person(week.root / f"job{week.draw_number()}" / CI)
    job.env["FACTORYWAGER_TEAM_IDENTITY_FILE"] = str(week.root / "ci.key")
    week.git(job, "clone", "-q", str(week.remote), ".")
    week.fw(job, "team", "list", "--json")
    outcome = start_app(week, job, PRODUCTION)
    variables = parse_environment(outcome.done.text)
    for name in job.list_variables():
        if name in variables and not week.promises.is_value_of(PRODUCTION, variables[name]):
            week.report(INHERITED, f"it got {variables[name]} for {name}")
    return outcome


# --- members ---


def prepare_roster_change(week, person):
    """Members change on one branch at a time. The manual has no automatic merge for two that each remove one."""
    for other in week.list_members():
        if other.changes_members_on_branch:
            merge_branches(week, other)
    catch_up(week, person)
    if not person.is_current:
        merge_branches(week, person)
    return person.is_current


def choose_branch(week, person):
    """Some teams review such a change before it reaches main."""
    if week.toss(0.25):
        start_branch(week, person)
        person.changes_members_on_branch = True
        week.reached["members change on a branch"] += 1


def remove_as_outsider(week, _person):
    insiders = week.list_members(PRODUCTION)
    outsiders = [each for each in week.list_members() if each not in insiders]
    if outsiders:
        remove_member(week, week.random.choice(outsiders), week.random.choice(insiders))


def remove_from_production(week, _person):
    insiders = week.list_members(PRODUCTION)
    if week.history.rosters[-1].production is not None and insiders[1:]:
        remove_member(week, *week.random.sample(insiders, 2), is_partial=True)


def remove_member(week, person, leaver=None, *, is_partial=False):
    leaver = leaver or draw_other(week, person)
    is_needed = week.list_members(PRODUCTION) == [leaver] or (len(week.list_members()) < 3 and not is_partial)
    if is_needed or week.unfinished or not prepare_roster_change(week, person):
        return
    if not is_partial:
        merge_branches(week, leaver)
        catch_up(week, person)
    choose_branch(week, person)
    outcome = week.fw(person, "team", "remove", leaver.name, *(["--profile", PRODUCTION] if is_partial else []))
    if outcome.done.status != (22 if week.unfinished else 0):
        week.report(EVERYTHING_WORKS, f"the removal of {leaver.name} ends with status {outcome.done.status}")
    kind = "by an outsider" if week.unfinished else "from the team"
    week.reached[f"removal {'from production' if is_partial else kind}"] += 1
    publish(week, person)
    catch_up(week, leaver)
    start_app(week, leaver, PRODUCTION)
    carry_on(week, person)


def carry_on(week, person):
    """After the members have changed, one colleague has not noticed, and another goes back to an older branch."""
    if week.toss(0.6):
        unaware = draw_other(week, person)
        if week.toss(0.4):
            fetch(week, unaware)
        set_team_value(week, unaware)
        merge_and_review(week, unaware)
    colleague = week.random.choice(week.list_members())
    catch_up(week, colleague)
    if week.toss(0.8):
        week.random.choice([rotate, rotate_exposed])(week, colleague)
    if week.toss(0.8) and week.history.has_latest_roster(colleague.view):
        start_branch(week, colleague, _find_last_roster(week, colleague) + "~", is_worktree=week.toss(0.35))
        week.random.choice([change_value, set_team_value, rotate, deploy])(week, colleague)


def _find_last_roster(week, person):
    number = max(number for number in person.view if week.history.changes[number].roster)
    return person.git(f"log -1 --format=%h -- notes/{number}").text.strip()


def finish_removal(week, _person):
    if week.unfinished:
        person = week.random.choice(week.list_members(PRODUCTION))
        if prepare_roster_change(week, person):
            set_team_value(week, person, Entry(PRODUCTION, VARIABLES[0]))
            week.require(person, "team", "remove", week.unfinished)
            publish(week, person)


def add_member(week, person):
    """Add somebody new, take somebody back, or give an outsider production."""
    roster = week.history.rosters[-1]
    is_production = person.name in (roster.production or ()) and week.toss(0.5)
    members = roster.production if is_production else roster.team
    candidates = [each for each in week.list_candidates() if each.name not in members]
    if not candidates or week.unfinished or not prepare_roster_change(week, person):
        return
    new = week.random.choice(candidates)
    if new.name not in roster.team:  # a person joins the team first
        week.require(person, "team", "add", new.name, new.public_key)
    if is_production:
        week.require(person, "team", "add", new.name, "--profile", PRODUCTION)
    week.reached["addition to production" if is_production else "addition"] += 1
    publish(week, person)
    catch_up(week, new)


def restrict(week, person):
    if week.history.rosters[-1].production is not None or person.is_on_release:
        return
    if not prepare_roster_change(week, person):
        return
    words = ["team", "restrict", PRODUCTION, draw_other(week, person).name, CI]
    choose_branch(week, person)
    if week.fw(person, *words).done.status:
        clear_status(week, person)
        week.require(person, *words)
    week.reached["restrict"] += 1
    publish(week, person)
    for outsider in week.list_members():
        if outsider.name not in week.history.rosters[-1].production and week.toss(0.6):
            catch_up(week, outsider)
            week.fw(outsider, "team", "pull", answer="y")
            start_app(week, outsider, PRODUCTION)
            review(week, outsider)
    carry_on(week, person)


def rotate_exposed(week, person):
    if person.is_on_release:
        return
    count_situation(week, person, "rotate --exposed", PRODUCTION)
    week.fw(person, "rotate", "--exposed", answer=week.random.choice(["y", "y", "either"]))
    publish(week, person)


def meet_foreign_file(week, person):
    """A branch arrives in which a stranger's team file, with the member's public key, has replaced the team's."""
    if person.is_on_release or person.name not in week.history.find_roster(person.view).team:
        return
    stranger = week.people.get("stranger")
    if stranger is None:
        stranger = week.add_person("stranger")
        stranger.fw("team init stranger")
        for name, member in week.people.items():
            if member is not stranger:
                stranger.fw("team add", name, member.public_key)
    start_app(week, person, DEVELOPMENT)
    week.commit(person)
    week.reached["foreign file"] += 1
    shutil.copy(stranger.clone / "factorywager.team", person.directory)
    week.transcript.append("cp ../../stranger/shop/factorywager.team .")
    seen = person.seen
    week.fw(person, "set", VARIABLES[0], "--store", "team", value=week.draw_value())
    week.git(person, "checkout", "-q", ".")
    week.git(person, "clean", "-qf", "notes")
    person.seen = seen
