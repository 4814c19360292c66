"""Prepares an install's sandbox with made-up stored logins."""

from pathlib import Path

from factorywager.addons.sandbox.installs.installation import find_install_target
from factorywager.addons.sandbox.installs.registries import Registries, StoredLogins
from factorywager.addons.sandbox.installs.sandbox import InstallSandbox

from .projects import write_files

STORE = StoredLogins(lambda _: "madeUpStored", lambda *_: ("ada", "madeUpStored"), lambda *_: "madeUpStored")


def prepare(home: Path, settings: dict[str, str]) -> tuple[InstallSandbox, str]:
    """Return the sandbox, and the text of its variables and replaced files."""
    environment = {name[1:]: text for name, text in settings.items() if name[0] == "$"}
    write_files(home, {name: text for name, text in settings.items() if name[0] != "$"})
    target = find_install_target(["true"], environment, f"{home}/shop", str(home))
    sandbox = InstallSandbox("bwrap", None)
    variables = sandbox.prepare(target, Registries(environment, str(home), STORE), ())
    return sandbox, str([variables, sandbox._tools.texts])
