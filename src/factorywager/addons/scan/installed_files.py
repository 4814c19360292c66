"""`InstalledFiles`: recognizes unchanged files of installed Python packages.

Possible secrets in them are not the user's: they are keys of tests, and examples in documentation.
"""

import hashlib
import os
from base64 import urlsafe_b64encode
from pathlib import Path
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import make_relative_path
from factorywager.system.files.descriptor import read_blocking
from factorywager.system.files.reading import open_no_follow, read_file_text

if TYPE_CHECKING:
    from .finding import Findings, ScanTarget

_NAME: Final = "--unknown (unmodified files of installed packages)"

_DEBIAN_PACKAGES: Final = Path("/usr/lib/python3/dist-packages")
_DIRECTORIES: Final = ("site-packages", "dist-packages")
_MAX_RECORD_SIZE: Final = 16 << 20  # bytes of a list of files; that of ansible has 1 MB
_CHUNK_SIZE: Final = 1 << 16  # bytes

_Digest = tuple[str, str]  # the algorithm, and what it makes, written as the lists have it


class InstalledFiles:
    """The lists of the files of installed packages, read when first needed.

    Args:
        findings: notes the files in which possible secrets are left out.
    """

    def __init__(self, findings: Findings) -> None:
        self._findings = findings
        self._answers: dict[str, bool] = {}
        self._digests: dict[Path, dict[str, _Digest]] = {}  # by directory of packages

    def has(self, target: ScanTarget) -> bool:
        """Whether a file is one of Python's own tests, or is as its package delivered it."""
        if target.place != "file":
            return False
        if target.path not in self._answers:
            self._answers[target.path] = is_installed = self._has(Path(os.path.abspath(target.path)))  # links stay
            if is_installed:
                self._findings.record_excluded(_NAME, is_directory=False)
        return self._answers[target.path]

    def _has(self, path: Path) -> bool:
        for above in path.parents:
            if above.name in _DIRECTORIES:
                expected = self._of(above).get(Path(make_relative_path(path, above)).as_posix())
                return expected is not None and _digest(path, expected[0]) == expected
            if above.name == "test" and (above.parent / "sysconfig.py").is_file():
                return True
        return False

    def _of(self, directory: Path) -> dict[str, _Digest]:
        if directory not in self._digests:
            self._digests[directory] = digests = _read_debian_digests() if directory == _DEBIAN_PACKAGES else {}
            for record in directory.glob("*.dist-info/RECORD"):
                # PEP 610: it came from a directory or a repository, which may be the user's own
                if not (record.parent / "direct_url.json").exists():
                    digests.update(_read(record))
        return self._digests[directory]


def _read_debian_digests() -> dict[str, _Digest]:
    """The digests of files in Debian's own packages (deb-md5sums(5))."""
    digests: dict[str, _Digest] = {}
    for listed in Path("/var/lib/dpkg/info").glob("python3*.md5sums"):
        for line in read_file_text(listed, _MAX_RECORD_SIZE).splitlines():
            digest, _, path = line.partition("  ")
            digests[path.removeprefix(f"{str(_DEBIAN_PACKAGES)[1:]}/")] = "md5", digest
    return digests


def _read(record: Path) -> dict[str, _Digest]:
    """The digest of each file (the binary distribution format, "The .dist-info directory")."""
    fields = (line.rsplit(",", 2) for line in read_file_text(record, _MAX_RECORD_SIZE).splitlines())
    return {
        row[0].strip('"'): ("sha256", row[1][7:]) for row in fields if len(row) == 3 and row[1].startswith("sha256=")
    }


def _digest(path: Path, algorithm: str) -> _Digest | None:
    hasher = hashlib.new(algorithm, usedforsecurity=False)
    buffer = bytearray(_CHUNK_SIZE)
    try:
        descriptor = open_no_follow(path)
        try:
            while size := read_blocking(descriptor, buffer):
                hasher.update(memoryview(buffer)[:size])
        finally:
            os.close(descriptor)
    except OSError:
        return None
    in_base64 = urlsafe_b64encode(hasher.digest()).rstrip(b"=").decode()
    return algorithm, in_base64 if algorithm == "sha256" else hasher.hexdigest()
