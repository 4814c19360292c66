"""Print one warning for each cause, while ``--json`` keeps one for each variable."""

from collections.abc import Callable, Iterable, Sequence

from factorywager.model.plurals import join_first


class VariableWarning(str):
    """The text of a warning about one variable, which `group_warnings` can merge with others of the same cause.

    Attributes:
        describe: words the warning for any number of variables. Warnings have the same cause if they read the same
            without a variable.
    """

    __slots__ = ("describe", "variable")
    variable: str
    describe: Callable[[Sequence[str]], str]

    def __new__(cls, variable: str, describe: Callable[[Sequence[str]], str]) -> VariableWarning:
        warning = super().__new__(cls, describe([variable]))
        warning.variable = variable
        warning.describe = describe
        return warning


def format_subject(names: Sequence[str]) -> str:
    """Return the start of a sentence: ``A is``, or ``A, B are``."""
    return f"{join_first(names)} {'is' if len(names) == 1 else 'are'}"


def state_fact(variable: str, fact: str) -> VariableWarning:
    """Return the warning "VARIABLE is FACT"."""
    return VariableWarning(variable, lambda names: f"{format_subject(names)} {fact}")


def group_warnings(warnings: Iterable[str]) -> list[str]:
    """Return the texts to print, in order, with the variables of each cause in one."""
    text_by_cause: dict[str, str] = {}
    names_by_cause: dict[str, list[str]] = {}
    for warning in dict.fromkeys(warnings):
        if isinstance(warning, VariableWarning):
            cause = warning.describe([])
            names = names_by_cause.setdefault(cause, [])
            names.append(warning.variable)
            text_by_cause[cause] = warning.describe(names)
        else:
            text_by_cause[warning] = warning
    return list(text_by_cause.values())
