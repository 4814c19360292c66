"""`NearbySurvey`: what `run`, `get` and `export` may find out about the files around one ``[dotenv]`` table.

The import records what it finds. These short searches protect tests from a default or a file that was added later.
"""

import os
import re
from collections.abc import Mapping, Sequence
from functools import cached_property
from itertools import islice
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import identify_path
from factorywager.project.dotenv.syntax.file_names import is_dotenv_example, is_dotenv_name, is_example
from factorywager.project.location import is_within

from .files import (
    MAX_SOURCE_FILES,
    NEARBY,
    WHOLE,
    WIDE,
    YAML_SUFFIXES,
    Folder,
    Survey,
    is_makefile,
    join_paths,
    list_parents,
    may_set_defaults,
    read_folder,
    read_text,
    remove_comments,
)
lazy from .compose import is_compose_file
lazy from .defaults import find_defaults, is_named_by_test_setup, is_served_by_dotenv
lazy from .loaders.babel_imports import list_only_imported
lazy from .loaders.search import find_uses
lazy from .loaders.vite_plus import find_lost_variables, list_task_commands
lazy from .mode_files import collect_mentions, is_mentioned, is_spelled_out, list_sources
lazy from .readers import RepositorySurvey
lazy from .removed_loaders import list_removed_loaders
lazy from .script_loads import read_scripts
lazy from .scripts.modes import is_test_path

if TYPE_CHECKING:
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader
    from factorywager.project.manifest.compiled import DotenvTable

# How the names of the files begin that configure test runners and Compose.  Every run looks for defaults in these.
_CONFIG_PREFIXES: Final = (
    "conftest.", "pytest.", "pyproject.", "tox.", "setup", "phpunit.", "bootstrap.", "package.json", "composer.json",
    "jest.", "vitest.", "playwright.", "Makefile", "spec_helper.", "test_helper.", "rails_helper.", "main_test.",
    "compose.", "compose-", "docker-compose",
)  # fmt: skip


