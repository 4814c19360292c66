"""A mock of how Windows names variables. As a script, it runs `fw` with that mock."""

import os
import sys
from collections.abc import Callable
from importlib import import_module
from types import SimpleNamespace

_MODULES = (
    "model.msys",
    "project.dotenv.delivery.delivery",
    "project.dotenv.resolving",
    "project.nested_runs.inheritance",
    "project.process_environment",
    "running.child_environment",
    "running.commands.hook",
    "running.declared",
    "running.environment",
    "running.resources",
)


def mock_windows_variables(set_attribute: Callable[[object, str, object], None]) -> None:
    """Make `os.environ` store names in capitals and find them in any case, and tell the modules that deliver values."""
    for name in _MODULES:
        module = import_module(f"factorywager.{name}")
        if hasattr(module, "os"):
            set_attribute(module, "os", SimpleNamespace(**vars(os) | {"name": "nt"}))
        if hasattr(module, "sys"):
            set_attribute(module, "sys", SimpleNamespace(**vars(sys) | {"platform": "win32"}))

    names = list(os.environ)
    set_attribute(import_module("factorywager.system.windows_environment"), "_list_own_names", lambda: names)
    for name in names:
        os.environ[name.upper()] = os.environ.pop(name)
    set_attribute(os.environ, "encodekey", lambda name: os.fsencode(name.upper()))


if __name__ == "__main__":
    from factorywager.cli.main import main

    mock_windows_variables(setattr)
    sys.exit(main(sys.argv[1:]))
