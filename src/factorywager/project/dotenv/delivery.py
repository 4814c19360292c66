"""Compute the variables that deliver imported secrets at the precedence that their dotenv lines had.

`run`, `export`, the shell hook and `load` all take them from here.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from itertools import chain, count
from typing import TYPE_CHECKING

from ...errors import ConflictError, FactoryWagerError
from ...model import Ref
from ...model.named_tuple import NamedTuple
from ...model.paths import format_path, identify_path
from ...model.ref import variable_to_entry_name
from ...model.reference import SCHEME, format_reference
from ..outcome import ValueOutcome, ValueStatus
from .forms import encode_value, find_reference_obstacle, list_needing_preload
from .guards import lift_guards
from .line_reader import LineReader, read_first
from .loaders import TOX, TURBO
from .preload import add_preloads
from .routing import VariableRouter
from .values import read_caller_value

if TYPE_CHECKING:
    from ...flow import Flow
    from ..manifest.compiled import Manifest
    from ..resolver import Resolver
    from .layout import DotenvFile, DotenvLayout
    from .lines import DotenvLine
    from .loaders import DotenvLoader


class DeliveryRequest(NamedTuple):
    """Describes the program that a delivery is for, and how to report problems.

    Attributes:
        environment: the caller's variables.
        warn: shows a warning to the user.
        argv: the command, if it is known.
        level: as for `project.delivery.list_deliverable`.
        requested: the variables that the user asked for by name; they are set whatever the files say.
        may_deliver: whether the program may get a variable's value from another profile, file or app.
        callers_first: whether the caller's variables win over stored values.
        is_hook: whether it is the shell hook, which never prompts, and skips members that the user has not allowed.
        advise: shows a suggestion about the files, which the program's values do not depend on.
        includes_members: whether the program gets the secrets of the apps below too.
        mention: shows a fact that needs no action, once; ``None`` saves the search for such facts.
        may_edit: whether a comment may become a reference; see `relinking`.
    """

    environment: Mapping[str, str]
    warn: Callable[[str], None]
    argv: Sequence[str] = ()
    level: str = "run"
    requested: Collection[str] = ()
    may_deliver: Callable[[str], bool] = lambda _: True
    callers_first: bool = True
    is_hook: bool = False
    advise: Callable[[str], None] = lambda _: None
    includes_members: bool = True
    mention: Callable[[str], None] | None = None
    may_edit: bool = False


def make_name_filter(
    manifest: Manifest, visible: Collection[str], only: Collection[str], excluded: Collection[str], *, is_scoped: bool
) -> Callable[[str], bool]:
    """`DeliveryRequest.may_deliver` for a program that sees these of the project's own declarations."""
    seen = frozenset(visible)

    def may_deliver(name: str) -> bool:
        if name in manifest.declarations:
            return name in seen
        return name in only if only or is_scoped else name not in excluded

    return may_deliver


