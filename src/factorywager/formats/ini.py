"""Generic INI files, parsed by `configparser`. A value gets a remark if other tools would parse it differently."""

import re
from collections.abc import Iterator, Mapping
from typing import Final

from .found import FoundValue
from .tool_files import rawconfig

name = "ini"

# git's documentation (git-config, "Syntax"), MySQL's (Using Option Files), PHP's (parse_ini_file)
_DISPUTED: Final = re.compile(r"[\"'#;\\]")
_ODD_SPACE: Final = re.compile(r"[^\S \n]")


def recognizes(file: str) -> bool:
    """``.ini`` and ``.cfg``."""
    return file.lower().endswith((".ini", ".cfg"))


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """See `rawconfig.read`."""
    found_values = rawconfig.read(raw, file, environment)
    return [
        found_value._replace(remarks=(*found_value.remarks, *_remarks(raw, found_value)))
        for found_value in found_values
    ]


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return rawconfig.read_values(raw, file, environment)


def _remarks(raw: bytes, found_value: FoundValue) -> Iterator[str]:
    if _DISPUTED.search(found_value.value):
        yield "git, MySQL and PHP handle quotes, backslashes, # and ; in a value differently"
    if "\n" in found_value.value:
        yield "git and MySQL read each line of this value as a separate option"
    for place in found_value.slots:
        lines = raw[raw.rfind(b"\n", 0, place.begin) + 1 : place.end] + raw[place.end :].partition(b"\n")[0]
        if _ODD_SPACE.search(lines.decode().strip("\t\r\n")):
            yield "git handles whitespace other than spaces in this value differently"
            return
