"""The part of `fw setup` that brings a member's dotenv lines up to date with the team; see `team_lines`."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.output import write_stderr
from factorywager.cli.project import current
from factorywager.cli.project.unlinking import describe_removal, remove_links, rename_links
from factorywager.cli.secrets.declaration_rules import find_value_problem
from factorywager.cli.secrets.team_offer import ask_team_question
from factorywager.errors import ConflictError, UnavailableError
from factorywager.migration.commands.import_steps.import_prompts import confirm_step
from factorywager.model import Ref, Secret
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.model.ref import escape_text, variable_to_entry_name
from factorywager.model.standard_names import variable_for_name
from factorywager.operations import checked
from factorywager.project.dotenv.checks.team_lines import describe_retired_plaintext, list_retired, select_shared
from factorywager.project.dotenv.delivery.undeclared import read_undeclared
from factorywager.project.dotenv.editing.linking import require_unchanged
from factorywager.project.dotenv.forms import choose_form
from factorywager.project.dotenv.grouping import group_warnings
from factorywager.project.dotenv.request import DeliveryRequest
from factorywager.project.dotenv.values import list_built_lines, list_example_values, list_used_variables
from factorywager.project.main_worktree import find_in_main_worktree
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.team.copies import EntryPair
from factorywager.project.team.file import list_deleted_entries, select_retired
from factorywager.project.team.overrides import has_choice
from factorywager.stores.saving import wait_until_saved
from factorywager.system.files.reading import encode_file_text

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.dotenv.app_lines import AppLine
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.syntax.lines import DotenvLine
    from factorywager.project.project import Project
    from factorywager.project.resolver import Resolver


def ask_about_lines(
    session: Session, resolver: Resolver, lines: Mapping[str, AppLine], stored: dict[str, str]
) -> dict[str, bool]:
    """Return for each line whether the stored value is to replace it.  ``stored`` gets the new personal values."""
    # If the user has a personal value, the app would get that one, so no question may call it the team's.
    shared = [name for name in select_shared(resolver, lines) if not _has_personal_value(session, resolver, name)]
    answers = _ask_about_equal_and_empty(session, shared, lines, stored)

    # Any other line may be the only copy of its value, and gets a question of its own.
    personal = {}
    for name, line in lines.items():
        if name in answers:
            continue
        answer = _ask_about_line(session, resolver, line, stored[name], is_shared=name in shared)
        answers[name] = answer in ("team", "mine")
        if answer == "mine":
            personal[name] = line.value or ""

    # The user may have edited a line while a question waited, so check all of them before storing any.
    for name in personal:
        require_unchanged(lines[name].layout, lines[name].file, [name])
    for name, value in personal.items():
        _store_personal_value(session, resolver, name, value)
    stored.update(personal)
    return answers


def _ask_about_equal_and_empty(
    session: Session, shared: Sequence[str], lines: Mapping[str, AppLine], stored: Mapping[str, str]
) -> dict[str, bool]:
    """Ask once for all lines that have the team's value, and once for all empty ones. Replacing those loses nothing."""
    answers: dict[str, bool] = {}
    if equal := [name for name in shared if lines[name].value == stored[name]]:
        names_by_path: dict[str, list[str]] = {}
        for name in equal:
            names_by_path.setdefault(lines[name].file.path, []).append(name)
        for path, names in names_by_path.items():
            session.output.note(f"{format_path(path)} has the team's {join_first(names)} in plaintext.")
        answers |= dict.fromkeys(equal, confirm_step(session, "Remove the plaintext, and follow the team's changes?"))

    if empty := [name for name in shared if name not in equal and lines[name].value == ""]:
        question = f"You have no value for {', '.join(empty)}. Use the team's?"
        answers |= dict.fromkeys(empty, confirm_step(session, question))
    return answers


