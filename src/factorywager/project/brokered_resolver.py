"""The library's resolver in a program that `fw agent run` has started."""

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING

from factorywager.errors import AccessDeniedError
from factorywager.model import Secret

from .nested_runs.inheritance import read_inherited
from .outcome import ValueOutcome, ValueStatus
from .resolver import Resolver

if TYPE_CHECKING:
    from factorywager.flow import Flow

    from .manifest.compiled import Declaration


class BrokeredResolver(Resolver):
    """Takes secrets from the environment, where `fw agent run` has put their placeholders, and never from a store.

    Otherwise an app that an agent starts would hold the real values, and show them in its next traceback.
    """

    def is_inherited(self, name: str) -> bool:
        declaration = self.manifest.declarations.get(name)
        return declaration is None or declaration.secret

    def resolve_all(
        self,
        names: Sequence[str] | None = None,
        *,
        mint: bool = False,
        ask: bool = False,
        callers_first: bool = False,
        unlock: bool = True,
        files_first: bool = False,
        is_start: bool = False,
    ) -> Flow[dict[str, ValueOutcome]]:
        declared = self.manifest.declarations
        names = list(declared if names is None else names)
        self.check_names(names)

        settings = [name for name in names if not self.is_inherited(name)]
        outcomes = yield from super().resolve_all(
            settings,
            mint=mint,
            ask=ask,
            callers_first=callers_first,
            unlock=unlock,
            files_first=files_first,
            is_start=is_start,
        )

        listed = set(names)
        return {name: outcomes.get(name) or self._inherit(declared[name]) for name in declared if name in listed}

    def _inherit(self, declaration: Declaration) -> ValueOutcome:
        name = declaration.variable
        if (inherited := read_inherited(declaration, self._environment)) is not None:
            return inherited
        if text := self._read_reference(name):
            return ValueOutcome(declaration, ValueStatus.RESOLVED, Secret(os.fsencode(text)), "the environment")
        if not self.manifest.requires(declaration) or self.dotenv.explain_absence(name):
            return ValueOutcome(declaration, ValueStatus.MISSING_OPTIONAL)
        error = AccessDeniedError(
            f"`fw agent run` did not pass {name} to this program",
            hint=f"run `fw agent rule add {name}` in another terminal, or restart with `--give {name}`",
        )
        return ValueOutcome(declaration, ValueStatus.FAILED, problem=error.message, error=error)

    def _read_reference(self, name: str) -> str | None:
        """Return what a line such as ``KEY=${FW_KEY_…}`` has got, where the plain variable was left to the loader."""
        layout = self.dotenv.layout_by_variable.get(name)
        line = None if layout is None else layout.find_line(name)
        if line is None or line.form != "reference":
            return None
        text = self._environment.get(line.text, "")
        return None if "\\$" in text else text  # that may be an escape for another loader
