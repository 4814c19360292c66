"""Find the files that Prisma loads. It expands only ``${NAME}``, and has no escape for ``$``."""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final

from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.project.dotenv.syntax.loaders import LOADERS
from factorywager.project.survey.files import Survey, join_paths, match_path
from factorywager.project.survey.packages import PackageManifest

from .tools import Tool
from .uses import LoaderUse

_PRISMA: Final = Tool("Prisma")
_NEEDING_ESCAPES: Final = frozenset(
    name for name, loader in LOADERS.items() if loader.runtime and (loader.reexpands or loader.syntax == "expand")
)


def find_prisma_uses(
    survey: Survey, packages: Iterable[PackageManifest], others: Sequence[LoaderUse]
) -> Iterator[LoaderUse]:
    """Yield a use for each package with Prisma 6 or earlier. Prisma 7 and 8 load no file.

    Args:
        others: all other uses.
    """
    escaped_patterns = [pattern for use in others if use.loader in _NEEDING_ESCAPES for pattern in use.paths]
    for package in packages:
        needs = package.dependencies
        version = re.search(r"\d+", needs.get("prisma") or needs.get("@prisma/client") or "7")
        if version is not None and int(version[0]) >= 7:
            continue

        paths = join_paths(package.folder, (".env", "prisma/.env"))
        if any(match_path(path, pattern) for path in paths for pattern in escaped_patterns):
            # A framework such as Next.js needs \$, so Prisma got the backslash in plaintext too.
            yield LoaderUse("dotenv-expand", package.path, paths, tool=_PRISMA)
        else:
            yield LoaderUse(_choose_loader(survey, paths), package.path, paths, tool=_PRISMA)


def _choose_loader(survey: Survey, paths: Collection[str]) -> str:
    """Return a loader for which `fw run` puts no backslash before a ``$``."""
    lines = [line for path in paths for line in index_lines(survey.read_text(path)).values()]
    has_built_line = any(line.form == "value" and "${" in line.text for line in lines)
    return "prisma" if has_built_line else "prisma-preloaded"
