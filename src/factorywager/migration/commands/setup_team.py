"""The part of `fw setup` that brings a member's dotenv lines up to date with the team; see `team_lines`."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from ...cli.project import current
from ...cli.project.unlinking import describe_removal, remove_links, rename_links
from ...cli.secrets.hints import get_hint_builder
from ...cli.secrets.team_changes import get_team_copy_updater
from ...cli.secrets.team_offer import ask_team_question
from ...errors import ConflictError, UnavailableError
from ...model import Ref, Secret
from ...model.paths import format_path
from ...model.plurals import join_first
from ...model.ref import variable_to_entry_name
from ...operations import checked
from ...project.dotenv.delivery import DeliveryRequest
from ...project.dotenv.grouping import group_warnings
from ...project.dotenv.linking import list_editable_files
from ...project.dotenv.settings import expand_settings
from ...project.dotenv.team_lines import (
    describe_retired_plaintext,
    find_typed_lines,
    list_retired,
    read_hidden_values,
    select_shared,
)
from ...project.dotenv.undeclared import read_undeclared
from ...project.dotenv.values import list_built_lines, list_example_values, list_used_variables
from ...project.manifest.compiled import DEFAULT_PROFILE
from ...project.team.copies import EntryPair
from .import_prompts import confirm_step

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...project.dotenv.layout import DotenvLayout
    from ...project.dotenv.lines import DotenvLine
    from ...project.project import Project
    from ...project.resolver import Resolver


def ask_about_typed_lines(session: Session, resolver: Resolver, layout: DotenvLayout) -> dict[str, bool]:
    """Return for each typed line of the selected profile whether the stored value is to replace it."""
    editable = session.run(list_editable_files(layout, resolver.manifest, session.start_deadline()))
    files = {name: file for name, file in find_typed_lines(resolver, layout).items() if file in editable}
    stored = session.run(read_hidden_values(resolver, list(files)))
    typed = expand_settings(dict.fromkeys(stored, layout), {}, {})
    answers = {}
    if equal := [name for name in typed if typed[name] == stored[name]]:
        path = format_path(files[equal[0]].path)
        session.output.note(f"{path} has the team's {join_first(equal)} in plaintext.")
        answers = dict.fromkeys(equal, confirm_step(session, "Remove the plaintext, and follow the team's changes?"))
    for name in [name for name in typed if name not in equal]:
        session.output.note(f"{files[name].format_location(name)} has a different value for {name}.")
        answer = ask_team_question(session, "Discard it for the team's? (mine stores it for you only)")
        if answer == "mine":
            _store_personal_value(session, resolver, name, typed[name])
        answers[name] = answer is not None
    return answers


def _store_personal_value(session: Session, resolver: Resolver, name: str, value: str) -> None:
    declaration = resolver.manifest.declarations[name]
    destination = resolver.find_writable_store(declaration)
    updater = get_team_copy_updater(session)
    if destination is None or updater is None or destination.operations.name == "team":
        raise ConflictError(f"{name} is not read from your own store", hint="answer n to leave your value in the file")
    ref = session.run(destination.choose_replacement_ref(declaration))
    session.run(checked.overwrite(destination.operations, ref, Secret(os.fsencode(value))))
    updater.keep_personal(ref)


def update_retired_lines(session: Session, resolver: Resolver, layout: DotenvLayout) -> list[str]:
    """Remove the lines of retired variables, or rename those that others are built from; returns the variables."""
    names = list_retired(resolver, layout, layout.imported)
    for warning in group_warnings(describe_retired_plaintext(resolver, layout).values()):
        session.output.warning(warning)
    parts = [line for line in resolver.dotenv.list_undeclared(layout) if list_built_lines(layout.imported, line.name)]
    request = DeliveryRequest(resolver.environment, session.output.warning)
    session.run(read_undeclared(resolver, layout, parts, request, set(names)))  # warns on a branch from before a rename
    for name in names:
        retired = f"{name}, which the team has renamed or deleted"
        files = [file for file in layout.imported if name in list_retired(resolver, layout, [file])]
        kept = {file.mode for file in layout.imported if name in file.lines and file not in files}  # has a value there
        built = list_built_lines(files, name)
        if project := _find_personal_value(session, layout, name):  # its line stays, so that starts warn
            hints = get_hint_builder(session)
            rename = hints.format_command("rename", name, "NEW_NAME", project=project)
            delete = hints.format_command("delete", name, project=project)
            declare = hints.format_command("project add", name, "--optional", project=project)
            session.output.warning(
                f"you have your own value of {retired}; run `{rename}` to follow a rename, `{declare}` to go on "
                f"using it, or `{delete}`"
            )
        elif not built:
            if edited := remove_links(session, layout, name, every_profile=True):
                session.output.note(f"{describe_removal(session, name, edited)} The team has renamed or deleted it.")
        elif new_name := _choose_new_name(session, resolver, layout, name, built):
            rename_links(session, layout, name, new_name, resolver.manifest.declarations[new_name].entry, kept)
        else:
            session.output.warning(
                f"{built[0].name} is built from {retired}; edit that line, or run `fw setup` at a terminal to enter "
                "the new name"
            )
    return names


def _find_personal_value(session: Session, layout: DotenvLayout, name: str) -> Project | None:
    """Return the project in the first profile in which the user has a value that is no copy of the team's."""
    updater = get_team_copy_updater(session)
    if updater is None:
        return None
    folder = layout.table.directory
    for profile in dict.fromkeys([DEFAULT_PROFILE, *current.load_project(session, (), folder).profiles]):
        project = current.load_project(session, [profile], folder)
        ref = Ref(project.manifest.services[0], variable_to_entry_name(name))
        pair = EntryPair(name, ref, ref)
        with suppress(UnavailableError):  # a CI job has no store of its own
            is_stored = session.run(updater.copies.own.exists(ref))
            if is_stored and session.run(updater.copies.find_changes([pair]))[pair] != "team":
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
        if parts - example_parts == {name} and len(added) == 1:
            return added.pop()
    if not session.can_prompt_at_terminal or session.dry_run:
        return None
    session.output.note(f"{built[0].name} is built from {name}, which the team has renamed or deleted.")
    while (answer := session.prompts.line("Its new name", "skip").strip()) not in ("skip", *shared):
        session.output.note(f"The team has {', '.join(shared)}.")
    return answer if answer in shared else None
