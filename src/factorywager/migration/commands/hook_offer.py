"""Offer the start hooks after `import` and `setup`. Nothing here makes those commands fail."""

import os
import shutil
import sys
from contextlib import closing, contextmanager, suppress
from typing import TYPE_CHECKING, Any, Final

from factorywager.cli import registry
from factorywager.cli.command_session import CommandSession
from factorywager.cli.output import STDOUT
from factorywager.cli.project import current
from factorywager.cli.reader import parse_options
from factorywager.errors import FactoryWagerError, join_hint
from factorywager.migration.hook_fit import (
    describe_overwritten_options,
    find_unloadable,
    list_app_folders,
    map_runtimes,
)
from factorywager.migration.hook_problems import format_python_command
from factorywager.model.home import start_hooks_directory
from factorywager.model.paths import format_path, identify_path
from factorywager.model.ref import escape_text
from factorywager.model.settings import is_behind_broker
from factorywager.model.shell import chain_commands
from factorywager.project.dotenv.syntax.loaders import NODE, PYTHON
from factorywager.project.location import is_within
from factorywager.project.start_hooks.checkouts import is_own_project
from factorywager.project.start_hooks.node_hook import is_node_hook_broken
from factorywager.project.start_hooks.python_hooks import find_environment, is_environment, list_python_hooks
from factorywager.project.start_hooks.switches import TESTS_NOTICE, is_node_hook_on

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from factorywager.cli.session import Session
    from factorywager.project.project import Project

_INTEGRATE: Final = "integrate"


class HookOffer:
    """The hooks that fit the current directory's project. Until `examine_project` finds any, it offers nothing."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._project: Project | None = None
        self._fits_node = False
        self._environments: list[str] = []

    def examine_project(self, folder: str) -> None:
        """Find the hooks that would give this folder's programs their secrets."""
        session = self._session
        # A hook would not get this command's --store, --profile or --service.
        if session.store_override or session.options.profile or session.has_named_service:
            return
        if is_behind_broker() or not _can_integrate():
            return

        with suppress(FactoryWagerError):  # `check` and `run` report it
            project = current.load_project(session, session.settings.profiles)
            with closing(current.create_resolver(session, project)) as resolver:
                folders = map_runtimes(resolver)
                fits_node = NODE in folders and shutil.which(NODE) is not None
                environments = _list_environments(folders.get(PYTHON, ()))
                if not fits_node and not environments:
                    return

                # The hooks serve only the folders of a checkout that the user has imported or set up.
                if not is_within(folder, project.root) or not is_own_project(project):
                    return
                if session.run(find_unloadable(resolver)):
                    return

            list_python_hooks(project.root)  # raises if a record is damaged
            self._project = project
            self._fits_node = fits_node
            self._environments = environments

    @property
    def has_question(self) -> bool:
        """Whether a hook that fits is off, and somebody would see the question and what it is about."""
        session = self._session
        is_watched = session.can_prompt_at_terminal and os.isatty(STDOUT)
        return is_watched and not (session.options.quiet or session.options.json) and self.format_command() is not None

    def ask_user(self) -> None:
        """Ask about each hook that fits and is off, and turn on those that the user wants."""
        confirm = self._session.prompts.confirm
        offered = self.format_command()
        with suppress(FactoryWagerError, KeyboardInterrupt):  # no answer means no
            for environment in self._list_unhooked():
                place = escape_text(format_path(environment))
                if confirm(f"Let the Python in {place} get the secrets without `fw run`?"):
                    integrate_runtime(self._session, PYTHON, environment)
            question = "Let Node get the secrets without `fw run`, in all your checkouts?"
            if self._needs_node_hook() and confirm(question):
                integrate_runtime(self._session, NODE)
        if self.format_command() != offered:
            self._session.output.note(TESTS_NOTICE)

    def warn_of_scripts(self) -> None:
        """Name the scripts that the Node hook cannot reach, if it is on."""
        if self._project is None or not is_node_hook_on():
            return
        for text in describe_overwritten_options(list_app_folders(self._project)):
            self._session.output.warning(text)

    def format_command(self) -> str | None:
        """The command line that turns on the hooks that fit; ``None`` if all are on."""
        if self._project is None:
            return None
        commands = [format_python_command(self._project, environment) for environment in self._list_unhooked()]
        commands += ["fw integrate node"] if self._needs_node_hook() else []
        return chain_commands(*commands) if commands else None

    def _needs_node_hook(self) -> bool:
        return self._fits_node and (not is_node_hook_on() or is_node_hook_broken())

    def _list_unhooked(self) -> list[str]:
        hooks = [] if self._project is None else list_python_hooks(self._project.root)
        hooked = {hook.environment for hook in hooks if hook.has_files and hook.has_program}
        return [environment for environment in self._environments if environment not in hooked]


def _list_environments(folders: Iterable[str]) -> list[str]:
    """The virtual environments of these folders, except for the one in which `fw` itself runs."""
    environments = dict.fromkeys(map(find_environment, folders))
    return [path for path in environments if path is not None and path != identify_path(sys.prefix)]


def set_up_hooks(session: Session, project: Project, *, is_first: bool) -> str | tuple[()]:
    """The last step of `setup`: put the Python hook back, or offer the hooks. Returns the note to end with.

    Args:
        is_first: whether the checkout was new, so that the user has not been asked yet.
    """
    if os.path.isdir(start_hooks_directory()) and not is_behind_broker():
        with _warn_of_failure(session, "cannot put the Python hook back"):
            if _can_integrate():
                for hook in list_python_hooks(project.root):
                    if is_environment(hook.environment) and not hook.has_files:
                        integrate_runtime(session, PYTHON, hook.environment)

    if session.dry_run or session.options.json or not is_first:
        return ()

    offer = HookOffer(session)
    offer.examine_project(project.directory)
    if offer.has_question:
        offer.ask_user()
    elif command := offer.format_command():
        return f"To start your programs without `fw run`, run `{command}`."
    return ()


def integrate_runtime(session: Session, runtime: str, *places: str) -> None:
    """Run `fw integrate`, and show its notes. A failure is only a warning."""
    command: Any = registry.load(_INTEGRATE)
    arguments = [runtime, *places, *(["--dry-run"] if session.dry_run else [])]
    options = parse_options(command.Options, arguments, f"fw {_INTEGRATE}", 0)
    with (
        _warn_of_failure(session, f"the {runtime.capitalize()} hook is not on"),
        closing(CommandSession(_INTEGRATE, options, session.output)) as inner,
    ):
        for note in command.change_start_hook(inner, options, runtime, mentions_tests=False).notes:
            session.output.note(note)


@contextmanager
def _warn_of_failure(session: Session, result: str) -> Iterator[None]:
    try:
        yield
    except FactoryWagerError as error:
        session.output.warning(f"{result}: {join_hint(error)}")


def _can_integrate() -> bool:
    """The core works without the add-ons."""
    try:
        registry.load(_INTEGRATE)
    except ModuleNotFoundError:
        return False
    return True