class DotenvDelivery:
    """The variables for one program.

    Call `relax_requirements` before the outcomes are checked, then `compute_variables`.

    Attributes:
        variables: all that are to be set.
        unset: the caller's variables that only hold what a shell made of a reference.
        router: decides on the plain variables.
        declared_elsewhere: the names that other profiles and apps declare.
        protected: the variables that were skipped for a shell, whose hook never prompts.
        modes: those whose files gave plain variables, because the command evidently runs in them.
        services: of the apps of a monorepo that gave plain variables, by variable.
    """

    def __init__(self, resolver: Resolver, request: DeliveryRequest) -> None:
        self.variables: dict[str, str] = {}
        self.unset: list[str] = []
        self.modes: set[str] = set()
        self.services: dict[str, str] = {}
        self._resolver = resolver
        self._request = request
        environment = resolver.dotenv.select_caller_variables(request.environment, callers_first=request.callers_first)
        self._mention = request.mention or (lambda _: None)
        self.router = VariableRouter(
            request.argv, environment, resolver.manifest.profiles, request.warn, request.advise, self._mention
        )
        self._reader = LineReader(request, self.router)
        self.declared_elsewhere = self._reader.declared
        self.protected = self._reader.protected
        self._other_secrets = self._reader.secrets  # the secrets of other profiles, files and apps
        self._from_files: set[str] = set()
        self._need_preload: set[DotenvLoader] = set()
        self._blank: list[str] = []  # the variables whose empty lines decide
        self._tox_folders: list[str] = []
        resolver.operations.unlocker.expect_refs(self._list_entries)

    def relax_requirements(self, outcomes: Mapping[str, ValueOutcome]) -> dict[str, ValueOutcome]:
        """Return the outcomes to check, without requiring those that a dotenv file sets or does not use."""
        dotenv, kept = self._resolver.dotenv, {}
        for name, outcome in outcomes.items():
            if dotenv.is_from_file(outcome):
                self._from_files.add(name)
            if dotenv.is_settled(outcome) or dotenv.find_fallback(name, self.router.is_loaded) is None:
                kept[name] = self._relax_if_absent(outcome)
        return kept

    def compute_variables(self, values: Mapping[str, str]) -> Flow[None]:
        """Fill the attributes.

        Args:
            values: of the project's own declarations, as far as the program may see them.

        Raises:
            ConflictError: a value cannot reach the program as it did before the import.
            FactoryWagerError: a value behind a reference cannot be read.
        """
        resolver, dotenv = self._resolver, self._resolver.dotenv
        yield from self._relink(resolver, values)
        plain: dict[str, str] = {}
        for name, value in {**dict.fromkeys(self._blank, ""), **values}.items():
            layout = dotenv.layout_by_variable.get(name)
            if layout is None or self._should_set_directly(layout, name, value):
                plain[name] = value
        for layout in dotenv.layouts:
            layout_values = {
                name: value for name, value in values.items() if dotenv.layout_by_variable.get(name) is layout
            }
            yield from self._deliver_folder(resolver, layout, layout_values, plain)
            if any(not self._is_set_by_caller(resolver, name) for name in layout_values):
                self.router.warn_if_files_missing(layout)
        if self._request.includes_members:
            yield from self._deliver_members(plain)
        self.variables |= plain
        self.unset = [name for name in self.unset if name not in plain]
        self.variables |= add_preloads(self._need_preload, {**self._request.environment, **self.variables})
        if self._tox_folders and self.variables:
            from .tox import pass_through_tox

            environment = self._request.environment
            self.variables["TOX_OVERRIDE"] = pass_through_tox(self._tox_folders, self.variables, environment)

    def read_settings(self, secrets: Mapping[str, str], kept: Mapping[str, str] | None = None) -> dict[str, str]:
        """The settings that neither the caller nor another dotenv file sets, so that no loader could disagree.

        Args:
            secrets: the values that the program gets.
            kept: the caller's variables that win even without ``callers_first``.
        """
        kept = kept or {}
        settings = self._choose_settings(secrets, kept)
        if len(self._resolver.manifest.profiles) > 1:
            for layout in self._resolver.dotenv.layouts:
                self._report_undelivered(layout, {**kept, **secrets, **self.variables, **settings}, is_member=False)
        return settings

    def _choose_settings(self, secrets: Mapping[str, str], kept: Mapping[str, str]) -> dict[str, str]:
        dotenv = self._resolver.dotenv
        request = self._request
        if not any(file.has_form("value") for layout in dotenv.layouts for file in layout.files):
            return {}
        from .settings import describe_own_settings, expand_settings, is_left_to_loader, is_restricted

        for text in describe_own_settings(dotenv.settings, request.environment):
            request.advise(text)
        environment = request.environment if request.callers_first else kept
        settings = {
            name: layout
            for name, layout in dotenv.settings.items()
            if name not in environment and name not in self.variables and not is_restricted(name)
            if name in request.requested
            or (self.router.allows_setting(layout, name) and not is_left_to_loader(layout, name, environment, secrets))
        }
        return expand_settings(settings, environment, secrets)

    def _report_undelivered(self, layout: DotenvLayout, delivered: Mapping[str, str], *, is_member: bool) -> None:
        from .profiles import report_undelivered

        request = self._request

        def is_wanted(name: str) -> bool:
            is_set_by_caller = request.callers_first and name in request.environment
            return request.may_deliver(name) and not is_set_by_caller and name not in self.protected

        report_undelivered(layout, request, delivered, is_wanted, is_member=is_member)

    def read_file(self, path: str) -> Flow[dict[str, str]]:
        """The stored values that the comments and references of one imported file stand for."""
        for layout in self._resolver.dotenv.layouts:
            for file in layout.imported:
                if file.real_path == identify_path(path):
                    lines = [line for line in file.lines.values() if line.form != "value"]
                    return (yield from self._reader.read_lines(self._resolver, layout, file, lines))
        return {}

    def list_secrets_to_mask(self, taken: Collection[str]) -> dict[str, str]:
        """The secrets that `compute_variables` added, for masking.

        A name that is in use gets a number: ``API_KEY_2``.
        """
        named: dict[str, str] = {}
        for name, value in dict.fromkeys(self._other_secrets):
            labels = (f"{name}_{number}" if number > 1 else name for number in count(1))
            named[next(label for label in labels if label not in named and label not in taken)] = value
        return named

    def _list_entries(self) -> Iterator[Ref]:
        """The entries that `compute_variables` may read from other apps and from the files of the command's mode."""
        may_deliver = self._request.may_deliver
        for resolver in chain([self._resolver], self._resolver.open_members()):
            for layout in resolver.dotenv.layouts:
                if resolver is not self._resolver:
                    yield from resolver.list_entries(filter(may_deliver, layout.table.variables))
                for file in layout.imported:
                    if file.mode is not None and self.router.is_loaded(layout, file):
                        other = resolver.open_directory(layout.table.directory, file.mode)
                        yield from other.list_entries(filter(may_deliver, file.lines))

    # --- one folder ---------------------------------------------------------------------------

    def _relax_if_absent(self, outcome: ValueOutcome) -> ValueOutcome:
        name, dotenv = outcome.name, self._resolver.dotenv
        is_missing = outcome.status in (ValueStatus.MISSING_REQUIRED, ValueStatus.MISSING_OPTIONAL)
        if not is_missing or (reason := dotenv.explain_absence(name)) is None:
            return outcome
        if dotenv.find_overriding_file(name) is not None:
            self._blank.append(name)
            self._from_files.add(name)
        elif dotenv.find_disabling_file(name) is None and self._resolver.manifest.requires(outcome.declaration):
            from ..hints import format_project_command

            setup = format_project_command(self._resolver, "setup", name)
            self._mention(f"{name} has no value, and {reason}; run `{setup}` if your app needs it")
        return outcome._replace(status=ValueStatus.MISSING_OPTIONAL)

    def _relink(self, resolver: Resolver, values: Mapping[str, str]) -> Flow[None]:
        """Turn a secret's comment into a reference if another dotenv file now sets the variable too."""
        for layout in resolver.dotenv.layouts if self._request.may_edit else ():
            candidates = [
                name for name in layout.table.variables if name in values and name in resolver.dotenv.layout_by_variable
            ]
            need_reference = [name for name in candidates if self.router.needs_reference(layout, name, values[name])]
            primary_files = [
                (file, [name for name in need_reference if layout.find_base_file(name) is file])
                for file in layout.imported
            ]
            for file, names in primary_files:
                if names:
                    from .relinking import relink_comments

                    if (yield from relink_comments(layout, file, names)):
                        self._request.warn(
                            f"another dotenv file now sets {', '.join(names)}, so {_format_path(file)} was "
                            "updated to let your dotenv loader decide between them; a command that does not load it "
                            f"needs `fw run --only {names[0]}`"
                        )
                    layout.reload()

    def _should_set_directly(self, layout: DotenvLayout, name: str, value: str) -> bool:
        if name in self._request.requested or self._is_set_by_caller(self._resolver, name):
            return True
        line = layout.find_line(name)
        if line is not None and line.is_uncommented_uri and not _select_refs(line, self._resolver.list_entries([name])):
            self._request.warn(f"{name} refers to another secret in the dotenv file; use `fw run --env-file` to get it")
            return False
        if parts := self._resolver.dotenv.template_inputs.get(name):
            self.router.warn_of_ignored_inputs(layout, name, parts)
        is_stored = name not in self._from_files
        is_required = self._resolver.manifest.declarations[name].required
        return self.router.can_set_directly(layout, name, value, is_stored=is_stored, is_required=is_required)

    def _is_set_by_caller(self, resolver: Resolver, name: str) -> bool:
        return self._request.callers_first and resolver.dotenv.read_caller_value(name) is not None

    def _is_chosen_by_outer_run(self, line: DotenvLine) -> bool:
        """Whether a reference's variable holds the value of a profile or store that was selected for an outer run."""
        request = self._request
        is_kept = request.callers_first and line.text in request.environment and request.may_deliver(line.name)
        return is_kept and line.text in self._resolver.inheritance.origins

    def _deliver_folder(
        self, resolver: Resolver, layout: DotenvLayout, values: Mapping[str, str], plain: dict[str, str]
    ) -> Flow[None]:
        """Set the variables of the references in one folder's files.

        Args:
            values: those that are known already.
            plain: the variables that the program gets under their own names; this adjusts them.
        """
        if TOX in layout.table.loaders:
            self._tox_folders += [layout.table.directory, layout.search_root]
        self.unset += [name for name in layout.table.variables if resolver.dotenv.is_stale(name)]
        values = {**values, **(yield from self._deliver_undeclared(resolver, layout, plain))}
        self.router.warn_of_op_references(layout, plain)
        yield from self._mention_hidden_values(resolver, layout)
        for file in layout.imported:
            lines = [line for line in file.lines.values() if line.form == "reference"]
            if not self.router.may_load(layout, file):
                self.declared_elsewhere.update(file.lines.keys() & layout.table.variables)
                self.variables |= {} if self._request.is_hook else {line.text: "" for line in lines}
                continue
            if file.mode is None or file.mode in resolver.manifest.profiles:
                found = {each.name: values[each.name] for each in lines if each.name in values and not each.is_shadowed}
            else:
                found = {}
                plain |= yield from self._read_comments(resolver, layout, file)
            # the caller's variable does not replace what the file had: some loaders prefer the file
            unread = [each for each in lines if each.name not in found or self._is_set_by_caller(resolver, each.name)]
            found |= yield from self._reader.read_lines(resolver, layout, file, unread)
            for line in lines:
                if not self._is_chosen_by_outer_run(line):
                    self._set_reference(layout, file, line, found.get(line.name), plain)
        self.variables |= lift_guards(layout, self._request, self.variables)

    def _mention_hidden_values(self, resolver: Resolver, layout: DotenvLayout) -> Flow[None]:
        """Name the stored values that have come after their lines, as with `git pull`."""
        names = _list_unlinked(layout)
        # Switching off a profile's line does not bring back the line of .env, as it would for a loader.
        switched_off = [name for file in layout.selected for name in file.disabled if layout.find_base_file(name)]
        if not (names or switched_off) or self._request.mention is None:
            return
        from .hiding import describe_broken_uses, find_hidden_values

        def is_wanted(name: str) -> bool:
            return self._request.may_deliver(name) and not self._is_set_by_caller(resolver, name)

        for warning in filter(None, (describe_broken_uses(layout, name) for name in names)):
            self._request.warn(warning)
        for line in (yield from find_hidden_values(resolver, filter(is_wanted, names), ("sample", "unlinked"))):
            self._mention(line.warning)
        for line in (yield from find_hidden_values(resolver, filter(is_wanted, switched_off), ["disabled"])):
            self._request.warn(line.warning)

    def _deliver_undeclared(
        self, resolver: Resolver, layout: DotenvLayout, plain: dict[str, str]
    ) -> Flow[dict[str, str]]:
        """Read the secrets that were imported on another branch: the file has their lines, and this manifest has not.

        A line can name only what a manifest could without `fw allow`: an entry of this project.  The entries of
        declared variables are left to their declarations, which may withhold them.
        """
        if not (lines := resolver.dotenv.list_undeclared(layout)):
            return {}
        from .settings import is_restricted

        request, found, declared = self._request, {}, set(resolver.list_entries(resolver.manifest.declarations))
        for line in lines:
            name = line.name
            refs = [
                Ref(service, entry)
                for service in resolver.manifest.services
                for entry in (variable_to_entry_name(name), name)
            ]
            refs = [ref for ref in refs if ref not in declared]
            is_set_by_caller = (
                request.callers_first and read_caller_value(layout, name, request.environment) is not None
            )
            if line.form != "reference":
                refs = [] if is_set_by_caller else _select_refs(line, refs)
            if not refs or not request.may_deliver(name):
                continue
            value, text = None, f"{name} has a line in the dotenv file, but is not declared in the manifest"
            try:
                if not (request.is_hook or is_restricted(name)):
                    value = yield from read_first(resolver.operations, refs)
            except FactoryWagerError as error:
                text += f", and could not be read: {error.message}"
            if value is None:
                if line.form != "reference":  # `read_lines` reports those
                    request.advise(f"{text}; run `fw import` to declare it, or remove the line")
                continue
            found[name] = value
            is_wanted = not is_set_by_caller and (
                resolver is self._resolver or line.form != "reference" or _needs_plain(layout)
            )
            if is_wanted and self.router.can_set_directly(layout, name, value, is_stored=True):
                plain[name] = value
        self._other_secrets += found.items()
        return found

    def _read_comments(self, resolver: Resolver, layout: DotenvLayout, file: DotenvFile) -> Flow[dict[str, str]]:
        """The values without a reference of a file such as ``.env.test``, if the command runs in its mode."""
        lines = [line for line in file.lines.values() if line.refers_to_store and line.form != "reference"]
        lines = [line for line in lines if not line.is_shadowed]
        if not lines or not self.router.is_loaded(layout, file):
            return {}
        lines = [line for line in lines if not layout.is_set_by_profile(line.name)]
        unset = [line for line in lines if not self._is_set_by_caller(resolver, line.name)]
        self.modes.update([file.mode] if unset and file.mode else ())
        return (yield from self._reader.read_lines(resolver, layout, file, unset))

    def _set_reference(
        self, layout: DotenvLayout, file: DotenvFile, line: DotenvLine, value: str | None, plain: dict[str, str]
    ) -> None:
        """Set one reference's variable; it is empty without a value, so that no loader yields the reference itself."""
        name, loaders, request = line.name, layout.loaders, self._request
        is_set_by_caller = request.callers_first and read_caller_value(layout, name, request.environment) is not None
        is_changed = name in plain and encode_value(loaders, plain[name], preload=False) != plain[name]
        if is_changed and not is_set_by_caller and name not in request.requested:
            del plain[name]  # the loader would expand its $
        if value is None and request.is_hook:
            return  # `run` sets it
        # Where only the plain variable can deliver the value, the routing has said why it is withheld, if it is.
        is_routed = layout.find_base_file(name) is file and not (is_changed or line.is_shadowed)
        needs_plain = is_routed and find_reference_obstacle(loaders, value or "", has_plain=False) is not None
        has_plain = is_set_by_caller or name in plain or needs_plain
        need_preload = list_needing_preload(loaders, has_plain=has_plain and TURBO not in layout.table.loaders)
        unsupported = next((each for each in need_preload if not each.preloadable), None)
        if unsupported is not None and value:
            request.warn(
                f"{unsupported.title} cannot expand the reference for {name} in {_format_path(file)}, so it "
                "gets no value"
            )
        text = encode_value(loaders, value or "", preload=bool(need_preload))
        if text is None:
            from ..hints import format_project_command

            command = format_project_command(self._resolver, "set", name)
            raise ConflictError(
                f"the value of {name} contains characters that your dotenv loader would alter when it reads "
                f"{_format_path(file)}",
                hint=f"run `{command}` to store a value without $, quotes or backslashes",
            )
        self._need_preload.update(need_preload)
        self.variables[line.text] = text
        if value and text != value:
            self._other_secrets.append((name, text))

    # --- a monorepo ---------------------------------------------------------------------------

    def _deliver_members(self, own_plain: dict[str, str]) -> Flow[None]:
        """Deliver to the apps below the project's own folder.  Their loaders keep the values apart.

        Args:
            own_plain: the plain variables so far; it gets those that apps without references need.
        """
        project = self._resolver.project
        plain: dict[str, dict[str, str]] = {}
        setters: dict[str, set[str]] = {}  # the apps whose files set each variable
        shared = {name: value for name, value in own_plain.items() if self._is_shared(name)}
        owners: dict[str, dict[str, bool]] = {}  # the apps with their own values of those, and whether each is hidden
        services: dict[str, str] = {}
        for member in self._resolver.open_members():
            try:
                folder = format_path(member.project.directory)
                for name in (name for file in member.dotenv.layouts[-1].imported for name in file.lines):
                    setters.setdefault(name, set()).add(folder)
                if not self._request.is_hook or member.is_allowed():
                    stored = yield from self._read_member(member)
                    for name, value in (yield from self._deliver_member(member, stored)).items():
                        plain.setdefault(name, {})[folder] = value
                        services[name] = member.manifest.service
                    for name in filter(member.dotenv.is_own, shared):
                        is_hidden = _is_hidden_by(shared[name], member, name, stored.get(name))
                        owners.setdefault(name, {})[folder] = is_hidden
            finally:
                member.close()
        left_to_apps = [name for name in owners if self._leave_to_apps(name, owners[name], is_plain=name in plain)]
        for name in left_to_apps:
            del own_plain[name]
        self.services |= {name: service for name, service in services.items() if name not in own_plain}
        for name, by_folder in plain.items():
            values = {*by_folder.values(), *([own_plain[name]] if name in own_plain else [])}
            is_agreed = len(values) == 1 and setters.get(name, set()) <= by_folder.keys()
            if is_agreed and (name in own_plain or name in left_to_apps or name not in project.manifest.declarations):
                own_plain[name] = values.pop()
            else:
                folders = " or ".join({**by_folder, **owners.get(name, {})} if name in own_plain else by_folder)
                self._request.warn(
                    f"{name} has different values in different apps; run `fw run` in {folders} to use that app's value"
                )

    def _is_shared(self, name: str) -> bool:
        """Whether a plain variable is the project's choice, and not the caller's."""
        return name not in self._request.requested and not self._is_set_by_caller(self._resolver, name)

    def _leave_to_apps(self, name: str, owners: Mapping[str, bool], *, is_plain: bool) -> bool:
        """Return whether to withhold the root's variable because only apps with their own run; else warn of them.

        Args:
            is_plain: whether an app needs the plain variable too, which has a warning of its own.
        """
        hidden = [folder for folder, is_hidden in owners.items() if is_hidden]
        if not hidden:
            return False
        from .workspaces import list_started_packages

        started = list_started_packages(self._request.argv, self._resolver.project.directory)
        if started and started <= owners.keys():
            return True
        if not is_plain:
            self._request.warn(
                f"an app that starts from the root may get the shared {name}; run `fw run` in "
                f"{' or '.join(hidden)} to use that app's own value"
            )
        return False

    def _read_member(self, member: Resolver) -> Flow[dict[str, str]]:
        """The stored values of one app's own variables."""
        request, layout, declared = self._request, member.dotenv.layouts[-1], member.manifest.declarations
        self._resolver.dotenv.watched += [*member.project.existing_paths, *layout.watched]
        self.declared_elsewhere.update(layout.table.variables)
        names = [
            name
            for name in layout.table.variables
            if request.may_deliver(name) and declared[name].allows_delivery(request.level)
        ]
        has_profile = len(member.manifest.profiles) > 1
        names = [name for name in names if has_profile or not _has_own_value(member, name)]
        values = yield from self._reader.resolve_values(member, names)
        self._other_secrets += values.items()
        return values

    def _deliver_member(self, member: Resolver, values: Mapping[str, str]) -> Flow[dict[str, str]]:
        """Deliver to one app, and return the values that need a plain variable."""
        request, layout = self._request, member.dotenv.layouts[-1]
        yield from self._relink(member, values)
        plain: dict[str, str] = {}
        for name, value in values.items():
            line = layout.find_base_line(name)
            is_needed = line is None or line.form != "reference" or _needs_plain(layout)
            if self._is_set_by_caller(member, name):
                continue
            if name in request.requested or (
                is_needed and self.router.can_set_directly(layout, name, value, is_stored=True)
            ):
                plain[name] = value
        yield from self._deliver_folder(member, layout, values, plain)
        if len(member.manifest.profiles) > 1:
            self._report_undelivered(layout, values, is_member=True)
        return plain


