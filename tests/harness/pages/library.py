"""Generate docs/reference/library.md from the library's docstrings. `--write-pages` writes it."""

import inspect
import re
import textwrap
from annotationlib import Format
from collections.abc import Iterator
from enum import Enum
from types import ModuleType
from typing import Any

import factorywager

_HEAD = """# Library reference

<!-- Generated from the docstrings: pytest tests/docs/test_site.py -k library_reference --write-pages -->

The public names of the `factorywager` package. See the [library guide](../guides/library.md) for examples, and
[Errors](errors.md) for the exceptions. [Frameworks](../guides/frameworks.md) covers `factorywager.contrib`, and
[Test your program](../guides/library.md#test-your-program) covers `factorywager.testing`.

**Await whatever is marked `async`**, and the methods of `secrets` and `AsyncSecrets`. Of the top-level names,
`Secrets` and `load` block. To choose, import from `factorywager.blocking` or `factorywager.aio`: each has its own
`secrets`, functions, `SecretsManager`, `HybridConfig`, `Rotation` and `Sync`.
"""

_FIRST = ("Secrets", "AsyncSecrets")
_WITHOUT_METHODS = ("MemoryStore", "ProjectSource")  # only the library and pydantic call their methods
_INTERNAL_METHODS = ("Ref.of", "Ref.possible", "Secret.adopt")
_ASYNC_SECRETS = """\
The asyncio version of [`Secrets`](#secrets), with the same arguments. Its methods are `async`, and `close` is called
`aclose`. Use `async with` for the object and for `lease`, and `async for` with `watch`. `clear` is not `async`.
"""

_SECTION = re.compile(r"(Args|Attributes|Raises|Returns|Yields)(?: \((.*)\))?:")
_ITEM = re.compile(r"([\w`*, .]+?): (.*)")
_MISSING = re.compile(r" = (MISSING|<[\w ]+>|\w+\([^)]*\))")  # what may be left out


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
    if name == "AsyncSecrets":
        yield _ASYNC_SECRETS
        return
    if found.__name__ != name:
        yield f"The [Bun.secrets guide](../bun.md)'s name for [`{found.__name__}`](#{found.__name__.lower()}).\n"
        return
    if inspect.isclass(found) and issubclass(found, Enum):
        yield ", ".join(f"`{each.name}`" for each in found) + "\n"
    elif inspect.isroutine(found) or not issubclass(found, (tuple, Exception)):
        yield _signature(name, found)
    yield from markdown(inspect.getdoc(found) or "")
    if name in _WITHOUT_METHODS or not inspect.isclass(found) or issubclass(found, Enum):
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
        is_public = f"{found.__name__}.{name}" not in _INTERNAL_METHODS
        if is_public and inspect.isroutine(method) and own.startswith("factorywager") and method.__doc__:
            methods[name] = method
    return methods


def _signature(name: str, found: Any) -> str:
    """An indented block, with one line for each parameter if one line is too short."""
    signature = inspect.signature(found, annotation_format=Format.STRING)
    text = re.sub(r"'([^',]+(?:, [^',]+)*)'", r"\1", str(signature))  # annotations are strings
    text = _MISSING.sub(" = …", re.sub(r"\(self\b(?:, )?", "(", text))
    text = (
        text.replace("SecretsBase", "Secrets | AsyncSecrets")
        .replace("builtins.", "")
        .replace("datetime.datetime", "datetime")
    )
    if inspect.isclass(found):
        text = text.removesuffix(" -> None")
    if inspect.iscoroutinefunction(found) or " -> Coroutine[" in text:
        name, text = f"async {name}", re.sub(r"-> Coroutine\[Any, Any, (.*)\]", r"-> \1", text)
    if len(name + text) > 96:
        parameters, _, result = text[1:].rpartition(")")
        lines = re.split(r", (?=\*|\w+:)", parameters)
        text = "(\n" + "".join(f"    {line},\n" for line in lines) + f"){result}"
    return textwrap.indent(f"{name}{text}\n", "    ")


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
        elif text == "::":
            code = True
        elif line.startswith("    ") and not line.startswith("     ") and (item := _ITEM.fullmatch(text)):
            yield f"- `{item[1].replace('`', '')}`: {_inline(item[2])}"
        else:
            yield f"{'  ' if line.startswith('     ') else ''}{_inline(text)}"
    yield ""


def _inline(text: str) -> str:
    return text.replace("``", "`")
