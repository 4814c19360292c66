"""The two forms that `import` leaves in place of a secret, and a quick index of a dotenv file's lines.

::

    # API_KEY=fw://com.example.shop/api-key      a comment: `run` sets API_KEY
    API_KEY=${FW_API_KEY_7F3A9C1E}               a reference: `run` sets that variable, and the loader expands it

A reference may end in `GUARD`; see `guards`.

A *yielding line* is a setting that gives way to a profile. Only a start with the profile sets its variable::

    DB_HOST=${FW_DB_HOST_7F3A9C1E:-localhost}

Every `run` reads the index, so it uses one regular expression.  `formats.dotenv` is the full parser.
"""

import os
import re
from typing import TYPE_CHECKING, Final, Literal

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.reference import SCHEME, format_reference
lazy from factorywager.formats.dotenv import trim_misquoted

if TYPE_CHECKING:
    from collections.abc import Iterable

    from factorywager.model import Ref

GUARD_VARIABLE: Final = "FW_RUN"
GUARD: Final = f"${{{GUARD_VARIABLE}?start with fw run}}"

_PREFIX: Final = "FW_"
_TURBO_PREFIX: Final = "TURBO_FW_"  # Turborepo's strict mode passes TURBO_* on to its tasks
_SHADOWED: Final = "__BASE"
_SHADOWED_ENTRY: Final = ".base"

_LINE: Final = re.compile(
    r"(?:^|(?<=\r))[ \t]*(?P<line>(?P<hash>#[ \t]*)?(?P<export>export[ \t]+)?(?P<name>[A-Za-z_][A-Za-z0-9_]*)"
    r"[ \t]*(?:=|:[ \t])[ \t]*(?P<value>(?(hash)fw://[^\s'\"#]+|"
    r"(?:(?P<quoted>'[^']*'|'(?:\\.|[^'\\])*+'|\"(?:\\.|[^\"\\])*+\"|`[^`]*`)(?!;?+[ \t]*+[^#\r\n])|[^\r\n]*))))",
    re.MULTILINE | re.DOTALL,
)
_SINGLE_QUOTED: Final = "__QUOTED"  # in a yielding line's variable, so that the literal gets its quotes back
# The values that mean the same to a shell, Compose and python-dotenv inside ``${NAME:-…}`` as outside.
_BARE_VALUE: Final = r"[\w%+,./:=?@-]*"
_QUOTED_VALUE: Final = r"[\w%+,./:=?@ #&()*;<>\[\]^|-]*"
# The user may have edited the value since.
_YIELDING: Final = r"""(")?\$\{(?P<variable>(?:TURBO_)?FW_\w+_[0-9A-F]{8}):-(?P<value>[^${}"'\r\n]*)\}(?(1)")"""
_HEX: Final = frozenset("0123456789ABCDEF")


class DotenvLine(NamedTuple):
    """The line of one variable.

    Attributes:
        form: ``value`` if the file still has the value, else the form that `import` left.
        text: the value as it is written, with its quotes; the variable of a reference; the ``fw://…`` of a comment.
        span: the characters from the line's first word to the end of the value.
        exported: whether the line has ``export``.
        is_bare: whether it is the only line, and just ``NAME=value``; loaders differ on spaces, comments and repeats.
        is_guarded: whether it is a reference that ends in `GUARD`.
    """

    name: str
    form: Literal["value", "reference", "comment"]
    text: str
    span: tuple[int, int]
    exported: bool = False
    is_bare: bool = False
    is_guarded: bool = False

    def __repr__(self) -> str:
        return f"DotenvLine({self.name!r}, {self.form!r})"

    @property
    def unquoted(self) -> str:
        """The text without single or double quotes at its ends. `values.read_literal` has a loader's exact reading."""
        return self.text.strip("'\"")

    @property
    def without_any_quotes(self) -> str:
        """`unquoted`, but also without backticks, which only some loaders take for quotes."""
        return self.text.strip("'\"`")

    @property
    def is_empty(self) -> bool:
        """Whether the line is ``NAME=`` or ``NAME=""``."""
        return not self.unquoted

    @property
    def is_uncommented_uri(self) -> bool:
        """Whether it is a comment whose ``#`` was removed, so that a loader takes ``fw://…`` for the value."""
        return self.form == "value" and self.text.lstrip("'\"").startswith("fw://")

    @property
    def refers_to_store(self) -> bool:
        """Whether it stands for a stored value."""
        return self.form != "value" or self.is_uncommented_uri

    @property
    def is_shadowed(self) -> bool:
        """Whether it stands for a value that the matching ``.local`` file overrides; see `get_shadowed_entry_name`."""
        if self.form == "reference":
            return self.text[:-9].endswith(self.name.upper() + _SHADOWED)
        return self.form == "comment" and self.text.endswith(_SHADOWED_ENTRY)

    def names_entry(self, entry: Ref) -> bool:
        """Whether its ``fw://[PROVIDER@]SERVICE/NAME`` is that of an entry, whatever the provider is."""
        address = self.unquoted.removeprefix(SCHEME)
        return format_reference(entry) == SCHEME + address.rpartition("@")[2]


