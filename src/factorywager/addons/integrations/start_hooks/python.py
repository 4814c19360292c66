"""`fw integrate python`: copy `factorywager_start.py` into a virtual environment, and make Python run it."""

import json
import os
import re
import sys
from contextlib import suppress
from importlib.resources import files
from typing import TYPE_CHECKING, Final

from factorywager.addons.integrations.setup.states import IntegrationState
from factorywager.cli.program_path import locate_program
from factorywager.cli.project import current
from factorywager.errors import AccessDeniedError, ArgumentValueError, CorruptError, FactoryWagerError, PlatformError
from factorywager.flow.request import Deadline
from factorywager.model.home import start_hooks_directory
from factorywager.model.paths import format_path, get_current_directory, identify_path
from factorywager.model.settings import PROFILE, is_behind_broker
from factorywager.project.folder_services import find_folder_service
from factorywager.project.location import is_within
from factorywager.project.start_hooks.checkouts import advise_setup, is_own_project, plan_checkout_record
from factorywager.project.start_hooks.python_hooks import (
    MODULE,
    PythonHook,
    find_environment,
    is_environment,
    is_hidden,
    list_all_hooks,
    list_compiled_files,
    list_hook_files,
    list_python_hooks,
    locate_record,
    read_record,
    remove_python_hook,
    write_record,
)
from factorywager.system.files.private import remove
from factorywager.system.files.reading import read_regular_file
from factorywager.system.files.writing import check_can_write, write_atomically
from factorywager.system.processes import Command, RunProcess, find_program
from factorywager.system.repositories import list_search_path

from .hook import HookChange
from .programs import INSTALL_EVENTS, INSTALL_PATTERN, LAUNCHER_PATTERN, MANAGER_PATTERN, QUOTING_PATTERN, TEST_WORDS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.session import Session
    from factorywager.project.project import Project

_OLDEST: Final = [3, 10]  # has `sys.orig_argv`
# It ignores the .pth file's import (PEP 829). 3.15 reads .start files too, but one delays every start by 12 ms.
_START_FILES_SINCE: Final = [3, 18]
_TIMEOUT: Final = 30.0  # seconds for an interpreter to start
_INTERPRETERS: Final = ("Scripts\\python.exe", "python.exe") if os.name == "nt" else ("bin/python",)
_DESCRIBE: Final = "import sys, sysconfig; answer = [sys.version_info[:2], sysconfig.get_path('purelib')]"
_CHECK: Final = f"import sys; answer = getattr(sys.modules.get('{MODULE}'), 'has_started', False)"


def install_hook(session: Session, places: Sequence[str]) -> HookChange:
    project = current.project(session)
    environment = _choose_environment(project, places)
    if not start_hooks_directory():
        raise PlatformError("the hook needs a home directory", hint="set HOME")
    version, site_packages = _describe_environment(environment)
    if os.path.isdir(site_packages) and is_hidden(site_packages):
        raise PlatformError(
            f"the files in {format_path(environment)} are hidden, as iCloud does, so Python would ignore the hook",
            hint="name the environment `venv`, or move the project out of iCloud",
        )

    before = None
    with suppress(CorruptError):  # it is written again
        before = read_record(locate_record(environment))
    checkouts = dict.fromkeys([*(before.checkouts if before else ()), project.root])
    hook = PythonHook(environment, site_packages, program=_locate_fw(), checkouts=tuple(checkouts))
    contents = {path: raw for path, raw in _build_files(hook, version).items() if not _has_contents(path, raw)}
    for path in contents:
        check_can_write(path)

    is_recorded = _record_checkout(project, dry_run=session.dry_run)
    changed = [(path, "+ the start hook") for path in contents]
    if hook != before and not changed:
        changed = [(locate_record(environment), f"+ {project.root}")]
    shown = format_path(environment)
    if session.dry_run and (changed or is_recorded):
        return HookChange(changed, [f"Would give this project's secrets to the programs that {shown} runs in it."])
    if not session.dry_run:
        _write_hook(hook, contents, is_new=not (before and before.has_files))

    if not (changed or is_recorded):
        return HookChange([], [f"The hook is already set up in {shown}."])
    result = f"Programs that {shown} runs in this project now get its secrets."
    exceptions = "Installers, `python -c`, `python < FILE` and the interactive prompt do not."
    return HookChange(changed, [result, exceptions, f"If you create the environment again, {advise_setup(project)}."])


