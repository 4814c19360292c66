"""Diagnose problems with your setup and suggest fixes.

Checks the system and every store. The current store is tested by writing, reading and deleting a temporary secret.
If you use the start hooks, it starts Node and this project's Python to test them.
Use `--all` to also see the checks that passed, your settings, and which store `auto` selects.

Exits with 0 if the current store works, with the status of its error if it does not, or with 14 if stored data is
damaged.
"""

from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from factorywager.addons.backup.timer_warnings import find_timer_warnings
from factorywager.addons.diagnostics import doctor
from factorywager.addons.diagnostics.start_hooks import check_start_hooks
from factorywager.addons.scan.hook import find_hook_warnings
from factorywager.cli.entries.naming import list_duplicate_spellings
from factorywager.cli.options import DryRunOptions, flag
from factorywager.cli.output import (
    BOLD,
    GREEN,
    RED,
    STDOUT,
    YELLOW,
    adapt_program_name,
    colorize,
    fit_line,
    rewrite_as_options,
)
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import CorruptError, FactoryWagerError
from factorywager.model.ref import describe_store, escape_text
from factorywager.stores.abilities import Diagnosis

if TYPE_CHECKING:
    from .documents import Examination

_COLOURS = {"ok": GREEN, "note": YELLOW, "problem": RED}

# Sections and checks keep their names in the JSON document; the text output shows these instead.
_TITLES = {
    "surroundings": "environment",
    "providers": "available stores",
    "auto": "automatic store selection",
    doctor.ROUND_TRIP: "read/write test",
    "offline": "offline cache",
    "records": "internal records",
    "helpers": "credential helpers",
}
_START_HOOKS = "start hooks"
_CHECKS = {"ready": "daemon", "surroundings": "environment", "choice": "selected", "copy": "cache"}


class Options(DryRunOptions):
    all: bool = flag("--all", help="also show the checks that passed")


def run(session: Session, options: Options) -> Result[Examination]:
    with session.output.showing_warnings(mark_seen=False, fallback_notice=""):  # the report says why the vault is used
        report = session.run(doctor.examine(session.operations, session.settings, session.providers))
    if report.failure is None:
        with suppress(FactoryWagerError):  # the report says why a store cannot be listed
            for used, other, command in list_duplicate_spellings(session):
                detail = f"{used.service} has both {used.name} and {other.name}; `fw run` uses {used.name}"
                report.sections.setdefault("project", []).append(
                    Diagnosis("note", "two spellings", detail, f"if you do not need {other.name}, run `{command}`")
                )

    for detail, hint in session.run(find_hook_warnings()):
        report.sections.setdefault("project", []).append(Diagnosis("problem", "git hooks", detail, hint))
    for warning in session.run(find_timer_warnings(datetime.now(UTC))):
        report.sections["records"].append(Diagnosis("problem", "backup timer", warning))
    if hook_findings := check_start_hooks():
        report.sections[_START_HOOKS] = hook_findings

    status = CorruptError.exit_status if report.damaged else 0
    if report.failure is not None:
        status = report.failure.exit_status
    sections = report.sections if options.all else doctor.select_concerns(report)
    has_findings = any(sections.values())
    if hook_findings:  # a hook fails silently, so show that it was tested
        sections[_START_HOOKS] = hook_findings
    lines = [line for title, findings in sections.items() if findings for line in _format_section(title, findings)]

    return Result(
        lambda: {
            "store": session.store,
            "works": report.failure is None,
            "exit_status": status,
            "settings": [
                {"name": setting.name, "variable": setting.variable, "value": setting.value, "origin": setting.origin}
                for setting in report.settings
            ],
            "sections": {
                title: [
                    {"state": finding.state, "what": finding.what, "detail": finding.detail, "hint": finding.hint}
                    for finding in findings
                ]
                for title, findings in report.sections.items()
            },
        },
        summary=f"The {describe_store(session.store).removeprefix('the ')} {_describe_state(report)}.",
        text="\n".join(lines) if lines else None,
        note=() if has_findings else "No problems found. Run `fw doctor --all` to see every check.",
        status=status,
    )


def _describe_state(report: doctor.DoctorReport) -> str:
    if report.failure is not None:
        return "is not working"
    return "works, but some stored data is damaged" if report.damaged else "works"


def _format_section(title: str, findings: Sequence[Diagnosis]) -> list[str]:
    lines = [colorize(_TITLES.get(title, title), BOLD)]
    if title != "settings":
        findings = [finding._replace(what=_CHECKS.get(finding.what, finding.what)) for finding in findings]
    width = max((len(finding.what) for finding in findings), default=0)
    below = width + 13 if width < 28 else 11  # where a narrow terminal shows what does not fit
    for finding in findings:
        begin = f"  {finding.state:<7}  "
        line = fit_line(begin + escape_text(f"{finding.what:<{width}}  {_adapt_advice(finding.detail)}"), below, STDOUT)
        lines.append(f"  {colorize(begin.strip(), _COLOURS[finding.state])}{line.removeprefix(begin.rstrip())}")
        if finding.hint:
            lines.append(fit_line(" " * (width + 13) + escape_text(_adapt_advice(finding.hint)), below, STDOUT))
    return lines


def _adapt_advice(text: str) -> str:
    return adapt_program_name(rewrite_as_options(text))
