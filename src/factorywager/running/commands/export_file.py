"""Write the file of `fw export --output`."""

from typing import TYPE_CHECKING

from factorywager.errors import ConflictError
from factorywager.flow import Deadline
lazy from factorywager.system.files.leftovers import remove_leftovers
lazy from factorywager.system.files.modes import warn_unless_private
lazy from factorywager.system.files.writing import create_atomically, write_atomically
lazy from factorywager.system.git import is_committable

if TYPE_CHECKING:
    from factorywager.cli.session import Session

    from .export import Options


def write_output(session: Session, options: Options, text: str) -> None:
    """Write the private file of ``--output``.

    Raises:
        ConflictError: it exists, and ``--force`` was not given.
    """
    assert options.output is not None
    raw = text.encode("utf-8", "backslashreplace")
    with remove_leftovers(options.output):
        if options.force:
            write_atomically(options.output, raw, 0o600)
        elif not create_atomically(options.output, raw):
            raise ConflictError(
                f"{options.output} already exists", hint="choose another file, or add --force to overwrite it"
            )
    if options.secrets or options.all:
        warn_unless_private(options.output)
        if options.format != "systemd-creds":  # which is encrypted
            _warn_if_committable(session, options.output)


def _warn_if_committable(session: Session, path: str) -> None:
    if session.run(is_committable(path, Deadline(session.operations.timeout))):
        session.output.warning(f"git does not ignore {path}, which has plaintext secrets; do not commit it")
