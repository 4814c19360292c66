"""Works out which directories a package manager's command installs into."""

import os
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from .installers import PYTHON, check_destination, identify_installer, list_ecosystems, list_inputs
from .workspace import find_environments, find_root


class InstallTarget(NamedTuple):
    """A package manager's command, and the directories that it reads and writes.

    Attributes:
        ecosystems: those whose settings and credentials it gets.
        root: the project or workspace.
        environments: virtual environments outside of that.
        inputs: the files and directories that the command line tells it to read.
    """

    command: Sequence[str]
    ecosystems: Sequence[str]
    root: str
    environments: Sequence[str]
    inputs: Sequence[str]

    @property
    def is_generic(self) -> bool:
        """Whether the command may run any package manager."""
        return len(self.ecosystems) > 1


def find_install_target(
    command: Sequence[str], environment: Mapping[str, str], directory: str, home: str
) -> InstallTarget:
    """Work out where a command that starts in a directory installs.

    Raises:
        ArgumentValueError: it would see too much, or install outside the sandbox.
    """
    ecosystems = list_ecosystems(identify_installer(command)[0])
    root = find_root(directory, home, ecosystems)
    environments = find_environments(command, environment, root, home) if PYTHON in ecosystems else []
    check_destination(command, environment, [root, *map(os.path.realpath, environments)])
    return InstallTarget(command, ecosystems, root, environments, list_inputs(command))
