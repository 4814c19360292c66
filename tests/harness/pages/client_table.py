"""`ClientTable`: the table of clients in docs/reference/clients.md, whose cells are what the tests saw."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

PAGE: Final = Path(__file__).parents[3] / "docs/reference/clients.md"
SDKS: Final = Path(__file__).parents[1] / "peers/sdks/node_modules"
_BEGIN, _END = "<!-- clients -->\n", "<!-- end of clients -->"
_HEAD: Final = "| client | `fw agent run` | with `--sandbox` |\n|---|---|---|\n"


class ClientTable:
    """
    Args:
        write: whether to update the page instead of comparing it; the tests must run in one process then.
    """

    def __init__(self, *, write: bool) -> None:
        self._write = write

    def check_client(self, name: str, attempt: Callable[[Sequence[str], bool], str], setting: str = "") -> None:
        """Try a client with and without the sandbox, and compare the result with its row.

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
        row = f"| {name} | {' | '.join(cells)} |\n"
        before, _, rest = PAGE.read_text().partition(_BEGIN)
        table, _, after = rest.partition(_END)
        rows = table.splitlines(keepends=True)[2:]
        if self._write:
            rows = sorted([row, *(each for each in rows if not each.startswith(f"| {name} |"))], key=str.lower)
            PAGE.write_text(f"{before}{_BEGIN}{_HEAD}{''.join(rows)}{_END}{after}")
            print(row, *errors, sep="\n")
        else:
            assert row in rows, "\n".join([f"{PAGE.name} lacks this row; --write-pages writes it", row, *errors])
