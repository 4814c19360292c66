"""The variables that `export` and `env-file` write: the declared ones, and the settings of the imported files."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..model.paths import format_path
from ..project.delivery import explain_withheld, list_deliverable
from ..project.dotenv.grouping import VariableWarning

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ..flow import Flow
    from ..project.outcome import ValueOutcome
    from ..project.resolver import Resolver


def collect_blanks(resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> dict[str, str]:
    """The variables that are empty rather than unset, as under `run`, because their lines in a dotenv file are."""
    dotenv = resolver.dotenv
    missing = [name for name, each in outcomes.items() if each.value is None]
    return {name: "" for name in missing if dotenv.find_overriding_file(name) and dotenv.explain_absence(name)}


def _describe_skipped(name: str, reason: str) -> VariableWarning:
    return VariableWarning(name, lambda names: f"skipped {', '.join(names)}{reason}")


class VariableSelection:
    """The result of ``--scope``, ``--only`` and ``--except``.

    Attributes:
        declared, settings: the selected variables of each kind.
        is_complete: whether neither ``--scope`` nor ``--only`` was given.
        warnings: why the manifest withholds variables of ``--only``. A command may add its own.

    Raises:
        ArgumentValueError: there is no such scope or variable.
    """

    def __init__(
        self, resolver: Resolver, scope: str | None, only: Sequence[str], excluded_names: Sequence[str]
    ) -> None:
        self.resolver, self._only = resolver, only
        self.is_complete = scope is None and not only
        known = resolver.list_settings()
        named, excluded = ([name for name in names if name not in known] for names in (only, excluded_names))
        declared = list_deliverable(resolver.manifest, "run", scope, named, excluded)
        self.declared = declared if named or not only else []
        self.warnings = list(explain_withheld(resolver.manifest, named, "run", scope))
        for layout in resolver.dotenv.layouts if resolver.manifest.dotenvs else ():
            self.warnings += layout.describe_foreign_links()
        self.settings = [
            name for name in known if (name in only if only else scope is None) and name not in excluded_names
        ]

    def warn_of_doubts(self, names: Iterable[str], *, is_for_program: bool = False) -> None:
        """Add the warnings of `describe_doubts`."""
        if self.resolver.manifest.dotenvs:
            from ..project.dotenv.doubts import describe_doubts

            self.warnings += describe_doubts(self.resolver, names, is_for_program=is_for_program)

    def read_settings(
        self, warn: Callable[[str], None], *, unlock: bool = True, callers_first: bool = False
    ) -> Flow[dict[str, ValueOutcome]]:
        """Return the outcomes of the settings, and warn of each one that has to be skipped."""
        for layout in () if self._only else self.resolver.dotenv.layouts:
            base, known = layout.resolve_path(".env"), {*self.resolver.list_settings(), *layout.table.variables}
            file = None if ".env" in layout.table.files else layout.read_file(base)
            if file is not None and (skipped := [name for name in file.lines if name not in known]):
                relative_path = format_path(base)
                warn(
                    f"skipped {', '.join(skipped)} in {relative_path}; "
                    "to include that file, add it to `files` under [dotenv]"
                )
        if not self.settings:
            return {}
        from ..project.dotenv.settings import is_restricted
        from ..project.dotenv.values import collect_dependencies

        resolver, found = self.resolver, {}
        hidden = resolver.manifest.declarations.keys() - {*self.declared}
        outcomes = yield from resolver.read_settings(self.settings, unlock=unlock, callers_first=callers_first)
        for name, each in outcomes.items():
            if not self._only and hidden & collect_dependencies(resolver.dotenv.settings[name], [name]):
                warn(_describe_skipped(name, ", which is built from an excluded variable"))
            elif each.value is None and (unlock or not each.is_protected):
                warn(_describe_skipped(name, f": {each.problem}"))
            elif not self._only and is_restricted(name) and not resolver.is_allowed():
                warn(_describe_skipped(name, ", which can make commands run other code; run `fw allow` to include it"))
            else:
                found[name] = each
        return found
