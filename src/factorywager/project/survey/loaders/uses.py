"""`LoaderUse` records a place that loads dotenv files, and `Caveat` what `fw run` cannot serve there."""

from typing import Literal, NamedTuple

from .tools import Tool


class Caveat(NamedTuple):
    """A warning about a use of a dotenv file that will not work as before under `fw run`.

    Attributes:
        text: for the user, with ``{evidence}`` and ``{file}`` in place of the names.
        kind: an ``obstacle`` keeps a secret in its file if it needs a reference, and an ``exclusion`` keeps all of the
            file's secrets. `check` repeats both, and a ``warning``.  One about ``precedence`` matters only while the
            user's shell sets one of the variables.
        reference_pattern: if it concerns only lines with references, a pattern for the start of their ``NAME=value``.
        loss: if the use would lose or leak every moved secret, why each stays; formatted like ``text``.
        variables: those that it concerns; empty for all.
        is_for_compose: whether the loss is only that of the variables which Compose takes from the file.
    """

    text: str
    kind: Literal["warning", "advice", "precedence", "obstacle", "exclusion"] = "warning"
    reference_pattern: str = ""
    loss: str = ""
    variables: frozenset[str] = frozenset()
    is_for_compose: bool = False


class LoaderUse(NamedTuple):
    """One place that loads dotenv files.

    Attributes:
        loader: a key of `LOADERS`; empty for a caveat about whichever loader reads the file.
        evidence: the file that shows it, absolute.
        paths: the files that it loads, absolute; ``*`` in a file name stands for any text.
        is_guess: whether it is a guess that better evidence replaces.
        needed_lines: the variables that it gets only from a line in the file, unlike the others.
        tool: the program, unless it is the loader itself.
    """

    loader: str
    evidence: str
    paths: tuple[str, ...]
    caveat: Caveat | None = None
    is_guess: bool = False
    needed_lines: frozenset[str] = frozenset()
    tool: Tool | None = None