def update_hooks() -> None:
    for hook in list_all_hooks():
        if not hook.has_files:
            continue
        path = os.path.join(hook.site_packages, f"{MODULE}.py")
        contents = _build_files(hook, _OLDEST)[path]
        if not _has_contents(path, contents):
            _write_files(hook, {path: contents})


def remove_hook(session: Session, places: Sequence[str]) -> HookChange:
    verb = "Would turn" if session.dry_run else "Turned"
    changed = []
    notes = []
    for hook, root in _find_hooks_to_remove(session, places):
        # While another checkout uses the environment, the hook's files stay, and only its record changes.
        is_shared = len(hook.checkouts) > 1
        removed_paths = [] if is_shared else list_hook_files(hook.site_packages)
        if removed_paths:
            changed += [(path, "- the start hook") for path in removed_paths]
        else:
            changed.append((locate_record(hook.environment), f"- {root}"))

        notes.append(f"{verb} off the hook in {format_path(hook.environment)} for this project.")
        if not session.dry_run:
            remove_python_hook(hook, root)
    return HookChange(changed, notes or ["The Python hook is not set up for this project."])


def list_states(session: Session) -> list[IntegrationState]:
    states = [
        IntegrationState("python", hook.path, integrated=True, startable=hook.has_files and hook.has_program)
        for root in _list_roots(session)
        for hook in list_python_hooks(root)
    ]
    if not states and (environment := find_environment(get_current_directory())):
        return [IntegrationState("python", environment, integrated=False, startable=True)]
    return states


def check_hook(environment: str) -> str | None:
    """Start an environment's interpreter, and return why it did not run the hook; ``None`` if it did."""
    try:
        has_started = _ask_interpreter(environment, _CHECK)
    except FactoryWagerError as error:
        return error.message
    return None if has_started else f"the Python in {format_path(environment)} does not run {MODULE}.pth"


def _list_roots(session: Session) -> list[str]:
    """The hook outlasts a manifest that was deleted or is broken."""
    with suppress(FactoryWagerError):
        return [current.project(session).root]
    return list_search_path(get_current_directory())


def _find_hooks_to_remove(session: Session, places: Sequence[str]) -> list[tuple[PythonHook, str]]:
    """Return this project's hooks in the named environments, or in all, each with the root to turn it off for."""
    roots = _list_roots(session)
    named = [identify_path(place) for place in places]
    recorded = [(hook, root) for root in roots for hook in list_python_hooks(root)]
    if not named:
        if current_environment := find_environment(get_current_directory()):
            return recorded + _list_unrecorded_hooks(current_environment)
        return recorded

    hooks = [(hook, root) for hook, root in recorded if hook.environment in named]
    for environment in named:
        # A deleted `.venv` can still be named while it has a record.
        if not is_environment(environment) and all(hook.environment != environment for hook, _ in hooks):
            raise ArgumentValueError(f"{format_path(environment)} is not a virtual environment")
        hooks += _list_unrecorded_hooks(environment)
    return hooks


def _list_unrecorded_hooks(environment: str) -> list[tuple[PythonHook, str]]:
    """Return the hook, if any, of an environment that was moved or copied, or whose record was deleted."""
    if read_record(locate_record(environment)) is not None:
        return []
    with suppress(PlatformError):
        _, site_packages = _describe_environment(environment)
        if list_hook_files(site_packages):
            return [(PythonHook(environment, site_packages, program="", checkouts=()), environment)]
    return []


def _choose_environment(project: Project, places: Sequence[str]) -> str:
    if len(places) > 1:
        raise ArgumentValueError("specify only one virtual environment", hint="run the command once for each")

    environment = identify_path(places[0]) if places else find_environment(project.directory)
    if environment is None:
        raise ArgumentValueError(
            "this project has no virtual environment",
            hint="create or activate one, as `poetry run fw integrate python` does, or specify its directory",
        )
    if not is_environment(environment):
        raise ArgumentValueError(
            f"{format_path(environment)} is not a virtual environment",
            hint="specify the directory that has pyvenv.cfg, or a conda environment other than base",
        )
    if environment == identify_path(sys.prefix):
        raise ArgumentValueError(
            f"fw itself runs from {format_path(environment)}",
            hint="install fw outside the project's environment, for example with pipx, and use that one",
        )
    return environment


def _describe_environment(environment: str) -> tuple[list[int], str]:
    """Return its Python's version, and its site-packages."""
    answer = _ask_interpreter(environment, _DESCRIBE, "-B")
    assert isinstance(answer, list)
    version = answer[0]
    site_packages = identify_path(answer[1])

    if version < _OLDEST:
        raise PlatformError(
            f"the hook needs Python 3.10 or later, but {format_path(environment)} has {version[0]}.{version[1]}",
            hint="start your programs with `fw run`",
        )
    if not is_within(site_packages, environment):
        raise PlatformError(
            f"the Python in {format_path(environment)} keeps its packages elsewhere, in {site_packages}",
            hint="create the virtual environment again",
        )
    return version, site_packages


