"""docs/reference/cli.md, which is made of the commands themselves, but for its head and its notes.

A command's section has its usage if it takes arguments, what its help begins with, and a table of its own options.
Notes follow the mark.  The page says once that NAME is the name of a secret.
"""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from itertools import pairwise
from pathlib import Path
from textwrap import fill
from typing import Any, Final

from jsonschema import Draft202012Validator, FormatChecker

from factorywager.cli import command_tree, options
from factorywager.cli.options import CommonOptions, OptionField
from factorywager.cli.registry import GROUPS, SPELLINGS, load
from factorywager.cli.schemas import build_documents_schema

PATH: Final = Path(__file__).parents[3] / "docs/reference/cli.md"
SCHEMA: Final = PATH.with_name("cli.schema.json")
PAGE: Final = PATH.read_text()

_WIDTH: Final = 120
_FEW: Final = 3  # options that two commands have in common, and the page explains twice
_MARK: Final = "<!--notes-->\n"
_TABLE: Final = re.compile(r"(<!-- (common|shared|aliases) -->\n).*?(<!-- end -->\n)", re.S)
_COLUMNS: Final = re.compile(r"^(\S.*?)   +(\S.*)$", re.M)
_SECTION: Final = re.compile(r"^### `([a-z -]+)`\n(.*?)(?=^##|\Z)", re.M | re.S)
_GROUP: Final = re.compile(r"^## ([^\n]+)\n(.*?)(?=^##|\Z)", re.M | re.S)

# "### `store init`" up to the next heading
SECTIONS: Final = dict(_SECTION.findall(PAGE))

# Options that several commands take: every command, and those that inherit them.
_COMMON: Final = CommonOptions.FIELDS
SHARED: Final = tuple(
    dict.fromkeys(
        field
        for kind in vars(options).values()
        if isinstance(kind, type) and issubclass(kind, CommonOptions)
        for field in kind.FIELDS
        if field not in _COMMON
    )
)

ENTRY: Final = "name of the secret"  # what most commands call NAME


def _group_commands() -> dict[str, list[str]]:
    """The page's headings, each with the display names of its commands."""
    headings = {title: list(names) for title, names in command_tree.SECTIONS.items()}
    more = headings.pop("More")
    for group in (name for name in more if name in GROUPS):
        members = [name for name in command_tree.VISIBLE if name.startswith(f"{group} ") and name not in GROUPS]
        headings[f"{group.capitalize()} commands"] = members
    headings["Other commands"] = [*(name for name in more if name not in GROUPS), *command_tree.UTILITIES, "helper"]
    headings["Commands of the Bun.secrets guide"] = [name for name in command_tree.GUIDE_COMMANDS if name != "migrate"]
    return headings


_HEADINGS: Final = _group_commands()
DOCUMENTED: Final = tuple(name for names in _HEADINGS.values() for name in names)


def generated(page: str) -> str:
    """The page as the code has it, with the notes that are there.

    Raises:
        LookupError: there are notes on a command or a group that does not exist any more.
    """
    head, commands, rest = page.partition("<!--commands-->\n")
    tables = {"common": _table(_COMMON), "shared": _table(SHARED), "aliases": _list_aliases()}
    head = _TABLE.sub(lambda found: found[1] + tables[found[2]] + found[3], head)
    notes = {title: text.strip("\n") for title, text in _GROUP.findall(rest)}
    notes |= {name: text.rpartition(_MARK)[2].strip("\n") for name, text in _SECTION.findall(rest)}
    parts = [head + commands]
    for title, group in _HEADINGS.items():
        parts.append(f"## {title}\n{_spaced(notes.pop(title, ''))}")
        for name in group:
            parts.append(f"### `{name}`\n\n{_section(name)}\n{_MARK}{_spaced(notes.pop(name, ''))}")
    if lost := [name for name, text in notes.items() if text]:
        raise LookupError(f"these notes have no place any more: {', '.join(lost)}")
    return "\n".join(parts)


@cache
def _validator(name: str) -> Draft202012Validator:
    schema = {**build_documents_schema(), "$ref": f"#/$defs/{name.replace(' ', '-')}"}
    return Draft202012Validator(schema, format_checker=FormatChecker())


def problems(name: str, document: Any) -> list[str]:
    """Where a document differs from its command's schema."""
    return [error.message for error in _validator(name).iter_errors(document)]


