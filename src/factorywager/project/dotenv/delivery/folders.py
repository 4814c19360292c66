"""Set the variables that one folder's dotenv files need, for the project or a member. `delivery` defines the terms."""

from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.dotenv.syntax.lines import GUARD
from factorywager.project.dotenv.values import list_used_variables, name_script_reader
lazy from factorywager.model.paths import get_current_directory
lazy from factorywager.project.dotenv.checks.hiding import report_hidden_values
lazy from factorywager.project.dotenv.checks.routing_messages import describe_op_references, warn_if_files_missing
lazy from factorywager.project.dotenv.checks.team_lines import report_team_lines
lazy from factorywager.project.dotenv.compose import is_needed_by_container, may_start_scripts
lazy from factorywager.project.dotenv.editing.guards import lift_guards
lazy from factorywager.project.dotenv.editing.relinking import relink_comments
lazy from factorywager.project.dotenv.editing.yielding import restore_for_reader
lazy from factorywager.project.dotenv.overriding import explain_misreading
lazy from factorywager.project.profile_inheritance import is_deploying
lazy from factorywager.project.survey.scripts.framework_commands import starts_only_build

from .line_reader import LineReader
from .references import ReferenceVariables
from .routing import VariableRouter, is_for_deployment, misses_plain_variables
lazy from .arrivals import is_preloaded
lazy from .cut_values import report_cut_value
lazy from .other_profiles import OtherProfileFile
lazy from .stale import StaleVariables
lazy from .undeclared import read_undeclared

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.checks.hiding import HidingKind
    from factorywager.project.dotenv.layout import DotenvFile
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.lines import DotenvLine
    from factorywager.project.resolver import Resolver


