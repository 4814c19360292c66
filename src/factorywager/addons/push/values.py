"""`TargetValues`: the variables that one target gets, as its profile has them."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ...errors import ArgumentValueError, ConflictError
from ...project.delivery import list_deliverable
from ...project.hints import format_project_command
from ...project.local_values import LocalValue, read_local_values
from ...project.older_checkout import find_older_variables
from ...project.outcome import ValueOutcome, ValueStatus, reveal_and_wipe, wipe_outcomes
from ...project.pushed_copies import open_target_resolver

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...cli.session import Session
    from ...project.resolver import Resolver
    from ...records.fingerprints import Fingerprints
    from ...records.pushes import PushRecord
    from .hosts.host import Host


class TargetValues:
    """Call `read` first, and `close` at the end.

    Args:
        current: a resolver of any folder and profile of the project.
        only: the names that the user gave, if any.

    Attributes:
        resolver: that of the target's folder and profile.
        variables: those that the target may get.
        older: the advice for each variable of which the user has seen a newer value or declaration.
    """

    def __init__(
        self, session: Session, current: Resolver, record: PushRecord, host: Host, only: Collection[str]
    ) -> None:
        self.resolver = open_target_resolver(current, record)
        self.variables: dict[str, LocalValue] = {}
        self.older: dict[str, str] = {}
        self._session = session
        self._record = record
        self._host = host
        self._only = only

    def close(self) -> None:
        wipe_outcomes({name: local.outcome for name, local in self.variables.items()})
        self.resolver.close()

    def read(self, key: Fingerprints) -> None:
        """Read the secrets, leaving protected ones locked. Fail if one is invalid or cannot be read."""
        resolver = self.resolver
        self.variables = self._session.run(read_local_values(resolver, self._select_names(resolver), key))
        outcomes = {name: local.outcome for name, local in self.variables.items()}
        _require_readable(resolver, {name: outcome for name, outcome in outcomes.items() if not outcome.is_protected})
        self.older = self._find_older(self.variables)
        locked = [name for name, outcome in outcomes.items() if outcome.is_protected]
        self._session.allow_protected(resolver.list_entries([*locked, *self._host.tokens]))

    def unlock(self, names: Collection[str]) -> None:
        """Unlock those of these variables that are protected. Only then can `older` go by their values."""
        locked = [name for name in names if self.variables[name].outcome.is_protected]
        if not locked:
            return
        for name, outcome in self._resolve(locked).items():
            self.variables[name] = self.variables[name]._replace(outcome=outcome)
        self.older |= self._find_older({name: self.variables[name] for name in locked})

    def copy_value(self, name: str) -> bytes:
        if (value := self.variables[name].outcome.value) is None:
            raise ConflictError(f"{name} was deleted during the push", hint="run the command again")
        with value.bytes as view:
            return bytes(view)

    def read_tokens(self) -> dict[str, str]:
        """Return the CLI's credentials, if the project has them and the user has not set others."""
        names = list_deliverable(self.resolver.manifest, "get")
        missing = [name for name in self._host.tokens if name in names and not os.environ.get(name)]
        return reveal_and_wipe(self._resolve(missing)) if missing else {}

    def _select_names(self, resolver: Resolver) -> list[str]:
        manifest, record, only = resolver.manifest, self._record, self._only
        allowed = [
            name
            for name in list_deliverable(manifest, "get")
            if manifest.declarations[name].secret and name not in self._host.tokens
        ]
        in_scope = list_deliverable(manifest, "get", record.scope)
        for name in only:
            if name in record.secrets:
                continue
            resolver.check_names([name])
            if name in self._host.tokens:
                raise ArgumentValueError(f"{name} is the login for {self._host.title}, and is never pushed there")
            if name not in allowed or name not in in_scope:
                raise ArgumentValueError(
                    f"{name} cannot be pushed: it is a setting, is outside the scope, or its `deliver` key forbids it",
                    hint=f"run `{format_project_command(resolver, 'project explain', name)}` to see its declaration",
                )
        rest = list_deliverable(manifest, "run", record.scope) if record.is_complete else ()
        selected = set(only or (*record.secrets, *rest))
        return [name for name in allowed if name in selected]

    def _find_older(self, variables: Mapping[str, LocalValue]) -> dict[str, str]:
        expected = self._only or self._record.secrets
        return self._session.run(find_older_variables(self.resolver, variables, expected))

    def _resolve(self, names: list[str]) -> dict[str, ValueOutcome]:
        outcomes = self._session.run(self.resolver.resolve_all(names, files_first=True))
        _require_readable(self.resolver, outcomes)
        return outcomes


def _require_readable(resolver: Resolver, outcomes: dict[str, ValueOutcome]) -> None:
    failed = {name: each for name, each in outcomes.items() if each.status in (ValueStatus.FAILED, ValueStatus.INVALID)}
    if failed:
        resolver.require(failed)
