"""Find the code blocks, and the commands in running text, in the pages of a release."""

import io
import re
import subprocess
import tarfile
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

ROOT: Final = Path(__file__).parents[3]

_CODE: Final = re.compile(
    r"^(?P<indent> *)```(?P<language>[^\n]*)\n(?P<fenced>(?s:.*?))^(?P=indent)```"
    r"|(?<=\n\n)(?P<indented>(?:    \S.*\n)+)"
    r"|`(?P<inline>(?:[A-Z_]+=\S+ )?(?:fw|factorywager)\s[^`]+)`",
    re.M,
)


class Block(NamedTuple):
    """A piece of code in a page.

    Attributes:
        language: as the page names it; ``sh`` for an indented block, ``synopsis`` for one below a command's heading,
            and ``inline`` for a command in running text.
    """

    language: str
    text: str


def read_pages(commit: str) -> dict[str, str]:
    """The README and docs of a commit, by path."""
    argv = ["git", "archive", commit, "README.md", "docs"]
    packed = subprocess.run(argv, cwd=ROOT, capture_output=True, check=True, timeout=60).stdout
    with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
        return {each.name: archive.extractfile(each).read().decode() for each in archive if each.name.endswith(".md")}


def find_blocks(page: str) -> Iterator[Block]:
    """All code of a page, in order."""
    for found in _CODE.finditer(page):
        if found["inline"]:
            yield Block("inline", " ".join(found["inline"].split()).replace(r"\|", "|"))
        elif found["indented"] and re.search(r"^#+ `.*`\n\n\Z", page[: found.start()][-80:], re.M):
            yield Block("synopsis", found["indented"].strip())
        elif found["indented"]:
            yield Block("sh", textwrap.dedent(found["indented"]))
        else:
            yield Block(found["language"], textwrap.dedent(found["fenced"]))


def list_commands(block: Block) -> list[str]:
    """The command lines of a shell block or terminal transcript, without comments."""
    lines = re.sub(r" *\\\n *", " ", block.text).splitlines()
    if block.language == "console":
        lines = [line[2:] for line in lines if line.startswith("$ ")]
    return [command for line in lines if (command := re.sub(r"(^|\s+)# .*", "", line))]
