"""`GitClone`: tells a repository's committed files from the user's own, and whose repository it is."""

import hashlib
import os
from functools import cached_property
from typing import Final

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline
from factorywager.system.git import git_command
from factorywager.system.processes import RunProcess

_GIT_TIMEOUT: Final = 3.0
_MAX_OUTPUT_BYTES: Final = 64 << 20  # bytes of the list of files
_RECENT_COMMITS: Final = 300  # commits


class GitClone:
    """A work tree.  If git cannot answer, nothing counts as committed, so nothing is hidden."""

    def __init__(self, top: str) -> None:
        self._top = top

    @cached_property
    def is_foreign(self) -> bool:
        """Whether it has a remote, and none of its recent commits is the user's."""
        lines = self._run_git("config", "--get-regexp", r"^(user\.(name|email)|remote\..*\.url)$").lower().splitlines()
        if not any(line.startswith(b"remote.") for line in lines):
            return False
        user = {line.partition(b" ")[2] for line in lines if line.startswith(b"user.")}
        return not user or user.isdisjoint(
            self._run_git("log", f"-{_RECENT_COMMITS}", "--format=%an%n%ae").lower().splitlines()
        )

    def is_committed(self, path: str, raw: bytes) -> bool:
        """Whether the last commit has a file with these contents.  `git status` could run the repository's filters."""
        blob = self._blobs.get(os.fsencode(path.removeprefix(os.path.join(self._top, "")).replace(os.sep, "/")))
        if blob is None:
            return False
        algorithm = "sha1" if len(blob) == 40 else "sha256"
        return any(
            hashlib.new(algorithm, b"blob %d\0%b" % (len(data), data), usedforsecurity=False).hexdigest() == blob
            for data in (raw, raw.replace(b"\r\n", b"\n"))
        )

    @cached_property
    def _blobs(self) -> dict[bytes, str]:
        entries = (
            entry.partition(b"\t") for entry in self._run_git("ls-tree", "-rz", "--full-tree", "HEAD").split(b"\0")
        )
        return {name: metadata.rpartition(b" ")[2].decode() for metadata, _, name in entries}

    def _run_git(self, *arguments: str) -> bytes:
        try:
            command = git_command(*arguments, repository=os.path.join(self._top, ".git"))
            finished = RunProcess(command, Deadline(_GIT_TIMEOUT), max_output=_MAX_OUTPUT_BYTES).perform()
        except FactoryWagerError:
            return b""
        return b"" if finished.status else bytes(finished.output)
