"""Take the selected profile's values to the loaders of each folder, and report those that may not arrive."""

from collections.abc import Collection, Mapping
from functools import cached_property
from typing import TYPE_CHECKING

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import format_path
from factorywager.model.settings import DROPPED_VARIABLE
from factorywager.project.dotenv.app_environments import encode_dropped
from factorywager.project.dotenv.overriding import select_differing
from factorywager.project.dotenv.settings import is_restricted
from factorywager.project.dotenv.syntax.loaders import LOADERS, NODE, TURBO
from factorywager.project.dotenv.values import collect_dependencies, has_plaintext_secret
lazy from factorywager.project.dotenv.compose import list_host_ports, starts_only_app
lazy from factorywager.project.dotenv.turbo_filter import drops, may_drop
lazy from factorywager.project.survey.scripts.workspaces import list_started_packages

from .profile_overrides import ProfileOverrides, ServedNames
from .routing import has_turborepo
from .undelivered import Obstacle, UndeliveredReport
lazy from .turborepo import find_strict_config

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.resolver import Resolver
    from factorywager.project.survey.turbo_config import TurboConfig

    from .routing import VariableRouter


class MemberProfile(NamedTuple):
    """What the selected profile has for a monorepo's member.

    Attributes:
        values: those of its declared variables.
        settings: the others.
        preloaded: those of the settings that Node's preload sets in the member's folder.
    """

    layout: DotenvLayout
    values: Mapping[str, str]
    settings: Mapping[str, str]
    preloaded: Collection[str]


class ProfileDelivery:
    """The last step of a delivery with a profile.

    Args:
        plain: the variables that the program gets so far.
        skipped: the variables that it is not meant to get.
    """

    def __init__(
        self,
        resolver: Resolver,
        request: DeliveryRequest,
        router: VariableRouter,
        plain: Mapping[str, str],
        skipped: Collection[str],
    ) -> None:
        self._resolver = resolver
        self._request = request
        self._router = router
        self._plain = plain
        self._skipped = skipped
        self._callers = request.environment if request.callers_first else request.kept
        self._dropped: dict[str, str] = {}
        self.overrides = ProfileOverrides(request, router.command)

    def deliver_member(self, member: MemberProfile) -> Flow[None]:
        """Serve a member, whose settings are no plain variables, because all other apps would get those too."""
        layout = member.layout
        delivered = {**member.values, **member.settings}
        served = yield from self._serve(layout, delivered, is_member=True)

        # A plain variable is the member's own, or else the root's, which wins in most loaders.
        names = [name for name, value in member.settings.items() if self._plain.get(name) != value]
        hidden = {*self._plain} - {*self._list_dropped(names if TURBO in layout.table.loaders else ())}
        missed = [name for name in names if not _arrives(layout, name, served, member.preloaded, hidden)]

        folder = layout.table.directory
        differing = [name for file in layout.base_files for name in select_differing(layout, file, member.settings)]
        is_certain = not {*differing}.isdisjoint(missed) and self._evidently_starts(folder)
        obstacle = Obstacle(missed, f"run the command in {format_path(folder)}", is_certain)
        self._report(layout, delivered, served, obstacle, is_member=True)

    def deliver_own(
        self, layout: DotenvLayout, delivered: Mapping[str, str], settings: Mapping[str, str]
    ) -> Flow[None]:
        """Serve one of the project's own folders.

        Args:
            settings: the profile's settings that are meant for every app.
        """
        served = yield from self._serve(layout, delivered, is_member=False)
        served |= self.overrides.serve_tools(layout, self._select(layout, delivered), self._plain)

        own_settings = [name for name in settings if layout.is_set_by_profile(name)]
        obstacle = self._pass_turborepo(layout, {name: settings[name] for name in own_settings}, served)
        self._report(layout, delivered, served, obstacle, is_member=False)

    def _select(self, layout: DotenvLayout, delivered: Mapping[str, str]) -> dict[str, str]:
        """Return the profile's variables that the program gets. One that the caller has set has the caller's value."""
        request = self._request
        callers = {name: value for name, value in self._callers.items() if not is_restricted(name)}
        available = {**callers, **delivered}
        declared = self._resolver.manifest.declarations
        return {
            name: available[name]
            for name in _list_names(layout)
            if name in available
            if request.may_deliver(name) or (request.is_for_agent and name not in (*declared, *layout.table.variables))
        }

    def _serve(self, layout: DotenvLayout, delivered: Mapping[str, str], *, is_member: bool) -> Flow[ServedNames]:
        values = self._select(layout, delivered)
        host_ports = _list_host_ports(layout, values)
        served = yield from self.overrides.serve_lines(layout, values, fixed=host_ports, is_member=is_member)
        in_containers = served["compose-env-file"]
        left = {name: values[name] for name in _list_unmet(layout, values) if name not in in_containers}
        if left and self._may_start_containers(layout) and self.overrides.serve_compose(layout, left):
            in_containers.update(left)
        return served

    def _may_start_containers(self, layout: DotenvLayout) -> bool:
        has_env_file = any(loader.is_env_file for loader in layout.loaders)
        if not self._request.is_for_run or not (has_env_file or layout.nearby.read_yaml_files()):
            return False
        return (has_env_file or not starts_only_app(self._request.argv)) and not self._router.command.is_tooling

    @cached_property
    def _turbo(self) -> TurboConfig | None:
        """The configuration of the Turborepo that the command starts, if that filters variables."""
        if not self._request.is_for_run:  # under a start hook, each task asks for itself
            return None
        if not any(map(has_turborepo, self._resolver.dotenv.layouts)):
            return None
        return find_strict_config(self._request, self._resolver.project)

    def _list_dropped(self, names: Collection[str]) -> list[str]:
        """Return those of the variables that the command's Turborepo may keep from a task."""
        if self._turbo is None:
            return []
        return [name for name in names if may_drop(self._turbo, name)]

    def _pass_turborepo(
        self, layout: DotenvLayout, settings: Mapping[str, str], served: ServedNames
    ) -> Obstacle | None:
        """Have the preload give a Node task the settings back, and return those that another runtime lacks."""
        if self._turbo is None:
            return None
        dropped = self._list_dropped(settings)
        self._restore_dropped(layout, settings, dropped)

        missed = []
        if TURBO in layout.table.loaders:
            missed = [name for name in dropped if not _arrives(layout, name, served, dropped, ())]
        missed = [name for name in missed if drops(self._turbo, name, layout.table.directory)]
        return Obstacle(missed, f"Turborepo drops it; add it to `globalEnv` in {format_path(self._turbo.path)}", True)

    def _restore_dropped(self, layout: DotenvLayout, settings: Mapping[str, str], dropped: Collection[str]) -> None:
        """Have the preload give a Node task these settings back."""
        # No task reads a file without that loader, so none had the secrets in its lines.
        passed = [name for name in dropped if TURBO in layout.table.loaders or not _has_secret(layout, name)]
        self._dropped |= {name: settings[name] for name in passed if self._request.may_deliver(name)}
        if self._dropped:
            self.overrides.preloaded.add(LOADERS["dotenv"])
        if self._dropped or self.overrides.carriers:
            self.overrides.variables[DROPPED_VARIABLE] = encode_dropped(self._dropped, self.overrides.carriers)

    def _evidently_starts(self, folder: str) -> bool:
        root = self._resolver.project.directory
        if not self._request.is_for_run or self._request.is_trial:
            return False
        started = self._router.command.list_started_apps(root) or list_started_packages(self._request.argv, root)
        return folder in started

    def _report(
        self,
        layout: DotenvLayout,
        delivered: Mapping[str, str],
        served: ServedNames,
        obstacle: Obstacle | None,
        *,
        is_member: bool,
    ) -> None:
        request = self._request
        names = [name for name in _list_names(layout) if request.may_deliver(name) and name not in self._skipped]
        if request.callers_first:
            names = [name for name in names if name not in request.environment]
        report = UndeliveredReport(self._resolver, layout, request, self._router.command, delivered, served)
        report.report(names, obstacle, is_member=is_member)