def index_lines(text: str) -> dict[str, DotenvLine]:
    """The line that counts for each variable: its last assignment, or else the comment that `import` left."""
    lines: dict[str, DotenvLine] = {}
    for match in _LINE.finditer(text):
        name, value = match["name"], match["value"]
        begin, exported = match.start("line"), match["export"] is not None
        if match["hash"] is not None:
            if name not in lines or lines[name].form == "comment":
                lines[name] = DotenvLine(name, "comment", value, match.span("line"), exported)
            continue
        if value[:1] not in ("'", '"', "`"):
            is_comment = value[:1] == "#" and text[match.start("value") - 1] != "="
            value = "" if is_comment else value.replace("\t#", " #").partition(" #")[0].rstrip()
        elif match["quoted"] is None:
            value = trim_misquoted(value)
        span = (begin, match.start("value") + len(value))
        variable = _parse_reference(name, value)
        is_bare = text.startswith(f"{name}={value}", match.start()) and text[span[1] : span[1] + 1] in "\r\n"
        is_bare = is_bare and name not in lines and "\n" not in value
        if variable is None:
            lines[name] = DotenvLine(name, "value", value, span, exported, is_bare)
        else:
            lines[name] = DotenvLine(name, "reference", variable, span, exported, is_bare, GUARD in value)
    return lines


def list_disabled(text: str) -> dict[str, int]:
    """The variables whose reference or comment the user has commented out, each with the position of its line."""
    offsets, offset = {}, 0
    for row in text.splitlines(keepends=True):
        if ("FW_" in row or ("fw://" in row and row.count("#") > 1)) and row.lstrip().startswith("#"):
            rest = row.lstrip()[1:]
            assignment = rest.lstrip("# ")
            enabled_row = f"# {assignment}" if "fw://" in rest else assignment
            for line in index_lines(enabled_row).values():
                if line.form == "reference" or (line.form == "comment" and rest.lstrip().startswith("#")):
                    offsets[line.name] = offset
        offset += len(row)
    return offsets


def has_link(text: str, name: str) -> bool:
    """Whether a text has a variable's reference or comment, even one that is overridden or commented out."""
    rows = [row for row in text.splitlines() if name in row]
    lines = [index_lines(row).get(name) for row in rows]
    return any(line and line.form != "value" for line in lines) or name in list_disabled("\n".join(rows))


def make_reference(name: str, *, turbo: bool, shadowed: bool = False, guarded: bool = False) -> str:
    """A new reference for a variable's line.

    The random suffix keeps apps with the same variable apart, and makes an unexpanded reference hard to guess.
    The name is in capitals, because Viper expands no others.
    """
    prefix = _TURBO_PREFIX if turbo else _PREFIX
    variable = f"{prefix}{name.upper()}{_SHADOWED if shadowed else ''}_{os.urandom(4).hex().upper()}"
    return f"${{{variable}}}{GUARD if guarded else ''}"


