"""List the broker's rules, how often each was used, and the requests and hosts it blocked.

Add a rule with `fw agent rule add`, or allow a host with `fw agent rule add --host`. Remove either with
`fw agent rule remove`.
"""

import time
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING

from factorywager.addons.broker.hosts import format_host_command, is_allowed
from factorywager.addons.broker.rules.suggestions import explain_rejection
from factorywager.addons.broker.usage_log import RuleUsageLog, RuleUse, find_matching_rule
from factorywager.cli.options import ProjectOptions
from factorywager.cli.project import current
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.times import format_iso_seconds, format_local
from factorywager.project.manifest.requests import AllowedRequest, parse_host
from factorywager.project.trust import Trust

if TYPE_CHECKING:
    from .documents import HostShown, RuleShown, RulesListed

_DAY = 86400


class Options(ProjectOptions):
    pass


def run(session: Session, options: Options) -> Result[RulesListed]:
    project = current.project(session)
    rules = {
        name: declaration.requests
        for name, declaration in project.manifest.declarations.items()
        if declaration.allows_delivery("broker")
    }
    all_rules = [rule for requests in rules.values() for rule in requests]

    uses = RuleUsageLog(project.root).read_all()
    rule_rows = _count_rule_uses(rules, [use for use in uses if use.outcome in ("used", "refused")])
    hosts = _list_hosts(project.manifest.agents.get("hosts", ()), all_rules, uses)
    # These are the servers for which a client has rejected the broker's certificate within the last day.
    untrusted = [use.request for use in uses if use.outcome == "untrusted" and use.last > time.time() - _DAY]

    rows = _format_rows(rule_rows, hosts)
    table: Table | None
    if rows:
        table = Table(("NAME", "REQUEST", "USAGE", "LATEST"), rows, droppable=("LATEST",))
        notes = []
    else:
        table = None
        notes = ["This project has no rules; run `fw agent rule add NAME` to add one."]
    notes += _explain_failures(rule_rows, hosts, untrusted)

    allowed = Trust().is_allowed(project)
    if all_rules and not allowed:
        notes.append("These rules are not in effect yet; review factorywager.toml, then run `fw allow`.")
    return Result(
        lambda: {"allowed": allowed, "rules": rule_rows, "hosts": hosts, "untrusted": untrusted},
        table=table,
        note=notes,
    )


def _format_rows(rules: Sequence[RuleShown], hosts: Sequence[HostShown]) -> list[tuple[str, str, str, str]]:
    rows = [(rule["name"], rule["request"], _format_usage(rule), _format_time(rule["last"])) for rule in rules]
    for host in hosts:
        usage = "allowed host" if host["listed"] else f"host blocked {_format_times(host['blocked'])}"
        rows.append(("-", host["host"], usage, _format_time(host["last"])))
    return rows


def _explain_failures(rules: Sequence[RuleShown], hosts: Sequence[HostShown], untrusted: Sequence[str]) -> list[str]:
    """Return notes about why requests may have failed, and what to do about it."""
    notes = []
    if commands := [host["command"] for host in hosts if host["command"]]:
        notes.append(f"To allow {'the' if len(commands) == 1 else 'the last'} blocked host, run: {commands[-1]}")

    # A client that rejects the certificate sends no request, which already explains an unused rule.
    if untrusted:
        for server in untrusted:
            notes.extend(explain_rejection(server))
    elif unused := _list_unused(rules):
        notes.append(
            f"No request has used {', '.join(unused)} yet; if a server answers 401, check that its host has a rule and "
            "that the client uses HTTPS_PROXY."
        )
    return notes


def _count_rule_uses(rules: Mapping[str, Sequence[AllowedRequest]], uses: Iterable[RuleUse]) -> list[RuleShown]:
    """Each rule with its uses, and the requests that no rule allows."""
    rows = {(name, str(rule)): _new_row(name, str(rule), is_rule=True) for name in rules for rule in rules[name]}
    for use in uses:
        rule = find_matching_rule(use.outcome, use.request, rules.get(use.name, ()))
        if rule is not None and use.outcome == "refused":
            continue  # there was no such rule yet
        request = use.request if rule is None else str(rule)
        row = rows.setdefault((use.name, request), _new_row(use.name, request, is_rule=False))
        row["used" if use.outcome == "used" else "refused"] += use.times
        row["last"] = max(row["last"] or "", format_iso_seconds(use.last))
    return sorted(rows.values(), key=lambda row: row["name"])


def _list_hosts(listed: Sequence[str], rules: Sequence[AllowedRequest], uses: Iterable[RuleUse]) -> list[HostShown]:
    """The entries of `hosts`, then the hosts that were blocked and still are, the most recent last."""
    hosts: list[HostShown] = [
        {"host": host, "listed": True, "blocked": 0, "last": None, "command": None} for host in listed
    ]
    for use in sorted((use for use in uses if use.outcome == "blocked"), key=lambda use: use.last):
        if command := format_host_command(use.request):
            server = parse_host(use.request)
            if is_allowed(listed, rules, server.host, server.port):
                continue
        last = format_iso_seconds(use.last)
        hosts.append(
            {"host": use.request, "listed": False, "blocked": use.times, "last": last, "command": command or None}
        )
    return hosts


def _list_unused(rows: Sequence[RuleShown]) -> list[str]:
    """The variables with a rule whose placeholder the broker has never seen."""
    return sorted({row["name"] for row in rows} - {row["name"] for row in rows if row["used"] or row["refused"]})


def _format_time(moment: str | None) -> str:
    return format_local(datetime.fromisoformat(moment)) if moment else "-"


def _new_row(name: str, request: str, *, is_rule: bool) -> RuleShown:
    return {"name": name, "request": request, "rule": is_rule, "used": 0, "refused": 0, "last": None}


def _format_usage(row: RuleShown) -> str:
    counts = {"used": row["used"], "blocked": row["refused"]}
    parts = [f"{what} {_format_times(count)}" for what, count in counts.items() if count]
    return (", ".join(parts) or "not used yet") + ("" if row["rule"] else " (no rule)")


def _format_times(count: int) -> str:
    return {1: "once", 2: "twice"}.get(count, f"{count:,} times")
