"""The library's resolvers in a program that `fw run` has started: behind the broker, or with protected secrets."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

from ..errors import AccessDeniedError
from ..model import Secret
from ..transports.files.reading import read_found
from .outcome import ValueOutcome, ValueStatus
from .resolver import Resolver

if TYPE_CHECKING:
    from ..flow import Flow
    from .manifest.compiled import Declaration

_LONGEST: Final = 1 << 24  # bytes of a value that is passed as a file


class BrokeredResolver(Resolver):
    """Takes secrets from the environment, where `fw run --broker` has put their placeholders, and never from a store.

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
    ) -> Flow[dict[str, ValueOutcome]]:
        declared = self.manifest.declarations
        names = list(declared if names is None else names)
        self.check_names(names)
        settings = [name for name in names if not self.is_inherited(name)]
        found = yield from super().resolve_all(settings, mint=mint, ask=ask, callers_first=callers_first, unlock=unlock)
        listed = set(names)
        return {name: found.get(name) or self._inherit(declared[name]) for name in declared if name in listed}

    def _inherit(self, declaration: Declaration) -> ValueOutcome:
        name = declaration.variable
        if (inherited := _read_inherited(declaration, self._environment)) is not None:
            return inherited
        if not self.manifest.requires(declaration):
            return ValueOutcome(declaration, ValueStatus.MISSING_OPTIONAL)
        error = AccessDeniedError(
            f"`fw run --broker` did not pass {name} to this program",
            hint=f"run `fw rule add {name}` in another terminal, or restart with `--give {name}`",
        )
        return ValueOutcome(declaration, ValueStatus.FAILED, None, None, (), error.message, error)


class UnlockedResolver(Resolver):
    """Takes protected secrets from the environment, so that the user is not asked again after `fw run`."""

    def resolve_all(
        self,
        names: Sequence[str] | None = None,
        *,
        mint: bool = False,
        ask: bool = False,
        callers_first: bool = False,
        unlock: bool = True,
    ) -> Flow[dict[str, ValueOutcome]]:
        found = yield from super().resolve_all(names, mint=mint, ask=ask, callers_first=callers_first, unlock=False)
        for name, each in found.items():
            if each.is_protected:
                found[name] = _read_inherited(each.declaration, self._environment) or each
        if unlock and (rest := [name for name, each in found.items() if each.is_protected]):
            found |= yield from super().resolve_all(rest, mint=mint, ask=ask, callers_first=callers_first)
        return found


def _read_inherited(declaration: Declaration, environment: Mapping[str, str]) -> ValueOutcome | None:
    file = declaration.file
    text = environment.get(declaration.variable if file is None else file.variable)
    if text is None or (file is not None and not os.path.exists(text)):
        return None
    value = os.fsencode(text) if file is None else read_found(text, _LONGEST)
    return ValueOutcome(declaration, ValueStatus.RESOLVED, Secret(value), "the environment")
