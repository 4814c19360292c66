"""Warn if more than a value was pasted at a hidden prompt, where the user cannot see it."""

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from factorywager.cli.output import Output
    from factorywager.model import Secret


def warn_of_pasted_extras(output: Output, name: str, value: Secret) -> None:
    """Warn if a value looks like a dotenv line, or like its quoted or padded part.  None of it is shown or copied."""
    spellings = "[-_]".join(map(re.escape, re.split("[-_]", name)))
    patterns = {
        "starts with the secret's name and =": rf"(?i)\s*(?:export\s+)?{spellings}\s*=",
        "is wrapped in quotes": r"(?s)\s*([\"'`]).*\1\s*\Z",
        "starts or ends with whitespace": r"(?s)\s|.*[ \t]\Z",  # a key file ends with a newline
    }
    with value.bytes as view:
        problems = [problem for problem, pattern in patterns.items() if re.match(pattern.encode(), view)]
    if problems:
        output.warning(
            f"the value for {name} {', and '.join(problems)}; it is taken as typed, so if that was a mistake, "
            "set it again with only the value"
        )
