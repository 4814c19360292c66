"""Exclude files from a scan of commits with the ``.fwignore`` files in those commits."""

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.flow.time_slices import Steps
from factorywager.project.exclusions import FWIGNORE, IGNORE_FILE_TOO_LARGE, MAX_IGNORE_FILE_SIZE, ExclusionRules

if TYPE_CHECKING:
    from collections.abc import Callable

    from .finding import Findings


INDEX: Final = ""  # in place of a commit: what is staged

_BATCH_CHECK: Final = ("cat-file", "--batch-check=%(objectname) %(objecttype) %(objectsize)")


class CommittedRules:
    """The ``.fwignore`` files of some commits. A path is excluded only if every commit excludes it.

    Those of the work tree do not count: a file that is never committed could hide one that is, and no reviewer would
    see it.

    Args:
        commits: their names, or `INDEX`.
        output: runs git, and returns what it prints.
        findings: notes the paths that are left out, and the files that are not followed.
        exclude: further patterns, relative to the top of the work tree.
        fwignore: whether to follow the files.
    """

    def __init__(
        self,
        commits: Sequence[str],
        output: Callable[..., Steps[bytes]],
        findings: Findings,
        exclude: Sequence[str] = (),
        *,
        fwignore: bool = True,
    ) -> None:
        self._output = output
        self._findings = findings
        self._fwignore = fwignore
        self._rules = {commit: ExclusionRules(exclude, (), findings) for commit in dict.fromkeys(commits)}
        self._known: set[str] = set()  # directories whose rules were read, each with a slash behind it
        for rules in self._rules.values():
            rules.set_root(".")

    def check_excluded(self, paths: Sequence[str]) -> Steps[bool]:
        """Whether every one of a file's paths, from the top of the work tree on, is left out, which is noted."""
        excluder = yield from self.find_excluders(paths)
        if len(excluder) < len(paths):
            return False
        self._findings.record_excluded(excluder[paths[0]], is_directory=False)
        return True

    def find_excluders(self, paths: Sequence[str]) -> Steps[dict[str, str]]:
        """Those of these files that are left out, each with the rules file or option."""
        if self._fwignore:
            yield from self._read(paths)
        by_path = {path: [rules.find_excluder(f"./{path}") for rules in self._rules.values()] for path in paths}
        return {
            path: excluders[0]
            for path, excluders in by_path.items()
            if excluders and excluders[0] is not None and None not in excluders
        }

    def _read(self, paths: Iterable[str]) -> Steps[None]:
        """Read the rules files above these paths, those at the top first."""
        above = _list_directories_above(paths)
        # git reads one name from each line, so it cannot be asked for a name with a newline.
        directories = sorted(directory for directory in above - self._known if "\n" not in directory)
        self._known |= above
        wanted = [(commit, directory) for commit in self._rules for directory in directories]
        if not wanted:
            return

        names = "".join(f"{commit}:{directory}{FWIGNORE}\n" for commit, directory in wanted)
        described = yield from self._output(*_BATCH_CHECK, stdin=names.encode("utf-8", "surrogateescape"))
        for (commit, directory), line in zip(wanted, described.split(b"\n"), strict=False):
            # git answers "HASH blob SIZE" for a file, and "NAME missing" if there is none. NAME may have spaces.
            fields = line.split(b" ")
            if len(fields) < 3:
                continue
            name, kind, size = fields[-3:]
            if kind != b"blob" or not size.isdigit():
                continue

            if int(size) > MAX_IGNORE_FILE_SIZE:
                self._findings.skip(f"{directory}{FWIGNORE}", IGNORE_FILE_TOO_LARGE)
                continue
            text = yield from self._output("cat-file", "blob", name.decode())
            self._rules[commit].add_rules(f"./{directory}", f"{directory}{FWIGNORE}", text)


def _list_directories_above(paths: Iterable[str]) -> set[str]:
    """For ``src/app/main.py``, these are ``src/app/``, ``src/`` and the top, which is an empty text."""
    directories = set()
    for path in paths:
        directory = ""
        for part in path.split("/"):
            directories.add(directory)
            directory += f"{part}/"
    return directories
