"""Hand a project's dotenv files to `import`, which alone knows how their loaders read them."""

import os
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from factorywager.cli import registry
from factorywager.errors import ArgumentValueError
from factorywager.flow import Deadline
from factorywager.formats import sops
from factorywager.formats.recognition import detect_format
from factorywager.project import value_files
from factorywager.system.files.reading import STDIN

if TYPE_CHECKING:
    from factorywager.cli.results import Result
    from factorywager.cli.session import Session
    from factorywager.migration.commands.migrate import Options


def can_import(session: Session, options: Options) -> bool:
    """Whether the command is to rewrite nothing but dotenv files in plaintext."""
    if not options.replace or options.format not in (None, "dotenv"):
        return False
    return all(is_plain_dotenv(session, file) for file in options.files_to_read)


def is_plain_dotenv(session: Session, file: str) -> bool:
    """Whether a file is not encrypted, and is recognized as a dotenv file without ``--format``."""
    if file == STDIN or not os.path.isfile(file):
        return False
    raw = session.run(value_files.read_raw(file, Deadline(session.options.timeout)))
    with suppress(ArgumentValueError):  # only --format says what this file is
        return sops.detect_type(raw) is None and detect_format(raw, file).name == "dotenv"
    return False


def run_import(session: Session, options: Options) -> Result[Any]:
    """Run `import` with the same files and options.

    Raises:
        ArgumentValueError: it lacks one of the options.
    """
    if options.column:
        raise ArgumentValueError("--column cannot be used with a dotenv file", hint="remove --column")
    if options.map:
        raise ArgumentValueError(
            "--map cannot be used here: a project's dotenv file is imported, and factorywager.toml names its secrets",
            hint='remove --map; to choose a name, first add `name = "NAME"` to the variable\'s declaration in '
            "factorywager.toml, which `fw project init` creates",
        )

    command = registry.load("import")  # it runs `migrate` for the other formats, so it cannot be imported above
    arguments = {name: getattr(options, name) for name in options._given}
    # Without FILES, `import` would take .env.local and the apps of a monorepo too.
    arguments |= {"files": options.files_to_read, "yes": options.secrets}
    session.options = command.Options(**arguments)
    return command.run(session, session.options)
