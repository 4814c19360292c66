"""`find_saved_token`: the token that ``vault login`` or ``bao login`` has saved, in a token helper or in a file."""

import json
import os
import re
from collections.abc import Mapping
from typing import Final

from factorywager.errors import ArgumentValueError, AuthenticationError, DeadlineError
from factorywager.flow import Deadline, Flow
from factorywager.model.home import user_home
from factorywager.model.paths import identify_path
from factorywager.model.settings import PREFIX
from factorywager.system.files.private import read_private
lazy from factorywager.system.files.reading import FileKind, read_user_file
lazy from factorywager.system.processes import Command, ProcessResult, RunProcess

from .access import MAX_TOKEN_SIZE, read_bao_variable
from .translate import STORE

_MAX_FILE_SIZE: Final = 1 << 20  # bytes
# The CLIs' configuration is HCL or JSON.  Its only valid key is token_helper, so this is all of HCL that it can hold.
_STRING: Final = r'"(?:[^"\\\n]|\\.)*"'
_STRING_OR_COMMENT: Final = rf"({_STRING})|(?:#|//).*|(?s:/\*.*?\*/)"
_SETTING: Final = rf'\s*(?:(?:token_helper|"token_helper")\s*=\s*({_STRING})\s*(?:,\s*)?)?'


def find_saved_token(address: str, environment: Mapping[str, str], deadline: Deadline) -> Flow[str]:
    """The saved token; empty if there is none.

    Args:
        address: the server that it is for.  Helpers keep a token for each address.

    Raises:
        ArgumentValueError: the CLI's configuration is invalid.
        AuthenticationError: the token helper failed.
        AccessDeniedError: other users can read ``~/.vault-token``.
    """
    for path in _list_config_files(environment):
        if helper := _read_helper_setting(path, deadline):
            if address == read_bao_variable("AGENT_ADDR", environment) and not path.endswith(".bao"):
                # Only `bao` gives its helper the agent's address.
                address = read_bao_variable("ADDR", environment) or address
            return (yield from _run_helper(helper, address, deadline))
    # Only `bao` reads a token path, so `vault`'s file comes before VAULT_TOKEN_PATH, a name that scripts use too.
    if not environment.get("BAO_TOKEN_PATH") and (home := user_home()):
        text = bytearray(MAX_TOKEN_SIZE)
        if file_stat := read_private(identify_path(f"{home}{os.sep}.vault-token"), memoryview(text)):
            return text[: file_stat.st_size].decode(errors="replace").strip()
    configured = read_bao_variable("TOKEN_PATH", environment)  # often an agent's sink, which a group may read
    return _read_file(configured, deadline).strip() if configured else ""


def _list_config_files(environment: Mapping[str, str]) -> list[str]:
    home = user_home()
    if configured := read_bao_variable("CONFIG_PATH", environment):
        return [home + configured[1:] if home and configured.startswith(("~/", f"~{os.sep}")) else configured]
    # `vault` does not read BAO_ADDR, so its helper's token is not meant for a server that only that variable names.
    only_bao = read_bao_variable("ADDR", os.environ) != (os.environ.get("VAULT_ADDR") or None)
    names = (".bao",) if only_bao else (".vault", ".bao")
    paths = [f"{home}{os.sep}{name}" for name in names]
    return [path for path in paths if home and not os.path.isdir(path)]


def _read_helper_setting(path: str, deadline: Deadline) -> str:
    """The token helper that a configuration file names; empty if there is none.  The file may hold a password."""
    text = _read_file(path, deadline)
    try:
        if text.lstrip().startswith("{"):
            settings = json.loads(text)
        elif setting := re.fullmatch(_SETTING, re.sub(_STRING_OR_COMMENT, lambda match: match[1] or " ", text)):
            settings = {"token_helper": json.loads(setting[1] or '""', strict=False)}
        else:
            settings = None
    except ValueError, RecursionError:
        settings = None

    helper = settings.pop("token_helper", "") if settings is not None else None
    if settings or not isinstance(helper, str):
        raise ArgumentValueError(
            f"invalid CLI configuration in {path}",
            hint='expected only token_helper = "PATH"; if the file belongs to another program, such as Ansible, '
            "set VAULT_CONFIG_PATH to a different file",
        )

    if helper and not os.path.isabs(helper):  # the CLIs would run a program from the current directory
        raise ArgumentValueError(f"token_helper in {path} is not an absolute path", hint="write the full path")
    if helper and not os.path.isfile(helper):
        raise ArgumentValueError(f"the token helper in {path} was not found", hint="install it, or fix its path")
    return helper


def _run_helper(helper: str, address: str, deadline: Deadline) -> Flow[str]:
    environment = {name: text for name, text in os.environ.items() if not name.startswith(f"{PREFIX}VAULT_")}
    environment |= {"BAO_ADDR": address, "VAULT_ADDR": address}
    # Through the shell, as `bao` does, a script needs no #! line.
    argv = [helper, "get"] if os.name == "nt" else ["/bin/sh", "-c", 'exec "$0" get', helper]
    hint = f"run `{helper} get` to see why, or set VAULT_TOKEN"
    try:
        process: ProcessResult = yield RunProcess(Command(argv, environment), deadline, max_output=MAX_TOKEN_SIZE)
    except DeadlineError:
        raise deadline.error(f"the token helper {helper} did not finish", hint=hint) from None
    if process.status:  # its messages may quote the token
        raise AuthenticationError(
            f"the token helper {helper} exited with status {process.status}", hint=hint, store=STORE
        )
    return process.output.decode(errors="replace").strip()


def _read_file(path: str, deadline: Deadline) -> str:
    """A file's text; empty if there is no such file, as for the CLIs."""
    if path == os.devnull or not os.path.exists(path):
        return ""
    kind = FileKind("a token or a CLI configuration", _MAX_FILE_SIZE, hint="specify a file, or set VAULT_TOKEN")
    return read_user_file(os.path.join(os.curdir, path) if path == "-" else path, kind, deadline).raw.decode(
        errors="replace"
    )
