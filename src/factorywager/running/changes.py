"""`fw run --changes`: tell a start hook what `fw run` would change in its program's environment.

The answer is a list of entries, each ended by a NUL. ``NAME=VALUE`` sets a variable, and ``NAME`` removes one. The last
one sets `MARK`. If the status is not 0, there is no answer, and the hook loads nothing.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from ..cli.output import STDOUT, describe_error
from ..cli.project import current
from ..errors import AccessDeniedError, ArgumentValueError, FactoryWagerError
from ..model.home import start_hooks_directory
from ..model.settings import BROKER, BROKER_ENV, PREFIX, is_behind_broker
from ..project.delivery_record import KIND_SETTING, describe_choice, encode_delivery_record
from ..project.start_hooks.checkouts import is_own_project
from ..project.start_hooks.sealing import compute_tag, load_sealing_key, unseal_variables
from ..project.start_hooks.switches import MARK, OFF
from ..system.proc_stat import read_proc_stat
from .environment import encode_name, read_own_environment
from .plan import build_plan

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from ..cli.session import Session
    from .plan import RunPlan
    from .resources import RunResources

EXIT_NOT_LOADED: Final = 1

_MAX_PROBLEMS: Final = 3  # lines of an error, which every linter and git hook shows too
_OFF_ENTRIES: Final = (f"\0{MARK}={OFF}\0".encode(), f"\0{BROKER}=".encode(), f"\0{BROKER_ENV}=".encode())


def print_changes(resources: RunResources, report: Callable[[RunPlan], None]) -> int:
    """Print the answer for the command of ``resources``, and return the exit status. It never prompts.

    Args:
        report: shows the plan's warnings.
    """
    session = resources.session
    if os.isatty(STDOUT):
        raise ArgumentValueError("--changes is for the start hooks, and prints secrets", hint="remove --changes")
    if is_behind_broker() or not os.path.isdir(start_hooks_directory()) or _is_below_run(session.parent_pid):
        return EXIT_NOT_LOADED
    session.settings = session.settings.under(interactive="0")
    session.interactive = False
    parent = dict(read_own_environment())
    try:
        manifest = current.manifest(session)
        if manifest is None:
            return EXIT_NOT_LOADED
        if not is_own_project(current.project(session)):
            raise AccessDeniedError(
                "you have not imported or set up this checkout", hint="review it, then run `fw setup`"
            )
        unsealed = unseal_variables(os.environ)
        os.environ.update(unsealed)
        plan = build_plan(resources)
        mark = _format_mark(plan, unsealed, describe_choice(manifest, session.settings))
    except FactoryWagerError as error:
        _print_error(session, error)
        return EXIT_NOT_LOADED
    report(plan._replace(is_empty=False, advice=(), one_time_notices=[*plan.one_time_notices, *plan.advice]))
    session.output.write(b"".join(entry + b"\0" for entry in _list_changes(plan, parent, mark)))
    return 0


def _is_below_run(pid: int) -> bool:
    """Whether a process or an ancestor was started with the hooks off. An agent may hide that from its children."""
    while pid > 0:
        try:
            with open(f"/proc/{pid}/environ", "rb") as file:
                variables = b"\0" + file.read()
        except OSError:  # it is private, as that of sudo
            variables = b""
        if any(entry in variables for entry in _OFF_ENTRIES):
            return True
        try:
            pid = read_proc_stat(pid).parent
        except OSError:  # not Linux, or it has ended
            break
    return False


def _print_error(session: Session, error: FactoryWagerError) -> None:
    summary, *problems = describe_error(error).split("\n  ")
    if len(problems) > _MAX_PROBLEMS:
        problems[_MAX_PROBLEMS - 1 :] = [f"and {len(problems) - _MAX_PROBLEMS + 1} more"]
    hint = "start the program with `fw run`, which can unlock it" if error.is_protected else error.hint
    session.output.write_error_text("\n  ".join([summary, *problems]), hint)
    session.output.warning("the program starts without this project's secrets")


def _format_mark(plan: RunPlan, unsealed: Collection[str], usual_choice: str) -> bytes:
    """List the variables that may hold a secret, with a tag where a program below a launcher would get the same value.

    Args:
        usual_choice: see `describe_choice`. Another one, such as the mode of `pytest`, depends on the command.
    """
    origins = plan.command_input.origins
    child = plan.command_input.child_env.environment
    changed = {*map(encode_name, unsealed)}
    secrets = {name for name, (kind, *_) in origins.items() if kind != KIND_SETTING} | {*plan.loader_secrets} | changed
    of_mode = {name for name, (_, _, choice, _) in origins.items() if choice != usual_choice} & {*plan.loader_secrets}
    key = load_sealing_key()
    tags = {name: compute_tag(key, child[name]).hex().encode() for name in (secrets & {*origins}) - changed - of_mode}
    entries = [b"%b:%b" % (name, tags[name]) if name in tags else name for name in sorted(secrets)]
    return b",".join([*entries, MARK.encode()])


def _list_changes(plan: RunPlan, parent: Mapping[bytes, bytes], mark: bytes) -> list[bytes]:
    child = dict(plan.command_input.child_env.environment)
    child |= encode_delivery_record(child, plan.command_input.origins)
    changed = {name: value for name, value in child.items() if parent.get(name) != value}
    # The program may use the library, which needs the caller's own settings.
    removed = [name for name in parent if name not in child and not name.startswith(PREFIX.encode())]
    changed[MARK.encode()] = mark
    return [*removed, *(b"%b=%b" % entry for entry in changed.items())]
