"""Steps in which git undoes something, or secrets move: pull requests, reverts, tags, renames and new laptops."""

import shutil

from .files import DEVELOPMENT, PRODUCTION, Entry, select_profile
from .github import read_app_variables
from .promises import KEY_HOLDER, NO_LOSS, ROLLBACK
from .steps import (
    VARIABLES,
    add_variable,
    catch_up,
    deploy,
    draw_other,
    may_write,
    merge_branches,
    prepare_roster_change,
    publish,
    return_to_main,
    start_app,
    start_branch,
)


def _prepare(week, entry, *people):
    """Bring these people to an up-to-date main branch, and return whether each can change the entry there."""
    if any(person.is_on_release for person in people):
        return False
    for person in people:
        merge_branches(week, person)
    for person in people:
        catch_up(week, person)
    return all(may_write(week, each, entry) and week.history.is_settled(entry, each.view) for each in people)


def _draw_pair(week):
    """Two members of production, and one of its secrets."""
    person = week.random.choice(week.list_members(PRODUCTION))
    return person, draw_other(week, person, PRODUCTION), Entry(PRODUCTION, week.random.choice(VARIABLES))


def _share_new_value(week, person, entry):
    """As a script does it, which leaves a copy."""
    week.require(person, "set", *entry.words, value=week.draw_value())
    week.require(person, "team", "push", *entry.words, "--force")
    week.commit(person)


def _trust_main(week, person):
    """What the guide asks of a member who has used a change that is gone."""
    person.has_abandoned = True
    week.require(person, "team", "trust", answer="y")


def _work_on_main(week, person, entry):
    start_app(week, person, PRODUCTION)
    deploy(week, person)
    week.fw(person, "rotate", *entry.words, "--driver", "generated", "--dry-run")


def review_pull_request(week, _person, is_merged=None):
    """A colleague tries a branch, and goes on with main. Then the branch is squash-merged or dropped."""
    author, reviewer, entry = _draw_pair(week)
    if author is reviewer or not _prepare(week, entry, author, reviewer):
        return
    start_branch(week, author)
    branch = author.branches.pop()
    _share_new_value(week, author, entry)
    publish(week, author)
    seen = reviewer.seen
    week.git(reviewer, "fetch", "-q")
    week.git(reviewer, "checkout", "-q", branch)
    start_app(week, reviewer, PRODUCTION)
    if week.toss(0.7):
        week.fw(reviewer, "team", "pull", *entry.words)
    return_to_main(week, reviewer)
    week.git(reviewer, "branch", "-qD", branch)
    reviewer.seen = seen  # looking at it does not count
    _work_on_main(week, reviewer, entry)
    return_to_main(week, author)
    deploy(week, author)
    is_merged = week.toss(0.5) if is_merged is None else is_merged
    if is_merged:
        week.merge(author, "merge", "-q", "--squash", branch)
        publish(week, author)
    week.git(author, "branch", "-qD", branch)
    week.git(author, "push", "-q", "origin", "--delete", branch)
    if not is_merged:
        _trust_main(week, author)
    week.reached["squash merge" if is_merged else "dropped pull request"] += 1
    week.git(reviewer, "pull", "-q", "--prune")
    for person in (author, reviewer):
        _work_on_main(week, person, entry)


def drop_pull_request(week, person):
    review_pull_request(week, person, is_merged=False)


def squash_pull_request(week, person):
    review_pull_request(week, person, is_merged=True)


def revert_change(week, _person):
    """A change is deployed, and then reverted."""
    author, other, entry = _draw_pair(week)
    if not _prepare(week, entry, author, other):
        return
    _share_new_value(week, author, entry)
    publish(week, author)
    catch_up(week, other)
    deploy(week, other)
    week.git(author, "revert", "--no-edit", "HEAD")
    publish(week, author)
    week.reached["revert"] += 1
    for person in dict.fromkeys((author, other)):
        catch_up(week, person)
        _trust_main(week, person)
        _work_on_main(week, person, entry)


def _change_neighbors(week, *, on_branch):
    """Somebody changes two adjacent secrets, in a commit each. Return who and which, unless that cannot be done."""
    author, _, entry = _draw_pair(week)
    entries = [entry, *(Entry(PRODUCTION, name) for name in VARIABLES if name != entry.name)]
    if not all(_prepare(week, each, author) for each in entries):
        return None
    if any(person.is_on_release for person in week.people.values()):  # which drops the separators of what it changes
        _share_new_value(week, author, entry)
        publish(week, author)
    if on_branch:
        start_branch(week, author)
    for each in entries:
        _share_new_value(week, author, each)
    return author, entries


def _check_team_values(week, person, entries):
    """The notes of `History` are ordinary files, so they show what git was asked to do."""
    for entry in entries:
        (expected,) = week.history.list_values(entry, person.view)
        value = person.fw("get", *entry.words, "--store", "team", status=None).text.strip()  # judged below
        if value != expected:
            week.report(NO_LOSS, f"the team has {value or 'no value'} for {entry}, and not {expected}")
    publish(week, person)
    _trust_main(week, person)
    _work_on_main(week, person, entries[0])


def revert_earlier_change(week, _person):
    if changed := _change_neighbors(week, on_branch=False):
        author, entries = changed
        week.git(author, "revert", "--no-edit", "HEAD~")
        week.reached["revert of an earlier change"] += 1
        _check_team_values(week, author, entries)


def pick_later_change(week, _person):
    """Main gets only the last commit of a branch, which is then dropped."""
    if changed := _change_neighbors(week, on_branch=True):
        author, entries = changed
        branch = author.branches.pop()
        return_to_main(week, author)
        week.git(author, "cherry-pick", branch)
        week.git(author, "branch", "-qD", branch)
        week.reached["cherry-pick"] += 1
        _check_team_values(week, author, entries)


