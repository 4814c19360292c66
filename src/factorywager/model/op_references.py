"""1Password's secret references (``op://VAULT/ITEM/[SECTION/]FIELD``) in the values of variables.

The rules are those of ``op run``: https://developer.1password.com/docs/cli/secrets-template-syntax
"""

import os
import re
from collections.abc import Sequence
from typing import Final

OP_UNRESOLVED: Final = "a reference of 1Password (op://)"  # as `why` in JSON documents

# A whole value may have spaces.  Within a text, a reference needs {{ }} for those.
OP_REFERENCE: Final = re.compile(
    r"\A\s*(?P<whole>op://(?:(?!op://)[^\r\n:@])*?)\s*\Z"
    r"|\{\{\s*(?P<enclosed>op://[^{}\r\n]*?)\s*\}\}"
    r"|(?<![A-Za-z0-9+\\.-])(?P<bare>op://(?:[\w./$-]|\$\{[^}]*\})+(?:\?[\w=-]+)?)"
)


def has_op_reference(value: str) -> bool:
    """Whether a value is, or contains, a reference."""
    return "op://" in value and OP_REFERENCE.search(value) is not None


def describe_unresolved(names: list[str], file: str | None = None) -> str:
    """The start of a message about variables whose references nothing has resolved."""
    what = "is a 1Password reference" if len(names) == 1 else "are 1Password references"
    return (
        f"{', '.join(names)}{f' in {file}' if file else ''} {what} (op://), not the real value{'s' * (len(names) > 1)}"
    )


def runs_op(command: Sequence[str]) -> bool:
    """Whether a command is op, which resolves the references that it inherits."""
    return bool(command) and os.path.basename(command[0]).lower() in ("op", "op.exe")
