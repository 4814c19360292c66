"""`fw run --changes`: tell a start hook what `fw run` would change in its program's environment.

The answer is a list of entries, each ended by a NUL. ``NAME=VALUE`` sets a variable, and ``NAME`` removes one. The last
one sets `MARK`. If the status is not 0, there is no answer, and the hook loads nothing.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from ..cli.output import STDOUT
from ..cli.project import current
from ..errors import AccessDeniedError, ArgumentValueError, FactoryWagerError
from ..model.home import start_hooks_directory
from ..model.settings import PREFIX, is_behind_broker
from ..project.delivery_record import EXTENDED_VARIABLES, encode_delivery_record
from ..project.start_hooks.checkouts import is_own_project
from ..project.start_hooks.switches import MARK
from .environment import read_own_environment
from .plan import build_plan

if TYPE_CHECKING:
    from collections.abc import Callable

    from .plan import RunPlan
    from .resources import RunResources

EXIT_NOT_LOADED: Final = 1


def print_changes(resources: RunResources, report: Callable[[RunPlan], None]) -> int:
    """Print the answer for the command of ``resources``, and return the exit status. It never prompts.

    Args:
        report: shows the plan's warnings.
    """
    session = resources.session
    if os.isatty(STDOUT):
        raise ArgumentValueError("--changes is for the start hooks, and prints secrets", hint="remove --changes")
    if is_behind_broker() or not os.path.isdir(start_hooks_directory()):
        return EXIT_NOT_LOADED
    session.disable_prompts()
    try:
        plan = _plan_hooked_start(resources)
    except FactoryWagerError as error:
        session.output.error(error)
        session.output.warning("the program starts without this project's secrets; start it with `fw run`")
        return EXIT_NOT_LOADED
    report(plan)
    session.output.write(b"".join(entry + b"\0" for entry in _list_changes(plan)))
    return 0


def _plan_hooked_start(resources: RunResources) -> RunPlan:
    project = current.project(resources.session)
    if not is_own_project(project):
        raise AccessDeniedError("you have not imported or set up this checkout", hint="review it, then run `fw setup`")
    plan = build_plan(resources)
    if plan.command_input.files:
        names = ", ".join(file.variable for file, _ in plan.command_input.files)
        raise ArgumentValueError(f"{names} must be passed as a file")
    return plan


def _list_changes(plan: RunPlan) -> list[bytes]:
    parent = read_own_environment()
    child = dict(plan.command_input.child_env.environment)
    child |= encode_delivery_record(child, plan.command_input.origins)
    changed = {name: value for name, value in child.items() if parent.get(name) != value}
    # The program may use the library, which needs the caller's own settings.
    removed = [name for name in parent if name not in child and not name.startswith(PREFIX.encode())]
    loaded = [name for name in changed if os.fsdecode(name) not in EXTENDED_VARIABLES]
    changed[MARK.encode()] = b",".join([*loaded, MARK.encode()])
    return [*removed, *(b"%b=%b" % entry for entry in changed.items())]
