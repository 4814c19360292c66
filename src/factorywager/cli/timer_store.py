"""Make a timer read the store that this shell reads. A scheduler has neither the shell's variables nor its folder."""

import os
import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple
lazy import configparser

from factorywager.errors import DeadlineError, UnavailableError
from factorywager.flow import Deadline, Flow
from factorywager.model.ref import describe_store
from factorywager.model.settings import (
    FORWARDED_STORE,
    HOME,
    TEAM_IDENTITY_FILE,
    VAULT_KEY_FILE,
    VAULT_PASSPHRASE_FILE,
)
from factorywager.stores.programs import resolve_path_variable
from factorywager.stores.provider import find_store_address, is_user_store
from factorywager.stores.variables import has_known_variables, is_network_variable, list_variables
from factorywager.system.processes import Command, RunProcess
from factorywager.system.scheduler_environment import read_scheduler_environment
from factorywager.system.timers import build_command
lazy from factorywager.stores.kubernetes.cluster import Kubectl
lazy from factorywager.stores.store import Terms
lazy from factorywager.stores.team import storage

if TYPE_CHECKING:
    from .session import Session

_PATH_SETTINGS: Final = (HOME, VAULT_KEY_FILE, VAULT_PASSPHRASE_FILE, TEAM_IDENTITY_FILE)
_URL_WITH_LOGIN: Final = re.compile(r"(?:\w+://)?[^/\s]*@")
_MAX_CRON_PATH: Final = 300  # characters; Debian's cron rejects a command of 1,000
_LIST_TIMEOUT: Final = 60.0  # seconds
_MAX_LIST_SIZE: Final = 64 << 20  # bytes


class TimerStore(NamedTuple):
    """What a timer's command needs to read the store.

    Attributes:
        name: its ``--store``.
        environment: its variables, none of which holds a credential.
    """

    name: str
    environment: Mapping[str, str]


def plan_timer_store(session: Session, kind: str, directory: str) -> TimerStore:
    """Return the store's name and variables for a timer of this scheduler, which runs in ``directory``.

    Raises:
        UnavailableError: the timer would read another store or account, or none.
    """
    environment = session.settings.given()
    for setting in _PATH_SETTINGS:
        if path := resolve_path_variable(setting.variable):
            environment[setting.variable] = path
    # Its own name, because a scheduler may not reach the keyring, and `auto` would mean the vault there.
    if session.settings.named_store is None or is_user_store(session.store):
        return TimerStore(session.store, environment)
    if session.store == FORWARDED_STORE:
        raise UnavailableError(
            "cannot install a timer: forwarded secrets are available only during this session",
            hint="install the timer on the machine that has the secrets",
        )

    scheduler = session.run(read_scheduler_environment(kind))
    # It finds the programs that log in, and age's plugins. A task gets the PATH that Windows has saved.
    if kind != "task-scheduler":
        environment["PATH"] = _list_program_folders(kind)
    if session.store == "team":
        return TimerStore(_name_team_file(session, directory), environment)

    settings, credentials = _read_store_variables(session.store)
    timer_store = TimerStore(_name_store(session), environment | settings)
    missing = [name for name in credentials if scheduler.get(name) != os.environ[name]]
    _reject_scheduler_settings(session.store, scheduler)
    _reject_other_login(session, timer_store, scheduler, missing, directory)
    return timer_store


def _list_program_folders(kind: str) -> str:
    listed = dict.fromkeys(os.environ.get("PATH", os.defpath).split(os.pathsep))
    folders = [folder for folder in listed if os.path.isabs(folder) and os.path.isdir(folder)]
    # The longest are the least likely to be needed, such as those of Windows under WSL.
    while kind == "cron" and len(os.pathsep.join(folders)) > _MAX_CRON_PATH:
        folders.remove(max(folders, key=len))
    return os.pathsep.join(folders)


def _read_store_variables(store: str) -> tuple[dict[str, str], list[str]]:
    """Return this shell's settings for a store, and the names of its variables that hold a credential."""
    variables = list_variables(store)
    settings = {name: path for name in variables.paths if (path := resolve_path_variable(name))}
    credentials = [name for name in variables.credentials if os.environ.get(name)]
    for name in variables.settings:
        text = os.environ.get(name, "")
        if _URL_WITH_LOGIN.match(text) and name.upper().endswith(("_PROXY", "_ADDR", "_URL", "_HOST", "_DOMAIN")):
            credentials.append(name)
        elif text.isprintable() and text:
            settings[name] = text
        elif text:  # a certificate, whose lines no scheduler's file can hold
            credentials.append(name)
    return settings, credentials


