"""The project whose secrets an agent uses through `fw agent mcp`."""

import os
from contextlib import suppress
from copy import copy
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from factorywager.cli.command_session import CommandSession
from factorywager.cli.project import current
from factorywager.errors import ArgumentValueError, FactoryWagerError, UnavailableError
from factorywager.flow import blocking
from factorywager.model.paths import get_current_directory, identify_path
from factorywager.model.settings import BROKER, BROKER_ENV, Settings, has_broker_address
from factorywager.model.shell import quote_argument
from factorywager.project.delivery import check_declared
from factorywager.project.location import is_within
from factorywager.project.manifest.compiled import Manifest
from factorywager.project.outcome import ValueStatus, wipe_outcomes
from factorywager.running.broker_status import fetch_status
from factorywager.running.environment import looks_secret, read_own_environment
from factorywager.system.processes import IMPORT_PATH, python_argv

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from factorywager.cli.output import Output

    from .mcp import Options

# Starts this program, whatever is in the current directory.
BOOTSTRAP_CODE: Final = (
    "import sys; sys.path.insert(0, sys.argv.pop(1)); sys.argv[0] = 'factorywager'; "
    "from factorywager.cli.main import program; program()"
)
_MISSING: Final = (ValueStatus.MISSING_REQUIRED, ValueStatus.MISSING_OPTIONAL, ValueStatus.WOULD_ASK)
_FORWARDED_OPTIONS: Final = ("service", "store", "timeout", "profile", "reason")


class SecretsSnapshot(NamedTuple):
    """The declared secrets at one moment.

    Attributes:
        stored: whether each has a value; ``None`` if it could not be read.
        failures: why some could not be read, by their names.
        values: what no output may show: their values, and those of the server's own environment.
        setter: the subcommand, with options, that stores a secret in the same profile and store.
        has_leases: whether `fw run` will create values that are not among `values`.
        protected: the secrets that only the user can unlock. This server never prompts, so commands run without them.
    """

    manifest: Manifest
    stored: Mapping[str, bool | None]
    failures: Mapping[str, str]
    values: Mapping[str, bytes]
    setter: str
    has_leases: bool = False
    protected: Sequence[str] = ()

    def __repr__(self) -> str:
        return f"SecretsSnapshot({len(self.stored)} secrets)"

    def is_stored(self, name: str) -> bool:
        """Whether a declared secret has a value.

        Raises:
            ArgumentValueError: the name is not declared as a secret.
            UnavailableError: the secret could not be read, so it may be stored.
        """
        check_declared(self.manifest, [name])
        if name not in self.stored:
            raise ArgumentValueError(f"{name} is not a secret: it is declared with `secret = false`")
        stored = self.stored[name]
        if stored is None:
            raise UnavailableError(f"cannot read {name}: {self.failures.get(name, 'the broker got no value for it')}")
        return stored

    @property
    def sendable(self) -> list[str]:
        """The secrets that requests may carry, and whose values no program has."""
        revealed = self.manifest.agents.get("give", ())
        declared = self.manifest.declarations
        return [name for name in self.stored if declared[name].requests and name not in (*revealed, *self.protected)]

    def check_sendable(self, name: str) -> None:
        """Check that a request may carry this secret.

        Raises:
            ArgumentValueError: the secret is not declared, or no request may carry it.
        """
        check_declared(self.manifest, [name])

        if name in self.protected:
            raise ArgumentValueError(
                f"{name} is protected, so only the user can unlock it",
                hint="ask the user to start this agent with `fw agent run`",
            )
        if name not in self.sendable:
            raise ArgumentValueError(
                f"no rule allows {name} in requests",
                hint=f"ask the user to run this in a terminal: fw agent rule add {name}",
            )
        if has_broker_address() and name not in os.environ:
            raise ArgumentValueError(
                f"this agent was started without a placeholder for {name}",
                hint="ask the user to restart it with `fw agent run`",
            )


