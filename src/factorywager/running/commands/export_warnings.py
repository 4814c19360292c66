"""What `export` says if it has no values, or values that are not the profile's or may not reach a server's app."""

from contextlib import closing
from typing import TYPE_CHECKING, Final

from factorywager.cli.project.origin_warnings import is_default_profile, report_origins
lazy from factorywager.project.dotenv.checks.deployed_files import describe_expanding_lines, describe_overriding_lines
lazy from factorywager.project.dotenv.syntax.loaders import keeps_escaped_dollar

from .export_guards import reject_cut_values

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from factorywager.cli.session import Session
    from factorywager.project.manifest.compiled import Manifest
    from factorywager.project.outcome import ValueOutcome
    from factorywager.project.resolver import Resolver

_ENVIRONMENT_FORMATS: Final = ("docker", "gitlab")  # any other may be for a program without a loader


def report_export_origins(
    session: Session, resolver: Resolver, exported: Collection[str], outcomes: Collection[ValueOutcome] = ()
) -> None:
    """Name the exported values that are not the selected profile's own."""
    if is_default_profile(resolver):
        return
    known = [*resolver.manifest.declarations, *resolver.list_settings()]
    names = [name for name in known if name in exported or _is_exported_by_reference(resolver, name, exported)]
    report_origins(session, resolver, names, outcomes, has_except_option=True)


def report_member_origins(session: Session, resolver: Resolver, exported: Collection[str]) -> None:
    """The same for the apps of a monorepo, whose secrets its root exports to a shell or a job."""
    if is_default_profile(resolver):
        return
    # Where the root and an app have the same variable, the plain one has the root's value.
    of_members = {*exported} - {*resolver.manifest.declarations, *resolver.list_settings()}
    for member in resolver.open_imported_members():
        with closing(member):
            report_export_origins(session, member, of_members)


def check_deployed_lines(
    session: Session,
    resolver: Resolver,
    format_name: str,
    values: Mapping[str, str],
    secret: Collection[str],
    named: Collection[str],
) -> None:
    """Name the committed dotenv lines that may spoil an exported secret on a server; see `reject_cut_values`."""
    if is_default_profile(resolver) or not resolver.manifest.dotenvs:
        return
    with_dollar = [name for name in secret if "$" in values.get(name, "")]
    if format_name in _ENVIRONMENT_FORMATS:
        reject_cut_values(session, resolver, {name: values[name] for name in with_dollar if name not in named})
    for layout in resolver.dotenv.layouts:
        if format_name in ("dotenv", "dotenv-expand"):
            warnings = session.run(describe_overriding_lines(layout, values, session.start_deadline()))
        else:  # the other formats end up in the app's environment
            warnings = session.run(describe_expanding_lines(layout, with_dollar, session.start_deadline()))
        for warning in warnings:
            session.output.warning(warning)


def describe_kept_escapes(resolver: Resolver, values: Mapping[str, str]) -> list[str]:
    """Return the warning for `--format dotenv-expand`, if a loader of the project would misread its escaped ``$``."""
    with_dollar = [name for name, value in values.items() if "$" in value]
    if not with_dollar or not resolver.manifest.dotenvs:
        return []
    titles: set[str] = set()
    for layout in resolver.dotenv.layouts:
        titles.update(loader.title for loader in layout.loaders if keeps_escaped_dollar(loader))
    if not titles:
        return []
    effect = f"{', '.join(sorted(titles))} will read each $ in {', '.join(with_dollar)} as \\$"
    return [f"{effect}; if the file is for such a loader, use `--format dotenv`"]


def _is_exported_by_reference(resolver: Resolver, name: str, exported: Collection[str]) -> bool:
    """Whether a secret is exported under the ``FW_…`` name that its dotenv line refers to."""
    layout = resolver.dotenv.layout_by_variable.get(name)
    line = None if layout is None else layout.find_line(name)
    return line is not None and line.form == "reference" and line.text in exported


def explain_empty_export(manifest: Manifest) -> str:
    """The note for an output without variables."""
    if manifest.declarations:
        return "no variable has a value to export; run `fw check` to see why"
    return "factorywager.toml declares no variables; run `fw project add NAME` to declare one"
