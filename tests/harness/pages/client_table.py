"""`ClientTable`: the list and the table of clients in docs/reference/agents.md, which say what the tests saw."""

import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Final

PAGE: Final = Path(__file__).parents[3] / "docs/reference/agents.md"
SDKS: Final = Path(__file__).parents[1] / "peers/sdks/node_modules"
_BEGIN, _END = "<!-- clients -->\n", "<!-- end of clients -->"
_WORKS: Final = "works | works"
_UNGROUPED: Final = "Programs"  # the group of a name without a prefix such as "Node: "
_HEAD: Final = "| client | `fw agent run` | with `--sandbox` |\n|---|---|---|\n"


class ClientTable:
    """
    Args:
        write: whether to update the page instead of comparing it; the tests must run in one process then.
    """

    def __init__(self, *, write: bool) -> None:
        self._write = write

    def check_client(self, name: str, attempt: Callable[[Sequence[str], bool], str], setting: str = "") -> None:
        """Try a client with and without the sandbox, and compare the result with the page.

        Args:
            attempt: takes options for `fw run` and whether to apply the setting; returns the error, or "" on success.
            setting: what the client may need, as the page says it.
        """
        cells, errors = [], []
        for options in ((), ("--contain",)):
            errors.append(attempt(options, False))
            if not errors[-1]:
                cells.append("works")
                continue
            if setting:
                errors.append(attempt(options, True))
            cells.append("does not work" if errors[-1] else f"needs {setting}")
        if cells[0] == cells[1] and cells[0].startswith("needs"):
            cells[1] = "needs the same"
        result = " | ".join(cells)
        before, _, rest = PAGE.read_text().partition(_BEGIN)
        section, _, after = rest.partition(_END)
        results = _parse_results(section)
        report = "\n".join([f"{name}: {result}", *errors])
        if self._write:
            results[name] = result
            PAGE.write_text(f"{before}{_BEGIN}{_format_results(results)}{_END}{after}")
            print(report)
        else:
            assert results.get(name) == result, f"{PAGE.name} lacks this result; --write-pages writes it\n{report}"


def _parse_results(section: str) -> dict[str, str]:
    """Each client's two cells, by its name."""
    results = dict(re.findall(r"^\| (.+?) \| (.+) \|$", section.partition(_HEAD)[2], re.M))
    for group, members in re.findall(r"^- (\w+): (.+)$", section, re.M):
        prefix = "" if group == _UNGROUPED else f"{group}: "
        results |= {prefix + member: _WORKS for member in members.split("; ")}
    return results


def _format_results(results: Mapping[str, str]) -> str:
    """A list of the clients that work unchanged, and a table of the others."""
    groups: dict[str, list[str]] = {}
    rows = []
    for name in sorted(results, key=str.lower):
        if results[name] == _WORKS:
            group, _, member = name.rpartition(": ")
            groups.setdefault(group or _UNGROUPED, []).append(member)
        else:
            rows.append(f"| {name} | {results[name]} |\n")
    items = [f"- {group}: {'; '.join(members)}\n" for group, members in groups.items()]
    return f"{''.join(items)}\nThese need a setting or the sandbox:\n\n{_HEAD}{''.join(rows)}"
