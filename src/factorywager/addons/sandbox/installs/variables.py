"""The variables that an install inherits.  Everything that is not listed here stays outside."""

import re
from collections.abc import Mapping
from typing import Final

from .registries import Registries, has_secret_name, remove_logins

_NAMES: Final = (  # noqa: SIM905 - a list would take a line for each
    # the session
    "CI CLICOLOR CLICOLOR_FORCE COLORTERM COLUMNS FORCE_COLOR HOME LANG LANGUAGE LINES LOGNAME NO_COLOR PATH SHELL "
    "SOURCE_DATE_EPOCH TERM TZ USER XDG_DATA_HOME DO_NOT_TRACK "
    # compilers
    "AR CC CFLAGS CMAKE_ARGS CMAKE_BUILD_PARALLEL_LEVEL CMAKE_PREFIX_PATH CPATH CPPFLAGS CXX CXXFLAGS JOBS LD LDFLAGS "
    "LD_LIBRARY_PATH LIBRARY_PATH MAKEFLAGS PKG_CONFIG_PATH RUSTDOCFLAGS RUSTFLAGS RUST_BACKTRACE "
    # runtimes and their version managers
    "ASDF_DATA_DIR ASDF_DIR CONDA_PREFIX COREPACK_HOME GOROOT JAVA_HOME MISE_DATA_DIR NODE_ENV NVM_BIN NVM_DIR NVM_INC "
    "PYENV_ROOT PYTHON PYTHONUNBUFFERED RUSTUP_HOME RUSTUP_TOOLCHAIN VIRTUAL_ENV VOLTA_HOME "
    "COREPACK_DEFAULT_TO_LATEST COREPACK_INTEGRITY_KEYS"
).split()
_PATTERN: Final = re.compile(
    r"LC_\w+|(?:ASDF|MISE)_\w+_VERSION|(?:PY|NOD)ENV_VERSION|COREPACK_ENABLE_\w+|\w+_SKIP_\w*(?:DOWNLOAD|INSTALL)"
    r"|POETRY_(?:INSTALLER|SOLVER|VIRTUALENVS_OPTIONS)_\w+"
)
# Of NODE_OPTIONS: others load files from outside.
_MEMORY_OPTION: Final = re.compile(r"--max[-_](?:old|semi)[-_]space[-_]size=\d+")
# No directory can be created below this one.
NOWHERE: Final = "/proc/not-available-with-fw-sandbox"
_FIXED: Final = {
    # .git is read-only, so tools that install git hooks must not try.
    "HUSKY": "0",
    "LEFTHOOK": "0",
    "SKIP_INSTALL_SIMPLE_GIT_HOOKS": "1",
    # Whatever goes to the sandbox's home directory is missing outside, so a global installation must fail.
    "CARGO_INSTALL_ROOT": NOWHERE,
    "PIPX_BIN_DIR": NOWHERE,
    "PIP_USER": "0",
    "UV_PYTHON_DOWNLOADS": "never",
    "UV_TOOL_BIN_DIR": NOWHERE,
    "pnpm_config_global_dir": NOWHERE,
    "PIPENV_VENV_IN_PROJECT": "1",
    "POETRY_VIRTUALENVS_IN_PROJECT": "true",
    "UV_LINK_MODE": "copy",  # the cache is on another mount
}


def select_variables(environment: Mapping[str, str], registries: Registries) -> dict[str, str]:
    """Return the command's variables, except for those that lead it to the broker."""
    selected = {
        name: remove_logins(value)
        for name, value in environment.items()
        if name in _NAMES or (_PATTERN.fullmatch(name) and not has_secret_name(name))
    }
    if options := _MEMORY_OPTION.findall(environment.get("NODE_OPTIONS", "")):
        selected["NODE_OPTIONS"] = " ".join(options)
    return selected | registries.variables | _FIXED
