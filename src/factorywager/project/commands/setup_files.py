"""The dotenv files in `setup`: before its questions they are copied from the example, and afterwards linked."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import TYPE_CHECKING

from ...flow import Deadline
from ...migration.importing.linking import plan_copies, plan_links
from ..dotenv.values import is_sample, list_parts
from ..outcome import ValueOutcome, ValueStatus, revealed

if TYPE_CHECKING:
    from ...cli.session import Session
    from ..resolver import Resolver


def copy_examples(session: Session, resolver: Resolver) -> bool:
    """Create the missing dotenv files from their examples; returns whether there were any."""
    has_copied = False
    for layout in resolver.dotenv.layouts:
        for example, change in plan_copies(layout):
            change.write(rehearse=session.dry_run)
            verb = "Would copy" if session.dry_run else "Copied"
            session.output.note(f"{verb} {os.path.relpath(example)} to {os.path.relpath(change.path)}.")
            has_copied = True
    del resolver.dotenv
    return has_copied


def heed_lines(resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> dict[str, ValueOutcome]:
    """The outcomes to ask by: a sample counts as missing, and a line that is built from others needs no answer."""
    kept = {}
    for name, outcome in outcomes.items():
        layout = resolver.dotenv.by_name.get(name)
        home = None if layout is None else layout.find_home(name)
        if layout is None or home is None or home.lines[name].form != "value":
            kept[name] = outcome
        elif not list_parts(home.lines[name].text):
            is_missing = outcome.source == home.path and is_sample(layout, home.lines[name])
            kept[name] = outcome._replace(status=ValueStatus.MISSING_REQUIRED) if is_missing else outcome
    return kept


def link_lines(session: Session, resolver: Resolver) -> bool:
    """Replace the samples of stored secrets in the dotenv files; returns whether there were any."""
    has_linked = False
    dotenv = resolver.dotenv
    outcomes = session.run(resolver.resolve_all(list(dotenv.by_name)))
    is_stored = {name for name, each in outcomes.items() if dotenv.is_stored(each)}
    values = revealed(outcomes)
    for layout in dotenv.layouts:
        stored = {name: value for name, value in values.items() if name in is_stored and dotenv.by_name[name] is layout}
        for change in session.run(plan_links(layout, resolver.manifest, stored, Deadline(session.options.timeout))):
            change.write()
            session.output.note(f"Updated {os.path.relpath(change.path)} to use the stored secrets.")
            has_linked = True
    del resolver.dotenv
    return has_linked
