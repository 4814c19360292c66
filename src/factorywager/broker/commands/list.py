"""List the broker's rules, how often each was used, and the requests it blocked.

Add a rule with `fw rule add`. To remove one, edit `requests` in factorywager.toml.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING

from ...cli.options import ProjectOptions
from ...cli.results import Result, Table
from ...cli.session import Session
from ...cli.spans import iso_of, local
from ...project import current
from ...project.manifest.requests import AllowedRequest
from ...project.trust import Trust
from ..uses import Use, Uses, rule_for

if TYPE_CHECKING:
    from .documents import RuleShown, RulesListed


class Options(ProjectOptions):
    pass


def run(session: Session, options: Options) -> Result[RulesListed]:
    project = current.project(session)
    rules = {name: each.requests for name, each in project.manifest.declarations.items() if each.reaches("broker")}
    found = _counted(rules, Uses(project.root).all())
    rows = [
        (
            each["name"],
            each["request"],
            _words(each),
            local(datetime.fromisoformat(each["last"])) if each["last"] else "-",
        )
        for each in found
    ]
    notes = [] if rows else ["this project has no rules; run `fw rule add NAME` to add one"]
    allowed = Trust().is_allowed(project)
    if any(rules.values()) and not allowed:
        notes.append("these rules are not in effect yet; review factorywager.toml, then run `fw allow`")
    table = Table(("NAME", "REQUEST", "USAGE", "LATEST"), rows, spare=("LATEST",)) if rows else None
    return Result(lambda: {"allowed": allowed, "rules": found}, table=table, note=notes)


def _counted(rules: Mapping[str, Sequence[AllowedRequest]], uses: Iterable[Use]) -> list[RuleShown]:
    """Each rule with its uses, and the requests that no rule allows."""
    found = {(name, str(rule)): _new(name, str(rule), is_rule=True) for name in rules for rule in rules[name]}
    for use in uses:
        rule = rule_for(use.outcome, use.request, rules.get(use.name, ()))
        if rule is not None and use.outcome == "refused":
            continue  # there was no such rule yet
        request = use.request if rule is None else str(rule)
        row = found.setdefault((use.name, request), _new(use.name, request, is_rule=False))
        row[use.outcome] += use.times
        row["last"] = max(row["last"] or "", iso_of(use.last))
    return sorted(found.values(), key=lambda each: each["name"])


def _new(name: str, request: str, *, is_rule: bool) -> RuleShown:
    return {"name": name, "request": request, "rule": is_rule, "used": 0, "refused": 0, "last": None}


def _words(row: RuleShown) -> str:
    counts = {"used": row["used"], "blocked": row["refused"]}
    said = [f"{what} {_times(count)}" for what, count in counts.items() if count]
    return (", ".join(said) or "not used yet") + ("" if row["rule"] else " (no rule)")


def _times(count: int) -> str:
    return {1: "once", 2: "twice"}.get(count, f"{count:,} times")