def schema_file() -> str:
    """What `factorywager project schema --documents` prints."""
    return json.dumps(build_documents_schema(), indent=2) + "\n"


def _list_aliases() -> str:
    """A list for each pattern that several commands follow, and a table of the other aliases."""
    ungrouped: dict[str, list[str]] = {}
    under_vault = []
    rows = ["| Command | Also accepted |", "|---|---|"]
    for name in DOCUMENTED:
        aliases = [alias for alias, command in SPELLINGS.items() if command == SPELLINGS[name] and alias != name]
        group, _, member = name.partition(" ")
        if aliases == [member]:
            ungrouped.setdefault(group, []).append(f"`{member}`")
        elif aliases == [f"vault {member}"]:
            under_vault.append(f"`{member}`")
        elif aliases:
            rows.append(f"| `{name}` | {', '.join(f'`{alias}`' for alias in aliases)} |")
    paragraphs = [
        "These commands also work without the name of their group, as in `fw edit`:",
        "\n".join(f"- `{group}`: {', '.join(members)}" for group, members in ungrouped.items()),
        f"These accept `vault` in place of `store`: {', '.join(under_vault)}.",
        "\n".join(rows),
    ]
    return "\n\n".join(paragraphs) + "\n"


def _spaced(notes: str) -> str:
    return f"\n{notes}\n" if notes else ""


def _section(name: str) -> str:
    fields = [field for field in _fields(name) if field not in _COMMON]
    purpose, *others = (load(name).__doc__ or "").strip().split("\n\n")
    usage = [_usage(name, fields)] if any(not field.flags for field in fields) else []
    parts = [*usage, fill(" ".join(purpose.split()), _WIDTH, break_on_hyphens=False) + "\n"]
    for before, paragraph in pairwise(["", *others]):
        if paragraph.startswith(" "):  # commands, after the sentence that introduces them
            parts += [f"{before}\n", f"{paragraph}\n"]
        elif _COLUMNS.match(paragraph):
            parts.append(_two_columns(paragraph))
    return "\n".join([*parts, *_rows_of(name, fields)])


def _two_columns(text: str) -> str:
    rows: list[tuple[str, str]] = _COLUMNS.findall(text)
    return "\n".join(["| | |", "|---|---|", *(f"| `{left}` | {right} |" for left, right in rows), ""])


def _fields(name: str) -> Sequence[OptionField]:
    return load(name).Options.FIELDS


def _usage(name: str, fields: Iterable[OptionField]) -> str:
    words = ["fw", name]
    for field in fields:
        if not field.flags:
            word = f"{'[OPTIONS] ' * field.verbatim}{field.metavar}{'…' * field.many}"
            words.append(word if field.required else f"[{word}]")
    return f"    {' '.join(words)}\n"


def _rows_of(name: str, fields: Sequence[OptionField]) -> Iterator[str]:
    """A table of the command's own options, and a line for those that are explained elsewhere on the page."""
    shared = [field for field in fields if field in SHARED]
    own = [field for field in fields if field not in SHARED]
    before = next((each for each in DOCUMENTED if sum(field in _fields(each) for field in own) > _FEW), name)
    same = [field for field in own if before != name and field in _fields(before)]
    if rows := [field for field in own if field not in same and field.help != ENTRY]:
        yield _table(rows)
    if same:
        yield _line(f"Same as [`{before}`](#{before.replace(' ', '-')})", same)
    if shared:
        yield _line("[Shared options](#shared-options)", shared)


def _line(where: str, fields: Iterable[OptionField]) -> str:
    return fill(f"{where}: {', '.join(f'`{field.label}`' for field in fields)}.", _WIDTH, break_on_hyphens=False) + "\n"


def _table(fields: Iterable[OptionField]) -> str:
    ordered = sorted(fields, key=lambda field: bool(field.flags))  # arguments first
    rows = [f"| {_spelling(field)} | {_escaped(field.help)} |" for field in ordered]
    return "\n".join(["| Argument or option | Description |", "|---|---|", *rows, ""])


def _spelling(field: OptionField) -> str:
    value = f" {field.metavar}" if field.flags and field.metavar is not None else ""
    if field.implied is not None:
        value = f" [{field.metavar}]"
    return ", ".join(f"`{each}{value}`" for each in field.flags or [f"{field.metavar}{'…' * field.many}"])


def _escaped(text: str) -> str:
    return text.replace("|", "\\|")
