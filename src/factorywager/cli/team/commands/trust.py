"""Accept this checkout's team files as the current ones, although you have used newer or different ones.

`fw` remembers the newest keys and values of a team that you have seen. It rejects another team's file, and does not
push, pull or deploy from an older one. Usually the fix is `git pull` or a merge. Run this command only if the newer
state was reverted or is on a branch that is not merged, or if your team has replaced the file on purpose.

It shows the differences, including who could read what you store from now on, and asks. Without a terminal, it needs
`--yes`. No team file is changed.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, flag
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.team import current
from factorywager.errors import ArgumentValueError, CanceledError, ConflictError
from factorywager.model.plurals import join_first, join_with_and
from factorywager.model.ref import escape_text
from factorywager.stores.team.profiles import MAIN

from .list import label_team_secret

if TYPE_CHECKING:
    from factorywager.stores.team.trusting import RecordDifferences

    from .documents import TeamTrusted


class Options(DryRunOptions):
    yes: bool = flag("--yes", "-y", help="do not ask before trusting the files")


def run(session: Session, options: Options) -> Result[TeamTrusted]:
    team = current.team(session)
    differences = session.run(team.compare_with_record())
    if differences.is_empty:
        note = "This checkout has the newest team files that you have used, so there is nothing to reset."
        return Result(lambda: _build_document(differences, options), note=note)

    must_ask = not (options.yes or options.dry_run)
    # A question makes no sense without the differences, even with --quiet.
    is_part_of_question = must_ask and session.can_prompt_at_terminal
    for line in map(escape_text, _describe_differences(session, differences)):
        if is_part_of_question:
            session.prompts.tell(f"{line}\n")
        else:
            session.output.note(line)
    if must_ask:
        _confirm_differences(session, differences)

    session.run(team.trust())
    note = f"{options.past_or_would('trusted', 'trust').capitalize()} this checkout's team files."
    return Result(lambda: _build_document(differences, options), note=note)


def _confirm_differences(session: Session, shown: RecordDifferences) -> None:
    if not session.can_prompt_at_terminal:
        raise ArgumentValueError("nothing was changed, because there is no terminal to ask at", hint="add --yes")
    if not session.prompts.confirm("Trust this checkout?"):
        raise CanceledError("nothing was changed")
    if session.run(current.team(session).compare_with_record()) != shown:
        raise ConflictError("the team files have changed since they were shown", hint="try again")


def _describe_differences(session: Session, differences: RecordDifferences) -> Iterator[str]:
    if differences.is_damaged:
        yield "The record of the team files that you have used is damaged, so they cannot be compared."
        for profile, members in differences.members.items():
            yield f"The members of {profile or 'the team'} are {join_with_and(members)}."

    for profile in (*differences.foreign_files, *differences.older_files):
        file = "The team file" if profile == MAIN else f"The file of {profile}"
        is_foreign = profile in differences.foreign_files
        state = "does not continue the one that you used" if is_foreign else "is from before a member was removed"
        yield f"{file} {state}. Its members are {join_with_and(differences.members[profile])}."
        if readers := differences.new_readers[profile]:
            yield f"If you trust it, {join_with_and(readers)} can read what you store in it."

    for profile in differences.unrestricted:
        everybody = join_with_and(differences.members[MAIN])
        yield f"The profile {profile} is not restricted here, so {everybody} can read what you store for it."
    if differences.older_entries:
        labels = [label_team_secret(session, ref) for ref in differences.older_entries]
        yield (
            f"You have seen newer versions of {join_first(labels)}. "
            "This checkout's could then be pulled and deployed in their place."
        )


def _build_document(differences: RecordDifferences, options: Options) -> TeamTrusted:
    return {
        "files": [
            {
                "profile": profile or None,
                "is_foreign": profile in differences.foreign_files,
                "members": list(differences.members[profile]),
                "new_readers": list(differences.new_readers[profile]),
            }
            for profile in (*differences.foreign_files, *differences.older_files)
        ],
        "unrestricted": list(differences.unrestricted),
        "older_entries": [{"service": ref.service, "name": ref.name} for ref in differences.older_entries],
        "reset": not (differences.is_empty or options.dry_run),
        "dry_run": options.dry_run,
    }
