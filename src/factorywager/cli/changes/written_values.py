"""The part of `after_change` for new values: link their lines, and check that `run` delivers them."""

import os
from collections.abc import Collection, Mapping, Sequence
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries.naming import find_project, list_declarations
from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError, join_hint
from factorywager.model.paths import format_path
from factorywager.project.dotenv.grouping import VariableWarning, group_warnings
from factorywager.project.hints import HintBuilder, format_project_command
from factorywager.project.inventory import take_inventory
from factorywager.project.manifest.conversion import accepts_any_text, is_delivered_as_stored
from factorywager.project.outcome import ValueOutcome, ValueStatus, wipe_outcomes
from factorywager.project.resolver import Resolver
lazy from factorywager.cli.project.linking import link_variables
lazy from factorywager.project.dotenv.checks.cut_parts import describe_cut_part
lazy from factorywager.project.dotenv.checks.hiding import find_hiding_line
lazy from factorywager.project.dotenv.delivery.dry_run import try_delivery
lazy from factorywager.project.dotenv.values import list_used_variables
lazy from factorywager.project.survey.scripts.modes import TEST, is_loaded_in

from .remaining_values import advise_removal, is_place_of, make_reported_entries, make_reported_variables

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref, Secret
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.inventory import Inventory, ValueLocation
    from factorywager.project.project import Project

_REASON: Final = "checked after a change"
_SIDE_EFFECT_KINDS: Final = ("command", "prompt", "lease")  # places that only `run` may ask
_DEVELOPMENT: Final = "development"


def check_written(session: Session, project: Project, variables: Mapping[str, Ref], *, is_named: bool) -> None:
    """Link these variables' lines, and warn of each one for which `run` does not deliver the new value.

    Args:
        variables: the entries that were written.
        is_named: whether the user named them.
    """
    if not variables:
        return

    # The sources after the store cannot win, and may be slow to answer.
    manifest = project.manifest.truncate_chains(variables, ("store", session.store))
    operations = session.operations.declared().unprompted().internally(_REASON)
    operations.interactive = False

    with (
        closing(current.create_resolver(session, project._replace(manifest=manifest))) as usual,
        closing(usual.with_operations(Resolver, operations)) as resolver,
    ):
        inventory = _take_inventory(session, resolver, variables)
        readable = [name for name in variables if _is_readable(inventory.list_places(name), variables[name], session)]
        needed = [name for name in readable if _depends_on_value(resolver, name)]
        outcomes = session.run(resolver.resolve_all(needed, unlock=False)) if needed else {}
        try:
            if manifest.dotenvs and _link_lines(session, resolver, variables, outcomes, is_named=is_named):
                inventory = _take_inventory(session, resolver, variables)

            problems = {
                name: _find_problem(session, resolver, inventory.list_places(name), name, ref, outcomes.get(name))
                for name, ref in variables.items()
            }
            for problem in group_warnings(filter(None, problems.values())):
                session.output.warning(problem)
            if manifest.dotenvs and session.intent.runs("delivery"):
                _try_delivery(session, resolver, {name: outcomes[name] for name in needed if not problems[name]})
        finally:
            wipe_outcomes(outcomes)


def warn_if_undeliverable(session: Session, ref: Ref, value: Secret) -> None:
    """Say that `run` would reject a value that is not stored yet, before the user decides to share it."""
    project = find_project(session, ref.service)
    if project is None:
        return
    outcomes = {
        declaration.variable: ValueOutcome(declaration, ValueStatus.RESOLVED, value)
        for declaration in list_declarations(session, ref)
        if is_delivered_as_stored(declaration)
    }
    operations = session.operations.declared().unprompted().internally(_REASON)
    operations.interactive = False

    with (
        suppress(FactoryWagerError),  # `check_written` reports it
        closing(current.create_resolver(session, project)) as usual,
        closing(usual.with_operations(Resolver, operations)) as resolver,
    ):
        # A line that is still a sample gets another form once the value is stored.
        linked = {name: outcomes[name] for name in outcomes if _has_stored_line(resolver, name)}
        _warn_of_failure(session, session.run(try_delivery(resolver, linked, [])))