def make_yielding(line: DotenvLine, *, turbo: bool) -> str | None:
    """The value of a yielding line for this literal; ``None`` if a loader could read that differently."""
    if not re.fullmatch(rf"""{_BARE_VALUE}|"{_QUOTED_VALUE}"|'{_QUOTED_VALUE}'""", line.text):
        return None
    stem = line.name + _SINGLE_QUOTED if line.text.startswith("'") else line.name
    variable = get_reference_variable(make_reference(stem, turbo=turbo))
    quote = "" if line.text == line.unquoted else '"'
    return f"{quote}${{{variable}:-{line.unquoted}}}{quote}"


def restore_literals(text: str) -> str:
    """A file's text with the literal in place of each yielding line, also of one that is commented out."""

    def restore(match: re.Match[str]) -> str:
        quote = "'" if match[1] and match["variable"][:-9].endswith(_SINGLE_QUOTED) else match[1] or ""
        if not quote and " " in match["value"]:
            quote = '"'
        return quote + match["value"] + quote

    return re.sub(_YIELDING, restore, text)


def index_yielding(lines: Iterable[DotenvLine]) -> dict[str, str]:
    """The variable of each yielding line, by the setting's name."""
    matches = {line.name: re.fullmatch(_YIELDING, line.text) for line in lines if "FW_" in line.text}
    return {name: match["variable"] for name, match in matches.items() if match}


def renew_references(text: str) -> str:
    """A file's text in which each reference has a new suffix, also where it is commented out."""
    suffixes: dict[str, str] = {}

    def renew(match: re.Match[str]) -> str:
        return match[1] + suffixes.setdefault(match[2], os.urandom(4).hex().upper()) + "}"

    return re.sub(rf"(\$\{{(?:{_TURBO_PREFIX}|{_PREFIX})\w+_)([0-9A-F]{{8}})\}}", renew, text)


def get_reference_variable(reference: str) -> str:
    """The variable that holds the value, in a text from `make_reference`."""
    return reference.removesuffix(GUARD)[2:-1]


def is_reference_variable(name: str) -> bool:
    """Whether a variable of the environment is that of a reference, or of its guard."""
    if name == GUARD_VARIABLE:
        return True
    return name.startswith((_PREFIX, _TURBO_PREFIX)) and name[-9:-8] == "_" and _HEX.issuperset(name[-8:])


def list_variables_for(variables: Iterable[str], names: Iterable[str]) -> list[str]:
    """Those of an environment's variables that carry the value of one of these names to a loader."""
    stems = {f"{_PREFIX}{name.upper()}" for name in names}
    stem_by_variable = {
        variable: variable[:-9].upper().removeprefix("TURBO_").removesuffix(_SINGLE_QUOTED)
        for variable in filter(is_reference_variable, variables)
    }
    return [variable for variable, stem in stem_by_variable.items() if stem in stems]


def is_turbo_reference(variable: str) -> bool:
    """Whether Turborepo passes a reference's variable on to its tasks."""
    return variable.startswith(_TURBO_PREFIX)


def get_shadowed_entry_name(entry: str) -> str:
    """The entry for the value in ``.env`` if ``.env.local`` has another one, which gets the usual entry."""
    return entry + _SHADOWED_ENTRY


def _parse_reference(name: str, value: str) -> str | None:
    """The variable of a reference; ``None`` if the value is not a reference for this name."""
    if "FW_" not in value:
        return None
    text = value[1:-1] if value[0] == value[-1] == '"' else value
    text = text.removesuffix(GUARD)
    stem, suffix = text[2:-10], text[-9:-1]
    if (text[:2], text[-10:-9], text[-1:]) != ("${", "_", "}") or not _HEX.issuperset(suffix):
        return None
    stems = [prefix + name.upper() + tail for prefix in (_PREFIX, _TURBO_PREFIX) for tail in ("", _SHADOWED)]
    return text[2:-1] if stem in stems else None
