"""INI files of the AWS tools, pip and twine, which all use `configparser.RawConfigParser`.

`ini` handles INI files of unknown tools.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple
lazy import configparser

from factorywager.errors import CorruptError
from factorywager.formats.document import (
    Document,
    drop_unsafe_slots,
    join_key_path,
    make_unwritable_error,
    mark_unrewritable,
)
from factorywager.formats.found import FoundValue

name = "rawconfig"

_LINE: Final = re.compile(r"[^\r\n]*(?:\r\n|\n|\r|\Z)")
_HEADER: Final = re.compile(r"\[(.+)\]")
_OPTION: Final = re.compile(r"(?P<option>.*?)\s*(?P<delimiter>[=:])\s*(?P<value>.*)")
_COMMENT: Final = ("#", ";")


def recognizes(file: str) -> bool:
    """No file: the tools that read it have formats of their own."""
    return False


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every option of every section, as ``section.option``; options in lower case, as the tools see them.

    Raises:
        CorruptError: `configparser` cannot read the file, or a section has an option twice.
    """
    document = Document(raw, file)
    values = _values(document)
    found_values = []
    for option in _options(document.text):
        key = join_key_path((option.section, option.name))
        if key in values:
            place = document.make_slot(option.begin, option.end, _writer(option.indent))
            found_value = FoundValue(key, values[key], document.line_number_at(option.begin), (place,))
            found_values.append(mark_unrewritable(found_value) if option.commented else found_value)
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return _values(Document(raw, file))


def _values(document: Document) -> dict[str, str]:
    """Every option by its key.

    Raises:
        CorruptError: see `read`.
    """
    parser = configparser.RawConfigParser(default_section="\0")  # no file can name it, so none is special
    try:
        # text files are opened with universal newlines
        parser.read_string(document.text.replace("\r\n", "\n").replace("\r", "\n"))
    except configparser.DuplicateOptionError as error:
        document.reject_line(error.lineno or 1, "duplicate option in this section")
    except configparser.DuplicateSectionError as error:
        document.reject_line(error.lineno or 1, "duplicate section")
    except configparser.MissingSectionHeaderError as error:
        document.reject_line(error.lineno, "expected a [section] header before this line")
    except configparser.ParsingError as error:
        document.reject_syntax(error.errors[0][0] if error.errors else 1, "expected name = value")
    except configparser.Error:
        raise CorruptError(f"{document.file}: not a valid INI file") from None
    return {
        join_key_path((section, option)): value
        for section in parser.sections()
        for option, value in parser.items(section)
    }


class _Option(NamedTuple):
    """The place of one option's value, in a file that `configparser` can read."""

    section: str
    name: str
    begin: int
    end: int
    indent: str  # the text before its name
    commented: bool  # between the lines of the value there are comments, which a new value would remove


def _options(text: str) -> Iterator[_Option]:
    section = ""
    indent = ""
    option: _Option | None = None
    comment_since = False

    for line in _LINE.finditer(text):
        content = line[0].strip()
        if not content:
            continue
        if content.startswith(_COMMENT):
            comment_since = True
            continue

        begin = line.start() + len(line[0]) - len(line[0].lstrip())
        end = begin + len(content)
        before = text[line.start() : begin]
        if option is not None and len(before) > len(indent):
            option = option._replace(end=end, commented=option.commented or comment_since)
            continue

        if option is not None:
            yield option
            option = None
        indent, comment_since = before, False
        header = _HEADER.match(content)
        if header is not None:
            section = header[1]
        else:
            pair = _OPTION.fullmatch(content)
            if pair is not None:
                value_begin = begin + pair.start("value")
                option = _Option(
                    section=section,
                    name=pair["option"].lower(),
                    begin=value_begin,
                    end=end,
                    indent=indent,
                    commented=False,
                )
    if option is not None:
        yield option


def _writer(indent: str) -> Callable[[str], bytes]:
    return lambda text: _format_value(text, indent).encode()


def _format_value(text: str, indent: str) -> str:
    """The value, with further lines indented deeper than the first, so that they are part of the value.

    Raises:
        ArgumentValueError: `configparser` would read something else, because it strips lines and drops comments.
    """
    written = text.replace("\n", f"\n{indent}\t")
    parser = configparser.RawConfigParser(default_section="\0")
    try:
        parser.read_string(f"[s]\n{indent}o = {written}\n{indent}p = 1\n".replace("\r\n", "\n").replace("\r", "\n"))
        same = dict(parser.items("s")) == {"o": text, "p": "1"}
    except configparser.Error, AttributeError:
        same = False
    if not same:
        raise make_unwritable_error("an INI file", "with blank lines, comment lines, or spaces around a line")
    return written