def _has_stored_line(resolver: Resolver, name: str) -> bool:
    layout = resolver.dotenv.layout_by_variable.get(name)
    line = None if layout is None else layout.find_line(name)
    return line is not None and line.refers_to_store


def _warn_of_failure(session: Session, error: FactoryWagerError | None) -> None:
    reported = session.get_cached(_make_reported_failures)
    if error is not None and error.message not in reported:
        reported.add(error.message)
        session.output.warning(f"`fw run` will fail, because {join_hint(error)}")


def _make_reported_failures(_: Session) -> set[str]:
    return set()


def _take_inventory(session: Session, resolver: Resolver, names: Collection[str]) -> Inventory:
    return session.run(take_inventory(resolver, names, everywhere=False))


def _is_readable(places: Sequence[ValueLocation], ref: Ref, session: Session) -> bool:
    """Whether the resolver reads this entry, and starts no program before it gets there."""
    has_side_effect = any(place.kind in _SIDE_EFFECT_KINDS for place in places)
    return not has_side_effect and any(is_place_of(session, place, ref) for place in places)


def _depends_on_value(resolver: Resolver, name: str) -> bool:
    """Whether a rule or a loader may reject a value. Otherwise it is not read, which the audit log would record."""
    declaration = resolver.manifest.declarations[name]
    is_governed = bool(resolver.manifest.dotenvs) and name in resolver.dotenv.layout_by_variable
    return is_governed or not (accepts_any_text(declaration) and is_delivered_as_stored(declaration))


def _link_lines(
    session: Session,
    resolver: Resolver,
    variables: Mapping[str, Ref],
    outcomes: Mapping[str, ValueOutcome],
    *,
    is_named: bool,
) -> bool:
    """Update the dotenv files, and return whether any changed."""
    # Only its special characters matter, so a protected value need not be unlocked.
    stored = {
        name: "" if outcome.value is None else outcome.value.reveal()
        for name, outcome in outcomes.items()
        if _has_own_file(resolver, name, variables[name])
    }
    try:
        return link_variables(session, resolver, stored, named=stored if is_named else ())
    except FactoryWagerError as error:  # the check that follows names the variables that this matters for
        session.output.warning(join_hint(error))
        return False


def _has_own_file(resolver: Resolver, name: str, ref: Ref) -> bool:
    """Whether the entry's profile has a dotenv file in which the variable may get a line.

    A checkout that was not set up stays as it is: one link would make all its other samples count as the user's values.
    """
    manifest = resolver.manifest
    layout = resolver.dotenv.layout_by_variable.get(name)
    if layout is None or not layout.is_set_up or manifest.select_service(ref.service) != ref.service:
        return False
    is_passed = manifest.declarations[name].allows_delivery("broker")
    return is_passed and bool(layout.list_profile_files())


def _find_problem(
    session: Session,
    resolver: Resolver,
    places: Sequence[ValueLocation],
    name: str,
    ref: Ref,
    outcome: ValueOutcome | None,
) -> str | None:
    """Why `run` does not deliver the entry's value, with the next step; ``None`` if it does."""
    # A line such as `STRIPE_KEY=` in .env hides the stored value.
    if resolver.manifest.dotenvs and any(place.ref is not None for place in places):
        if (hiding := find_hiding_line(resolver, name)) is not None:
            return hiding.warning

    used = next((place for place in places if place.is_used), None)
    if used is None:
        explain = format_project_command(resolver, "project explain", name)
        return f"`fw run` does not read {ref} here; run `{explain}` to see where it looks"

    # Another place may win over the entry. That is expected if the same rename has moved both.
    is_move = session.intent.cause == "move"
    was_moved_too = is_move and (session.store, used.ref) in session.get_cached(make_reported_entries)
    if used.error is None and not was_moved_too and not is_place_of(session, used, ref):
        where, advice = advise_removal(session, used)
        return f"`fw run` still takes {name} from {where}; {advice}"

    # The value may break a rule of the manifest, which the command may have said already.
    if outcome is not None and outcome.status is ValueStatus.INVALID:
        if name not in session.get_cached(make_reported_variables):
            return f"{outcome.problem}; `fw run` will fail until you fix the value or its rule in the manifest"

    return _find_loader_problem(resolver, name)


