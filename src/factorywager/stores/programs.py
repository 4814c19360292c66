"""`run_store_command`: run an external program for a store, and wait for it to exit."""

import os
from collections.abc import Sequence
from typing import Final

from factorywager.flow import Deadline, Flow
from factorywager.model.home import user_home
from factorywager.model.settings import PREFIX
from factorywager.system.processes import Command, ProcessResult, RunProcess, find_program

_MAX_OUTPUT_SIZE: Final = 16 << 20  # bytes that a program may print
_WITHHELD_ENV_PREFIXES: Final = (f"{PREFIX}VAULT_", "LANGUAGE")  # the keys of our own vault are not for other programs

# These select an account or a database.  A relative path in one of them refers to the caller's directory.
_PATH_VARIABLES: Final = (
    "AWS_CONFIG_FILE",
    "AWS_SHARED_CREDENTIALS_FILE",
    "AZURE_CONFIG_DIR",
    "BITWARDENCLI_APPDATA_DIR",
    "CLOUDSDK_CONFIG",
    "GNUPGHOME",
    "GOOGLE_APPLICATION_CREDENTIALS",
    "GOPASS_CONFIG",
    "GOPASS_HOMEDIR",
    "KUBECONFIG",
    "OP_CONFIG_DIR",
    "PASSAGE_DIR",
    "PASSAGE_IDENTITIES_FILE",
    "PASSWORD_STORE_DIR",
    "REQUESTS_CA_BUNDLE",
    "SOPS_AGE_KEY_FILE",
    "SOPS_CONFIG",
    "SSL_CERT_FILE",
)


def resolve_path_variable(name: str) -> str | None:
    """The value of an environment variable that holds a path, made absolute.  ``KUBECONFIG`` holds a list of them."""
    value = os.environ.get(name)
    if not value:
        return value
    paths = value.split(os.pathsep) if name == "KUBECONFIG" else [value]
    return os.pathsep.join(
        # some programs expand ~ themselves; abspath would resolve `link/..` differently from the kernel
        path if not path or path.startswith("~") or os.path.isabs(path) else os.path.join(os.getcwd(), path)  # noqa: TID251
        for path in paths
    )


def run_store_command(
    argv: Sequence[str],
    deadline: Deadline,
    stdin: bytes | None = None,
    *,
    in_cwd: bool = False,
    max_output: int = _MAX_OUTPUT_SIZE,
) -> Flow[ProcessResult]:
    """Run a command without a terminal, with its messages in English.

    Args:
        argv: the program's name, or its absolute path, and its arguments.
        in_cwd: run it in the current directory instead of the user's home directory.
        max_output: the most bytes that it may print.

    Raises:
        PlatformError: there is no such program.
        DeadlineError: it did not exit in time.
    """
    environment = {name: text for name, text in os.environ.items() if not name.startswith(_WITHHELD_ENV_PREFIXES)}
    environment |= {name: path for name in _PATH_VARIABLES if (path := resolve_path_variable(name))}
    environment["LC_ALL"] = "C.UTF-8"
    program = argv[0] if os.path.isabs(argv[0]) else find_program(argv[0], environment)
    command = Command([program, *argv[1:]], environment, None if in_cwd else user_home())
    done: ProcessResult = yield RunProcess(command, deadline, stdin_data=stdin, max_output=max_output)
    return done
