"""Name each value that a command sends somewhere for a profile, although it is not that profile's own."""

import os
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
lazy from factorywager.project.deployment.value_origins import ValueOrigins
lazy from factorywager.project.hints import format_project_command
lazy from factorywager.system.git import is_tracked

if TYPE_CHECKING:
    from collections.abc import Collection

    from factorywager.cli.session import Session
    from factorywager.project.deployment.value_origins import OutsideSource
    from factorywager.project.outcome import ValueOutcome
    from factorywager.project.resolver import Resolver


def report_origins(
    session: Session,
    resolver: Resolver,
    names: Collection[str],
    outcomes: Collection[ValueOutcome] = (),
    *,
    has_except_option: bool = False,
) -> None:
    """Print one message for each place outside the selected profile that these variables have a value or a part from.

    Args:
        outcomes: those that the caller has. Their values may be wiped.
        has_except_option: whether the command can leave a variable out with ``--except``.
    """
    # With `--profile default,NAME`, the user has chosen development's values.
    if not names or is_default_profile(resolver) or DEFAULT_PROFILE in resolver.settings.profiles:
        return
    origins = ValueOrigins(resolver, outcomes, names)
    session.run(origins.locate_inputs())
    parts_by_source: dict[OutsideSource, dict[str, list[str]]] = {}
    for name in names:
        for part in origins.inputs[name]:
            if source := origins.find_outside_source(part):
                parts_by_source.setdefault(source, {}).setdefault(part, []).append(name)
    for source, parts in parts_by_source.items():
        labels = [_label_part(part, variables) for part, variables in parts.items()]
        _report_source(session, resolver, source, ", ".join(labels), has_except_option=has_except_option)


def is_default_profile(resolver: Resolver) -> bool:
    """Whether the values are development's. A profile without `inherits` is not, yet gets the lines of ``.env``."""
    return resolver.manifest.profiles[-1] == DEFAULT_PROFILE


def _label_part(part: str, variables: Collection[str]) -> str:
    """Return ``DB_HOST``, or ``DB_HOST (in DATABASE_URL)`` if other variables are built from it."""
    built = [name for name in variables if name != part]
    return f"{part} (in {', '.join(built)})" if built else part


def _report_source(
    session: Session, resolver: Resolver, source: OutsideSource, names: str, *, has_except_option: bool
) -> None:
    """Warn of values that may be meant for this computer only. Those that the project has chosen get a note."""
    output = session.output
    profile = resolver.manifest.profiles[-1]
    if source.kind == "inherited":
        alternative = ", or leave it out with `--except NAME`" if has_except_option else ""
        output.warning(
            f"{profile} has no value of its own for {names}, so it gets the inherited one; "
            f"run `{format_project_command(resolver, 'set', 'NAME')}` to store one{alternative}"
        )
    elif source.kind == "default":
        output.note(f"The profile {profile} gets {names} from the manifest's defaults.")
    elif source.kind == "environment" and resolver.environment.get("CI"):
        output.note(f"The profile {profile} gets {names} from this job's variables.")
    elif source.kind == "environment":
        output.warning(f"{profile} gets {names} from your shell; unset each one that is not meant for {profile}")
    elif session.run(is_tracked(source.path, session.start_deadline())):
        output.note(f"The profile {profile} gets {names} from {format_path(source.path)}, which git tracks.")
    elif source.kind == "template":
        # A copy of the line in the profile's file would let a loader such as Next.js's cut a password at its $.
        output.warning(
            f"{profile} builds {names} as written in {format_path(source.path)}; "
            f"run `{format_project_command(resolver, 'set', 'NAME')}` to store the whole value"
        )
    else:
        own_path = os.path.join(os.path.dirname(source.path), f".env.{profile}")
        output.warning(
            f"{profile} gets {names} from {format_path(source.path)}; set each one in {format_path(own_path)}"
        )
