"""List the ways in which encoders escape one character: the inverse of `notations`.

A value with few letters and digits has no literal to search for, so the engine searches for a part of it with every
possible escaping of the other characters.
"""

from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from typing import Final
from urllib.parse import quote
lazy from html.entities import html5

_NAMED: Final = {"\b": "b", "\t": "t", "\n": "n", "\f": "f", "\r": "r"}  # RFC 8259, 7
_SHORT_IN_JSON: Final = {"\b": "\\b", "\t": "\\t", "\n": "\\n", "\f": "\\f", "\r": "\\r", '"': '\\"', "\\": "\\\\"}
_ENTITIES: Final = {"<": "&lt;", ">": "&gt;", "&": "&amp;", '"': "&quot;", "'": "&apos;"}
_JSON_IN_HTML: Final = {**_ENTITIES, '"': "\\&quot;", "'": "&#x27;"}

ENCODER_COUNT: Final = 51  # the number of ways that `list_escapes` returns


def split_characters(value: bytes) -> list[bytes]:
    """The characters of a value; its bytes, if it is no text, or is cut off within a character."""
    try:
        return [character.encode() for character in value.decode()]
    except UnicodeDecodeError:
        return [bytes((byte,)) for byte in value]


def list_spellings(units: Sequence[bytes]) -> list[tuple[bytes, ...]]:
    """Some characters, as written by each encoder that escapes all but letters and digits."""
    escapes = [[unit] * ENCODER_COUNT if unit.isalnum() else list_escapes(unit) for unit in units]
    return list(zip(*escapes, strict=True))


def list_escapes(unit: bytes) -> list[bytes]:
    """A character, as each encoder writes it if it escapes it; at one index always the same encoder's.

    Args:
        unit: in UTF-8; or a byte that is not text.
    """
    digits = [f"{byte:02x}" for byte in unit]
    percent = "".join(f"%{pair.upper()}" for pair in digits)
    text_escapes = [
        percent,
        percent.lower(),
        "+" if unit == b" " else percent,  # of forms
        "+" if unit == b" " else percent.lower(),
        percent.replace("%", "%25"),
        percent.replace("%", "%2525"),
        "_" if unit == b" " else percent.replace("%", "="),  # RFC 2047, 4.2; RFC 2045, 6.7
        "".join(f"\\x{pair}" for pair in digits),
        "".join(f"\\x{pair.upper()}" for pair in digits),
        "".join(f"\\{byte:03o}" for byte in unit),
    ]
    byte_escapes = [
        b"".join(b"\\" + bytes((byte,)) for byte in unit),  # Perl's quotemeta
        # zsh's history (Src/utils.c, metafy)
        b"".join(bytes((0x83, byte ^ 0x20)) if 0x83 <= byte <= 0xA2 else bytes((byte,)) for byte in unit),
    ]

    with suppress(UnicodeDecodeError):
        text_escapes += _list_text_escapes(unit.decode())
    written = [*byte_escapes, *(form.encode() for form in text_escapes)]
    return written + [unit] * (ENCODER_COUNT - len(written))


def _list_text_escapes(character: str) -> list[str]:
    """A character as each encoder of text writes it: one row for each encoder."""
    number = ord(character)
    is_apostrophe = character == "'"
    is_named = character in _NAMED

    # UTF-16 writes a character beyond U+FFFF, such as an emoji, as two code units.
    code_units = character.encode("utf-16-be").hex(" ", 2).split()
    is_surrogate_pair = len(code_units) > 1
    utf16 = "".join(f"\\u{unit}" for unit in code_units)
    utf16_upper = "".join(f"\\u{unit.upper()}" for unit in code_units)

    json = _SHORT_IN_JSON.get(character, utf16)
    json_upper = _SHORT_IN_JSON.get(character, utf16_upper)
    json_twice = json.replace("\\", "\\\\").replace('"', '\\"')
    backslashed = "\\" + _NAMED.get(character, character)
    python_escape = _escape_for_python(character)
    entity = _ENTITIES.get(character, f"&#{number};")

    return [
        # JSON, also inside a JSON string or a URL
        json,
        json_upper,
        json_twice,
        json_twice.replace("\\", "\\\\").replace('"', '\\"'),
        quote(_SHORT_IN_JSON.get(character, character), safe=""),
        utf16,
        utf16_upper,
        quote(json, safe=""),
        # String literals of other languages and formats
        f"\\u{{{number:x}}}" if number > 127 else json,  # Rust, Swift, PHP
        f"\\U{number:08x}" if is_surrogate_pair else json,  # Go
        f"\\U{number:08X}" if is_surrogate_pair else json_upper,
        backslashed,
        f"$'{json}'" if is_named else f"\\\\{character}",  # zsh; .NET's and Java's regular expressions in strings
        f"'$'{json}''" if is_named else json,  # coreutils
        '\\""' if character == '"' else json,  # JSON in CSV
        _JSON_IN_HTML.get(character, json),
        f"\\{number:x} ",  # CSS
        f"\\{number:X} ",
        python_escape,
        python_escape[:2] + python_escape[2:].upper(),  # PyYAML
        utf16_upper.replace("\\", "%") if number > 255 else f"%{number:02X}",  # ECMA-262, B.2.1.1
        # HTML and XML
        entity,
        "&#x27;" if is_apostrophe else entity,  # Python
        f"&#{number};" if character in "'\"" else entity,  # Go, Jinja
        "&#39;" if is_apostrophe else entity,
        entity.replace("&", "&amp;"),
        f"&#{number:02};",
        f"&#{number:03};",
        f"&#x{number:x};",
        f"&#x{number:X};",
        f"&#x{code_units[0]};&#x{code_units[1]};" if is_surrogate_pair else f"&#x{number:02x};",  # Java
        _names().get(character, entity),
        # Shells, and formats that double a character
        _escape_for_script(character),
        "'\"'\"'" if is_apostrophe else f"^{character}",  # POSIX shells; cmd
        "'\\'" if is_apostrophe else json,  # zsh omits quotes that would be empty
        "\\''" if is_apostrophe else json,
        "''" if is_apostrophe else json,  # SQL, YAML, PowerShell
    ]


def _escape_for_python(character: str) -> str:
    if character in "\t\n\r\\'\"":
        return "\\" + _NAMED.get(character, character)
    number = ord(character)
    if number < 0x100:
        return f"\\x{number:02x}"
    if number < 0x10000:
        return f"\\u{number:04x}"
    return f"\\U{number:08x}"


def _escape_for_script(character: str) -> str:
    """One row for several encoders, which each escape different characters."""
    if character == "'":  # POSIX shells
        return "'\\''"
    if character in '"$%{}':  # CSV, compose, systemd, Terraform
        return 2 * character
    if character == " ":  # web forms
        return "+"
    return f"`{character}"  # PowerShell


@cache
def _names() -> dict[str, str]:
    """The shortest entity of HTML for each character."""
    longest_first = sorted(html5, key=lambda name: (-len(name), name))
    return {html5[name]: f"&{name}" for name in longest_first if name.endswith(";")}
