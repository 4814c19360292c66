"""Deliver imported secrets to a program that has started already, and asks through a start hook.

`node --env-file`, `uv run --env-file` or an editor may have read a dotenv file before the secrets were there. Nothing
reads it again, so such a stale variable always gets its value, where `fw run` may leave it to a loader.
"""

import os
from typing import TYPE_CHECKING

from factorywager.project.dotenv.grouping import state_fact
from factorywager.project.dotenv.settings import expand_settings, is_restricted
from factorywager.project.dotenv.values import list_used_variables, read_caller_value, unquote_template

from .delivery import DotenvDelivery
from .folders import FolderDelivery

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.resolver import Resolver
    from factorywager.project.start_hooks.omissions import HookOmissions

    from .result import Delivery
    from .routing import VariableRouter


class StartHookDelivery(DotenvDelivery):
    """A delivery that replaces stale variables, and notes what it leaves to the program's own loader."""

    def __init__(
        self, resolver: Resolver, request: DeliveryRequest, router: VariableRouter, omissions: HookOmissions
    ) -> None:
        super().__init__(resolver, request, router)
        self._folders.reader.omissions = omissions
        self._loader_values: dict[str, str] = {}

    def _open_folders(self) -> FolderDelivery:
        self._hook_folders = _StartHookFolders(self._resolver, self._request, self._router)
        return self._hook_folders

    def _add_plain(self, plain: Mapping[str, str]) -> None:
        super()._add_plain(plain)
        for name, candidates in self._hook_folders.replacements.items():
            if len(candidates) == 1:
                self._variables[name] = candidates.pop()
            else:
                self._request.warn(state_fact(name, "different in different apps; start the app in its own folder"))

    def _choose_settings(self, candidates: Mapping[str, DotenvLayout], secrets: Mapping[str, str]) -> dict[str, str]:
        """Leave the settings to a Node or Python loader, which may read them again. It cannot select a profile."""
        left = {
            name: unquote_template(line.text) or ""
            for name, layout in self._resolver.dotenv.settings.items()
            if any(loader.runtime for loader in layout.loaders) and (line := layout.find_line(name))
        }
        self._loader_values = {**left, **secrets}
        if not self._resolver.manifest.has_selected_profile:
            # A setting that an outer `fw` has set would otherwise be removed.
            candidates = {name: layout for name, layout in candidates.items() if name not in left or name in os.environ}
        return super()._choose_settings(candidates, secrets)

    def _build_result(self, settings: Mapping[str, str], carriers: Mapping[str, str], argv: Sequence[str]) -> Delivery:
        result = super()._build_result(settings, carriers, argv)
        return result._replace(loader_secrets=self._hook_folders.loader_secrets, loader_values=self._loader_values)


def adapt_request(resolver: Resolver, request: DeliveryRequest) -> DeliveryRequest:
    """Stay silent after `fw import --undo`, which leaves the hook on and the values in their files."""

    def mention(text: str) -> None:
        if request.mention is not None and (resolver.manifest.members or resolver.dotenv.layouts[-1].is_set_up):
            request.mention(text)

    return request._replace(mention=mention)


class _StartHookFolders(FolderDelivery):
    """Collects the values that replace each stale variable, and the variables that a loader may give a secret."""

    def __init__(self, resolver: Resolver, request: DeliveryRequest, router: VariableRouter) -> None:
        super().__init__(resolver, request, router)
        self.replacements: dict[str, set[str]] = {}
        self.loader_secrets: set[str] = set()

    def report_team_lines(self, resolver: Resolver, layout: DotenvLayout) -> Flow[None]:
        if layout.is_set_up:  # and not after `fw import --undo`
            yield from super().report_team_lines(resolver, layout)

    def _replace_stale(self, layout: DotenvLayout, values: Mapping[str, str], plain: dict[str, str]) -> None:
        environment = self._request.environment
        names = _list_secret_names(layout)
        # An editor may have passed on the text of a yielding line.
        inherited = names.union(*(file.yielding for file in layout.base_files)) & environment.keys()
        referenced = {name: value for name in inherited if (value := self._find_referenced(layout, name)) is not None}
        stale = {name for name in inherited if read_caller_value(layout, name, environment) is None} | {*referenced}

        own = {name: value for name, value in environment.items() if name not in stale}
        built = {
            name: layout
            for name in stale - values.keys() - {*layout.table.variables}
            if (line := layout.find_line(name)) is not None and line.form == "value" and not is_restricted(name)
        }
        secrets = {**values, **referenced}
        fresh_values = expand_settings(built, own, secrets) | secrets
        for name in stale & fresh_values.keys():
            self.replacements.setdefault(name, set()).add(fresh_values[name])

        # An installer keeps what the caller has set, unless a loader may put the secret in its place.
        is_overridden = any(loader.overrides for loader in layout.loaders)
        self.loader_secrets |= names if is_overridden else names - own.keys()

    def _find_referenced(self, layout: DotenvLayout, name: str) -> str | None:
        """Return the value behind the reference that a variable was made of, unless a profile has replaced it."""
        if layout.is_set_by_profile(name):
            return None
        text = self._request.environment[name]
        for file in layout.imported:
            line = file.lines.get(name)
            if line is None or line.form != "reference":
                continue
            if text == f"${{{line.text}}}" or (not text and file.mode is not None and self._was_read(layout, file)):
                return self.references.values.get(line.text)
        return None

    def _was_read(self, layout: DotenvLayout, file: DotenvFile) -> bool:
        """Whether the caller has evidently read a file such as ``.env.test``, which an empty variable cannot show."""
        environment = self._request.environment

        # A reader sets all of the file's variables.
        lines = [line for line in file.lines.values() if line.form != "comment"]
        if any(line.name not in environment for line in lines):
            return False

        # A simple line such as `PORT=3001` gives exactly that value, whatever the reader is.
        settings = [line for line in lines if line.form == "value" and line.is_bare and "$" not in line.text]
        if any(unquote_template(line.text) not in (None, environment[line.name]) for line in settings):
            return False

        # If .env has `PORT=3000`, the value came from this file. Without such a difference, the command must tell.
        for line in settings:
            base_line = layout.find_base_line(line.name)
            if base_line is not None and base_line.text != line.text:
                return True
        return self.router.command.is_loaded(layout, file)


def _list_secret_names(layout: DotenvLayout) -> set[str]:
    """Return the variables whose line in any of the files stands for a secret, or is built from one."""
    lines = [line for file in layout.files for line in file.lines.values()]
    names = {*layout.table.variables, *(line.name for line in lines if line.refers_to_store)}
    parts = [(line.name, list_used_variables(line.text)) for line in lines if line.form == "value"]
    while built := {name for name, used in parts if not names.isdisjoint(used)} - names:
        names |= built
    return names
