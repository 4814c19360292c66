"""List the ways in which encoders escape one character: the inverse of `notations`.

A value with few letters and digits has no literal to search for, so the engine searches for a part of it with every
possible escaping of the other characters.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from typing import Final
from urllib.parse import quote

_NAMED: Final = {"\b": "b", "\t": "t", "\n": "n", "\f": "f", "\r": "r"}  # RFC 8259, 7
_ENTITIES: Final = {"<": "&lt;", ">": "&gt;", "&": "&amp;", '"': "&quot;", "'": "&apos;"}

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
    number = ord(character)
    wide = character.encode("utf-16-be").hex()
    halves = [wide[at : at + 4] for at in range(0, len(wide), 4)]
    upper = [half.upper() for half in halves]
    short = f"\\{_NAMED[character]}" if character in _NAMED else None
    json = short or (f"\\{character}" if character in '"\\' else "".join(f"\\u{half}" for half in halves))
    json_upper = short or (f"\\{character}" if character in '"\\' else "".join(f"\\u{half}" for half in upper))
    json_twice = json.replace("\\", "\\\\").replace('"', '\\"')
    python_escape = (
        f"\\x{number:02x}" if number < 0x100 else f"\\u{number:04x}" if number < 0x10000 else f"\\U{number:08x}"
    )
    if character in "\t\n\r\\'\"":
        python_escape = short or f"\\{character}"
    entity = _ENTITIES.get(character, f"&#{number};")
    apostrophe = character == "'"
    in_html = {**_ENTITIES, '"': "\\&quot;", "'": "&#x27;"}  # of JSON
    return [
        json,
        json_upper,
        json_twice,
        json_twice.replace("\\", "\\\\").replace('"', '\\"'),
        quote(short or (f"\\{character}" if character in '"\\' else character), safe=""),
        "".join(f"\\u{half}" for half in halves),
        "".join(f"\\u{half.upper()}" for half in halves),
        "".join(f"%5Cu{half}" for half in halves) if number > 127 else quote(json, safe=""),
        f"\\u{{{number:x}}}" if number > 127 else json,  # Rust, Swift, PHP
        f"\\U{number:08x}" if len(halves) > 1 else json,  # Go
        f"\\U{number:08X}" if len(halves) > 1 else json_upper,
        short or f"\\{character}",
        f"$'{json}'" if short else f"\\\\{character}",  # zsh; .NET's and Java's regular expressions in strings
        f"'$'{short}''" if short else json,  # coreutils
        f'{json[:-1]}""' if character == '"' else json,  # in CSV
        in_html.get(character, json),
        f"\\{number:x} ",  # CSS
        f"\\{number:X} ",
        python_escape,
        python_escape[:2] + python_escape[2:].upper(),  # PyYAML
        "".join(f"%u{half.upper()}" for half in halves) if number > 255 else f"%{number:02X}",  # ECMA-262, B.2.1.1
        entity,
        "&#x27;" if apostrophe else entity,  # Python
        f"&#{number};" if character in "'\"" else entity,  # Go, Jinja
        "&#39;" if apostrophe else entity,
        entity.replace("&", "&amp;"),
        f"&#{number:02};",
        f"&#{number:03};",
        f"&#x{number:x};",
        f"&#x{number:X};",
        "".join(f"&#x{half};" for half in halves) if len(halves) > 1 else f"&#x{number:02x};",
        _names().get(character, entity),
        "'\\''"
        if apostrophe
        else 2 * character
        if character in '"$%{}'
        else "+"
        if character == " "
        else f"`{character}",
        "'\"'\"'" if apostrophe else f"^{character}",
        "'\\'" if apostrophe else json,
        "\\''" if apostrophe else json,
        "''" if apostrophe else json,
    ]


@cache
def _names() -> dict[str, str]:
    """The shortest entity of HTML for each character."""
    from html.entities import html5

    longest_first = sorted(html5, key=lambda name: (-len(name), name))
    return {html5[name]: f"&{name}" for name in longest_first if name.endswith(";")}
