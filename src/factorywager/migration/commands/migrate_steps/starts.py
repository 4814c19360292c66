"""Advice that `migrate` prints on how to start programs once their `.env` file no longer has the values."""

import os
import re
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.migration.start_command import find_start_command
from factorywager.model.paths import format_path, identify_path
from factorywager.model.shell import quote_argument
from factorywager.project.dotenv.syntax.file_names import parse_profile
from factorywager.project.migrated.file_records import FileTreatment

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.plan import MigrationPlan
    from factorywager.project.value_files import ValueFile

# The files that programs read by default.
_DEFAULT_DOTENV_NAME: Final = re.compile(r"\.env(?:\.local|\.development(?:\.local)?)?")


class StartAdvice(NamedTuple):
    """How to start programs so that they get the migrated values.

    Attributes:
        folder: the folder in which to type the command, from here; empty for this one.
        run_prefix: the prefix for a command in that folder, such as ``fw run --``.
        start: the command that starts the project in the file's folder; ``None`` if it is not known.
        undeclared: variables that the manifest does not declare, so that `run_prefix` does not give them; ``None`` if
            there is no project.
    """

    folder: str
    run_prefix: str
    start: str | None
    undeclared: Sequence[str] | None

    @classmethod
    def for_file(cls, session: Session, source: ValueFile, plan: MigrationPlan) -> StartAdvice:
        """The advice for a `.env` file that was changed."""
        path = os.path.abspath(source.given_path or "")  # the path that programs use: it may be a link
        variables = [step.found.key for step in plan.steps if step.source is source and step.state != "empty"]
        folder, file = os.path.split(path)
        undeclared = _list_undeclared(session, folder, variables)

        run_prefix = _format_run_prefix(source, plan, file, has_project=undeclared is not None)
        start = find_start_command(folder) if _DEFAULT_DOTENV_NAME.fullmatch(file) else None

        where = ""
        if undeclared is None:
            if identify_path(folder) != identify_path(os.curdir):
                start = None  # the command is typed here, and that one works only there
        elif undeclared != _list_undeclared(session, None, variables):
            where = format_path(folder)  # `fw run` would give other variables here
        return cls(folder=where, run_prefix=run_prefix, start=start, undeclared=undeclared)

    @property
    def has_project(self) -> bool:
        """Whether `run_prefix` finds the variables by itself."""
        return self.undeclared is not None

    def describe_command(self) -> str:
        """The command that gives a program the values, as a sentence."""
        where = f" in {self.folder}" if self.folder else ""
        return f"Start your app{where} with `{self.run_prefix} {self.start or 'COMMAND'}`."

    def notes(self) -> Iterator[str]:
        """What else it takes to get the values."""
        if self.undeclared:
            names = ", ".join(self.undeclared)
            yield f"Not declared in factorywager.toml: {names}. Run `fw project add {self.undeclared[0]}`."


def _format_run_prefix(source: ValueFile, plan: MigrationPlan, file_name: str, *, has_project: bool) -> str:
    if has_project:
        profile = parse_profile(file_name)
        if profile is not None:
            return f"fw run --profile {profile} --"
    elif plan.treatment is FileTreatment.REPLACE:
        # Without a manifest, only the file's references say which secrets the program gets.
        return f"fw run --env-file {quote_argument(source.given_path or '')} --"
    return "fw run --"


def _list_undeclared(session: Session, folder: str | None, variables: Sequence[str]) -> list[str] | None:
    try:
        declared = current.load_project(session, session.settings.profiles, folder).manifest.declarations
    except NotFoundError:
        return None
    except FactoryWagerError:
        return []  # `run_prefix` reports it
    return [name for name in variables if name not in declared]
