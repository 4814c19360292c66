"""Advice that `migrate` prints on how to start programs once their `.env` file no longer has the values."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from shlex import quote
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.migration.start_command import find_start_command
from factorywager.migration.starting.edits import SuggestedEdit, find_edits
from factorywager.migration.starting.files import SERVED_FILE
from factorywager.model.paths import format_path, identify_path
from factorywager.model.shell import quote_argument
from factorywager.project.dotenv.syntax.file_names import parse_profile
from factorywager.project.migrated.file_records import FileTreatment

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.documents import StartCommandEdit
    from factorywager.migration.plan import MigrationPlan
    from factorywager.project.value_files import ValueFile

_WRANGLER_FILE: Final = ".dev.vars"  # see `migration.init.wrangler`
# The files that programs read by default.
_DEFAULT_DOTENV_NAME: Final = re.compile(r"\.env(?:\.local|\.development(?:\.local)?)?")
_MAX_LINES: Final = 5  # lines that are shown; --json has all of them


class StartAdvice(NamedTuple):
    """How to start programs so that they get the migrated values.

    Attributes:
        folder: the folder in which to type the command, from here; empty for this one.
        run_prefix: the prefix for a command in that folder, such as ``fw run --``.
        start: the command that starts the project in the file's folder; ``None`` if it is not known.
        edits: the lines to change in tools that `run_prefix` cannot reach.
        undeclared: variables that the manifest does not declare, so that `run_prefix` does not give them; ``None`` if
            there is no project.
        exclusive_file: the file, if its programs ignore other sources while it exists (Wrangler's ``.dev.vars``).
    """

    folder: str
    run_prefix: str
    start: str | None
    edits: Sequence[SuggestedEdit]
    undeclared: Sequence[str] | None
    exclusive_file: str | None = None

    @classmethod
    def for_file(cls, session: Session, source: ValueFile, plan: MigrationPlan) -> StartAdvice:
        """The advice for a `.env` file that was changed."""
        path = os.path.abspath(source.given_path or "")  # the path that programs use: it may be a link
        variables = [step.found.key for step in plan.steps if step.source is source and step.state != "empty"]
        folder, file = os.path.split(path)
        undeclared = _list_undeclared(session, folder, variables)

        words = ["run"]
        if undeclared is not None and (profile := parse_profile(file)) is not None:
            words.append(f"--profile {profile}")
        elif undeclared is None and plan.treatment is FileTreatment.REPLACE:
            words.append("--env-file {}")
        prefix = " ".join([*words, "--"])

        edits = find_edits(path, variables, "factorywager " + prefix.replace("{}", quote(file)))
        start = find_start_command(folder) if _DEFAULT_DOTENV_NAME.fullmatch(file) else None
        is_here = undeclared is None or undeclared == _list_undeclared(session, None, variables)
        where = "" if is_here else format_path(folder)
        if undeclared is None and identify_path(folder) != identify_path(os.curdir):
            start = None  # the command is typed here, and that one works only there

        exclusive_file = source.given_path if file.startswith(_WRANGLER_FILE) else None
        command = "fw " + prefix.replace("{}", quote_argument(source.given_path or ""))
        return cls(
            folder=where,
            run_prefix=command,
            start=start,
            edits=edits,
            undeclared=undeclared,
            exclusive_file=exclusive_file,
        )

    @property
    def has_project(self) -> bool:
        """Whether `run_prefix` finds the variables by itself."""
        return self.undeclared is not None

    def describe_command(self) -> str:
        """The command that gives a program the values, as a sentence."""
        where = f" in {self.folder}" if self.folder else ""
        return f"Start your app{where} with `{self.run_prefix} {self.start or 'COMMAND'}`."

    def notes(self) -> Iterator[str]:
        """The lines to change in tools that `run_prefix` cannot reach."""
        if self.exclusive_file:
            other = self.exclusive_file.replace(_WRANGLER_FILE, ".env")
            yield (
                f"Move the remaining settings from {self.exclusive_file} to {other}, "
                f"then delete {self.exclusive_file}: `wrangler dev` ignores other sources while that file exists."
            )

        lines = self.edits
        if lines:
            yield "Update these files so that their tools get the secrets, but do not commit that:"
        for edit in lines[:_MAX_LINES]:
            yield f"  {edit.file}{f' ({edit.within})' if edit.within else ''}: {edit.line}"
        if len(lines) > _MAX_LINES:
            yield f"  and {len(lines) - _MAX_LINES} more (use --json to see all)"
        if any(SERVED_FILE in edit.line for edit in lines[:_MAX_LINES]):
            yield f"Keep `fw project env-file {SERVED_FILE}` running to provide that file."

        if self.undeclared:
            names = ", ".join(self.undeclared)
            yield f"Not declared in factorywager.toml: {names}. Run `fw project add {self.undeclared[0]}`."

    def document(self) -> list[StartCommandEdit]:
        return [{"file": edit.file, "within": edit.within, "line": edit.line} for edit in self.edits]


def _list_undeclared(session: Session, folder: str | None, variables: Sequence[str]) -> list[str] | None:
    try:
        declared = current.load_project(session, session.settings.profiles, folder).manifest.declarations
    except NotFoundError:
        return None
    except FactoryWagerError:
        return []  # `run_prefix` reports it
    return [name for name in variables if name not in declared]
