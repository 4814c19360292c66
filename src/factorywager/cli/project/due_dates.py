"""The due dates of a project's values, as `check` and `explain` show them."""

from typing import TYPE_CHECKING
lazy import datetime

lazy from factorywager.project.manifest.policy import has_policy

from . import current

if TYPE_CHECKING:
    from collections.abc import Mapping

    from factorywager.cli.session import Session
    from factorywager.project.outcome import ValueOutcome


def describe_due_dates(session: Session, outcomes: Mapping[str, ValueOutcome]) -> dict[str, str]:
    """The due date of each value with a policy and a date, as a clause; stores are asked only for those."""
    if not any(has_policy(outcome.declaration) for outcome in outcomes.values()):
        return {}
    now = datetime.datetime.now(datetime.UTC)
    return {
        name: due_date.describe(now)
        for name, due_date in session.run(current.resolver(session).find_due_dates(outcomes)).items()
    }
