"""`PendingDeclaration`: adds a project's new secret to the manifest, so that `fw run` passes it to programs."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import closing
from typing import TYPE_CHECKING, Any, NamedTuple

from ....errors import FactoryWagerError
from ....model.paths import identify_path
from ....model.ref import looks_like_variable, variable_to_entry_name
from ....model.standard_names import variable_for_name
from ....project.manifest.compiled import DEFAULT_PROFILE
from ....project.manifest_file import find_nearest_manifest, lock_project_files
from ....project.permission_keeping import keep_permission
from ...output import format_sentence
from ...project import current
from ..hints import format_command
from ..naming import find_declaration, find_project, is_typed_as_variable

if TYPE_CHECKING:
    from ....model import Ref, Secret
    from ....project.dotenv.layout import DotenvFile, DotenvLayout
    from ....project.project import Project
    from ...session import Session
    from ..team_offer import TeamOffer


class PendingDeclaration(NamedTuple):
    """The declaration of a variable whose value is about to be stored.

    Attributes:
        variable: the environment variable's name.
        ref: its entry.
        project: the project that gets it; ``None`` if the variable is not to be declared.
        keys: the keys of the declaration.
        setting: the line that sets the variable, such as ``.env:3``, if it is a setting and stays one.
        has_line: whether an imported file has a line for the variable.
        is_shared: whether the user wants the team to get the value too.
        is_declined: whether the user has answered that it is not to be declared.
    """

    variable: str
    ref: Ref
    project: Project | None
    keys: Mapping[str, Any] = {}
    setting: str | None = None
    has_line: bool = False
    is_shared: bool = False
    is_declined: bool = False

    @classmethod
    def plan(
        cls,
        session: Session,
        name: str,
        ref: Ref,
        value: Secret | None = None,
        offer: TeamOffer | None = None,
        *,
        asks: bool = True,
    ) -> PendingDeclaration | None:
        """Return the declaration that a new secret needs, or ``None`` if it needs none.

        At a terminal the user is asked. A script declares a name such as ``API_KEY`` or ``TF_VAR_key``, unless it names
        the service too, and any name for which a dotenv file has an empty or sample line.

        Args:
            value: the one that the user has entered; any other is taken for a secret.
            offer: asks its question instead, if the value can be shared.
        """
        project = find_project(session, ref.service)
        is_plain = session.in_project and not name.startswith("fw://")
        name = name if is_plain else ref.name
        if project is None or find_declaration(project.manifest, name) is not None:
            return None
        typed = name if is_plain else str(getattr(session.options, "name", name))
        variable = typed if is_typed_as_variable(typed) else variable_for_name(ref.service, ref.name)
        if not (is_typed_as_variable(typed) or looks_like_variable(variable)):
            return None
        found = _find_line(session, project, variable)
        has_sample = found is not None and _is_sample(*found, variable)
        if found is not None and not has_sample and _is_setting(project, found[1], variable, value):
            return cls(variable, ref, None, setting=found[1].format_location(variable))
        if not is_plain and found is None:
            return cls(variable, ref, None) if typed.isupper() and project.manifest.dotenvs else None
        pending = cls(variable, ref, project, _draft_keys(project, variable, ref), has_line=found is not None)
        is_variable = found is not None or looks_like_variable(name) or (name[0].isupper() and "_" in name)
        return pending._decide(session, offer, is_variable=is_variable) if asks else pending

    def _decide(self, session: Session, offer: TeamOffer | None, *, is_variable: bool) -> PendingDeclaration:
        """Ask at a terminal; elsewhere, declare what is clearly a variable."""
        if not session.can_prompt_at_terminal or session.dry_run:
            return self if is_variable else self._replace(project=None)
        assert self.project is not None
        if offer is not None and offer.ask_for_new_variable(self.project, self.variable, self.keys):
            return self._replace(is_shared=offer.answer == "team")
        question = f"Add {self.variable} to the manifest for `fw run`? [Y/n]"
        answer = session.prompts.choose_answer(question, ("yes", "no"), default="yes")
        return self if answer == "yes" else self._replace(project=None, is_declined=True)

    def apply(self, session: Session) -> list[str]:
        """Declare the variable, and return the notes.  The value is stored, so a read-only manifest is no error."""
        by_hand = f"run `fw project add {self.variable}` so that `fw run` passes it to your app"
        if self.setting is not None:
            session.output.warning(
                f"{self.variable} is a setting in {self.setting}, so `fw run` does not pass the stored value; "
                "edit that line to change it"
            )
            return []
        if self.is_declined:
            command = format_command(session, "set", self.variable)  # `project add` would leave an empty line as it is
            return [f"Your app will not get it from `fw run`. To change that, run `{command}` again and answer yes."]
        if self.project is None:
            return [format_sentence(by_hand)]
        try:
            with session.run(lock_project_files(session.start_deadline(), dry_run=session.dry_run)):
                # Read now: the value's prompt may have waited for long.
                file = find_nearest_manifest(identify_path(self.project.directory), self.project.root)
                with keep_permission(self.variable, session.settings.profiles):
                    file.plan_variable(self.variable, self.keys).write(dry_run=session.dry_run)
        except FactoryWagerError as error:
            session.output.warning(f"could not add {self.variable} to the manifest: {error}; {error.hint or by_hand}")
            return []
        optional = " as optional" if self.keys.get("required") is False else ""
        note = f"{'Would declare' if session.dry_run else 'Declared'} {self.variable}{optional} in {file.display_path}."
        if self.is_shared:
            return [f"{note} Commit it too."]
        return [note] if optional else [note, *self._advise_sharing(session)]

    def _advise_sharing(self, session: Session) -> list[str]:
        """In a team project, the note that a new variable has a value only on this machine."""
        if session.dry_run or session.store == "team" or current.team_manifest(session) is None:
            return []
        from ..team_changes import find_push_obstacle

        push = format_command(session, "team push", self.variable)
        obstacle = find_push_obstacle(session, self.ref)
        advice = f"To share it, run `{push}` and commit both files."
        if obstacle is not None:
            advice = f"It cannot be shared from here: {obstacle}."
        return [f"Only you have this value, so `fw run` will fail for your teammates. {advice}"]


def _draft_keys(project: Project, variable: str, ref: Ref) -> dict[str, Any]:
    keys: dict[str, Any] = {}
    if ref.name not in (variable, variable_to_entry_name(variable)):
        keys["name"] = ref.name
    profile = project.manifest.profiles[-1]
    if profile != DEFAULT_PROFILE and ref.service.endswith(f"/{profile}"):  # the other profiles have no value
        keys["required"] = [profile]
    return keys


def _find_line(session: Session, project: Project, variable: str) -> tuple[DotenvLayout, DotenvFile] | None:
    """The imported file that has a line for a variable that is not declared."""
    if not project.manifest.dotenvs:
        return None
    with closing(current.create_resolver(session, project)) as resolver:
        layout = resolver.dotenv.layouts[-1].select_modes(project.manifest.profiles)
    file = layout.find_primary_file(variable)
    return None if file is None else (layout, file)


def _is_sample(layout: DotenvLayout, file: DotenvFile, variable: str) -> bool:
    from ....project.dotenv.values import is_sample

    return file.lines[variable].refers_to_store or is_sample(layout, file.lines[variable])


def _is_setting(project: Project, file: DotenvFile, variable: str, value: Secret | None) -> bool:
    """Whether `import` would leave both the line's value and the new one.  A profile may override any line."""
    if value is None or project.manifest.profiles[-1] != DEFAULT_PROFILE:
        return False
    from ....formats.classification import find_suspicion

    with value.bytes as view:
        texts = (file.lines[variable].text.strip("'\""), str(view, "utf-8", "replace"))
    return not any(find_suspicion(variable, text) for text in texts)
