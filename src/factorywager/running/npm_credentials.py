"""Give npm and pnpm the credentials that `fw integrate` has moved out of ``.npmrc``.

They are passed as variables such as ``npm_config_//HOST/:_authToken``. dash drops variables with such names, so an npm
started by a script would not get them. Where in-memory files are available, npm instead gets an in-memory copy of its
global configuration file, with the credentials added. pnpm 9 and 10 read that too, and writes still go to the user's
own file. pnpm 11.6 and later read the variables (its ``config/reader``), and no global file.
"""

import os
import re
import sys
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Final

from factorywager.errors import AccessDeniedError, BestPracticeWarning, DeadlineError, PlatformError, warn
from factorywager.flow import Deadline, Flow
from factorywager.model.home import user_home
from factorywager.model.paths import get_unresolved_directory
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.model.reference import parse
from factorywager.system.files.exchange import read_if_exists
from factorywager.system.files.reading import FileKind
from factorywager.system.processes import Command, RunProcess, find_program
lazy from factorywager.formats.tool_files.npmrc import quote_npmrc_value

from .child_environment import ChildEnvironment
from .npm_files import list_missing_variables, list_npm_files
lazy from .broker_client import request_placeholder

if TYPE_CHECKING:
    from factorywager.operations import Operations
    from factorywager.system.supervision.files import MemoryFiles

_NPMRC_FILE: Final = FileKind("an npm configuration file", 1 << 20)
_SETTING_PREFIX: Final = b"npm_config_"
_LOGIN_PREFIX: Final = b"npm_config_//"
_GLOBAL_CONFIG_VARIABLE: Final = b"npm_config_globalconfig"
_NPM_TIMEOUT: Final = 10.0  # seconds for npm to tell where a file is
_QUIET: Final = {"npm_config_update_notifier": "false", "npm_config_logs_max": "0"}

# The commands of npm 11 and pnpm 10 that send requests to a registry, with their aliases.
_REGISTRY_COMMANDS: Final = re.compile(
    r"access|add|add-?user|audit|author|bugs|cache|ci|cit|clean-install(-test)?|create|ddp|dedupe|deploy|diff|dist-tags?"
    r"|dlx|docs|doctor|env|fetch|find(-dupes)?|home|hook|ic?|import|info|inn?it|ins?|inst(al?)?|isnt(al*)?|it|link|ln"
    r"|(install|isntall)(-clean|-test|-ci-test)?|log(in|out)|org|outdated|owner|pack|patch(-commit|-remove)?|ping"
    r"|profile|prune|r|rm|remove|repo|s|se|search|self-update|show|sit|stage|(un)?(deprecate|pub(lish)?|star)|stars"
    r"|team|token|trust|un|uninstall|unlink|up|update|upgrade|v|view|whoami"
)
_SCRIPT_COMMANDS: Final = ("run", "run-script", "start", "stop", "restart", "test", "t", "exec", "x")


def list_npm_references(parent: Mapping[bytes, bytes]) -> dict[bytes, bytes]:
    """The variables that npm's environment needs, each with a reference."""
    environment = {os.fsdecode(name): os.fsdecode(value) for name, value in parent.items()}
    listed, text = map(_read_text, list_npm_files(environment, user_home() or os.devnull, os.path.lexists))
    return {name.encode(): reference.encode() for name, reference in list_missing_variables(listed, text).items()}


def find_unneeded_logins(
    operations: Operations, argv: Sequence[str], variables: Mapping[bytes, bytes]
) -> Flow[dict[str, str]]:
    """Return the protected entries of `list_npm_references`, by variable, if the command does not use a registry.

    Otherwise the user would learn to approve a prompt that gives a publishing token to every development server.
    """
    if not variables or _uses_registry(argv):
        return {}
    refs = {name.decode(): parse(reference.decode()).ref for name, reference in variables.items()}
    protected = yield from operations.find_protected(HELPERS_SERVICE, [ref.name for ref in refs.values()])
    return {name: ref.name for name, ref in refs.items() if ref.service == HELPERS_SERVICE and ref.name in protected}


def _uses_registry(argv: Sequence[str]) -> bool:
    """Go by the first known word: options can have values, and pnpm runs a script by its name alone."""
    words = [word for word in takewhile("--".__ne__, argv[1:]) if not word.startswith("-")]
    known = (word for word in words if word in _SCRIPT_COMMANDS or _REGISTRY_COMMANDS.fullmatch(word))
    command = "exec" if argv[0].endswith("px") else next(known, "run")
    if command not in ("exec", "x"):
        return command not in _SCRIPT_COMMANDS
    program = next((word for word in argv[1:] if not word.startswith("-") and word != command), "")
    current = Path(get_unresolved_directory())
    folders = (current, *current.parents)  # npm downloads a program that is in none of them
    return not any(os.path.exists(folder / "node_modules" / ".bin" / program) for folder in folders)