def _ask_interpreter(environment: str, code: str, *options: str) -> object:
    """Return the ``answer`` that some code computes in an environment's Python."""
    paths = [os.path.join(environment, name) for name in _INTERPRETERS]
    python = next(filter(os.path.isfile, paths), paths[0])
    argv = [python, "-E", *options, "-c", f"{code}; import json; print(''); print(json.dumps(answer))"]
    # The current directory is first in `sys.path`, and the project's may have a json.py.
    result = RunProcess(Command(argv, os.environ, environment), Deadline(_TIMEOUT)).perform()
    with suppress(ValueError, IndexError):
        return json.loads(result.output.splitlines()[-1])
    raise PlatformError(
        f"{format_path(python)} does not start: {result.error_line}", hint="create the virtual environment again"
    )


def _locate_fw() -> str:
    program = locate_program()
    return program if os.path.isabs(program) else find_program(program, os.environ)


def _record_checkout(project: Project, *, dry_run: bool) -> bool:
    """Record the checkout as set up, and return whether it was not yet."""
    if is_own_project(project):
        return False
    if is_behind_broker():
        raise AccessDeniedError(
            "this checkout is not set up", hint=f"ask the user to review it and {advise_setup(project)}"
        )

    if find_folder_service(project.directory, above=False, own=True) is None:
        # Only for the hooks: with an import's record, a server would count as a developer's checkout.
        change = plan_checkout_record(project.directory, project.manifest.service)
        if dry_run:
            return True
        if change is not None:
            change.write()
            if is_own_project(project):
                return True
            change.undo()
    raise AccessDeniedError(
        f"this checkout is not set up for the service in its manifest, {project.manifest.service}",
        hint=f"review it and {advise_setup(project)}, or restore the service if that has changed",
    )


def _build_files(hook: PythonHook, version: list[int]) -> dict[str, bytes]:
    """Return the contents of each file. The module is first, as the others need it."""
    # The letters with which each alternative starts.
    prefixes = re.findall(r"(?<=[(|])(?:\w(?![?*]))+", LAUNCHER_PATTERN)
    settings = {
        "RECORD": locate_record(hook.environment),
        "PROFILE": PROFILE.variable,
        "LAUNCHER_PATTERN": LAUNCHER_PATTERN,
        "LAUNCHER_PREFIXES": tuple(map(str.lower, prefixes) if os.name == "nt" else prefixes),
        "TEST_WORDS": TEST_WORDS,
        "INSTALL_EVENTS": INSTALL_EVENTS,
        "INSTALL_PATTERN": INSTALL_PATTERN,
        "MANAGER_PATTERN": MANAGER_PATTERN,
        "QUOTING_PATTERN": QUOTING_PATTERN,
    }

    template = files(__package__).joinpath(f"{MODULE}.py").read_text("utf-8")
    texts = {
        "py": re.sub(r"(?m)^([A-Z_]+): .*", lambda line: f"{line[1]} = {settings[line[1]]!a}", template),
        "pth": f"import {MODULE}; {MODULE}.start()\n",
    }
    if version >= _START_FILES_SINCE:
        texts["start"] = f"{MODULE}:start\n"
    return {os.path.join(hook.site_packages, f"{MODULE}.{kind}"): text.encode() for kind, text in texts.items()}


def _has_contents(path: str, contents: bytes) -> bool:
    try:
        return not is_hidden(path) and read_regular_file(path, len(contents) + 1) == contents
    except OSError:
        return False


def _write_files(hook: PythonHook, contents: dict[str, bytes]) -> None:
    for path, raw in contents.items():
        write_atomically(path, raw, 0o644)
    for path in list_compiled_files(hook.site_packages):  # Python compares only the size, and the time in seconds
        remove(path)


def _write_hook(hook: PythonHook, contents: dict[str, bytes], *, is_new: bool) -> None:
    """Write the files and the record, and check that Python runs the hook. A new one that fails is removed."""
    write_record(hook)
    _write_files(hook, contents)
    if (problem := check_hook(hook.environment)) is not None:
        if is_new:
            remove_python_hook(hook, hook.checkouts[-1])
        raise PlatformError(problem, hint="check whether a security tool blocks .pth files, or use `fw run`")
