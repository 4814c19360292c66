"""Find code that uses what its loader returns. That result has only the file's lines, and a comment is none."""

import re
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.formats.classification import find_suspicion
from factorywager.project.dotenv.syntax.lines import index_lines

from .uses import Caveat

if TYPE_CHECKING:
    from .paths import SourceFile
    from .uses import LoaderUse

# What precedes a call whose result is used. `_ = load_dotenv()` only keeps a notebook from printing it.
_BEFORE_USED_CALL: Final = r"(?:\b(?:if|elif|while|assert|return|not|and|or)\b|(?<!\b_)(?<!\b_ )=)[ (]*(?:\w+\.)?"
# What follows the function's name in `load_dotenv() or sys.exit(1)`.
_AFTER_USED_CALL: Final = r"(?=\([^\n]{0,200}\) +(?:or|and)\b)"

# `config().parsed`, `const { parsed } = config()`, `config({ processEnv: values })` and `dotenvx.parse(text)`.
_NODE_RESULT: Final = (
    r"\.parsed\b|\{[\w\s,:]{0,80}\bparsed\b[\w\s,:]{0,80}\} *=|\bprocessEnv *:(?! *process\.env\b)|dotenvx\.parse\("
)
# By loader, the code that takes values from its result, and where that code should look instead.
# Plain dotenv needs no row, because it then counts as `dotenv-parse`, which gets references.
_RESULT_USES: Final = {
    **dict.fromkeys(("dotenv-expand", "dotenvx", "dotenvx-unexpanded", "dotenv-flow"), (_NODE_RESULT, "process.env")),
    "ruby-dotenv": (r"= *Dotenv\.(?:load|overload|overwrite)\b", "ENV"),
    "phpdotenv": (r"::createArrayBacked\(", "getenv()"),
    "dotenvy": (r"\b(?:dotenv|from_filename|from_path)_iter\(", "std::env"),
}


def find_tested_calls(source: SourceFile, functions: str) -> Iterator[str]:
    """Yield the arguments of each call of these Python functions whose result is used."""
    return source.find_calls(rf"{_BEFORE_USED_CALL}(?:{functions})|\b(?:{functions}){_AFTER_USED_CALL}")


def has_only_secrets(source: SourceFile, path: str) -> bool:
    """Whether a dotenv file has no setting, so that comments in place of its secrets would leave it without a line."""
    lines = index_lines(source.survey.read_text(path)).values()
    return all(line.refers_to_store or find_suspicion(line.name, line.without_any_quotes) for line in lines)


def list_result_caveats(source: SourceFile, uses: Sequence[LoaderUse]) -> list[LoaderUse]:
    """Return copies of the uses, with a caveat, if the code reads the values that a loader returns.

    References could serve such code, but with them a secret that contains ``$`` could not move in Node.
    """
    caveats = []
    for use in uses:
        if use.loader not in _RESULT_USES:
            continue
        pattern, environment = _RESULT_USES[use.loader]
        # In `expand({ parsed: result.parsed })`, the result only goes on to process.env.
        if re.search(pattern, re.sub(r"\bparsed *: *[\w.]+\.parsed\b", "", source.text)):
            fact = "{evidence} takes values from its loader's result, which may lack the secrets that leave {file}"
            caveats.append(use._replace(caveat=Caveat(f"{fact}; read them from {environment}", "advice")))
    return caveats
