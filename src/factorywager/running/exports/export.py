"""An output format of `fw export`, and the names and values that it can hold.

The program that reads the output must get each value unchanged. A value that the format cannot represent is an error
that names its variable. A name that the reader reserves is skipped with a warning. A value that only some readers
parse correctly also gets a warning.
"""

from collections.abc import Callable, Iterable, Mapping

from factorywager.errors import ArgumentValueError
from factorywager.model.named_tuple import NamedTuple

from .reserved_names import ZSH_RESERVED, describe_reserved, select_reserved


def _find_no_caveat(value: str) -> str | None:
    return None


class ExportFormat(NamedTuple):
    """One output format.

    Attributes:
        name: as ``--format`` has it.
        summary: one clause, for help and the reference.
        write: the text that sets the variables.
        unset: the text that unsets them; ``None`` if the form has none.
        find_caveat: the readers that misread a value, and a way out, as a clause; ``None`` if they agree.
    """

    name: str
    summary: str
    write: Callable[[Mapping[str, str]], str]
    unset: Callable[[Iterable[str]], str] | None = None
    find_caveat: Callable[[str], str | None] = _find_no_caveat

    def select_supported(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[str]]:
        """The variables that a reader can have, and remarks about the others and about values in doubt."""
        reserved = select_reserved(self.name, values)
        supported = {name: value for name, value in values.items() if name not in reserved}
        remarks = [describe_reserved(reserved, "the shell")] if reserved else []
        if self.name == "sh" and (zsh_reserved := [name for name in supported if name in ZSH_RESERVED]):
            remarks.append(f"in zsh only: {describe_reserved(zsh_reserved, 'zsh')}")
        caveats: dict[str, list[str]] = {}
        for name, value in supported.items():
            if (caveat := self.find_caveat(value)) is not None:
                caveats.setdefault(caveat, []).append(name)
        return supported, [*remarks, *(f"{', '.join(names)}: {caveat}" for caveat, names in caveats.items())]


def build_export_error(variable: str, what: str, form: str, hint: str | None = None) -> ArgumentValueError:
    """The error for a value that a form cannot hold; it names the variable, and nothing of the value."""
    hint = hint or f"exclude it with `--except {variable}`, or use `fw run` to pass it unchanged"
    return ArgumentValueError(f"cannot export {variable}: {form} cannot contain {what}", hint=hint)
