"""`fw run --sandbox`: run a package manager so that its install scripts see only the project."""

import os
import socket
import sys
from importlib.machinery import PathFinder
from typing import TYPE_CHECKING, Final

from factorywager.addons.broker.brokered_run import BrokeredRun
from factorywager.addons.broker.environment import build_proxy_environment
from factorywager.addons.broker.process import BrokerProcess
from factorywager.addons.broker.sandbox_network.network_sockets import MAX_DESCRIPTORS
from factorywager.cli.project.current import load_project
from factorywager.errors import ArgumentValueError, CanceledError, FactoryWagerError, NotFoundError, PlatformError
from factorywager.model.home import user_home
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.model.settings import is_behind_broker
from factorywager.project.location import may_have_project, resolve_start_directory
from factorywager.running.child_environment import ChildEnvironment
from factorywager.running.plan import CommandInput, RunPlan
from factorywager.running.references import find_references, resolve_references
from factorywager.running.run_notes import is_started_at_terminal
lazy from factorywager.addons.integrations.helpers.lookup import look_up
lazy from factorywager.addons.integrations.passwords import Passwords
lazy from factorywager.model.credential_request import CredentialRequest
lazy from factorywager.model.installation import format_extra_hint
lazy from factorywager.project.trust import Trust

from . import Sandbox
lazy from .installs.differences import LIMITS_DOC
lazy from .installs.installation import find_install_target
lazy from .installs.registries import Registries, StoredLogins

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from factorywager.cli.session import Session
    from factorywager.flow import Flow
    from factorywager.running.options import Options
    from factorywager.running.resources import RunResources

_INTERRUPTED: Final = 130  # Ctrl-C, as shells and bubblewrap report it


class SandboxedRun(BrokeredRun):
    """The sandbox and broker of one package install.

    The broker starts first, so that it is ready when the project has been searched.

    Raises:
        ArgumentValueError: the options, the command or the directory do not fit.
        PlatformError: this system has no sandbox.
    """

    def __init__(self, session: Session, options: Options) -> None:
        _check_options(options)
        if sys.platform != "linux":
            raise PlatformError(
                "--sandbox is only available on Linux, so the command was not run",
                hint=f"run it in {'WSL 2' if sys.platform == 'win32' else 'a Linux virtual machine'}",
            )
        if PathFinder.find_spec("h11") is None:
            raise PlatformError("--sandbox requires the `broker` extra", hint=format_extra_hint("broker"))
        self._session, self._options = session, options
        sender, receiver = socket.socketpair()  # the broker loads its modules now, and gets the network's sockets later
        with sender, receiver:
            self._broker = BrokerProcess(os.environ, debug=session.settings.debug, listener=receiver)
            try:
                self._sandbox = Sandbox.start()
            except PlatformError:
                self._broker.close()
                raise
            message, descriptors, _, _ = socket.recv_fds(self._sandbox.network.link, 1, MAX_DESCRIPTORS)
            socket.send_fds(sender, [message], descriptors)
            for descriptor in descriptors:
                os.close(descriptor)

    def build_plan(self, resources: RunResources) -> RunPlan:
        """Prepare the sandbox and the broker."""
        from .installs.sandbox import InstallSandbox  # noqa: PLC0415 - Linux only

        options, home = self._options, os.path.normpath(user_home() or "/")
        installation = find_install_target(
            options.command, os.environ, resolve_start_directory(None), os.path.realpath(home)
        )
        store = _RegistryCredentials(self._session)
        registries = Registries(
            os.environ, home, StoredLogins(store.read_reference, store.read_login, store.read_password)
        )
        assert self._sandbox is not None
        sandbox = self._sandbox = InstallSandbox(self._sandbox.bubblewrap, self._sandbox.network)
        variables = sandbox.prepare(installation, registries, self._list_hosts())
        variables |= {name: os.environ[name] for name in options.give}
        argv = [options.command[0], *map(registries.conceal_urls, options.command[1:])]
        downloads = sandbox.describe()
        sandbox.network.wait_for_trial()
        answer = self._broker.hand_over({"downloads": downloads})
        self._broker.detach()
        self._ca_file = sandbox.write_ca_bundle(answer.file)
        encoded = {os.fsencode(name): os.fsencode(value) for name, value in variables.items()}
        environment = build_proxy_environment(encoded, answer.proxy, self._ca_file, answer.replaced)
        for text in dict.fromkeys([*answer.warnings, *registries.warnings]):
            self._session.output.warning(text)
        if is_started_at_terminal():
            seen = " and ".join([installation.root, *installation.environments]).replace(f"{home}/", "~/")
            gets = f"no secrets except {', '.join(options.give)}" if options.give else "no secrets"
            self._session.output.note(f"{os.path.basename(argv[0])} sees only {seen}, and gets {gets}")
        for text in sandbox.notes:
            self._session.output.note(text)
        return RunPlan(
            command_input=CommandInput(argv, ChildEnvironment(environment, {}, {}), ()),
            masks_output=False,
            project=None,
            is_empty=False,
            dotenv_overrides={},
            warnings=(),
            advice=(),
        )

    def finish(self, status: int = 0) -> None:
        super().finish(status)
        if (code := os.waitstatus_to_exitcode(status)) > 0 and code != _INTERRUPTED:
            self._session.output.note(f"The command failed in the sandbox; see {LIMITS_DOC}")

    def _list_hosts(self) -> Sequence[str]:
        """Return the manifest's `hosts`, if the user has allowed it.  Nothing else in it counts."""
        if not may_have_project(resolve_start_directory(None)):
            return ()

        try:
            project = load_project(self._session, self._session.settings.profiles)
        except FactoryWagerError:  # an install does not depend on it
            return ()
        if not (hosts := project.manifest.agents.get("hosts", ())):
            return ()
        return [*hosts] if Trust().is_allowed(project) else ()