def _ask_about_line(
    session: Session, resolver: Resolver, app_line: AppLine, stored: str, *, is_shared: bool
) -> str | None:
    """Return ``team`` to use the stored value, ``mine`` to store the line's value, or ``None`` to keep the line."""
    name = app_line.line.name
    value = app_line.value
    if value is None:  # it is not certain what the app's loader reads, so the two cannot be compared
        kind = "its own"
    elif value == stored:
        kind = "the stored"
    else:
        kind = "a different"
    fact = f"{app_line.file.format_location(name)} has {kind} value for {name}."
    write_stderr(escape_text(fact))  # unlike a note, --quiet does not hide it

    replacement = "the team's" if is_shared else "the one in your store"
    if resolver.manifest.has_selected_profile:  # the line may be development's
        replacement += f" ({resolver.manifest.profiles[-1]})"
    question = f"Discard it for {replacement}?"
    if is_shared and _can_keep(resolver, app_line):
        return ask_team_question(session, f"{question} (mine stores it for you only)")
    return "team" if session.prompts.confirm(question) else None


def _can_keep(resolver: Resolver, app_line: AppLine) -> bool:
    """Whether the store would give the app exactly this value, and not change that of the main worktree."""
    layout, file, line = app_line
    value = app_line.value
    declaration = resolver.manifest.declarations[line.name]
    if value is None:  # it is not certain what the app's loader reads
        return False

    # A line of .env may be a developer's, and must not become a deployment's value.
    if file.mode is None and resolver.manifest.has_selected_profile:
        return False

    # All worktrees share the store, so the main one would get this value too.
    if find_in_main_worktree(file.path):
        return False

    # With `expand`, a dollar sign in a stored value can stand for another variable.
    if "$" in value and declaration.table.get("expand"):
        return False

    if find_value_problem(declaration, Secret(encode_file_text(value))) is not None:
        return False

    # The form "value" means that the app's loader can get this value only from plaintext.
    return choose_form(layout, file, line.name, value).form != "value"


def _has_personal_value(session: Session, resolver: Resolver, name: str) -> bool:
    manifest = resolver.manifest
    return _is_personal(session, name, Ref(manifest.services_of(name)[0], manifest.declarations[name].entry))


def _is_personal(session: Session, name: str, ref: Ref) -> bool:
    """Whether the user has an entry that is no copy of the team's."""
    updater = get_team_copy_updater(session)
    pair = EntryPair(name, ref, ref)
    with suppress(UnavailableError):  # a CI job has no store of its own
        if updater is not None and session.run(updater.copies.own.exists(ref)):
            return session.run(updater.copies.find_changes([pair]))[pair] != "team"
    return False


def _store_personal_value(session: Session, resolver: Resolver, name: str, value: str) -> None:
    declaration = resolver.manifest.declarations[name]
    destination = resolver.find_writable_store(declaration)
    updater = get_team_copy_updater(session)
    if destination is None or updater is None or destination.operations.name == "team":
        raise ConflictError(f"{name} is not read from your own store", hint="answer n to leave your value in the file")

    ref = session.run(destination.choose_replacement_ref(declaration))
    session.run(checked.overwrite(destination.operations, ref, Secret(encode_file_text(value))))
    updater.keep_personal(ref)

    # The plaintext line is replaced next, after which the store has the only copy.
    terms = destination.operations.terms()
    session.run(wait_until_saved(session.run(destination.operations.serving(terms)), terms))


def update_retired_lines(session: Session, resolver: Resolver, layout: DotenvLayout) -> list[str]:
    """Remove the lines of retired variables, or rename those that others are built from; returns the variables."""
    names = list_retired(resolver, layout, layout.imported)
    for warning in group_warnings(describe_retired_plaintext(resolver, layout).values()):
        session.output.warning(warning)

    # On a branch from before a rename, a line may be built from an undeclared variable. Reading it gives the warning.
    parts = [line for line in resolver.dotenv.list_undeclared(layout) if list_built_lines(layout.imported, line.name)]
    request = DeliveryRequest(resolver.environment, session.output.warning)
    session.run(read_undeclared(resolver, layout, parts, request, set(names)))

    # A fresh clone has no line for an old name, but the user's store may still have a personal value under it.
    for name in dict.fromkeys([*names, *_list_retired_choices(session, resolver.project)]):
        _update_retired_variable(session, resolver, layout, name)
    return names


