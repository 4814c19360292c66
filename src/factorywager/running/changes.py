"""`fw run --changes`: tell a start hook what `fw run` would change in its program's environment.

The answer is a list of entries, each ended by a NUL. ``NAME=VALUE`` sets a variable, and ``NAME`` removes one. The last
one sets `MARK`. If the status is not 0, there is no answer, and the hook loads nothing.
"""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING, Final

from ..cli.output import STDOUT, describe_error
from ..cli.project import current
from ..errors import AccessDeniedError, ArgumentValueError, FactoryWagerError, NotFoundError
from ..model.home import start_hooks_directory
from ..model.settings import BROKER, BROKER_ENV, PREFIX, is_behind_broker
from ..project.delivery_record import KIND_SETTING, describe_choice, encode_delivery_record
from ..project.dotenv.values import list_cleared
from ..project.start_hooks.checkouts import is_own_project
from ..project.start_hooks.sealing import compute_tag, load_sealing_key, unseal_variables
from ..project.start_hooks.switches import MARK, OFF
from ..system.proc_stat import read_proc_stat
from .empty_variables import describe_script_readers
from .environment import encode_name, read_own_environment
from .plan import build_plan

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ..cli.session import Session
    from .plan import RunPlan
    from .resources import RunResources

EXIT_NOT_LOADED: Final = 1

_MAX_PROBLEMS: Final = 3  # lines of an error, which every linter and git hook shows too
_REFERENCE: Final = rb"\$\{((?:TURBO_)?FW_\w+_[0-9A-F]{8})\}"
_OFF_ENTRIES: Final = (f"\0{MARK}={OFF}\0".encode(), f"\0{BROKER}=".encode(), f"\0{BROKER_ENV}=".encode())


def print_changes(resources: RunResources, report: Callable[[RunPlan], None]) -> int:
    """Print the answer for the command of ``resources``, and return the exit status. It never prompts.

    Args:
        report: shows the plan's warnings.
    """
    session = resources.session
    if os.isatty(STDOUT):
        raise ArgumentValueError("--changes is for the start hooks, and prints secrets", hint="remove --changes")
    if is_behind_broker() or _is_below_run(session.parent_pid):
        return EXIT_NOT_LOADED
    session.settings = session.settings.under(interactive="0")
    session.interactive = False
    parent = dict(read_own_environment())
    try:
        if not os.path.isdir(start_hooks_directory()):
            raise NotFoundError(
                "no start hook is set up in this home directory",
                hint="keep HOME and XDG_DATA_HOME as they are, or put `fw run --` before the outermost command",
            )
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
        completed = _complete_references(session, plan.command_input.child_env.environment)
        mark = _format_mark(
            plan, {*map(encode_name, unsealed), *completed}, describe_choice(manifest, session.settings)
        )
    except FactoryWagerError as error:
        _print_error(session, error)
        return EXIT_NOT_LOADED
    report(plan._replace(is_empty=False, advice=(), one_time_notices=[*plan.one_time_notices, *plan.advice]))
    outer_commands = list(_read_ancestors(session.parent_pid, "cmdline"))
    for warning in describe_script_readers(current.resolver(session), outer_commands):
        session.output.warning(warning)
    changes = _compute_changes(plan, parent) | completed
    _keep_removed(session, changes, parent)
    changes[MARK.encode()] = mark
    entries = [name if value is None else b"%b=%b" % (name, value) for name, value in changes.items()]
    session.output.write(b"".join(entry + b"\0" for entry in entries))
    return 0


def _is_below_run(pid: int) -> bool:
    """Whether a process or an ancestor was started with the hooks off. An agent may hide that from its children."""
    return any(entry in variables for variables in _read_ancestors(pid, "environ") for entry in _OFF_ENTRIES)


def _read_ancestors(pid: int, name: str) -> Iterator[bytes]:
    """Yield a file in /proc for a process and each of its ancestors, with a NUL before the first entry too."""
    while pid > 0:
        try:
            with open(f"/proc/{pid}/{name}", "rb") as file:
                entries = b"\0" + file.read()
        except OSError:  # it is private, as that of sudo
            entries = b""
        yield entries
        try:
            pid = read_proc_stat(pid).parent
        except OSError:  # not Linux, or it has ended
            break


def _print_error(session: Session, error: FactoryWagerError) -> None:
    summary, *problems = describe_error(error).split("\n  ")
    if len(problems) > _MAX_PROBLEMS:
        problems[_MAX_PROBLEMS - 1 :] = [f"and {len(problems) - _MAX_PROBLEMS + 1} more"]
    hint = "start the program with `fw run`, which can unlock it" if error.is_protected else error.hint
    session.output.write_error_text("\n  ".join([summary, *problems]), hint)
    session.output.warning("the program starts without this project's secrets")


def _format_mark(plan: RunPlan, changed: set[bytes], usual_choice: str) -> bytes:
    """List the variables that may hold a secret, with a tag where a program below a launcher would get the same value.

    Args:
        changed: the variables that were changed above a launcher.
        usual_choice: see `describe_choice`. Another one, such as the mode of `pytest`, depends on the command.
    """
    origins = plan.command_input.origins
    child = plan.command_input.child_env.environment
    secrets = {name for name, (kind, *_) in origins.items() if kind != KIND_SETTING} | {*plan.loader_secrets} | changed
    of_mode = {name for name, (_, _, choice, _) in origins.items() if choice != usual_choice} & {*plan.loader_secrets}
    key = load_sealing_key()
    tags = {name: compute_tag(key, child[name]).hex().encode() for name in (secrets & {*origins}) - changed - of_mode}
    entries = [b"%b:%b" % (name, tags[name]) if name in tags else name for name in sorted(secrets)]
    return b",".join([*entries, MARK.encode()])


def _complete_references(session: Session, child: Mapping[bytes, bytes]) -> dict[bytes, bytes]:
    """Return the values that a script below a launcher has built from a reference, with the secret in its place."""
    completed = {}
    for name, text in child.items():
        references = [reference for reference in re.findall(_REFERENCE, text) if child.get(reference)]
        if any(b"\\" in child[reference] for reference in references):  # it may be escaped for a loader
            session.output.warning(
                f"{os.fsdecode(name)} has a reference instead of a secret; put `fw run --` before the outermost command"
            )
        elif references:
            completed[name] = re.sub(_REFERENCE, lambda match: child.get(match[1]) or match[0], text)
    return completed


def _keep_removed(session: Session, changes: dict[bytes, bytes | None], parent: Mapping[bytes, bytes]) -> None:
    """Take the secrets that an outer program has removed out of the changes. A loader might have set them again."""
    cleared = map(encode_name, list_cleared(os.environ))
    names = [name for name in cleared if name in changes and name not in parent]
    for name in names:
        del changes[name]
    if names:
        session.output.warning(f"not setting {os.fsdecode(b', '.join(names))}, which an outer program has removed")


def _compute_changes(plan: RunPlan, parent: Mapping[bytes, bytes]) -> dict[bytes, bytes | None]:
    """Return the variables to set, and ``None`` for those to remove."""
    child = dict(plan.command_input.child_env.environment)
    child |= encode_delivery_record(child, plan.command_input.origins)
    changed = {name: value for name, value in child.items() if parent.get(name) != value}
    # The program may use the library, which needs the caller's own settings.
    removed = [name for name in parent if name not in child and not name.startswith(PREFIX.encode())]
    return {**dict.fromkeys(removed), **changed}
