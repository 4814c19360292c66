"""Read a dotenv file as ``load_dotenv()`` does, but never take a reference for a value."""

import io
import re
from collections.abc import Callable
from typing import Final

from factorywager.model.reference import SCHEME
from factorywager.project.dotenv.values import has_1password_reference
lazy from factorywager.formats.python_dotenv import parser, variables

_REFERENCE: Final = r"\$\{(?:TURBO_)?FW_\w+_[0-9A-F]{8}\}"


def read_templates(text: str) -> dict[str, str]:
    """Return each variable's last value with its ``${NAME}`` still in it."""
    return dict(list_templates(text))


def list_templates(text: str) -> list[tuple[str, str]]:
    """Return the name and the unexpanded value of each line, in order. Invalid lines are skipped."""
    bindings = parser.parse_stream(io.StringIO(text, newline=None))
    return [
        (line.key, line.value) for line in bindings if line.key and line.value is not None and "\0" not in line.value
    ]


def expand_template(template: str, look_up: Callable[[str, str], str | None]) -> str | None:
    """Return a value with its parts filled in, or ``None`` if one of them is a secret that is missing.

    Args:
        look_up: returns a part's value, the given default if it is unset, and ``None`` for such a secret.
    """
    texts = []
    for atom in variables.parse_variables(template):
        if not isinstance(atom, variables.Variable):
            texts.append(atom.resolve({}))
            continue
        value = look_up(atom.name, atom.default or "")
        if value is None:
            return None
        texts.append(value)
    return "".join(texts)


def has_reference_text(template: str) -> bool:
    """Whether a value is or has a reference to a stored secret."""
    if template.startswith(SCHEME) or has_1password_reference(template):
        return True
    return "FW_" in template and re.search(_REFERENCE, template) is not None
