"""Find the programs that load a project's dotenv files, and whatever else uses them."""

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from factorywager.model.paths import identify_path, make_relative_path
from factorywager.project.dotenv.syntax.file_names import is_example, parse_mode
from factorywager.project.dotenv.syntax.loaders import LOADERS, RUNNERS, TOX, TURBO, UNKNOWN
from factorywager.project.location import is_within
from factorywager.project.survey.compose import read_compose_text
from factorywager.project.survey.files import (
    WHOLE,
    Survey,
    is_project_file,
    join_paths,
    match_path,
    may_set_defaults,
    read_folder,
    read_text,
)
from factorywager.project.survey.loaders.code import LANGUAGES, lets_environment_override_viper
from factorywager.project.survey.loaders.commands import OTHER_PROGRAM
from factorywager.project.survey.loaders.mentions import DotenvMention, find_mentions
from factorywager.project.survey.loaders.search import find_uses, loads_own_file
from factorywager.project.survey.loaders.text_readers import is_text_reader
from factorywager.project.survey.loaders.tools import Tool, identify_shell_tool
from factorywager.project.survey.loaders.uses import Caveat, LoaderUse
from factorywager.project.survey.packages import read_package
from factorywager.project.survey.script_loads import only_sources
from factorywager.project.survey.scripts.workspaces import list_libraries
from factorywager.project.survey.starts.commands import find_compose_files_with_other_env
from factorywager.project.survey.starts.compose import read_compose_files
from factorywager.project.survey.starts.record import BrokenStart
from factorywager.project.survey.starts.search import find_broken_starts

_EXTERNAL_LOADERS: Final = frozenset(name for name, loader in LOADERS.items() if loader.is_external)
_LIBRARY_LOAD: Final = re.compile(r"factorywager[\w.]*(?:\.| import .*\b)load\b")
IMAGE_PREFIXES: Final = (
    "POSTGRES_",
    "MYSQL_",
    "MARIADB_",
    "MONGO_INITDB_",
    "RABBITMQ_DEFAULT_",
    "MINIO_ROOT_",
    "REDIS_",
)
_TOX_FILES: Final = {
    "tox.toml": "",
    "tox.ini": r"(?m)^\[(?:tox|testenv)\b",
    "setup.cfg": r"(?m)^\[tox:tox\]",
    "pyproject.toml": r"(?m)^\[tool\.tox\b",
}


class DotenvReader(NamedTuple):
    """One program that loads a dotenv file.

    Attributes:
        loader: a key of `LOADERS`, or one of `RUNNERS`.
        evidence: the file that shows it, absolute.
        caveats: its own, with the names filled in.
        passed: for ``docker --env-file``, the variables that every such command also passes with ``-e``.
        tools: the programs that count as this loader; empty for a runner.
    """

    loader: str
    evidence: str
    caveats: Sequence[Caveat] = ()
    passed: Collection[str] = ()
    tools: Sequence[Tool] = ()

    @property
    def title(self) -> str:
        """Its name in messages."""
        return self.tools[0].title if self.tools else self.loader