def _has_secret(layout: DotenvLayout, name: str) -> bool:
    """Whether a setting is built from a declared variable, or has a secret that the import has left."""
    parts = collect_dependencies(layout, [name])
    lines = filter(None, map(layout.find_line, parts))
    return not parts.isdisjoint(layout.table.variables) or any(has_plaintext_secret(layout, line) for line in lines)


def _list_unmet(layout: DotenvLayout, values: Mapping[str, str]) -> list[str]:
    """Return the variables for which a base file alone gives another value, or none."""
    lacking = [name for name in values if (line := layout.find_base_line(name)) is None or line.form == "comment"]
    return [*lacking, *(name for file in layout.base_files for name in select_differing(layout, file, values))]


def _list_host_ports(layout: DotenvLayout, names: Collection[str]) -> list[str]:
    if not any(loader.is_env_file for loader in layout.loaders):
        return []
    return list_host_ports(layout, names)


def _list_names(layout: DotenvLayout) -> list[str]:
    """Return the variables for which a selected profile has a line or an entry."""
    names = dict.fromkeys([*(name for file in layout.selected for name in file.lines), *layout.entry_profiles])
    return list(filter(layout.is_set_by_profile, names))


def _arrives(
    layout: DotenvLayout, name: str, served: ServedNames, preloaded: Collection[str], hidden: Collection[str]
) -> bool:
    """Whether a setting reaches each of an app's loaders, although it is no plain variable there.

    Args:
        preloaded: the variables that Node's preload sets.
        hidden: those for which a plain variable has another value.
    """
    loaders = [loader for loader in layout.loaders if not loader.is_external] or layout.loaders
    if not loaders:
        return name in preloaded
    for loader in loaders:
        is_preloaded = name in preloaded and loader.runtime == NODE and not loader.is_isolated
        is_from_line = name in served.get(loader.name, ()) and (name not in hidden or loader.prefers_file)
        if not is_preloaded and not is_from_line:
            return False
    return True
