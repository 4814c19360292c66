"""Print what a commit's command line takes and prints: one fact a line, sorted.

    .venv/bin/python cli_surface.py          in the root of a checkout

`cli.txt` in the last release's directory is its own output, and `test_cli_surface.py` checks that today's only adds to
it.  Options and arguments come from the program, exit statuses and schemas from its reference.  This file also runs
with the release's program, so it imports nothing else but the standard library.
"""

import json
import re
import sys
from collections.abc import Iterable, Iterator
from importlib import import_module
from pathlib import Path
from typing import Any

EVERY = "(every command)"

_NOTHING: dict[str, Any] = {"type": "null"}  # of a command without a document

_STATUSES = re.compile(r"^## Exit statuses\n(.*?)(?=^##|\Z)", re.M | re.S)
_STATUS = re.compile(r"^\| (\d+) \| ([^|]*) \|", re.M)


def surface(root: Path) -> list[str]:
    """Every fact about the program in use, with the reference of its checkout's root."""
    registry: Any = import_module("factorywager.cli.registry")
    reference = root / "docs" / "reference"
    page = (reference / "cli.md").read_text(encoding="utf-8")
    schemas = json.loads((reference / "cli.schema.json").read_text(encoding="utf-8"))["$defs"]
    named = {f"#/$defs/{key}": schema for key, schema in schemas.items()}
    facts: dict[str, set[str]] = {}
    for name in registry.NAMES:
        schema = schemas.get(name.replace(" ", "-"), _NOTHING)
        facts[name] = {*_taken(registry.load(name)), *(f"json {each}" for each in _shape(schema, "", named))}
    shared = set.intersection(*facts.values())
    lines = [f"{name}: {fact}" for name, own in facts.items() for fact in ("", *own - shared)]
    lines += [f"{EVERY}: {fact}" for fact in shared]
    statuses = page + (reference / "errors.md").read_text(encoding="utf-8")
    return sorted({*(line.rstrip() for line in lines), *_statuses(statuses)})


def spread(lines: Iterable[str]) -> set[str]:
    """The facts of a surface, with those of every command written out for each."""
    known = list(lines)
    commands = [line[:-1] for line in known if line.endswith(":")]
    return {
        f"{name}{line.removeprefix(EVERY)}"
        for line in known
        for name in (commands if line.startswith(EVERY) else ("",))
    }


def _statuses(page: str) -> Iterator[str]:
    for status, codes in _STATUS.findall("".join(_STATUSES.findall(page))):
        yield f"exit status {status}"
        yield from (f"exit status {status}: {code}" for code in re.findall(r"`(\w+)`", codes))


# --- options and arguments ----------------------------------------------------------------------


def _taken(command: Any) -> Iterator[str]:
    fields = command.Options.FIELDS
    arguments = [field for field in fields if not field.flags]
    least = sum(field.required for field in arguments)
    most = len(arguments)
    yield from (f"takes {count} argument{'s' * (count != 1)}" for count in range(least, most + 1))
    if any(field.many for field in arguments):
        yield "takes any number of arguments"
    for at, field in enumerate(arguments, 1):
        yield from (f"argument {at} may be {choice}" for choice in field.choices)
    for field in fields:
        for flag in field.flags:
            yield f"{flag} takes {'no value' if field.metavar is None else 'a value'}"
            yield from (f"{flag} may be {choice}" for choice in field.choices)
            if field.many:
                yield f"{flag} may be given several times"
            if field.default not in (None, False, (), []):
                yield f"{flag} is {field.default} by default"


# --- documents ------------------------------------------------------------------------------------


def _shape(schema: dict[str, Any], place: str, named: dict[str, Any]) -> Iterator[str]:
    """Each place in a document, ``.entries[].name``, with the types or values that it can have."""
    if "$ref" in schema:
        schema = named.get(schema["$ref"], _NOTHING)
    for part in schema.get("anyOf", ()):
        yield from _shape(part, place, named)
    values = schema.get("enum", [schema["const"]] if "const" in schema else [])
    kinds = schema.get("type", [])
    for kind in {*([kinds] if isinstance(kinds, str) else kinds), *map(_kind, values)}:
        yield f"{place or '.'} may be {kind}"
    yield from (f"{place or '.'} may be {json.dumps(value)}" for value in values if isinstance(value, str))
    for name, part in schema.get("properties", {}).items():
        yield from _shape(part, f"{place}.{name}", named)
    yield from (f"{place}.{name} is always there" for name in schema.get("required", ()))
    if isinstance(others := schema.get("additionalProperties"), dict):
        yield from _shape(others, f"{place}.*", named)
    if "items" in schema:
        yield from _shape(schema["items"], f"{place}[]", named)


def _kind(value: object) -> str:
    return "null" if value is None else {bool: "boolean", int: "integer", str: "string"}[type(value)]


if __name__ == "__main__":
    sys.path.insert(0, "src")
    print("\n".join(surface(Path())))