def _check_options(options: Options) -> None:
    if any(name not in os.environ for name in options.give):
        raise ArgumentValueError(
            "with --sandbox, --give takes the name of a variable that is set in your shell",
            hint="for example: NAME=value fw run --sandbox --give NAME -- COMMAND",
        )
    if is_behind_broker():
        raise ArgumentValueError(
            "--sandbox cannot be used under `fw agent run` or in another sandbox", hint="run it in another terminal"
        )


class _RegistryCredentials:
    """Reads registry credentials.  The store is opened for the first of them, and an install goes on without it."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._has_failed = False

    def read_reference(self, text: str) -> str | None:
        name = b"a registry's credentials"
        values = self._read(
            lambda: resolve_references(
                self._session.operations, find_references({name: os.fsencode(text)}, "your configuration")
            )
        )
        return os.fsdecode(values[name]) if values else None

    def read_login(self, tool: str, places: tuple[str, ...]) -> tuple[str, str] | None:
        question = CredentialRequest(tool, "get", places, None if tool == "git" else "")
        login = self._read(lambda: look_up(self._session.operations, HELPERS_SERVICE, question))
        if login is None or login.value is None:
            return None
        with login.value.bytes as view:
            password = os.fsdecode(bytes(view).partition(b"\n")[0])  # git's attributes follow it
        login.value.wipe()
        return login.user, password

    def read_password(self, service: str, user: str) -> str | None:
        return self._read(lambda: Passwords(self._session.operations).get(service, user))

    def _read[T](self, begin: Callable[[], Flow[T]]) -> T | None:
        if self._has_failed:
            return None
        try:
            return self._session.run(begin())
        except CanceledError:
            raise
        except FactoryWagerError as error:
            self._has_failed = not (isinstance(error, NotFoundError) or error.is_protected)
            self._session.output.warning(f"continuing without registry credentials from the store: {error}")
            return None
