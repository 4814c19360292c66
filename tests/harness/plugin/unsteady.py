"""Tests that fail once and then pass twice: a run in CI reports them, and does not fail because of them.

Thousands of tests talk to real daemons on machines that others use too.  A hand-in that changes nothing there must not
be refused because a daemon was slow.  But each such failure may be a race of ours, so the report has it in full.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

import pytest

_MOST: Final = 3  # in one process; where more fail, something is broken
_PROPERTY: Final = "unsteady"  # of a report: xdist's workers send these to the process that prints

_seen: list[str] = []


def checked(
    item: pytest.Item, failed: Sequence[pytest.TestReport], run: Callable[[], list[pytest.TestReport]]
) -> Sequence[pytest.TestReport]:
    """The reports of a test that failed, after running it again: those of the last run if it passed twice."""
    if len(_seen) == _MOST:
        return failed
    _seen.append(item.nodeid)
    item.user_properties.append((_PROPERTY, "\n".join(report.longreprtext for report in failed if report.failed)))
    for _ in range(2):
        again = run()
        if any(report.failed for report in again):
            return failed
    return again


def summarize(terminal: Any) -> None:
    """Print what `checked` let pass."""
    passed = [report for report in terminal.stats.get("passed", ()) if report.when == "call"]
    found = [(report.nodeid, text) for report in passed for name, text in report.user_properties if name == _PROPERTY]
    if found:
        terminal.section(f"{len(found)} unsteady: failed once, then passed twice", yellow=True)
    for nodeid, text in found:
        terminal.write_line(f"UNSTEADY {nodeid}\n{text}\n")
