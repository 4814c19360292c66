"""Find the files that serverless-dotenv-plugin loads, and the loaders that it behaves like.

The plugin gives functions only the names that a dotenv file sets.  So a secret needs a reference, unless the
service's configuration passes it on by itself, or keeps it from the functions.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from factorywager.formats.classification import find_suspicion
from factorywager.project.dotenv.syntax.lines import DotenvLine, index_lines
from factorywager.project.survey.files import Survey
from factorywager.project.survey.packages import PackageManifest
from factorywager.project.survey.serverless_config import SERVERLESS_PLUGIN, ServerlessService, list_configs

from .code import MODE_FILES
from .tools import Tool
from .uses import Caveat, LoaderUse

_DOLLAR: Final = Caveat(
    f"{SERVERLESS_PLUGIN} may alter a $ in a stored value; use a value without $, or add `--except NAME`",
    "obstacle",
    r"\w+=.*\$",
)


def find_serverless_uses(survey: Survey, packages: Iterable[PackageManifest]) -> Iterator[LoaderUse]:
    """Yield the uses of each service that may have the plugin."""
    dependents = {package.folder: package.path for package in packages if SERVERLESS_PLUGIN in package.dependencies}
    for folder in survey.folders:
        configs = list_configs(survey, folder)
        if not configs and folder in dependents:  # the configuration has another name
            yield from _find_uses(survey, ServerlessService(survey, dependents[folder], ""))
        for path in configs:
            service = ServerlessService(survey, path, survey.read_text(path))
            if service.has_plugin(is_installed=bool(dependents)):
                yield from _find_uses(survey, service)


def _find_uses(survey: Survey, service: ServerlessService) -> Iterator[LoaderUse]:
    patterns = service.list_dotenv_files(MODE_FILES)
    lines = list(_read_lines(survey, patterns))
    secrets = list(filter(_is_secret, lines))
    needed = frozenset(line.name for line in lines if service.needs_line(line.name))
    expanding = "dotenv-expand" if service.expands else "dotenv"
    use = LoaderUse(expanding, service.path, patterns, tool=Tool(SERVERLESS_PLUGIN))

    # A project without secrets gets them later, from `fw set`.
    if any(line.name in needed for line in secrets or lines):
        yield use._replace(loader="dotenv-parse")
        yield use._replace(caveat=_DOLLAR if service.expands else None)
        return
    # What the plugin makes of a $ must not stop the import of a secret that only other programs use.
    if any("$" in line.text and not service.reads(line.name) for line in secrets):
        use = use._replace(loader="dotenv")
    yield use._replace(needed_lines=needed)


def _read_lines(survey: Survey, patterns: Sequence[str]) -> Iterator[DotenvLine]:
    for path in survey.list_matching(patterns):
        yield from index_lines(survey.read_text(path)).values()


def _is_secret(line: DotenvLine) -> bool:
    return line.refers_to_store or find_suspicion(line.name, line.without_any_quotes) is not None
