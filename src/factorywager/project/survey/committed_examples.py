"""The example files in git, such as ``.env.example``. Everyone who can clone has their values, so those are no secrets.

An example that is not committed proves nothing: it may be a fresh copy of the real file.
"""

import os
import re
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Final

from factorywager.detection.heuristics import Appearance, is_sample_token
from factorywager.detection.samples import has_issued_token
from factorywager.formats.classification import find_suspicion, rate_randomness
from factorywager.model.paths import make_relative_path
from factorywager.project.dotenv.syntax.file_names import is_dotenv_example
from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.system.files.reading import decode_file_text
from factorywager.system.git import parse_blobs, read_git
from factorywager.system.repositories import find_worktree_root

if TYPE_CHECKING:
    from factorywager.flow import Deadline, Flow

LIST_TREE: Final = ("ls-tree", "-r", "-z", "--full-tree")
READ_BLOBS: Final = ("cat-file", "--batch")

_MAX_EXAMPLE_SIZE: Final = 1 << 20  # bytes; nobody copies a larger one
_MAX_SAMPLE_LENGTH: Final = 100  # characters; a longer random text may spell a word such as "mock" by chance
_TREE_ENTRY: Final = re.compile(rb"100[0-7]{3} blob ([0-9a-f]+)\t(.*)", re.DOTALL)
_COMMENT_MARK: Final = re.compile(r"^[ \t]*#+", re.MULTILINE)
_MODEL_NAME: Final = re.compile(r"@?[a-z]{2,20}(?:[/.:-][a-z0-9]{1,10})*/[a-z]{2,12}[0-9]?(?:[.:-][a-z0-9]{1,10})+")


class CommittedExamples:
    """The assignments in a repository's example files, including those that are commented out.

    Args:
        contents: the files' bytes, by path.
    """

    def __init__(self, contents: Mapping[str, bytes]) -> None:
        self._paths: dict[tuple[str, str], dict[str, str]] = {}  # the first example in each folder
        self._lines: set[bytes] = set()
        for path, raw in contents.items():
            if len(raw) > _MAX_EXAMPLE_SIZE:
                continue
            self._lines.update(line.strip() for line in raw.splitlines())
            folder = os.path.normpath(os.path.dirname(path))
            text = decode_file_text(raw)
            comments = [_COMMENT_MARK.sub("", row) for row in text.splitlines() if _COMMENT_MARK.match(row)]
            for line in (line for fragment in (text, *comments) for line in index_lines(fragment).values()):
                self._paths.setdefault((line.name, _unquote(line.text)), {}).setdefault(folder, path)

    def find_example(self, name: str, written: str, near: str) -> str | None:
        """The path of the example that gives a variable this value; of several, the closest to the file ``near``."""
        paths = self._paths.get((name, _unquote(written)), {})
        folder = os.path.dirname(near)
        if folder in paths:  # comparing each app's values with every app's example would be quadratic
            return paths[folder]
        return min(paths.values(), key=lambda path: make_relative_path(path, folder).count(os.sep), default=None)

    def has_line(self, line: bytes) -> bool:
        """Whether an example has this line, such as a comment."""
        return line.strip() in self._lines

    def list_possible_keys(self) -> list[str]:
        """The variables whose value looks like a real secret."""
        return [name for name, value in self._paths if find_suspicion(name, value) and may_be_real(value)]


def read_committed_examples(folder: str, deadline: Deadline) -> Flow[CommittedExamples]:
    """The examples in the last commit of a folder's repository, by absolute path; none without git or a commit."""
    top = find_worktree_root(folder)
    if top is None:
        return CommittedExamples({})
    blobs = parse_example_blobs((yield from read_git(top, deadline, *LIST_TREE, "HEAD")) or b"")
    if not blobs:
        return CommittedExamples({})
    output = yield from read_git(top, deadline, *READ_BLOBS, stdin=format_blob_names(blobs.values()))
    contents = parse_blobs(output or b"")
    return CommittedExamples({os.path.join(top, path): contents.get(blob, b"") for path, blob in blobs.items()})


def may_be_real(value: str) -> bool:
    """Whether a value of an example looks generated, unlike ``minioadmin`` or a model's name."""
    if has_issued_token(value):
        return True
    is_short_word = len(value) <= _MAX_SAMPLE_LENGTH and "://" not in value
    if is_short_word and (is_sample_token(value) or _MODEL_NAME.fullmatch(value)):
        return False
    return rate_randomness(value) >= Appearance.PASSWORD


def parse_example_blobs(listing: bytes) -> dict[str, str]:
    """The blob of each example in the output of `LIST_TREE`, by its path from the top of the repository."""
    entries = (_TREE_ENTRY.fullmatch(entry) for entry in listing.split(b"\0") if re.search(rb"(?i)env|\.vars", entry))
    blobs = {os.fsdecode(entry[2]): entry[1].decode() for entry in entries if entry is not None}
    return {path: blob for path, blob in blobs.items() if is_dotenv_example(path)}


def format_blob_names(blobs: Iterable[str]) -> bytes:
    """The standard input of `READ_BLOBS`."""
    return "".join(f"{blob}\n" for blob in dict.fromkeys(blobs)).encode()


def _unquote(written: str) -> str:
    is_quoted = len(written) > 1 and written[0] == written[-1] and written[0] in "'\"`"
    return (written[1:-1] if is_quoted else written).replace("\r\n", "\n")
