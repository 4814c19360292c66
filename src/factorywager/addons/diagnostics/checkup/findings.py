"""The results of a checkup: `Exposure`, its `ExposureFix`, and `CheckupGap`."""

from typing import Literal, NamedTuple

# In the order of the table.
ExposureKind = Literal["dotenv", "mcp", "login", "shell", "text", "ssh-key", "environment", "store"]


class Exposure(NamedTuple):
    """One row: readable credentials that have one fix.

    Attributes:
        kind: ``text`` is a secret in a comment or a command, or in a file that no known tool reads.
        what: a few words for the table.
        files: absolute paths; several for the dotenv files of one project, none for the environment and the store.
        names: of the variables, keys or entries (as ``fw://`` references); safe to print.  ``line 3`` if there is none.
        tool: whose login this is, or the shell whose profile it is; see `locations`.
        is_in_use: false for an old copy of a dotenv file, and for a tool's file that is not where the user's own
            settings are, such as a project's ``.npmrc``.
        project: the folder of the project that the dotenv files belong to.
        is_committed: whether the user's repository has one of the files, as it is now.
        obstacle: why `fw import` cannot move these MCP tokens, and what to do instead.
    """

    kind: ExposureKind
    what: str
    files: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    tool: str | None = None
    is_in_use: bool = True
    project: str | None = None
    is_committed: bool = False
    obstacle: str | None = None


class ExposureFix(NamedTuple):
    """What removes an exposure.

    Attributes:
        command: one line for the user's shell; ``None`` if no command does it.
        steps: what to do by hand, instead of the command or after it.
        variable: what NAME stands for in the steps, if the tool reads its secret from a known variable.
    """

    command: str | None
    steps: tuple[str, ...] = ()
    variable: str | None = None


class CheckupGap(NamedTuple):
    """A file, folder or store that could not be checked, and why."""

    where: str
    why: str