class AgentProject:
    """Reads the state of the project's secrets for each tool call, from the broker or from the store."""

    def __init__(self, output: Output, options: Options) -> None:
        self._output = output
        self._options = options

    def take_snapshot(self) -> SecretsSnapshot:
        """Return the project's secrets as they are now, from the broker if there is one, or else from the store.

        Raises:
            NotFoundError: there is no project here.
            ArgumentValueError: its files are wrong, it demands a reason for reading its values, or the server's options
                contradict those of the broker that it runs behind.
            UnavailableError: that broker does not respond.
        """
        return self._ask_broker() if has_broker_address() else self._read_store(self._options)

    def build_run_argv(self, now: SecretsSnapshot, command: Sequence[str]) -> list[str]:
        """The argv that runs a command behind the broker: this server's own, or else a new one."""
        words = [] if has_broker_address() else ["--broker"]
        if now.has_leases:  # only `run` knows these values
            words.append("--mask")
        words += [f"--except={name}" for name in now.protected]
        words += self._options.to_arguments(_FORWARDED_OPTIONS)
        return [*python_argv("-c", BOOTSTRAP_CODE, IMPORT_PATH), "run", "--quiet", *words, "--", *command]

    def _read_store(self, options: Options) -> SecretsSnapshot:
        session = CommandSession("mcp", options, self._output)
        try:
            project = current.load_project(session, session.settings.profiles)
            names = [name for name, declaration in project.manifest.declarations.items() if declaration.secret]
            resolver = current.create_resolver(session, project)
            try:
                outcomes = blocking.run(resolver.resolve_all(names))
            finally:
                resolver.close()
        finally:
            session.close()

        values = _list_inherited_secrets()
        for name, outcome in outcomes.items():
            if outcome.value is not None:
                with outcome.value.bytes as view:
                    values[name] = bytes(view)
        wipe_outcomes(outcomes)

        failures = {
            name: outcome.problem or "its source returned an error"
            for name, outcome in outcomes.items()
            if outcome.status is ValueStatus.FAILED and not outcome.is_protected
        }
        return SecretsSnapshot(
            project.manifest,
            {name: None if name in failures else outcome.status not in _MISSING for name, outcome in outcomes.items()},
            failures,
            values,
            _format_set_command(session.settings.profiles, options.store, options.service),
            any(outcome.status is ValueStatus.WOULD_LEASE for outcome in outcomes.values()),
            [name for name, outcome in outcomes.items() if outcome.is_protected],
        )

    def _ask_broker(self) -> SecretsSnapshot:
        """The broker's view.  The store is read only to mask its values, if it can be reached from here."""
        status = fetch_status(os.environ[BROKER])
        self._check_options(status)
        manifest, flags = Manifest(status["manifest"]), status["flags"]
        names = [name for name, declaration in manifest.declarations.items() if declaration.secret]

        values = _list_inherited_secrets() | {
            name: os.fsencode(os.environ[name]) for name in names if name in os.environ
        }
        values.pop(BROKER_ENV, None)
        if not status["contained"]:
            options = copy(self._options)
            vars(options).update(flags, profile=",".join(status["profiles"]))
            with suppress(FactoryWagerError):
                values |= self._read_store(options).values

        marks = [os.fsencode(mark) for mark in status["placeholders"].values()]
        return SecretsSnapshot(
            manifest,
            {name: status["stored"].get(name) for name in names},
            {},
            {name: value for name, value in values.items() if value and not any(mark in value for mark in marks)},
            _format_set_command(status["profiles"], flags["store"], flags["service"]),
        )

    def _check_options(self, status: Mapping[str, Any]) -> None:
        """Reject options that ask for other secrets than the broker has."""
        options = self._options
        agrees = {
            "--profile": options.profile is None
            or Settings.current(profile=options.profile).profiles == status["profiles"],
            "--store": options.store in (None, status["store"], status["flags"]["store"]),
            "--service": options.service in (None, status["flags"]["service"]),
            "DIRECTORY": options.directory is None or is_within(get_current_directory(), identify_path(status["root"])),
        }
        for option, is_same in agrees.items():
            if not is_same:
                raise ArgumentValueError(
                    f"the {option} of `fw agent mcp` differs from that of the `fw agent run` that started this agent",
                    hint=f"ask the user to remove {option} from the MCP server's arguments, or to make them match",
                )


def _list_inherited_secrets() -> dict[str, bytes]:
    variables = read_own_environment().items()
    return {name.decode(errors="backslashreplace"): value for name, value in variables if looks_secret(name, value)}


def _format_set_command(profiles: Sequence[str], store: str | None, service: str | None) -> str:
    """`fw set` has no --profile option, and `fw setup` has."""
    profile = "" if [*profiles] == ["default"] else ",".join(profiles)
    chosen = {"--profile": profile, "--store": store, "--service": service}
    options = [f"{option} {quote_argument(value)}" for option, value in chosen.items() if value]
    return " ".join(["setup" if profile else "set", *options])