class RepositorySurvey(Survey):
    """What the survey of a whole repository shows about its dotenv files.

    Args:
        top: the repository's root, or else the folder of the import; absolute.
    """

    def __init__(self, top: str) -> None:
        super().__init__(os.path.normpath(top))
        self.files = self.dotenv_files
        self._runners: dict[str, list[DotenvReader]] = {}
        self._more_mentions: dict[str, Mapping[str, Sequence[DotenvMention]]] = {}

    def list_loadable_files(self) -> list[str]:
        """The files whose values a variable may override.  An example is one only if a loader is given its name."""

        def is_loaded(path: str) -> bool:
            loaders = [LOADERS[use.loader] for use in self._find_uses(path) if use.loader not in ("", UNKNOWN)]
            return any(not loader.ignores_environment for loader in loaders)

        return [path for path in self.files if not is_example(path) or is_loaded(path)]

    def list_loaded_mode_files(self) -> list[str]:
        """The files of `is_optional_file` that a loader reads, or that code or scripts use."""
        paths = filter(is_optional_file, self.files)
        return [path for path in paths if self.find_readers(path) or self.find_mentions(path)]

    def find_foreign_files(self, folder: str) -> list[str]:
        """The dotenv files of other packages that a folder's app loads, itself or through a workspace's library."""
        if folder == self.top:
            return []
        paths = self._collect_loaded_paths(folder)
        # The files of the folders above belong to the app's own project.
        related = [path for path in paths if is_within(path, folder) or is_within(folder, os.path.dirname(path))]
        return sorted(path for path in paths.difference(related) if is_within(path, self.top) and not is_example(path))

    def _collect_loaded_paths(self, folder: str) -> set[str]:
        """The files that a folder's app loads, itself or through a workspace's library."""
        libraries = list_libraries(folder, self._package_folders)
        loads = [use for uses in self._uses.values() for _, use in uses if use.loader]

        paths: set[str] = set()
        for use in loads:
            if is_within(use.evidence, folder) or any(loads_own_file(self, use, library) for library in libraries):
                paths.update(path for pattern in use.paths for path in self._expand_pattern(pattern))
        return paths

    def _expand_pattern(self, pattern: str) -> list[str]:
        """A file that is named counts even if it is missing, because it may be imported later."""
        return self.list_matching([pattern]) if "*" in pattern else [pattern]

    def find_readers(self, path: str) -> list[DotenvReader]:
        """The programs that load this file, each loader once; `UNKNOWN` only if no other loader is known."""
        uses = [use for use in self._find_uses(path) if use.loader]
        readers = self._merge_uses(path, uses) if uses else self._guess_readers(path)
        if not readers:
            return []

        # A task runner such as Turborepo or tox counts if it is set up above the file, or above code that loads it.
        evidence = [use.evidence for use in uses]
        folders = set(map(os.path.dirname, [*self._list_names(path), *evidence]))
        for folder in sorted(folders):
            for runner in self._list_runners_above(folder):
                readers.setdefault(runner.loader, runner)
        return list(readers.values())

    def _merge_uses(self, path: str, uses: list[LoaderUse]) -> dict[str, DotenvReader]:
        """Return a reader for each loader, with the evidence of its first use, and the caveats and tools of all."""
        known_uses = [use for use in uses if use.loader != UNKNOWN]
        best_uses = known_uses or uses

        readers: dict[str, DotenvReader] = {}
        for use in best_uses:
            reader = readers.get(use.loader) or DotenvReader(use.loader, use.evidence)
            caveats = [self._format_caveat(use, use.caveat, path)] if use.caveat else []
            tools = dict.fromkeys([*reader.tools, use.tool or Tool(LOADERS[use.loader].title)])
            readers[use.loader] = reader._replace(caveats=[*reader.caveats, *caveats], tools=list(tools))
        if docker := readers.get("docker-env-file"):
            readers[docker.loader] = docker._replace(passed=self._list_passed_to_docker(path, uses))
        return readers

    def _guess_readers(self, path: str) -> dict[str, DotenvReader]:
        """Source code that names a file without calling a loader, as in ``open(".env")``, loads it in its own way."""
        for mention in self.find_mentions(path):
            if mention.path.rpartition(".")[2] in LANGUAGES:
                return {UNKNOWN: DotenvReader(UNKNOWN, mention.path, tools=[Tool(LOADERS[UNKNOWN].title)])}
        return {}

    def _list_runners_above(self, folder: str) -> Iterator[DotenvReader]:
        """Yield the task runners of a folder and its parents, the nearest first. Each folder is searched once."""
        for parent in self.list_parents(folder):
            if parent not in self._runners:
                self._runners[parent] = list(self._find_runners(parent))
            yield from self._runners[parent]

    def is_loaded_by_library(self, path: str) -> bool:
        """Whether code beside or below this file uses `factorywager.load`, which is no loader that `run` must serve."""
        files = self.list_files(lambda name: name.endswith(".py"), below=os.path.dirname(path))
        return any(_LIBRARY_LOAD.search(read_text(file)) for file in files)

    def find_caveats(self, path: str) -> list[Caveat]:
        """The ways of using this file that `run` cannot serve: those of its readers, and those of other tools."""
        caveats = [self._format_caveat(use, use.caveat, path) for use in self._find_uses(path) if use.caveat]
        return list(dict.fromkeys(caveats))

    def find_exclusion(self, path: str) -> str:
        """Why no secret can leave this file, as a clause; empty if some can."""
        return next((caveat.text for caveat in self.find_caveats(path) if caveat.kind == "exclusion"), "")

    def find_broken_starts(self, path: str) -> list[BrokenStart]:
        """The containers, servers and editors that start the app with this file, out of the reach of `run`."""
        has_own_loader = any(
            reader.loader == UNKNOWN or reader.loader not in (*_EXTERNAL_LOADERS, *RUNNERS)
            for reader in self.find_readers(path)
        )
        starts = (start for name in sorted(self._list_names(path)) for start in self._starts.get(name, ()))
        return [start for start in starts if has_own_loader or not start.needs_loader]

    def is_only_for_server_image(self, path: str, name: str) -> bool:
        """Whether a variable such as POSTGRES_PASSWORD configures a stock image, and nothing of the app's reads it."""
        prefix = next((prefix for prefix in IMAGE_PREFIXES if name.startswith(prefix)), None)
        if prefix is None or self.is_partial or re.search(rf"\$\{{?{name}\b", self.read_text(path)):
            return False
        # The app may build the name from its prefix, in any case. Its configuration may have the name too.
        files = self.list_files(lambda file: may_set_defaults(file) or file.endswith((".json", ".properties")))
        texts = (self.read_text(file).upper() for file in files if not read_compose_text(self, file))
        return not any(prefix in text for text in texts)

    def find_overriding_reader(self, path: str) -> DotenvReader | None:
        """A loader of the app that prefers this file to the environment."""
        return next(filter(self._prefers_file, self.find_readers(path)), None)

    def is_file_always_preferred(self, path: str) -> bool:
        """Whether the app's source code calls loaders for this file, and each one prefers it to the environment."""
        own = [reader for reader in self.find_readers(path) if reader.loader not in (*_EXTERNAL_LOADERS, *RUNNERS)]
        in_code = [reader for reader in own if reader.evidence.rpartition(".")[2] in LANGUAGES]
        return bool(in_code) and all(map(self._prefers_file, own))

    def _prefers_file(self, reader: DotenvReader) -> bool:
        # Viper's Unmarshal needs a line in the file for each variable, but may still prefer the variable's value.
        if reader.loader == "viper" and lets_environment_override_viper(self.read_text(reader.evidence)):
            return False
        loader = None if reader.loader in _EXTERNAL_LOADERS else LOADERS.get(reader.loader)
        return loader is not None and (loader.overrides or loader.ignores_environment)

    def find_shell_readers(self, path: str) -> list[str]:
        """The Makefiles and scripts that load this file themselves. Nobody starts the settings of direnv and mise."""
        paths = [use.evidence for use in self._find_uses(path) if use.loader and LOADERS[use.loader].is_script]
        return [script for script in paths if not identify_shell_tool(script)]

    def find_shell_settings(self, path: str) -> dict[str, Tool]:
        """The settings of direnv and mise that load this file before `run` starts, each with its tool."""
        places = [use.evidence for use in self._find_uses(path) if use.loader == "shell"]
        places += [mention.path for mention in self.find_mentions(path)]
        return {place: tool for place in places if (tool := identify_shell_tool(place))}

    def find_line_users(self, path: str) -> list[LoaderUse]:
        """The uses of this file that get some variables only from its lines."""
        return [use for use in self._find_uses(path) if use.needed_lines]

    def find_env_file_users(self, path: str) -> list[str]:
        """The Compose files that have this file under ``env_file``."""
        return [use.evidence for use in self._find_uses(path) if use.loader == "compose-env-file"]

    def read_compose_files(self, path: str) -> dict[str, str]:
        """The texts of the Compose files that take values from this file, by path."""
        folders = [os.path.dirname(name) for name in sorted(self._list_names(path)) if os.path.basename(name) == ".env"]
        beside = [file for folder in folders for file in join_paths(folder, self.folders.get(folder, ()))]
        env_file_users = self.find_env_file_users(path)
        texts = read_compose_files(self, [*beside, *env_file_users])
        # --env-file replaces the .env beside a Compose file, but not one under `env_file`.
        return {file: texts[file] for file in texts if file in env_file_users or file not in self._with_other_env}

    def find_text_readers(self, path: str, *, has_references: bool) -> list[DotenvMention]:
        """Those of `find_mentions` that miss the moved secrets even under `run`; see `is_text_reader`."""
        warned = {use.evidence for use in self._find_uses(path) if use.caveat == OTHER_PROGRAM}
        mentions = [mention for mention in self.find_mentions(path) if mention.path not in warned]
        mentions = [mention for mention in mentions if not identify_shell_tool(mention.path)]
        return [mention for mention in mentions if is_text_reader(self, mention, has_references=has_references)]

    def find_literal_reader(self, path: str) -> str | None:
        """A file with which something would not take ``${UNSET:-value}`` for that value."""
        readers = [reader for reader in self.find_readers(path) if reader.loader in LOADERS]
        places = [reader.evidence for reader in readers if not LOADERS[reader.loader].expands_defaults]
        places += self.find_shell_settings(path)  # mise's parser has no defaults
        places += [use.evidence for use in self._find_uses(path) if use.caveat == OTHER_PROGRAM]
        places += [start.evidence for start in self.find_broken_starts(path) if not start.needs_loader]
        places += [mention.path for mention in self.find_exports(path)]
        places += self._list_unexpanding_scripts(path)
        return next(iter(places), None)

    def _list_unexpanding_scripts(self, path: str) -> list[str]:
        """The files that read this one as text. A shell that only sources it expands the default."""
        places = []
        for mention in self.find_text_readers(path, has_references=True):
            lines = self.read_text(mention.path).split("\n")
            line = "".join(lines[mention.line - 1 : mention.line])
            if not mention.line or not only_sources(line, path):
                places.append(mention.path)
        return places

    def find_exports(self, path: str) -> list[DotenvMention]:
        """The lines that pass this file, or a part of it, to the shell's ``export`` or to ``env``."""
        return [mention for mention in self._list_all_mentions(path) if mention.pipeline]

    def find_mentions(self, path: str) -> list[DotenvMention]:
        """The places that use a file of any name, and that no known loader explains."""
        mentions = [mention for mention in self._list_all_mentions(path) if not mention.pipeline]
        named = {mention.path for mention in mentions}
        unknown = [use.evidence for use in self._find_uses(path) if use.loader == UNKNOWN and use.evidence not in named]
        return sorted({*mentions, *map(DotenvMention, unknown)})

    @cached_property
    def _uses(self) -> Mapping[str, Sequence[tuple[int, LoaderUse]]]:
        """Each use with its rank, by the folders of its files."""
        uses = defaultdict(list)
        for rank, use in enumerate(find_uses(self)):
            for folder in set(map(os.path.dirname, use.paths)):
                uses[folder].append((rank, use))
        return uses

    @cached_property
    def _package_folders(self) -> Mapping[str, str]:
        """The folder of each Node package, by its name."""
        return {read_package(folder).name: folder for folder, names in self.folders.items() if "package.json" in names}

    @cached_property
    def _starts(self) -> Mapping[str, Sequence[BrokenStart]]:
        """The starts, by each of their dotenv files."""
        starts = defaultdict(list)
        uses = dict(ranked for folder_uses in self._uses.values() for ranked in folder_uses)
        for start in find_broken_starts(self, uses.values()):
            for path in start.paths:
                starts[path].append(start)
        return starts

    @cached_property
    def _with_other_env(self) -> Collection[str]:
        return find_compose_files_with_other_env(self)

    @cached_property
    def _links(self) -> Mapping[str, Sequence[str]]:
        """The names of each dotenv file, by its real path."""
        links = defaultdict(list)
        for path in self.files:
            links[identify_path(path)].append(path)
        return links

    @cached_property
    def _files_with_loaders(self) -> Collection[str]:
        """The files in which a known loader was found."""
        uses = (use for folder_uses in self._uses.values() for _, use in folder_uses)
        return {use.evidence for use in uses if use.loader not in ("", UNKNOWN) and not use.is_guess}

    @cached_property
    def _mentions(self) -> Mapping[str, Sequence[DotenvMention]]:
        return find_mentions(self, self.files, self._files_with_loaders)

    def _list_all_mentions(self, path: str) -> list[DotenvMention]:
        return [
            mention for name in sorted(self._list_names(path)) for mention in self._search_mentions(name).get(name, ())
        ]

    def _search_mentions(self, path: str) -> Mapping[str, Sequence[DotenvMention]]:
        """One search serves all dotenv files; a file with another name, such as ``.envrc``, needs its own."""
        if path in self._links.get(identify_path(path), ()):
            return self._mentions
        if path not in self._more_mentions:
            self._more_mentions[path] = find_mentions(self, [path], self._files_with_loaders)
        return self._more_mentions[path]

    def _list_passed_to_docker(self, path: str, uses: Sequence[LoaderUse]) -> set[str]:
        starts = [
            start
            for start in self._starts.get(path, ())
            if start.is_repeated and not (start.service and start.has_own_copy)
        ]
        passed: list[Collection[str]] = []
        for use in uses:
            if use.loader == "docker-env-file":
                passed += [start.passed for start in starts if start.evidence == use.evidence] or [()]
        return set(passed[0]).intersection(*passed)

    def _list_names(self, path: str) -> set[str]:
        return {os.path.normpath(path), *self._links.get(identify_path(path), ())}

    def _find_uses(self, path: str) -> list[LoaderUse]:
        """The uses of a file.  A guess at the app's loader counts only if no such loader is certain."""
        ranked = {
            rank: use
            for name in self._list_names(path)
            for rank, use in self._uses.get(os.path.dirname(name), ())
            if any(match_path(name, pattern) for pattern in use.paths)
        }
        is_certain = any(
            use.loader and use.loader not in _EXTERNAL_LOADERS and not use.is_guess for use in ranked.values()
        )
        return [use for _, use in sorted(ranked.items()) if not (use.loader and use.is_guess and is_certain)]

    def _format_caveat(self, use: LoaderUse, caveat: Caveat, path: str) -> Caveat:
        evidence, file = make_relative_path(use.evidence, self.top), make_relative_path(path, self.top)
        text, loss = (template.format(evidence=evidence, file=file) for template in (caveat.text, caveat.loss))
        return caveat._replace(text=text, loss=loss)

    def _find_runners(self, folder: str) -> Iterator[DotenvReader]:
        """The task runners of a folder that filter the environment."""
        for name in self.folders.get(folder, ()):
            path = os.path.join(folder, name)
            if name in ("turbo.json", "turbo.jsonc") and not self._is_loose(path):
                yield DotenvReader(TURBO, path)
            elif name in _TOX_FILES and re.search(_TOX_FILES[name], self.read_text(path)):
                yield DotenvReader(TOX, path)

    def _is_loose(self, path: str) -> bool:
        """Whether a turbo.json leaves the filter off, and no script turns it on."""
        scripts = "\n".join(read_package(os.path.dirname(path)).scripts)
        text = self.read_text(path)
        old = '"pipeline"' in text and "passthroughenv" not in text.lower()  # version 1 filters only on request
        loose = re.search(r'(?m)^[ \t{]*"envMode": *"loose"', text) is not None
        return (old or loose) and "--env-mode" not in scripts


def is_optional_file(path: str) -> bool:
    """Whether a file such as ``.env.production`` or ``.env-build`` counts only if something loads it."""
    name = os.path.basename(path)
    return parse_mode(name) is not None or (name.startswith(".env-") and not is_example(name))


def is_project_folder(folder: str) -> bool:
    """Whether a folder has the files of an app or a package, such as package.json."""
    return any(map(is_project_file, read_folder(folder, WHOLE).files))
