"""`Matrix`: the table of tool versions and error messages, whose cells are what the tests saw the tools say."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Final

PAGE: Final = Path(__file__).parents[2] / "addons/integrations/versions/README.md"
COLUMNS: Final = ("Tool", "Oldest", "Newest", "Tested with", "Store locked", "Secret missing", "Multiline value")

# What each tool does in the tests when it needs its login.
_ASKED: Final[Mapping[str, str]] = {
    "Next": "`loadEnvConfig`, `fw project env-file --link`",
    "Vite": "`loadEnv`, `fw project env-file --link`",
    "Yarn": "`fw run yarn npm whoami`",
    "ansible-vault": "`ansible-vault view`",
    "aws": "`aws sts get-caller-identity`",
    "botocore": "`get_credentials`",
    "cargo": "`cargo owner --list`",
    "docker": "`docker manifest inspect`",
    "dotenv": "`config`, `fw project env-file --link`",
    "git": "`git ls-remote`",
    "git, with a token": "`git credential fill`",
    "google-auth": "`refresh`",
    "kubectl": "`kubectl get`",
    "npm": "`fw run npm whoami`",
    "pip": "`pip download`",
    "pnpm": "`pnpm whoami`, `pnpm install`",
    "pnpm before 11": "`fw run pnpm install`",
    "podman": "`podman search`",
    "poetry": "`poetry publish`",
    "python-dotenv": "`dotenv_values`, `fw project env-file --link`",
    "skopeo": "`skopeo inspect`",
    "ssh": "`ssh`, with an agent",
    "terraform": "`terraform init`",
    "twine": "`twine upload`",
    "uv": "`uv pip install`",
}

_BEGIN, _END = "<!-- matrix -->\n", "<!-- end of matrix -->"


class Matrix:
    """What was seen is held against the page, or written into it.

    Args:
        write: whether the page follows the tests, which run in one process then.
    """

    def __init__(self, *, write: bool) -> None:
        self._write = write

    def saw(self, tool: str, version: str, **cells: str) -> None:
        """What a tool did; the names are those of the columns, in lower case with underscores."""
        rows = _rows()
        row = _row(rows, tool)
        if self._write:
            row["Oldest"] = row["Oldest"] or version
            row["Newest"] = max(row["Newest"], version, key=_order)
        for name, text in cells.items():
            column = name.replace("_", " ").capitalize()
            assert column in COLUMNS, column
            text = " ".join(text.split()).replace("|", "\\|")
            if self._write:
                row[column] = text
            else:
                assert row[column] == text, f"{PAGE.name}, {tool}, {column}; --write-pages writes it"
        if self._write:
            _write(rows)


def _order(version: str) -> list[int]:
    return [int(each) for each in re.findall(r"\d+", version)]


def _row(rows: dict[str, dict[str, str]], tool: str) -> dict[str, str]:
    row = rows.setdefault(tool, dict.fromkeys(COLUMNS, ""))
    row |= {"Tool": tool, "Tested with": _ASKED[tool]}
    return row


def _rows() -> dict[str, dict[str, str]]:
    table = PAGE.read_text().partition(_BEGIN)[2].partition(_END)[0]
    rows = {}
    for line in table.splitlines()[2:]:
        cells = [cell.strip().replace("\0", "\\|") for cell in line.replace("\\|", "\0").strip("|").split("|")]
        rows[cells[0]] = dict(zip(COLUMNS, cells, strict=True))
    return rows


def _write(rows: dict[str, dict[str, str]]) -> None:
    before, _, rest = PAGE.read_text().partition(_BEGIN)
    rows = dict(sorted(rows.items(), key=lambda row: row[0].lower()))
    lines = [COLUMNS, ["---"] * len(COLUMNS), *([row[each] for each in COLUMNS] for row in rows.values())]
    table = "".join(f"| {' | '.join(cells)} |\n" for cells in lines)
    PAGE.write_text(f"{before}{_BEGIN}{table}{_END}{rest.partition(_END)[2]}")
