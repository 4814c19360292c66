"""Go: ``os.Getenv``, ``os.LookupEnv``, ``os.ExpandEnv``, the tags of structs, and the options of command lines."""

import re
from collections.abc import Iterator
from typing import Final

from .env_read import VARIABLE_NAME, EnvRead
from .quoting import BLANK, GO, LinePositions, blank_non_code

_READ: Final = re.compile(
    rf"(?<![\w.])(?:os|syscall)\.(?P<how>Getenv|LookupEnv)\(\s*(?:(?P<mark>[\"`])(?P<text>{BLANK}+)(?P=mark)|(?P<name>\w+))\s*\)"
)
_EXPANDED: Final = re.compile(rf"(?<![\w.])os\.Expand(?:Env)?\(\s*([\"`])({BLANK}+)\1")
_IN_TEXT: Final = re.compile(r"\$(?:\{([A-Za-z_][A-Za-z0-9_]*)\}|([A-Za-z_][A-Za-z0-9_]*))")
# github.com/urfave/cli, alecthomas/kingpin and spf13/viper
_LISTED: Final = re.compile(
    rf"\b(?:EnvVars(?:\(|:\s*\[\]string\{{)|Envar\(|BindEnv\(\s*\"{BLANK}*\"\s*,)((?:\s*\"{BLANK}+\"\s*,?)+)"
)
_STRING: Final = re.compile(rf"\"({BLANK}+)\"")
_CONSTANT: Final = re.compile(rf"(?m)^[ \t]*+(?:const\s+|var\s+)?(\w+)(?:\s+string)?\s*=\s*\"({BLANK}+)\"")
_TAG: Final = re.compile(rf"`({BLANK}+)`")
# github.com/caarlos0/env and github.com/kelseyhightower/envconfig
_IN_TAG: Final = re.compile(r"\b(?:env|envconfig):\"([A-Za-z_][A-Za-z0-9_]*)((?:,[A-Za-z]+)*)\"")


def find_reads(text: str) -> Iterator[EnvRead]:
    """Every read, and every field that a library fills."""
    if "nv" not in text:  # as in Getenv, envconfig and Envar
        return

    code, lines = blank_non_code(text, GO), LinePositions(text)
    constants = {constant[1]: text[constant.start(2) : constant.end(2)] for constant in _CONSTANT.finditer(code)}
    for read in _READ.finditer(code):
        group = "text" if read["text"] is not None else "name"
        name = text[read.start(group) : read.end(group)]
        if group == "name":
            name = constants.get(name, "")
        if VARIABLE_NAME.fullmatch(name):
            yield EnvRead(name, *lines.line_and_column(read.start(group)), optional=read["how"] == "LookupEnv")

    for read in _EXPANDED.finditer(code):
        for match in _IN_TEXT.finditer(text, *read.span(2)):
            yield EnvRead(match[1] or match[2], *lines.line_and_column(match.start(match.lastindex or 0)))
    for read in _LISTED.finditer(code):  # the command line may have them instead
        for match in _STRING.finditer(code, *read.span(1)):
            yield EnvRead(text[match.start(1) : match.end(1)], *lines.line_and_column(match.start(1)), optional=True)

    for tag in _TAG.finditer(code):
        written = text[tag.start(1) : tag.end(1)]
        for read in _IN_TAG.finditer(written):
            is_required = "required" in read[2] or "notEmpty" in read[2] or 'required:"true"' in written
            optional = not is_required or "default:" in written.lower()
            yield EnvRead(read[1], *lines.line_and_column(tag.start(1) + read.start(1)), optional=optional)
