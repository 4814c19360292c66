"""Warn before `import --undo` writes secrets into a file that git would commit."""

import os
from typing import TYPE_CHECKING

from factorywager.flow import Deadline
from factorywager.migration import drafts
from factorywager.model.op_references import OP_REFERENCE
from factorywager.model.paths import format_path
from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.system.git import is_committable, is_tracked

if TYPE_CHECKING:
    from collections.abc import Mapping

    from factorywager.cli.session import Session


def warn_of_committable(session: Session, contents: Mapping[str, bytes]) -> list[str]:
    """Warn of the files that git would commit with secrets, and return those that it tracks.

    Args:
        contents: by path, the bytes that a file is about to get.
    """
    tracked = []
    for path, content in contents.items():
        deadline = Deadline(session.operations.timeout)
        if not (_gets_plaintext(path, content) and session.run(is_committable(path, deadline))):
            continue
        name = format_path(path)
        if session.run(is_tracked(path, deadline)):
            tracked.append(path)
            session.output.warning(f"git tracks {name}, which gets plaintext secrets; do not commit it")
        else:
            session.output.warning(f"git does not ignore {name}, which gets plaintext secrets; add it to .gitignore")
    return tracked


def _gets_plaintext(path: str, content: bytes) -> bool:
    """Whether a file gets a new line that may have a secret."""
    current = drafts.read(path) or b""
    new_lines = set(content.splitlines()) - set(current.splitlines())
    return any(map(_may_have_secret, map(os.fsdecode, new_lines)))


def _may_have_secret(line: str) -> bool:
    """A 1Password reference is meant to be committed. A comment counts if it assigns a value."""
    if any(parsed.form != "value" for parsed in index_lines(line).values()):  # a placeholder
        return False
    _, equals, value = line.partition("=")
    if not equals:
        return not line.startswith("#")
    return OP_REFERENCE.match(value.lstrip(" \t\"'")) is None