def _list_retired_choices(session: Session, project: Project) -> list[str]:
    """Return the retired variables for which the user has chosen a personal value."""
    updater = get_team_copy_updater(session)
    if updater is None or updater.in_team:
        return []
    chosen = [ref for ref in list_deleted_entries(project) if has_choice(updater.copies.own.name, ref)]
    return select_retired(project, sorted(variable_for_name(*ref) for ref in chosen))


def _update_retired_variable(session: Session, resolver: Resolver, layout: DotenvLayout, name: str) -> None:
    retired = f"{name}, which the team has renamed or deleted"
    files = [file for file in layout.imported if name in list_retired(resolver, layout, [file])]
    modes_with_value = {file.mode for file in layout.imported if name in file.lines and file not in files}
    built = list_built_lines(files, name)

    # The line of a personal value stays, so that `fw run` warns until the user has decided about that value.
    if project := _find_personal_value(session, layout, name):
        hints = get_hint_builder(session)
        rename = hints.format_command("rename", name, "NEW_NAME", project=project)
        delete = hints.format_command("delete", name, project=project)
        declare = hints.format_command("project add", name, "--optional", project=project)
        session.output.warning(
            f"you have your own value of {retired}; run `{rename}` to follow a rename, `{declare}` to go on "
            f"using it, or `{delete}`"
        )
        return

    if not built:
        if edited := remove_links(session, layout, name, every_profile=True):
            session.output.note(f"{describe_removal(session, name, edited)} The team has renamed or deleted it.")
        return

    # Removing DB_PASSWORD would break `DB_URL=postgres://app:${DB_PASSWORD}@db`, so that line needs the new name.
    if new_name := _choose_new_name(session, resolver, layout, name, built):
        rename_links(session, layout, name, new_name, resolver.manifest.declarations[new_name].entry, modes_with_value)
    else:
        session.output.warning(
            f"{built[0].name} is built from {retired}; edit that line, or run `fw setup` at a terminal to enter "
            "the new name"
        )


def _find_personal_value(session: Session, layout: DotenvLayout, name: str) -> Project | None:
    """Return the project in the first profile in which the user has a value that is no copy of the team's."""
    folder = layout.table.directory
    for profile in dict.fromkeys([DEFAULT_PROFILE, *current.load_project(session, (), folder).profiles]):
        project = current.load_project(session, [profile], folder)
        if _is_personal(session, name, Ref(project.manifest.services[0], variable_to_entry_name(name))):
            return project
    return None


def _choose_new_name(
    session: Session, resolver: Resolver, layout: DotenvLayout, name: str, built: Sequence[DotenvLine]
) -> str | None:
    """Take the name from the example's version of a built line, or ask. A guess could send a key to the wrong host."""
    shared = select_shared(resolver, resolver.manifest.declarations)
    for line in built:
        parts = set(list_used_variables(line.text))
        example_parts = set(list_used_variables(" ".join(list_example_values(layout, line.name))))
        added = example_parts.intersection(shared) - parts
        # The example must differ in this one part, as when it has ${DB_PASSWORD} where the line has ${DB_PASS}.
        if parts - example_parts == {name} and len(added) == 1:
            return added.pop()

    if not session.can_prompt_at_terminal or session.dry_run:
        return None

    session.output.note(f"{built[0].name} is built from {name}, which the team has renamed or deleted.")
    while True:
        answer = session.prompts.line("Its new name", "skip").strip()
        if answer in shared:
            return answer
        if answer == "skip":
            return None
        session.output.note(f"The team has {', '.join(shared)}.")
