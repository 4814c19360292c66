"""The reference of the library, made of its docstrings: `page` is what reference/library.md has in the site."""

from __future__ import annotations

import inspect
import re
import textwrap
from collections.abc import Iterator
from enum import Enum
from types import ModuleType
from typing import Any

import factorywager

_HEAD = """# Library reference

The public classes and functions of the `factorywager` package. See the [library guide](../guides/library.md) for
examples, and [Errors](errors.md) for the exceptions.

`AsyncSecrets` has the same methods as `Secrets`, but they return awaitables. `secrets`, `load`, `resolve`,
`resolve_all`, `SecretsManager`, `HybridConfig`, `Rotation` and `Sync` each have an asyncio version in
`factorywager.aio` and a blocking version in `factorywager.blocking`.
"""

_FIRST = ("Secrets", "AsyncSecrets")
_ONLY_THEMSELVES = (
    "AsyncSecrets",
    "MemoryStore",
    "ProjectSource",
)  # their methods are described elsewhere, or for others

_SECTION = re.compile(r"(Args|Attributes|Raises|Returns|Yields)(?: \((.*)\))?:")
_SINCE = re.compile(r"\.\. version(added|changed):: ([\d.]+)")
_ITEM = re.compile(r"([\w`*, .]+?): (.*)")
_MISSING = re.compile(r" = (<[\w ]+>|\w+\([^)]*\))")  # what may be left out


def page() -> str:
    """The page in Markdown."""
    names = dict.fromkeys((*_FIRST, *factorywager.__all__))
    return "\n".join([_HEAD, *(line for name in names for line in _described(name))])


def _described(name: str) -> Iterator[str]:
    found = getattr(factorywager, name)
    if isinstance(found, ModuleType):
        return  # `errors` has a page of its own
    if not inspect.isclass(found) and not inspect.isroutine(found):
        yield f"## `{name}`\n\nA ready-made `{type(found).__name__}` object that uses the default store.\n"
        return
    yield f"## `{name}`\n"
    if inspect.isclass(found) and issubclass(found, Enum):
        yield ", ".join(f"`{each.name}`" for each in found) + "\n"
    elif inspect.isroutine(found) or not issubclass(found, (tuple, Exception)):
        yield _signature(name, found)
    yield from markdown(inspect.getdoc(found) or "")
    if name in _ONLY_THEMSELVES or not inspect.isclass(found) or issubclass(found, Enum):
        return
    for verb, function in sorted(_methods(found).items()):
        yield f"### `{name}.{verb}`\n"
        yield _signature(verb, function)
        yield from markdown(inspect.getdoc(function) or "")


def _methods(found: type) -> dict[str, Any]:
    """The public methods that this program has written, with a docstring, whichever of its classes has them."""
    methods = {}
    for name in (each for each in dir(found) if not each.startswith("_")):
        method = getattr(found, name)
        own = getattr(method, "__module__", None) or ""
        if inspect.isroutine(method) and own.startswith("factorywager") and method.__doc__:
            methods[name] = method
    return methods


def _signature(name: str, found: Any) -> str:
    try:
        said = str(inspect.signature(found))
    except ValueError:
        return ""
    said = _MISSING.sub(" = …", said.replace("'", "").replace("(self, ", "(").replace("(self)", "()"))
    lines = textwrap.wrap(f"{name}{said}", 90, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False)
    return "\n".join(["```text", *lines, "```\n"])


def markdown(docstring: str) -> Iterator[str]:
    """A docstring's paragraphs, and its sections as lists."""
    code = False
    for line in docstring.splitlines():
        text = line.strip()
        if code and (not text or line.startswith("    ")):
            yield line
            continue
        code = False
        if section := _SECTION.fullmatch(text):
            yield f"**{section[1]}**{f' ({section[2]})' if section[2] else ''}\n"
        elif since := _SINCE.fullmatch(text):
            yield f"*{'New' if since[1] == 'added' else 'Changed'} in {since[2]}.*\n"
        elif text == "::":
            code = True
        elif line.startswith("    ") and not line.startswith("     ") and (item := _ITEM.fullmatch(text)):
            yield f"- `{item[1].replace('`', '')}`: {_inline(item[2])}"
        else:
            yield f"{'  ' if line.startswith('     ') else ''}{_inline(text)}"
    yield ""


def _inline(text: str) -> str:
    return text.replace("``", "`")