def _read_text(path: str) -> str:
    if not os.path.isfile(path):  # a pipe can be read only once, so it is left to npm
        return ""
    return (read_if_exists(path, _NPMRC_FILE) or b"").decode("utf-8", "replace")


def replace_with_placeholders(prepared: ChildEnvironment) -> Flow[ChildEnvironment]:
    """Return npm's environment behind the broker, with placeholders instead of its credentials."""
    environment = dict(prepared.environment)
    texts = {os.fsdecode(name): os.fsdecode(value) for name, value in environment.items()}
    for name in [variable for variable in prepared.secret_values if variable.startswith(_LOGIN_PREFIX)]:
        registry, _, key = name.removeprefix(_LOGIN_PREFIX).decode().rpartition(":")
        is_encoded = key != "_authToken"  # npm sends the others as Basic, and the broker replaces what is encoded there
        value = environment.pop(name)
        try:
            plain = b64decode(value) if is_encoded else value
            text = yield from request_placeholder(name.decode(), plain, registry, Deadline(_NPM_TIMEOUT), texts)
            placeholder = text.encode()
        except (AccessDeniedError, ValueError) as error:
            warn(f"cannot pass npm its credentials for {registry}: {error}", BestPracticeWarning)
        else:
            environment[name] = b64encode(placeholder) if is_encoded else placeholder
    secret = {name: value for name, value in prepared.secret_values.items() if not name.startswith(_LOGIN_PREFIX)}
    return prepared._replace(environment=environment, secret_values=secret)


def build_global_npmrc(program: str, prepared: ChildEnvironment) -> Flow[bytes | None]:
    """Return npm's global file with the credentials added.

    Returns ``None`` if there are no credentials, or if npm does not report the file's path.

    Args:
        program: npm, or what is installed beside it.
    """
    logins = {name: value for name, value in prepared.environment.items() if name.startswith(_LOGIN_PREFIX)}
    if not logins or sys.platform != "linux":
        return None
    path = yield from _find_global_path(program, prepared)
    if path is None:
        return None
    try:
        existing = _read_text(path)
    except AccessDeniedError:  # npm goes on without it, too
        existing = ""
    try:
        return f"{existing}\n{''.join(_format_lines(logins))}".encode()
    except ValueError:  # a value that no file of npm's can hold
        return None


def _find_global_path(program: str, prepared: ChildEnvironment) -> Flow[str | None]:
    """The path of npm's global file, which depends on its own settings, and on where Node is."""
    environment = {
        os.fsdecode(name): os.fsdecode(value)
        for name, value in prepared.environment.items()
        if name not in prepared.secret_values
    }
    program_directory = os.path.dirname(os.path.abspath(program)) if "/" in program else ""
    directories = filter(None, (program_directory, environment.get("PATH")))
    try:
        argv = [find_program("npm", {"PATH": os.pathsep.join(directories)}), "config", "get", "globalconfig"]
        result = yield RunProcess(Command(argv, {**environment, **_QUIET}), Deadline(_NPM_TIMEOUT))
    except PlatformError, DeadlineError:
        return None
    return os.fsdecode(result.output).strip() or None if result.status == 0 else None


def _format_lines(logins: Mapping[bytes, bytes]) -> Iterable[str]:
    for name, value in logins.items():
        yield f"{name.removeprefix(_SETTING_PREFIX).decode()}={quote_npmrc_value(value.decode())}\n"


def serve_global_npmrc(
    program: str, environment: dict[bytes, bytes], text: bytes, files: MemoryFiles | None, *, inherited: bool
) -> MemoryFiles | None:
    """Give npm the global file instead of the variables. pnpm gets both.

    Args:
        files: the in-memory files of a previous call, in which the file is replaced.
        inherited: whether this process becomes npm.
    """
    from factorywager.system.supervision.files import MemoryFiles  # noqa: PLC0415 - not on Windows

    with suppress(PlatformError):  # else it keeps the variables
        files = files or MemoryFiles(inherited=inherited)
        path = files.put("npmrc", text, 0o600)
        is_pnpm = os.path.basename(program).startswith("pnp")
        for name in [*environment]:
            if name.lower() == _GLOBAL_CONFIG_VARIABLE or (name.startswith(_LOGIN_PREFIX) and not is_pnpm):
                del environment[name]
        environment[_GLOBAL_CONFIG_VARIABLE] = os.fsencode(path)
    return files