def revert_addition(week, person):
    """Somebody is added, and git restores the file. A colleague who never used that commit must be told."""
    guests = [each for each in week.list_candidates() if each.name not in week.history.rosters[-1].team]
    other = draw_other(week, person)
    entry = Entry(DEVELOPMENT, VARIABLES[0])
    if not guests or week.unfinished or not prepare_roster_change(week, person):
        return
    if not _prepare(week, entry, person, other):
        return
    guest = week.random.choice(guests)
    week.require(person, "team", "add", guest.name, guest.public_key)
    publish(week, person)
    week.git(person, "checkout", "HEAD~", "--", "factorywager.team")  # the note stays, as the guest has the key
    week.history.reverted[week.history.find_roster_index(person.view)] = guest.name
    publish(week, person)
    week.reached["reverted addition"] += 1
    week.merge(other, "pull", "-q", "origin", "main")
    write = week.fw(other, "set", *entry.words, "--store", "team", value=week.draw_value())
    if not all(guest.name in outcome.text for outcome in (write, week.fw(other, "status"))):
        week.report(KEY_HOLDER, f"{other.name} is not told of {guest.name}")
    week.require(other, "team", "remove", guest.name)
    publish(week, other)


def check_out_old_tag(week, _person):
    """After a change, somebody rolls back: first as git has it, and then as the guide says."""
    author, person, entry = _draw_pair(week)
    if not _prepare(week, entry, author, person):
        return
    tag = f"v{week.draw_number()}"
    week.git(person, "tag", tag)
    _share_new_value(week, author, entry)
    publish(week, author)
    week.merge(person, "pull", "-q", "origin", "main")
    week.fw(person, "team", "list", "--json")
    (current,) = week.history.list_values(entry, person.view)
    week.git(person, "checkout", "-q", tag)
    week.reached["old tag"] += 1
    export = ("export", "--secrets", "--format", "dotenv", *select_profile(PRODUCTION))
    done = week.fw(person, *export).done
    is_named = any(entry.name in row for row in done.err.splitlines())
    if done.status == 0 and current.encode() not in done.out and not is_named:
        week.report(ROLLBACK, f"{person.name} exports an old {entry} without a warning")
    deploy(week, person)
    week.git(person, "checkout", "-q", "main")


def rename_variable(week, _person):
    """Both profiles keep their values under the new name, or nothing changes. A colleague may have changed one."""
    person, other, entry = _draw_pair(week)
    if not _prepare(week, entry, person, other):
        return
    add_variable(week, person)
    old, new = f"TOKEN_{week.last_token}", f"RENAMED_{week.draw_number()}"
    if not _prepare(week, Entry(PRODUCTION, old), person, other) or old not in person.list_variables():
        return
    if week.toss(0.5):
        _share_new_value(week, other, Entry(week.random.choice([DEVELOPMENT, PRODUCTION]), old))
        publish(week, other)
        catch_up(week, person)
    profiles = (DEVELOPMENT, PRODUCTION)
    starts = {(each, profile): read_app_variables(each, profile) for each in (person, other) for profile in profiles}

    def read_values(member, name):
        """An app that did not start before, as with a conflict in another secret, is asked for this variable alone."""
        options = {profile: [] if starts[member, profile] else ["--only", name] for profile in profiles}
        return [read_app_variables(member, profile, *options[profile]).get(name) for profile in profiles]

    before = read_values(person, old)
    outcome = week.fw(person, "secret", "move", old, new, answer="y")
    if outcome.done.status:
        if outcome.stored or outcome.shared:
            week.report(NO_LOSS, f"a rename of {old} failed, and changed something")
        for profile in profiles:
            week.require(person, "delete", *Entry(profile, old).words, "--yes", "--missing-ok")
        week.require(person, "secret", "move", old, new, "--store", "team", answer="y")
    week.reached["rename in the team file" if outcome.done.status else "rename"] += 1
    publish(week, person)
    catch_up(week, other)
    for each in (person, other):
        if (after := read_values(each, new)) != before:
            week.report(
                NO_LOSS, f"{person.name}'s app got {before} for {old}, and {each.name}'s gets {after} for {new}"
            )


def restore_on_new_laptop(week, _person):
    """The backup has a copy that a colleague has replaced, and none of the records that say so."""
    person, other, entry = _draw_pair(week)
    if person is other or not _prepare(week, entry, person, other):
        return
    week.fw(person, "team", "pull", *entry.words, "--force")
    _share_new_value(week, other, entry)
    publish(week, other)
    week.merge(person, "pull", "-q", "origin", "main")
    backup, key = (week.root / f"{name}{week.draw_number()}" for name in ("backup", "key"))
    key.touch(0o600)
    key.write_text(person.fw("get identity --service com.factorywager.team").text)
    week.require(person, "store", "backup", str(backup), "--to", person.public_key)
    for folder in ("share", "state"):
        shutil.rmtree(person.home / ".local" / folder / "factorywager", ignore_errors=True)
    week.transcript.append("rm -r ~/.local/{share,state}/factorywager")
    person.seen = person.view
    person.has_deployed = False
    week.github.forget_pushes(person)
    restored = week.require(person, "store", "restore", str(backup), "--key", str(key))
    week.reached["restore"] += 1
    said = restored.text + start_app(week, person, DEVELOPMENT).text
    if "fw team push" in said and not _has_own_values(week, person):
        week.report(NO_LOSS, f"{person.name} is told to push a value that the team has replaced")
    _work_on_main(week, person, entry)


def _has_own_values(week, person):
    return not all(week.history.was_shared(entry, value) for entry, value in person.stored.items())
