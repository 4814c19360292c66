"""The variables that `export` and `env-file` write: the declared ones, and the settings of the imported files."""

from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.project.delivery import explain_withheld, list_deliverable
from factorywager.project.dotenv.grouping import VariableWarning
lazy from factorywager.project.dotenv.checks.doubts import describe_doubts
lazy from factorywager.project.dotenv.settings import is_restricted
lazy from factorywager.project.dotenv.values import collect_dependencies

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from factorywager.flow import Flow
    from factorywager.project.outcome import ValueOutcome
    from factorywager.project.resolver import Resolver


def collect_blanks(resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> dict[str, str]:
    """The variables that are empty rather than unset, as under `run`, because their lines in a dotenv file are."""
    dotenv = resolver.dotenv
    missing = [name for name, outcome in outcomes.items() if outcome.value is None]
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
        self.resolver = resolver
        self._only = only
        self.is_complete = scope is None and not only

        # A scope lists only declared variables, so it has no settings unless `--only` names them.
        all_settings = resolver.list_settings()
        self.settings = [
            name for name in all_settings if (self.is_complete or name in only) and name not in excluded_names
        ]

        # Every other name has to be declared. `list_deliverable` rejects an unknown name or scope.
        named = [name for name in only if name not in all_settings]
        excluded = [name for name in excluded_names if name not in all_settings]
        deliverable = list_deliverable(resolver.manifest, "run", scope, named, excluded)
        # It also takes an empty list for "all", whereas `--only PORT` asks for no declared variable.
        self.declared = [] if only and not named else deliverable

        self.warnings = list(explain_withheld(resolver.manifest, named, "run", scope))
        if resolver.manifest.dotenvs:
            for layout in resolver.dotenv.layouts:
                self.warnings += layout.describe_foreign_links()

    def warn_of_doubts(self, names: Iterable[str], *, is_for_program: bool = False) -> None:
        """Add the warnings of `describe_doubts`."""
        if self.resolver.manifest.dotenvs:
            self.warnings += describe_doubts(self.resolver, names, is_for_program=is_for_program)

    def read_settings(
        self, warn: Callable[[str], None], *, unlock: bool = True, callers_first: bool = False
    ) -> Flow[dict[str, ValueOutcome]]:
        """Return the outcomes of the settings, and warn of each one that has to be skipped."""
        if not self._only:
            self._warn_of_unlisted_files(warn)
        if not self.settings:
            return {}
        resolver, included = self.resolver, {}
        hidden = resolver.manifest.declarations.keys() - {*self.declared}
        outcomes = yield from resolver.read_settings(self.settings, unlock=unlock, callers_first=callers_first)
        for name, outcome in outcomes.items():
            if not self._only and hidden & collect_dependencies(resolver.dotenv.settings[name], [name]):
                warn(_describe_skipped(name, ", which is built from an excluded variable"))
            elif outcome.value is None and (unlock or not outcome.is_protected):
                warn(_describe_skipped(name, f": {outcome.problem}"))
            elif not self._only and is_restricted(name) and not resolver.is_allowed():
                warn(_describe_skipped(name, ", which can make commands run other code; run `fw allow` to include it"))
            else:
                included[name] = outcome
        return included

    def _warn_of_unlisted_files(self, warn: Callable[[str], None]) -> None:
        """Name the variables that are only in a ``.env`` which the manifest does not list."""
        for layout in self.resolver.dotenv.layouts:
            base, known = layout.resolve_path(".env"), {*self.resolver.list_settings(), *layout.table.variables}
            file = None if ".env" in layout.table.files else layout.read_file(base)
            if file is not None and (skipped := [name for name in file.lines if name not in known]):
                relative_path = format_path(base)
                warn(
                    f"skipped {', '.join(skipped)} in {relative_path}; "
                    "to include that file, add it to `files` under [dotenv]"
                )