def _select_refs(line: DotenvLine, refs: Sequence[Ref]) -> list[Ref]:
    """Those that the line's ``fw://…`` names, in whichever store."""
    address = line.text.strip("'\"").removeprefix(SCHEME).rpartition("@")[2]
    return [ref for ref in refs if format_reference(ref) == SCHEME + address]


def _needs_plain(layout: DotenvLayout) -> bool:
    return any(not each.expands and not each.preloadable for each in layout.loaders)


def _list_unlinked(layout: DotenvLayout) -> list[str]:
    """The variables whose line, or the lack of one, may not suit every loader. It spares most runs a closer look."""
    needs_references = TURBO in layout.table.loaders or any(loader.ignores_environment for loader in layout.loaders)
    names = []
    for name in layout.table.variables:
        line = layout.find_line(name)
        if line is None or line.form == "comment":
            if needs_references:
                names.append(name)
        elif line.form == "value" and "${" not in line.text:
            names.append(name)
    return names


def _is_hidden_by(shared: str, member: Resolver, name: str, stored: str | None) -> bool:
    """Whether a plain variable with the root's value keeps an app from getting another value of its own."""
    layout = member.dotenv.layouts[-1]
    file = layout.find_base_file(name)
    if file is not None and any(above.may_override(file) for above in member.dotenv.layouts[:-1]):
        return False
    line = layout.find_base_line(name)
    if line is None or line.form == "comment":
        return stored != shared
    if layout.loaders and all(each.overrides or each.ignores_environment for each in layout.loaders):
        return False
    return (line.text.strip("'\"") if stored is None else stored) != shared


def _has_own_value(resolver: Resolver, name: str) -> bool:
    """Whether a variable's line has a value that wins over the stored one."""
    file = resolver.dotenv.find_overriding_file(name)
    return file is not None and bool(file.lines[name].text.strip("'\""))


def _format_path(file: DotenvFile) -> str:
    return format_path(file.path)