class FolderDelivery:
    """Delivers each folder in turn. A method's ``resolver`` is that of the folder; ``self._resolver`` is the project's.

    Attributes:
        variables, unset, modes: see `Delivery`.
        layouts: those that have been delivered.
    """

    def __init__(self, resolver: Resolver, request: DeliveryRequest, router: VariableRouter) -> None:
        self._resolver = resolver
        self._request = request
        self.router = router
        self.variables: dict[str, str] = {}
        self.unset: list[str] = []
        self.modes: set[str] = set()
        self.layouts: list[DotenvLayout] = []
        self.reader = LineReader(request, router)
        self.references = ReferenceVariables(resolver, request, self.variables, self.reader.secrets)

    def turn_comments_into_references(self, resolver: Resolver, values: Mapping[str, str]) -> Flow[None]:
        """Rewrite a secret's comment as a reference if another dotenv file has come to set the variable too."""
        if not self._request.may_edit:
            return
        delivered = values.keys() & resolver.dotenv.layout_by_variable.keys()
        for layout in resolver.dotenv.layouts:
            names = [name for name in layout.table.variables if name in delivered]
            if contested := [name for name in names if self.router.needs_reference(layout, name, values[name])]:
                yield from relink_comments(layout, contested, self._request.warn)

    def report_team_lines(self, resolver: Resolver, layout: DotenvLayout) -> Flow[None]:
        """Warn of the lines that the team's changes do not reach. A quick check spares most runs the full one."""
        if resolver.manifest.reads_team and _may_lag_team(resolver, layout):
            names = yield from report_team_lines(resolver, layout, self._request)
            self.router.reported.update(names)

    def deliver(
        self,
        resolver: Resolver,
        layout: DotenvLayout,
        values: Mapping[str, str],
        plain: dict[str, str],
        files: Sequence[DotenvFile] | None = None,
    ) -> Flow[None]:
        """Set the variables of the references in one folder's files, and read the secrets that ``values`` lacks.

        Args:
            values: the values that have been read already, by variable.
            plain: the plain variables so far. This method adds those of undeclared secrets and of mode files, and
                removes those that a loader would alter.
            files: the only ones that the program loads, if that is known.
        """
        self.layouts.append(layout)
        self.unset += [name for name in layout.table.variables if resolver.dotenv.is_stale(name)]

        known_values = {**values, **(yield from self._deliver_undeclared(resolver, layout, plain))}

        self._warn_of_op_references(layout, plain)
        yield from self._report_hidden_values(resolver, layout)

        for file in layout.imported if files is None else files:
            if self.router.command.may_load(layout, file):
                yield from self._deliver_file(resolver, layout, file, known_values, plain)
                continue
            # The program gets no secret of this file. If it loads the file after all, the references yield nothing.
            self.reader.declared.update(file.lines.keys() & layout.table.variables)
            if not self._request.is_hook:
                reference_variables = [line.text for line in file.lines.values() if line.form == "reference"]
                self.variables |= dict.fromkeys(reference_variables, "")

        # A guard is a suffix of a reference that stops Docker Compose unless `fw` has set one more variable.
        if any(GUARD in file.text for file in layout.imported):
            self.variables |= lift_guards(layout, self._request, self.variables)
        self._replace_stale(layout, known_values, plain)
        for name, value in plain.items():
            if "$" in value and not self._request.has_caller_value(layout, name):
                report_cut_value(resolver, layout, self._request, self.router, name, value)

    def _replace_stale(self, layout: DotenvLayout, values: Mapping[str, str], plain: dict[str, str]) -> None:
        """Add the variables that direnv, make or a script has read without the secrets, and may not read again."""
        request = self._request
        is_member = layout not in self._resolver.dotenv.layouts
        if is_member or not (request.callers_first and name_script_reader(layout, request.environment)):
            return
        stale = StaleVariables(request, self.router, layout, values, self._resolver.dotenv.settings)
        stale.replace(plain)
        stale.warn_of_incomplete()

    def _deliver_undeclared(
        self, resolver: Resolver, layout: DotenvLayout, plain: dict[str, str]
    ) -> Flow[dict[str, str]]:
        """Return the secrets that have a line but no declaration, and add those to ``plain`` that belong there."""
        lines = resolver.dotenv.list_undeclared(layout)
        if not lines:
            return {}
        values = yield from read_undeclared(resolver, layout, lines, self._request, self.router.reported)
        self.reader.secrets.extend(values.items())
        is_member = resolver is not self._resolver
        for name, value in values.items():
            if self._request.has_caller_value(layout, name):
                continue
            if is_member and is_reference_enough(layout, layout.find_line(name)):
                continue
            if self.router.can_set_directly(layout, name, value, is_stored=True):
                plain[name] = value
        return values

    def _report_hidden_values(self, resolver: Resolver, layout: DotenvLayout) -> Flow[None]:
        """Tell the user of stored values that the program does not get. A quick check spares most runs the full one."""
        if self._request.mention is None:
            return
        unlinked_names = _list_unlinked_names(layout)
        disabled_names = [name for file in layout.selected for name in file.disabled if _has_base_secret(layout, name)]
        if unlinked_names or disabled_names:
            kinds: list[HidingKind] = ["sample"]
            if not (self._request.is_for_run and is_preloaded(self._resolver, layout)):
                kinds.append("unlinked")
            yield from report_hidden_values(resolver, layout, self._request, unlinked_names, kinds)
            yield from report_hidden_values(resolver, layout, self._request, disabled_names, ["disabled"])

    def _deliver_file(
        self,
        resolver: Resolver,
        layout: DotenvLayout,
        file: DotenvFile,
        known_values: Mapping[str, str],
        plain: dict[str, str],
    ) -> Flow[None]:
        """Set the variables of the references in one file that the command may load.

        Args:
            known_values: the values that have been read for the base files and the files of the selected profiles.
        """
        references = [line for line in file.lines.values() if line.form == "reference"]

        if file.mode is None or file.mode in resolver.manifest.profiles:
            file_values = yield from self._read_own_references(resolver, layout, file, references, known_values)
        elif is_for_deployment(file) or self._is_unused_by_deployment(resolver, layout, file):
            file_values = yield from self._read_other_profile(resolver, layout, file, references, known_values, plain)
        else:
            plain.update((yield from self._read_mode_comments(resolver, layout, file)))
            file_values = yield from self.reader.read_lines(resolver, layout, file, references)

        for line in references:
            if not self._is_chosen_by_outer_run(line):
                self.references.set_variable(layout, file, line, file_values.get(line.name), plain)

    def _is_unused_by_deployment(self, resolver: Resolver, layout: DotenvLayout, file: DotenvFile) -> bool:
        """Whether a deployment goes without a file such as ``.env.development``, which nothing shows it to load."""
        if not resolver.manifest.has_selected_profile:
            return False
        return is_deploying(resolver) and not self.router.command.is_loaded(layout, file)

    def _read_own_references(
        self,
        resolver: Resolver,
        layout: DotenvLayout,
        file: DotenvFile,
        references: Sequence[DotenvLine],
        known_values: Mapping[str, str],
    ) -> Flow[dict[str, str]]:
        """Return the values for the references of a base file, or of a selected profile's file."""
        file_values = {}
        for line in references:
            if line.name in known_values and not line.is_shadowed:
                file_values[line.name] = known_values[line.name]

        # If the caller has set a variable, its known value is the caller's. The reference still needs the stored
        # value, because some loaders prefer the file to the environment.
        lines_to_read = []
        for line in references:
            if line.name not in file_values or self._request.is_set_by_caller(resolver, line.name):
                lines_to_read.append(line)
        stored_values = yield from self.reader.read_lines(resolver, layout, file, lines_to_read)
        return file_values | stored_values

    def _read_other_profile(
        self,
        resolver: Resolver,
        layout: DotenvLayout,
        file: DotenvFile,
        references: Sequence[DotenvLine],
        known_values: Mapping[str, str],
        plain: dict[str, str],
    ) -> Flow[dict[str, str]]:
        """Return the values for the references of a file such as ``.env.production``, whose profile is not selected."""
        # A member's plain variable may yet be dropped, because another app has a different value.
        certain_plain = plain if resolver is self._resolver else {}
        other = OtherProfileFile(self._request, self.router.command, layout, file, certain_plain, known_values)
        withheld = [name for name in file.lines if other.is_withheld(name)]
        plain.update((yield from self._read_mode_comments(resolver, layout, file, withheld)))

        selected_names = [line.name for line in references if other.takes_selected_value(line.name)]
        self.reader.declared.update(selected_names)
        other.warn_of_withheld(selected_names)

        own_lines = [line for line in references if line.name not in selected_names]
        own_values = yield from self.reader.read_lines(resolver, layout, file, own_lines)
        other.mention_passed(own_values)
        return own_values | {name: known_values[name] for name in selected_names if name in known_values}

    def _read_mode_comments(
        self, resolver: Resolver, layout: DotenvLayout, file: DotenvFile, withheld: Sequence[str] = ()
    ) -> Flow[dict[str, str]]:
        """Return the secrets behind the comments of a file such as ``.env.test``, if the command runs in its mode.

        A variable is left out if it is among ``withheld``, or if a selected profile or the caller sets it.
        """
        comments = [line for line in _list_comments(file) if line.name not in withheld]
        if not comments:
            return {}
        if not self.router.command.is_loaded(layout, file) and not self._builds_with(resolver, file):
            return {}

        lines_to_read = []
        for line in comments:
            if not layout.is_set_by_profile(line.name) and not self._request.is_set_by_caller(resolver, line.name):
                lines_to_read.append(line)
        if lines_to_read and file.mode:
            self.modes.add(file.mode)
        values = yield from self.reader.read_lines(resolver, layout, file, lines_to_read)
        return values

    def _builds_with(self, resolver: Resolver, file: DotenvFile) -> bool:
        """Whether the command is only a build that loads this file. Beside Django, Vite has comments there."""
        if resolver.manifest.has_selected_profile or not self.router.command.is_used_by_build(file):
            return False
        return starts_only_build(self._request.argv, get_current_directory())

    def _is_chosen_by_outer_run(self, line: DotenvLine) -> bool:
        """Return whether an enclosing `fw run` has set a reference's variable, from a profile or store selected for it.

        The program keeps such a value.
        """
        request = self._request
        reference_variable = line.text
        # Under `fw agent run`, there is no other value.
        if self._resolver.is_inherited(line.name):
            return reference_variable in request.environment
        return (
            request.callers_first
            and reference_variable in request.environment
            and request.may_deliver(line.name)
            and reference_variable in self._resolver.inheritance.origins
        )

    def warn_if_files_missing(self, layout: DotenvLayout) -> None:
        """See `routing_messages.warn_if_files_missing`. A quick check spares most runs the full one."""
        if len(layout.imported) < len(layout.table.files):
            warn_if_files_missing(layout, self._request, self.router.command.environment)

    def _warn_of_op_references(self, layout: DotenvLayout, plain: Collection[str]) -> None:
        for file in layout.imported:
            if names := self.router.list_op_references(layout, file, plain):
                for warning in describe_op_references(file, names, self._request.argv):
                    self._request.warn(warning)

    def restore_misread_lines(self, layout: DotenvLayout) -> Flow[None]:
        """Put the literals back if a reader has come that would take a yielding line for its text."""
        files = [file for file in layout.base_files if file.yielding]
        if not files or not self._request.may_edit:
            return
        may_start = may_start_scripts(self._request.argv)
        for file in files:
            if reader := explain_misreading(layout, file, self.router.command.text, may_start_scripts=may_start):
                yield from restore_for_reader(layout, file, reader, self._request.warn_and_continue)


