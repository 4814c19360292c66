"""docs/reference/manifest.md: its example, and the tables of it that are generated from the grammar."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from factorywager.project.kinds.registry import KINDS
from factorywager.project.manifest.grammar import ROOT, SECRET, ManifestKey

PATH: Final = Path(__file__).parents[3] / "docs/reference/manifest.md"
EXAMPLE: Final = re.findall(r"^```toml\n(.*?)^```", PATH.read_text(), re.M | re.S)[0]

# What a summary does not show already: "whether …" is a boolean, and most values are texts.
_SHAPES: Final[Mapping[str, str]] = {
    "texts": "array",
    "span": "duration, such as `90d`",
    "date": "date",
    "type": "[type](#types)",
    "chain": "array",
    "required": "boolean or array",
    "requests": "array",
    "hosts": "array",
}


def generated(page: str) -> str:
    """The page with its tables as the code has them."""
    tables = {"keys": "\n".join(map(_table, ROOT)), "types": _types()}
    part = re.compile(r"(<!-- (keys|types) -->\n).*?(<!-- end of \2 -->\n)", re.S)
    return part.sub(lambda found: found[1] + tables[found[2]] + found[3], page)


def _table(name: str) -> str:
    key = ROOT[name]
    head = f"[{name}.NAME]" if key.has_named_tables else f"[{name}]"
    table = key.table or {}
    same = [] if name == "secrets" else [each for each, inner in table.items() if inner is SECRET.get(each)]
    rows = [
        f"| `{path}` | {_escaped(inner.summary)}{_value(inner)} |" for path, inner in _keys(table) if path not in same
    ]
    parts = [f"### `{head}`", "", f"{key.summary[:1].upper()}{key.summary[1:]}.", ""]
    if rows:
        parts += ["| key | description |", "|---|---|", *rows, ""]
    if same:
        parts += [
            f"Also accepts these keys of [`[secrets.NAME]`](#secretsname): {', '.join(f'`{each}`' for each in same)}.",
            "",
        ]
    return "\n".join(parts)


def _keys(table: Mapping[str, ManifestKey], before: str = "") -> Iterator[tuple[str, ManifestKey]]:
    for name, key in table.items():
        yield before + name + (".PROFILE" if key.has_named_tables else ""), key
        if key.table is not None and not key.has_named_tables:
            yield from _keys(key.table, f"{before}{name}.")


def _value(key: ManifestKey) -> str:
    value = ", ".join(f"`{each}`" for each in key.choices) or _SHAPES.get(key.shape)
    return f" ({value})" if value else ""


def _types() -> str:
    rows = []
    for kind in KINDS.values():
        options = "; ".join(f"`{name}`: {option.summary}" for name, option in kind.options.items())
        rows.append(f"| `{kind.name}` | {_escaped(kind.summary)} | {_escaped(options)} |")
    return "\n".join(["| type | value | options |", "|---|---|---|", *rows, ""])


def _escaped(text: str) -> str:
    return text.replace("|", "\\|")
