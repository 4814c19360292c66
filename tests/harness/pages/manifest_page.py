"""docs/reference/manifest.md: its examples, and the tables of it that are generated from the grammar."""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from factorywager.project.kinds.registry import KINDS
from factorywager.project.manifest.grammar import LEASES, ROOT, SECRET, SOURCE, ManifestKey

PATH: Final = Path(__file__).parents[3] / "docs/reference/manifest.md"
SHORT_EXAMPLE, *_PARTS = re.findall(r"^```toml\n(.*?)^```", PATH.read_text(), re.M | re.S)
EXAMPLE: Final = "".join(_PARTS)  # the page says that they form one manifest

# What a summary does not show already: "whether …" is a boolean, and most values are texts.
_SHAPES: Final[Mapping[str, str]] = {
    "texts": "array",
    "span": "duration",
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
        is_issuer = name in LEASES and key is SOURCE[name]  # its keys are in docs/reference/leases.md
        if key.table is not None and not key.has_named_tables and not is_issuer:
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