def is_reference_enough(layout: DotenvLayout, line: DotenvLine | None) -> bool:
    """Return whether the line is a reference that every loader expands, by itself or with a preload script.

    A member then gets no plain variable, which all other apps would see too.
    """
    if line is None or line.form != "reference":
        return False
    if layout.nearby.read_yaml_files():
        if is_needed_by_container(layout, line.name):
            return False
    return all(loader.expands or loader.preloadable for loader in layout.loaders)


def _list_unlinked_names(layout: DotenvLayout) -> list[str]:
    """Return the declared variables whose line, or the lack of one, may keep a stored value from the program."""
    needs_references = misses_plain_variables(layout)
    names = []
    for name in layout.table.variables:
        line = layout.find_line(name)
        if line is None or line.form == "comment":
            if needs_references:
                names.append(name)
        elif line.form == "value" and "${" not in line.text:
            names.append(name)
    return names


def _may_lag_team(resolver: Resolver, layout: DotenvLayout) -> bool:
    """Return whether a line has a secret's value, or stands for or uses an undeclared variable."""
    declarations = resolver.manifest.declarations

    # A teammate may have a file that the manifest does not list. Such a .env.local wins, and such a .env fills gaps.
    other = layout.read_other_dotenv()
    if other and any(layout.find_line(name) is None or other.is_local for name in other.lines if name in declarations):
        return True

    for file in layout.imported:
        for name, line in file.lines.items():
            if line.form != "value":
                # The team may have renamed or deleted the secret behind this comment or reference.
                may_lag = name not in declarations
            elif "${" in line.text:
                # The same goes for PASSWORD in `URL=db://app:${PASSWORD}@host`.
                may_lag = not all(part in declarations for part in list_used_variables(line.text))
            else:
                # A secret in plaintext stays as it is when the team changes the value.
                may_lag = name in declarations and line.text != "" and declarations[name].secret
            if may_lag:
                return True
    return False


def _has_base_secret(layout: DotenvLayout, name: str) -> bool:
    """Return whether a loader would have fallen back on a secret, where `fw` passes none for a disabled line."""
    line = layout.find_base_line(name)
    return line is not None and line.refers_to_store


def _list_comments(file: DotenvFile) -> list[DotenvLine]:
    """Return the comments that stand for a file's secrets, even without their ``#``, unless they are shadowed."""
    comments = [line for line in file.lines.values() if line.form == "comment" or line.is_uncommented_uri]
    return [line for line in comments if not line.is_shadowed]
