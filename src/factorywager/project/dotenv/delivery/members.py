"""Deliver the secrets of a monorepo's members to a command at its root. `delivery` defines the terms."""

import os
from collections.abc import Collection, Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError, join_hint
from factorywager.model.paths import format_path
from factorywager.project.dotenv.inherited import find_app_layout
from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
from factorywager.project.dotenv.syntax.loaders import LOADERS, NODE
from factorywager.project.manifest.compiled import DotenvTable
lazy from factorywager.project.dotenv.app_environments import encode_apps
lazy from factorywager.project.profile_inheritance import is_deploying

from .absent_loaders import drop_absent_loaders
from .borrowed_files import open_owners
from .folders import FolderDelivery, is_reference_enough
from .member_variables import MemberVariables
from .routing import describe_withheld
from .setting_values import choose_settings
from .unimported_apps import find_unimported_owners
lazy from .profile_delivery import MemberProfile

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.grouping import VariableWarning
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.resolver import Resolver

    from .arrivals import Arrivals, Undelivered
    from .line_reader import OnMissing


class MemberDelivery:
    """Reads each member's values, and has ``folders`` deliver its files.

    Attributes:
        services: see `Delivery`.
        undelivered, conflicts: what the members lack; see `Arrivals` and `MemberVariables`.
        stored_names: the members' variables that have a stored value.
        preloaded_apps: how many apps get values from Node's preload.
        profiles: what a selected profile has for each member that the command may start.
        own_names: the variables that a member declares for itself.
    """

    def __init__(self, resolver: Resolver, request: DeliveryRequest, folders: FolderDelivery) -> None:
        self._resolver = resolver
        self._request = request
        self._folders = folders
        self.services: dict[str, str] = {}
        self.undelivered: list[Undelivered] = []
        self.conflicts: Sequence[VariableWarning] = ()
        self.stored_names: list[str] = []
        self.preloaded_apps = 0
        self.profiles: list[MemberProfile] = []
        self.own_names: set[str] = set()

    def deliver(self, values: Mapping[str, str], plain: dict[str, str]) -> Flow[None]:
        """Deliver the secrets of the members, whose apps the program may start.

        Each reference has a variable of its own, so the references of two members never collide. Their plain
        variables can, and `MemberVariables` decides which of those are set.

        Args:
            plain: the project's plain variables. This method adds those of the members, and may remove some.
        """
        request = self._request
        # The user's own choices hold for every member. Only the other plain variables may yield to a member's value.
        chosen = {name for name in plain if name in request.requested or request.is_set_by_caller(self._resolver, name)}
        shared_values = {name: value for name, value in plain.items() if name not in chosen}
        root_values = {name: value for name, value in values.items() if name not in chosen}
        member_variables = MemberVariables(self._resolver, request, self._folders.router, root_values, shared_values)

        for member in self._resolver.open_members():
            with closing(member):
                layout = find_app_layout(member) or _make_empty_layout(member)
                drop_absent_loaders(layout, request, self._folders.router.command)
                member_variables.record_files(member, layout)
                member_variables.record_test_files(member, layout)
                if request.is_hook and not request.is_trial and not member.is_allowed():
                    continue
                if layout in member.dotenv.layouts:
                    stored_values = yield from self._read_member(member)
                    member_plain = yield from self._deliver_member(member, stored_values)
                    self._note_profile(member, layout, stored_values)
                else:
                    stored_values = member_plain = yield from self._read_unimported_member(member)
                member_variables.record_values(member, layout, stored_values, member_plain)

        # An export or the library may stand in for the app's loader.
        if request.is_for_run and not request.is_trial:
            owners = find_unimported_owners(self._resolver, shared_values, self._folders.router.command)
            for folder, names in owners.items():
                member_variables.record_unimported(folder, names)

        self.services |= member_variables.merge_into(plain)
        arrivals = member_variables.find_arrivals(plain)
        for profile in self.profiles:
            arrivals.add_settings(profile.layout, {name: profile.settings[name] for name in profile.preloaded})
        self._preload_apps(arrivals, plain)
        self.conflicts = member_variables.conflicts

    def deliver_borrowed(self, layout: DotenvLayout, plain: dict[str, str]) -> Flow[None]:
        """Deliver the secrets of other packages' files that an app loads, such as ``../../packages/db/.env``."""
        for owner, files in open_owners(self._resolver, layout):
            with closing(owner):
                if self._request.is_hook and not self._request.is_dry_run and not owner.is_allowed():
                    continue
                # The app's own line or declaration decides on a variable that it has too.
                names = {name for file in files for name in file.lines if not self._is_apps_own(layout, name)}
                values = yield from self._read_member(owner, names)
                needed = yield from self._deliver_member(owner, values, files)
                needed |= self._choose_profile_settings(owner, owner.dotenv.layouts[-1], values)
            for name in needed.keys() - plain.keys() - self._request.environment.keys():
                if self._is_apps_own(layout, name):
                    continue
                if path := self._folders.router.find_test_value(layout, name, needed[name]):
                    self._request.warn(describe_withheld(name, path))
                    continue
                plain[name] = needed[name]
                self.services[name] = owner.manifest.service

    def _is_apps_own(self, layout: DotenvLayout, name: str) -> bool:
        return name in self._resolver.manifest.declarations or layout.find_line(name) is not None

    def _preload_apps(self, arrivals: Arrivals, plain: Mapping[str, str]) -> None:
        """Set the variables from which Node's preload takes each app's values."""
        self.undelivered = arrivals.undelivered
        if not arrivals.preloaded:
            return
        shared = {name: plain[name] for values in arrivals.preloaded.values() for name in values if name in plain}
        variables = encode_apps(self._resolver.project.directory, shared, arrivals.preloaded)
        self._folders.variables.update(variables)
        for variable, folder in zip([*variables][1:], arrivals.preloaded, strict=True):
            self.services[variable] = arrivals.services.get(folder, self._resolver.manifest.service)
        self._folders.references.loaders_to_preload.add(LOADERS["dotenv"])
        self.preloaded_apps = len(arrivals.preloaded)

    def _choose_on_missing(self, member: Resolver, *, is_needed: bool = False) -> OnMissing:
        """A developer may work on one app and lack the others' secrets, but no app is deployed without its own."""
        is_shell = self._request.is_hook and not (is_needed and self._request.is_dry_run)
        if is_shell or not member.manifest.has_selected_profile:
            return "warn"
        if not is_deploying(member):
            return "warn"
        command = self._folders.router.command
        may_start = is_needed or command.may_start_app(member.project.directory, member.project.root)
        return "raise" if may_start else "ignore"

    def _read_unimported_member(self, member: Resolver) -> Flow[dict[str, str]]:
        """Return the values of a member without dotenv files. In development, its problems stop no other app."""
        request = self._request
        names = []
        for name in member.list_own_variables(self._resolver.manifest):
            declaration = member.manifest.declarations[name]
            is_variable = declaration.file is None and declaration.allows_delivery(request.level)
            if is_variable and request.may_deliver(name):
                names.append(name)
        self._folders.reader.declared.update(names)
        self._resolver.dotenv.watched += member.project.existing_paths

        on_missing = self._choose_on_missing(member)
        try:
            values = yield from self._folders.reader.resolve_values(member, names, on_missing=on_missing)
        except FactoryWagerError as error:
            if on_missing == "raise":
                raise
            request.warn(f"{format_path(member.project.directory)}: {join_hint(error)}")
            return {}
        self._folders.reader.secrets.extend(values.items())
        return values

    def _read_member(self, member: Resolver, only: Collection[str] | None = None) -> Flow[dict[str, str]]:
        """Return the stored values of one member's variables, or of some, as far as the program may get them."""
        request = self._request
        # A member's layouts go from the repository's root down, so the last one is that of its own folder.
        layout = member.dotenv.layouts[-1]
        self._resolver.dotenv.watched += [*member.project.existing_paths, *layout.watched]
        self._folders.reader.declared.update(layout.table.variables)

        names = []
        for name in layout.table.variables:
            if not request.may_deliver(name) or (only is not None and name not in only):
                continue
            if not member.manifest.declarations[name].allows_delivery(request.level):
                continue
            # A selected profile may have an entry that wins over the line, and only a lookup can tell.
            if member.manifest.has_selected_profile or not _is_overridden_by_line(member, name):
                names.append(name)

        on_missing = self._choose_on_missing(member, is_needed=only is not None)
        values = yield from self._folders.reader.resolve_values(member, names, on_missing=on_missing)
        self._folders.reader.secrets.extend(values.items())
        self.stored_names += values
        return values

    def _deliver_member(
        self, member: Resolver, values: Mapping[str, str], files: Sequence[DotenvFile] | None = None
    ) -> Flow[dict[str, str]]:
        """Set the variables of one member's references, and return the plain variables that the member needs.

        Args:
            files: the only ones that the program loads, if that is known.
        """
        layout = member.dotenv.layouts[-1]
        yield from self._folders.restore_misread_lines(layout)
        yield from self._folders.turn_comments_into_references(member, values)
        yield from self._folders.report_team_lines(member, layout)
        if not all(self._request.is_set_by_caller(member, name) for name in values):
            self._folders.warn_if_files_missing(layout)

        plain: dict[str, str] = {}
        for name, value in values.items():
            if self._request.is_set_by_caller(member, name):
                continue
            if name in self._request.requested:
                plain[name] = value
                continue
            if is_reference_enough(layout, layout.find_base_line(name)):
                continue
            if self._folders.router.can_set_directly(layout, name, value, is_stored=True):
                plain[name] = value

        yield from self._folders.deliver(member, layout, values, plain, files)
        return plain

    def _note_profile(self, member: Resolver, layout: DotenvLayout, values: Mapping[str, str]) -> None:
        """Read the settings of a member's selected profile, which reach it as they do in its own folder."""
        request = self._request
        if not member.manifest.has_selected_profile or not request.with_settings:
            return
        self.own_names.update(layout.table.variables)
        if not self._folders.router.command.may_start_app(layout.table.directory, self._resolver.project.directory):
            return
        settings = self._choose_profile_settings(member, layout, values)
        has_node = any(loader.runtime == NODE for loader in layout.loaders)
        is_node_app = has_node or (not layout.loaders and os.path.isfile(layout.resolve_path("package.json")))
        self.profiles.append(
            MemberProfile(layout, values, settings, settings if is_node_app and request.is_for_run else ())
        )

    def _choose_profile_settings(
        self, member: Resolver, layout: DotenvLayout, values: Mapping[str, str]
    ) -> dict[str, str]:
        request = self._request
        candidates = {
            name: layout
            for name, owner in member.dotenv.settings.items()
            if owner is layout and layout.is_set_by_profile(name) and request.may_deliver(name)
        }
        settings = choose_settings(request, self._folders.router, candidates, values)
        return settings | member.dotenv.escape_lines(settings)


def _make_empty_layout(member: Resolver) -> DotenvLayout:
    return DotenvLayout(DotenvTable(member.project.directory), member.project.root)


def _is_overridden_by_line(resolver: Resolver, name: str) -> bool:
    """Return whether a variable's line has a value that is not empty and wins over the stored one."""
    file = resolver.dotenv.find_overriding_file(name)
    if file is None:
        return False
    written_value = file.lines[name].unquoted
    return written_value != ""