def _name_team_file(session: Session, directory: str) -> str:
    address = find_store_address("team", session.settings)
    path = storage.find(address)
    return "team" if not address and path == storage.find_nearest(directory) else f"team://{path}"


def _name_store(session: Session) -> str:
    """The store's address. For Kubernetes it has the context, because people switch the current one all day."""
    if session.store != "k8s":
        return session.settings.store
    address = find_store_address("k8s", session.settings)
    context, _, namespace = address.rpartition("/") if "/" in address else (address, "", "")
    if context and namespace:
        return session.settings.store
    current = session.run(Kubectl(context).resolve_context(Terms(session.start_deadline(), interactive=False)))
    return f"k8s://{current.context}/{namespace or current.namespace}"


def _reject_scheduler_settings(store: str, scheduler: Mapping[str, str]) -> None:
    """Raise if the scheduler adds a variable of the store that this shell lacks, such as another ``AWS_PROFILE``."""
    if not has_known_variables(store):  # `_reject_other_login` compares what such a store lists
        return
    variables = list_variables(store)
    for name in (*variables.settings, *variables.paths):
        if scheduler.get(name) and not os.environ.get(name) and not is_network_variable(name):
            raise UnavailableError(
                f"cannot install a timer: the scheduler sets {name}, and this shell does not",
                hint=f"set {name} to the value that the timer should use, then try again",
            )


def _reject_other_login(
    session: Session, timer_store: TimerStore, scheduler: Mapping[str, str], missing: Sequence[str], directory: str
) -> None:
    """Raise unless the timer gets the same secrets without the ``missing`` credentials, and any unknown variable."""
    store = session.store
    if has_known_variables(store) and not missing:
        return

    # A key selects the account, and two accounts may list the same names.
    if store in ("aws", "ssm") and any(name.startswith("AWS_") for name in missing):
        if not find_store_address(store, session.settings) and not _is_saved_aws_key():
            raise _make_shell_only_error(store, missing)
        missing = [name for name in missing if not name.startswith("AWS_")]
        if not missing:
            return

    in_shell = session.run(_list_secrets(session.settings.store, os.environ, None))
    # A store that cannot be listed now, as on a train, shows no difference.
    if in_shell is None:
        if missing and has_known_variables(store):
            raise _make_shell_only_error(store, missing)
        return
    folder = directory if os.path.isdir(directory) else os.path.dirname(directory)  # a dry run does not create it
    if session.run(_list_secrets(timer_store.name, {**scheduler, **timer_store.environment}, folder)) != in_shell:
        raise _make_shell_only_error(store, missing)


def _is_saved_aws_key() -> bool:
    """Whether the shell's key is also the one that the credentials file has for the selected profile."""
    profile = os.environ.get("AWS_PROFILE") or os.environ.get("AWS_DEFAULT_PROFILE") or "default"
    parser = configparser.RawConfigParser()
    try:
        parser.read(os.path.expanduser(os.environ.get("AWS_SHARED_CREDENTIALS_FILE") or "~/.aws/credentials"))
        return parser.get(profile, "aws_access_key_id") == os.environ.get("AWS_ACCESS_KEY_ID")
    except configparser.Error, UnicodeError:
        return False


def _list_secrets(store: str, environment: Mapping[str, str], directory: str | None) -> Flow[bytes | None]:
    """Return the names and dates that a new process lists, or ``None`` if it fails."""
    argv = build_command("factorywager", "list", "--all", "--json", "--no-input", f"--store={store}")
    try:
        done = yield RunProcess(
            Command(argv, environment, directory), Deadline(_LIST_TIMEOUT), max_output=_MAX_LIST_SIZE
        )
    except DeadlineError:
        return None
    return done.output if done.status == 0 else None


def _make_shell_only_error(store: str, names: Sequence[str]) -> UnavailableError:
    if not names:
        return UnavailableError(
            f"cannot install a timer: {describe_store(store)} fails or has other secrets outside this shell",
            hint="move the variables that it needs into its program's configuration, or into a script that starts the "
            "program, then try again",
        )
    listed = " ".join(names)
    return UnavailableError(
        f"cannot install a timer: {describe_store(store)} needs {', '.join(names)} from this shell, "
        "and a timer's file may not hold credentials",
        hint=f"unset {listed}, then try again. The timer then needs a login that is saved on this machine, "
        "or those variables from its scheduler",
    )
