"""An error or warning in a manifest, with its position.  All problems are reported at once."""

from collections.abc import Iterable

from factorywager.model.named_tuple import NamedTuple
lazy from factorywager.model.suggestions import suggest_name


class FilePosition(NamedTuple):
    """A place in a file.

    Attributes:
        file: as errors name it.
        line, column: counted from 1; the column in characters.
    """

    file: str
    line: int = 1
    column: int = 1

    def __str__(self) -> str:
        return f"{self.file}:{self.line}:{self.column}"


class ManifestProblem(NamedTuple):
    """One error or warning in a manifest.

    Attributes:
        message: one clause, in lower case.
        hint: the remedy, or ``None``.
        is_warning: whether the file can be used all the same.
    """

    place: FilePosition
    message: str
    hint: str | None = None
    is_warning: bool = False

    def __str__(self) -> str:
        return f"{self.place}: {self.message}" + (f" ({self.hint})" if self.hint else "")


def suggest_similar(name: str, known: Iterable[str]) -> str | None:
    """The hint for an unknown name: the known one that was probably meant."""
    suggestion = suggest_name(name, known)
    return f"did you mean {suggestion}?" if suggestion else None
