"""`AgentProject`: the project whose credentials an agent uses, read anew for each call of a tool."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from ...cli.session import Session
from ...errors import ArgumentValueError, UnavailableError
from ...flow import blocking
from ...model.named_tuple import NamedTuple
from ...model.settings import BROKER
from ...project import current
from ...project.delivery import check_declared
from ...project.outcome import ValueStatus, wipe
from ...running.environment import inherited, is_secret
from ...transports.processes import IMPORT_PATH, python

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...cli.options import ReadingOptions
    from ...cli.output import Output
    from ...project.manifest.compiled import Manifest

# Starts this program, whatever is in the current directory.
CODE: Final = (
    "import sys; sys.path.insert(0, sys.argv.pop(1)); sys.argv[0] = 'factorywager'; "
    "from factorywager.cli.main import program; program()"
)
_MISSING: Final = (ValueStatus.MISSING_REQUIRED, ValueStatus.MISSING_OPTIONAL, ValueStatus.WOULD_ASK)
_PASSED: Final = ("service", "store", "timeout", "profile", "reason")


class SecretsNow(NamedTuple):
    """The declared secrets at one moment.

    Attributes:
        statuses: of each, by its name.
        failures: why some could not be read, by their names.
        values: what no output may show: their values, and those of the server's own environment.
    """

    manifest: Manifest
    statuses: Mapping[str, ValueStatus]
    failures: Mapping[str, str]
    values: Mapping[str, bytes]

    def __repr__(self) -> str:
        return f"SecretsNow({len(self.statuses)} secrets)"

    def is_stored(self, name: str) -> bool:
        """
        Raises:
            ArgumentValueError: it is not declared.
            UnavailableError: it could not be read, so it may be stored.
        """
        check_declared(self.manifest, [name])
        if name in self.failures:
            raise UnavailableError(f"cannot read {name}: {self.failures[name]}")
        return self.statuses.get(name) not in _MISSING

    @property
    def sendable(self) -> list[str]:
        """The secrets that requests may carry, and whose values no program has."""
        given = self.manifest.agents.get("give", ())
        declared = self.manifest.declarations
        return [name for name in self.statuses if declared[name].requests and name not in given]

    def check_sendable(self, name: str) -> None:
        """
        Raises:
            ArgumentValueError: it is not declared, or no request may carry it.
        """
        check_declared(self.manifest, [name])
        if name not in self.sendable:
            raise ArgumentValueError(
                f"no rule allows {name} in requests", hint=f"ask the user to run this in a terminal: fw rule add {name}"
            )


class AgentProject:
    """See the module."""

    def __init__(self, output: Output, options: ReadingOptions) -> None:
        self._output = output
        self._options = options

    def now(self) -> SecretsNow:
        """
        Raises:
            NotFoundError: there is no project here.
            ArgumentValueError: its files are wrong, or it demands a reason for reading its values.
        """
        session = Session("mcp", self._options, self._output)
        try:
            project = current.project_of(session, session.settings.profiles)
            names = [name for name, each in project.manifest.declarations.items() if each.secret]
            resolver = current.resolver_of(session, project)
            try:
                outcomes = blocking.run(resolver.resolve_all(names))
            finally:
                resolver.close()
        finally:
            session.close()
        values = {
            name.decode(errors="backslashreplace"): value
            for name, value in inherited().items()
            if is_secret(name, value)
        }
        if BROKER in os.environ:  # then these are placeholders
            values = {name: value for name, value in values.items() if name not in outcomes}
        for name, outcome in outcomes.items():
            if outcome.value is not None:
                with outcome.value.bytes as view:
                    values[name] = bytes(view)
        wipe(outcomes)
        statuses = {name: each.status for name, each in outcomes.items()}
        failures = {
            name: each.problem or "its source returned an error"
            for name, each in outcomes.items()
            if each.status is ValueStatus.FAILED
        }
        return SecretsNow(project.manifest, statuses, failures, values)

    def behind(self, now: SecretsNow, command: Sequence[str]) -> list[str]:
        """The argv that runs a command behind the broker: this server's own, or else a new one."""
        words = [] if BROKER in os.environ else ["--broker"]
        if ValueStatus.WOULD_LEASE in now.statuses.values():  # only `run` knows these values
            words.append("--mask")
        words += self._options.spelled(_PASSED)
        return [*python("-c", CODE, IMPORT_PATH), "run", "--quiet", *words, "--", *command]