def _find_loader_problem(resolver: Resolver, name: str) -> str | None:
    """What the app's dotenv loader gets wrong with a new value of the default profile; ``None`` if nothing."""
    if not resolver.manifest.dotenvs:
        return None
    layout = resolver.dotenv.layout_by_variable.get(name)
    if layout is None or not layout.loaders or resolver.manifest.has_selected_profile:
        return None

    return (
        _find_overridden_profiles(resolver, layout, name)
        or _find_development_file(resolver, layout, name)
        or _find_unexpanded_use(resolver, layout, name)
    )


def _find_overridden_profiles(resolver: Resolver, layout: DotenvLayout, name: str) -> str | None:
    """Warn if a variable that only profiles need now has one value for all their modes."""
    files = layout.list_overridden_files(name)
    # Without a line of its own, as in a project with only .env.development, it is set directly, except for tests.
    if layout.find_base_file(name) is None:
        rivals = layout.find_rivals(name, None)
        files = [file for file in rivals if not is_loaded_in(file.path, layout.table.directory, {TEST})]

    paths = [format_path(file.path) for file in files if file.lines[name].refers_to_store]
    if not paths or resolver.manifest.declarations[name].required:
        return None
    command = format_project_command(resolver, "delete", name)
    return f"this {name} overrides that of {' and '.join(paths)}; run `{command}`, and set it with --profile"


def _find_development_file(resolver: Resolver, layout: DotenvLayout, name: str) -> str | None:
    """Warn of ``.env.development``, which development servers load over ``.env`` without any profile."""
    overridden = layout.list_overridden_files(name)
    for file in layout.find_rivals(name, layout.find_primary_file(name)):
        if (
            file.mode == _DEVELOPMENT
            and os.path.dirname(file.path) == layout.table.directory
            and file not in overridden
        ):
            is_stored = file.lines[name].refers_to_store
            command = HintBuilder(resolver.settings.under(profile=_DEVELOPMENT)).format_command("set", name)
            fix = f"run `{command}`" if is_stored else "change or remove that line"
            return f"commands that load {format_path(file.path)} still take {name} from there; {fix}"
    return None


def _find_unexpanded_use(resolver: Resolver, layout: DotenvLayout, name: str) -> str | None:
    """Warn of a line that is built from the variable, if the loader finds its parts only in the file."""
    if not any(loader.needs_parts_in_file for loader in layout.loaders):
        return None
    lines = (line for file in layout.imported for line in file.lines.values() if line.form == "value")
    built = next((line.name for line in lines if name in list_used_variables(line.text)), None)
    if built is None:
        return None
    command = format_project_command(resolver, "set", built)
    return f"godotenv builds {built} without the stored {name}; run `{command}` with its full value"


def _try_delivery(session: Session, resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> None:
    """Pass on what `run` would say about these variables, such as a character that the loader would alter."""
    warnings: list[str] = []
    error = session.run(try_delivery(resolver, outcomes, warnings))
    _warn_of_failure(session, error)
    unrelated: list[str] = []
    if warnings:
        session.run(try_delivery(resolver, {}, unrelated))
    related = [message for message in warnings if message not in unrelated]
    for warning in group_warnings(related):
        session.output.warning(warning)
    if error is None:
        warned = {message.variable for message in related if isinstance(message, VariableWarning)}
        _warn_of_cut_parts(session, resolver, {name: outcomes[name] for name in outcomes if name not in warned})


def _warn_of_cut_parts(session: Session, resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> None:
    for name, outcome in outcomes.items():
        layout = resolver.dotenv.layout_by_variable.get(name)
        if layout is None or outcome.value is None:
            continue
        if warning := describe_cut_part(layout, name, outcome.value.reveal()):
            session.output.warning(warning)