class NearbySurvey:
    """The files around a table. Each search happens once, when it is first needed.

    Args:
        top: the root of the repository or project; no folder above it is searched.
        folders: further folders whose files count.
    """

    def __init__(self, table: DotenvTable, top: str, folders: Sequence[str]) -> None:
        self.table = table
        self._top = top
        self._folders = folders
        self._defaults: dict[str, set[str]] = {}  # the variables that each file of code gives a default

    @cached_property
    def paths(self) -> Sequence[str]:
        """The files in the table's folder, one level below it, above it, and wherever the manifest points."""
        directory = self.table.directory
        own = read_folder(directory)
        below = own.list_searched_folders()[: NEARBY.folders]
        others = dict.fromkeys([*below, *self._folders, *list_parents(directory, self._top)])
        del others[directory]

        paths = [path for folder in (own, *map(read_folder, others)) for path in _select_files(folder)]
        return list(dict.fromkeys([*paths, *self._listed]))

    @cached_property
    def sources(self) -> Sequence[str]:
        """The paths of the code, scripts and configuration above the table's folder, and then below it."""
        return list(list_sources(self.table.directory, self._top))

    @cached_property
    def mentions(self) -> str:
        """The text of the `sources` that mention dotenv files, for `mode_files.is_mentioned`."""
        return collect_mentions(self.table.directory, self._top)

    def has_other_app(self) -> bool:
        """Whether a folder below the top, and outside the table's, has a dotenv file."""
        paths = [path for path in Survey(self._top, NEARBY).dotenv_files if not is_example(path)]
        return any(not is_within(path, self.table.directory) and os.path.dirname(path) != self._top for path in paths)

    def names_mode(self, mode: str | None) -> bool:
        """Whether code or scripts may load the file of a mode."""
        return mode is not None and is_mentioned(mode, self.mentions)

    def spells_out_mode(self, mode: str | None) -> bool:
        """Whether code or scripts have the very name of a mode's file, unlike a loader that goes by the mode."""
        return mode is not None and is_spelled_out(mode, self._code)

    def may_have_default(self, name: str) -> bool:
        """Whether `find_default_setters` has a file, or the tests' setup names the variable in any other way."""
        return bool(self.find_default_setters(name) or self.find_test_setups(name))

    def find_test_setups(self, name: str, *, in_tests: bool = False) -> list[str]:
        """The paths of the files that set tests up, and that name a variable; see `find_default_setters`."""
        sources = self._configuration | self._tests if in_tests else self._configuration
        if not (paths := [path for path, text in sources.items() if name in text]):
            return []
        return [path for path in paths if is_named_by_test_setup(name, path, self.table.directory, sources[path])]

    def find_default_setters(self, name: str, *, in_tests: bool = False) -> list[str]:
        """The paths of the files that give a variable a default: those of the manifest, and configuration nearby.

        Args:
            in_tests: whether to read the tests nearby as well, which takes longer.
        """
        sources = self._configuration | self._tests if in_tests else self._configuration
        if not (paths := [path for path, text in sources.items() if name in text]):
            return []
        imported_paths = join_paths(self.table.directory, self.table.files)
        paths = [path for path in paths if may_set_defaults(path) and not is_served_by_dotenv(path, imported_paths)]
        for path in paths:
            if path not in self._defaults:
                self._defaults[path] = find_defaults(path, self.table.directory, sources[path])
        return [path for path in paths if name in self._defaults[path]]

    @cached_property
    def scripts(self) -> Mapping[str, str]:
        """The text of each shell script, makefile and list of tasks, by path."""
        return read_scripts(self.table.directory, self._top)

    def read_callers(self, loader: DotenvLoader) -> dict[str, str]:
        """Return the text of each file of code that has a loader's `DotenvLoader.call`, by path."""
        suffix, pattern = loader.call or ("", "")
        paths = [path for path in self.sources if path.endswith(suffix)] if suffix else []
        texts = {path: read_text(path) for path in paths[: WIDE.folder_entries]}
        return {path: text for path, text in texts.items() if re.search(pattern, text)}

    def find_literal_reader(self, path: str) -> str | None:
        """Return a file that would misread ``${NAME:-value}`` in a dotenv file. This searches the whole project."""
        return RepositorySurvey(self._top).find_literal_reader(path)

    def list_removed_loaders(self) -> list[str]:
        """Return the table's loaders that the project no longer uses. This searches the whole project."""
        return list_removed_loaders(self.table, RepositorySurvey(self._top))

    def is_only_imported(self, name: str) -> bool:
        """Whether code gets a variable only with react-native-dotenv's import, which needs no line for it."""
        if '"react-native-dotenv"' not in "".join(self._configuration.values()):
            return False
        if len(self.sources) > MAX_SOURCE_FILES:
            return False
        return name in self._imported_variables

    @cached_property
    def _imported_variables(self) -> set[str]:
        return list_only_imported(map(read_text, self.sources))

    def read_yaml_files(self) -> dict[str, str]:
        """The texts of the Compose files nearby, and of any other YAML files that the manifest lists."""
        return {path: text for path, text in self._configuration.items() if path.endswith(YAML_SUFFIXES)}

    def list_folder(self, folder: str) -> list[str]:
        """Return the paths of the files in one folder."""
        return read_folder(folder, WHOLE).list_files()

    def list_examples(self, folder: str) -> list[str]:
        """Return the paths of the files such as ``.env.example`` in one folder."""
        return list(filter(is_dotenv_example, _select_files(read_folder(folder))))

    def read_makefiles(self) -> dict[str, str]:
        """Return the text of each of the repository's own makefiles, without comments."""
        paths = Survey(identify_path(self._top), WIDE).list_files(is_makefile)
        return {path: remove_comments(read_text(path)) for path in paths}

    def find_lost_to_cache(self, argv: Sequence[str], folder: str) -> set[str]:
        """Return the variables that the script of ``vp run --cache SCRIPT`` loses. This searches the whole project."""
        survey = Survey(self._top)
        return find_lost_variables(survey, " ".join(argv), folder, find_uses(survey))

    def list_env_file_tasks(self, argv: Sequence[str]) -> Sequence[str]:
        """Return the Vite+ tasks that a command may start, if any has ``--env-file``. 1.8.5 did not record those."""
        if self._env_file_survey is None:
            return []
        return list_task_commands(self._env_file_survey, argv)

    @cached_property
    def _env_file_survey(self) -> Survey | None:
        """The table's folder, if it has Vite+, and ``--env-file`` in its configuration."""
        if '"vite-plus"' not in "".join(self._configuration.values()):  # so that nothing need be read
            return None
        survey = Survey(self.table.directory, NEARBY._replace(folders=1))
        configs = survey.list_files(lambda name: name.startswith("vite.config."))
        return survey if "--env-file" in "".join(map(read_text, configs)) else None

    @cached_property
    def compose_words(self) -> set[str]:
        """The words in all of the repository's Compose files; none if it is too large to search."""
        survey = Survey(self._top, WIDE)
        if survey.is_partial:
            return set()

        words = set()
        for path in survey.list_files(lambda name: name.endswith(YAML_SUFFIXES)):
            if is_compose_file(path, text := read_text(path)):
                words.update(re.findall(r"\w+", text))
        return words

    @cached_property
    def _listed(self) -> Sequence[str]:
        return join_paths(self.table.directory, self.table.others)

    @cached_property
    def _code(self) -> str:
        return collect_mentions(self.table.directory, self._top, counts_frameworks=False)

    @cached_property
    def _configuration(self) -> dict[str, str]:
        """The text of each file that every run searches for defaults, by path."""
        listed = [path for path in self._listed if not is_dotenv_name(os.path.basename(path))]
        nearby = [path for path in self.paths if os.path.basename(path).startswith(_CONFIG_PREFIXES)]
        paths = [*listed, *nearby[:MAX_SOURCE_FILES]]
        return {path: read_text(path) for path in paths if is_within(path, self._top)}

    @cached_property
    def _tests(self) -> dict[str, str]:
        paths = (path for path in self.paths if may_set_defaults(path) and is_within(path, self.table.directory))
        tests = (path for path in paths if is_test_path(path, self.table.directory))
        return {path: read_text(path) for path in islice(tests, MAX_SOURCE_FILES)}


def _select_files(folder: Folder) -> list[str]:
    """The paths of the dotenv files, configuration and tests in a folder."""
    if _is_env_or_test_name(os.path.basename(folder.path)):
        return folder.list_files()
    return folder.list_files(lambda name: name.startswith(_CONFIG_PREFIXES) or _is_env_or_test_name(name))


def _is_env_or_test_name(name: str) -> bool:
    name = name.lower()
    return "env" in name or ".vars" in name or "test" in name or "spec" in name
