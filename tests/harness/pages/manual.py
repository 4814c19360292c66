"""docs/man: the manual page, made from the typed options, the commands' docstrings and the tables of docs/reference.

All commands share one page, because pipx prints a line for each page that it installs.  The wheel carries it to
``share/man/man1`` (`pyproject.toml`).  It is kept in the repository, because a build from source has none of the
packages that the commands import.
"""

import re
from collections.abc import Iterable, Iterator
from datetime import date
from pathlib import Path
from typing import Final

from factorywager import __version__
from factorywager.cli.command_tree import DESCRIPTIONS, SECTIONS, UTILITIES, VISIBLE, format_example
from factorywager.cli.options import CommonOptions, OptionField
from factorywager.cli.registry import GROUPS, load

ROOT: Final = Path(__file__).parents[3]
DIRECTORY: Final = ROOT / "docs" / "man"

_PROGRAM: Final = "factorywager"
_ABOUT: Final = "keep development secrets in the system keyring instead of .env files"
_SHARED: Final = {field.name for field in CommonOptions.FIELDS}
_DATE: Final = re.compile(r'^(\.TH \S+ 1 )"[\d-]*"', re.M)
_SPAN: Final = re.compile(r"`([^`]+)`")
_TWO_COLUMNS: Final = re.compile(r"^(\S.*?)   +(\S.*)$")


def pages() -> dict[str, str]:
    """The text of each page by its file's name, with an empty date."""
    return {f"{_PROGRAM}.1": _page(), "fw.1": f".so man1/{_PROGRAM}.1\n"}


def undated(page: str) -> str:
    """A page with an empty date."""
    return _DATE.sub(r'\1""', page)


def write() -> None:
    """Write the pages that differ, with today's date; remove any others."""
    DIRECTORY.mkdir(exist_ok=True)
    made = pages()
    for path in DIRECTORY.iterdir():
        if path.name not in made:
            path.unlink()
    for name, text in made.items():
        path = DIRECTORY / name
        if not path.exists() or undated(path.read_text()) != text:
            path.write_text(_DATE.sub(rf'\1"{date.today()}"', text))


def escaped(text: str) -> str:
    """Text as roff takes it for itself: groff_char(7); what stands in back quotes is bold."""
    text = (
        text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq").replace("^", "\\(ha").replace("~", "\\(ti")
    )
    text = text.replace("…", "...")
    text = _SPAN.sub(r"\\fB\1\\fP", text).replace("`", "\\(ga")
    return re.sub(r"^(?=\.)", r"\\&", text, flags=re.M)


def _head() -> str:
    version = __version__.partition(".dev")[0]
    return (  # names are copied from a page, so there are no hyphens in them
        f'.TH {_PROGRAM.upper()} 1 "" "FactoryWager {version}" "FactoryWager"\n.nh\n.ad l\n'
        f".SH NAME\n{_PROGRAM}, fw \\- {escaped(_ABOUT)}\n"
    )


def _command(name: str) -> str:
    command = load(name)
    own = [field for field in command.Options.FIELDS if field.name not in _SHARED]
    arguments = [field for field in own if not field.flags]
    description = _paragraphs(command.__doc__ or "")
    parts = [f".SS {escaped(f'fw {name}')}\n", _synopsis(name, arguments), ".PP\n", description]
    parts += [".PP\n", escaped(f"Example: `{format_example(name)}`"), "\n"]
    return "".join([*parts, *map(_field, arguments), *(_field(field) for field in own if field.flags)])


def _page() -> str:
    parts = [_head(), ".SH SYNOPSIS\n"]
    parts += [f".B fw\n.I COMMAND\n.RI [ OPTIONS ]\n.br\n.B {_PROGRAM}\n.I COMMAND\n.RI [ OPTIONS ]\n"]
    parts += [".SH DESCRIPTION\n", _paragraphs(_DESCRIPTION), ".SH COMMANDS\n"]
    for title, names in {**SECTIONS, "Utilities": UTILITIES}.items():
        parts += [f".SS {escaped(title)}\n"]
        parts += [_item(f"\\fB{escaped(name)}\\fP", escaped(DESCRIPTIONS[name].summary)) for name in names]
    parts += [
        ".SH OPTIONS\n",
        "These options can go before or after the command name.\n",
        *map(_field, CommonOptions.FIELDS),
    ]
    parts += [".SH COMMAND REFERENCE\n", *(_command(name) for name in VISIBLE if name not in GROUPS)]
    parts += [".SH EXIT STATUS\n", *(_item(status, text) for status, text in _statuses())]
    parts += [".SH ENVIRONMENT\n", *(_item(names, text) for names, text in _variables())]
    return "".join(parts)


_DESCRIPTION: Final = """\
FactoryWager keeps your development secrets in the system keyring (Secret Service on Linux, Keychain on macOS,
Credential Manager on Windows) or in an encrypted vault, instead of `.env` files.  It shares its keyring entries with
`Bun.secrets`.

`fw` and `factorywager` are the same command.  `fw help COMMAND` prints one command's part of this page.  To enter a
secret, pipe it in or type it at the hidden prompt.  Data is written to standard output, and messages to standard error.
"""


def _synopsis(name: str, arguments: Iterable[OptionField]) -> str:
    words = [f"\\fB{escaped(f'fw {name}')}\\fP", "[\\fIOPTIONS\\fP]"]
    for field in arguments:
        word = f"\\fI{field.metavar}\\fP{' ...' * field.many}"
        words.append(word if field.required else f"[{word}]")
    return " ".join(words) + "\n"


def _field(field: OptionField) -> str:
    value = f" \\fI{escaped(field.metavar)}\\fP" if field.flags and field.metavar is not None else ""
    if not field.flags:
        return _item(f"\\fI{escaped(str(field.metavar))}\\fP", escaped(field.help))
    return _item(", ".join(f"\\fB{escaped(flag)}\\fP{value}" for flag in field.flags), escaped(field.help))


def _item(tag: str, text: str) -> str:
    return f".TP\n{tag}\n{text}\n"


def _paragraphs(text: str) -> str:
    made = [_paragraph(part) for part in text.strip().split("\n\n")]
    return "".join(
        part if number == 0 or part.startswith(".TP") else f".PP\n{part}" for number, part in enumerate(made)
    )


def _paragraph(text: str) -> str:
    if text.startswith(" "):
        return "".join([".EX\n", *(f"{escaped(line.strip())}\n" for line in text.splitlines()), ".EE\n"])
    columns = [_TWO_COLUMNS.match(line) for line in text.splitlines()]
    if all(columns):
        return "".join(_item(f"\\fB{escaped(found[1])}\\fP", escaped(found[2])) for found in columns if found)
    return "".join(f"{escaped(line)}\n" for line in re.sub(r"(?<=[.:;])  +", "\n", text).splitlines())


def _rows(page: str) -> Iterator[list[str]]:
    for line in page.splitlines():
        if line.startswith("| ") and not line.startswith("|---"):
            yield [cell.strip().replace("\\|", "|") for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def _statuses() -> Iterator[tuple[str, str]]:
    text = (ROOT / "docs/reference/errors.md").read_text().partition("## Exit statuses")[2].partition("\n## ")[0]
    for status, code, _, meaning in _rows(text):
        if status.isdecimal():
            code = code.replace("`", "")
            yield f"\\fB{status}\\fP", escaped(meaning) + (f" ({escaped(code)})" if code else "")


def _variables() -> Iterator[tuple[str, str]]:
    for name, *_, text in _rows((ROOT / "docs/reference/environment.md").read_text()):
        if name.startswith("`"):
            yield escaped(name), escaped(re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", text))
