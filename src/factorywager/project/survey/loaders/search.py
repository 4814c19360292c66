"""`find_uses`: read a repository's files and collect every place that loads a dotenv file."""

import os
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from factorywager.flow.progress import track_search
from factorywager.model.paths import make_relative_path
from factorywager.project.dotenv.node_shim import can_use_shim
from factorywager.project.dotenv.syntax.loaders import LOADERS
from factorywager.project.location import is_within
from factorywager.project.survey.files import Survey, decode_text, join_paths
from factorywager.project.survey.packages import PackageManifest, read_any_package

from .code import LANGUAGES, STANDARD_FILES, find_code_uses, may_load_dotenv
from .commands import find_command_uses, find_readme_uses, find_script_uses, is_script, may_be_program
from .containers import find_compose_uses
from .dependencies import find_framework_uses, find_library_uses
from .firebase import find_firebase_uses
from .isolating import find_nx_uses, find_parcel_uses
from .node_options import drops_preload, list_overwriting_files
from .paths import SourceFile
from .prisma import find_prisma_uses
from .serverless import find_serverless_uses
from .uses import Caveat, LoaderUse
from .vite_plus import find_vite_plus_uses

_BUN_FILES: Final = frozenset({"bun.lock", "bun.lockb", "bunfig.toml"})
_NOT_LIBRARY: Final = re.compile(r"(?i)config\.\w+$|test|spec|e2e|script|seed|migrat|example")
_NEEDS_NO_PRELOAD: Final = re.compile(r"\s(?:next|nux[ti]|astro|vite|react-scripts|tsc|tsup|eslint|prettier)(?:\s|$)")
_NODE_OPTIONS: Final = "{package} overwrites NODE_OPTIONS, so a script may not get the secrets from {{file}}"


def find_uses(survey: Survey) -> list[LoaderUse]:
    """Every use of a dotenv file, those in code and scripts first."""
    uses: list[LoaderUse] = []
    packages: list[PackageManifest] = []
    for folder, names in track_search(survey.folders.items()):
        for name in names:
            if package := read_any_package(survey, folder, name):
                packages.append(package)
                for line in package.scripts:
                    uses += find_command_uses(survey, package.path, line, [folder])
            uses += _read_file(survey, folder, name)
    if any(use.loader == "viper" and not use.paths for use in uses):  # some file unmarshals Viper's global state
        uses = [use._replace(loader="viper") if use.loader == "viper-env" else use for use in uses]

    called: dict[str, set[str]] = defaultdict(set)
    for use in uses:
        if not use.is_guess and (use.paths or use.evidence.rpartition(".")[2] in LANGUAGES):
            for folder in survey.list_parents(os.path.dirname(use.evidence)):
                called[folder].add(use.loader)
    coded = {
        (survey.find_project(folder), LANGUAGES.get(name.rpartition(".")[2]))
        for folder, names in survey.folders.items()
        for name in names
    }

    uses += _share_with_dependents(survey, uses, packages)
    for package in packages:
        uses += find_framework_uses(survey, package)
        uses += find_library_uses(package, called[package.folder], (package.folder, package.language) in coded)
    uses += find_serverless_uses(survey, packages)
    uses += _find_bun_uses(survey, packages)
    uses += find_nx_uses(survey, packages)
    uses += find_parcel_uses(survey, packages)
    uses += list(find_prisma_uses(survey, packages, uses))
    uses += list(find_vite_plus_uses(survey, packages, uses))
    return _add_node_options_caveats(survey, [use for use in uses if use.paths], packages)


def _read_file(survey: Survey, folder: str, name: str) -> Iterator[LoaderUse]:
    path = f"{folder}{os.sep}{name}"
    extension = name.rpartition(".")[2]
    if extension in LANGUAGES and "." in name:
        if not name.endswith((".min.js", ".d.ts")) and may_load_dotenv(
            LANGUAGES[extension], raw := survey.read_code(path)
        ):
            source = SourceFile(survey, path, decode_text(raw))
            yield from find_code_uses(LANGUAGES[extension], source)
    elif name == "firebase.json":
        yield from find_firebase_uses(survey, path)
    elif is_script(name) or (name == "config.toml" and os.path.basename(folder) == "supabase"):
        yield from find_script_uses(survey, path, survey.read_text(path))
    elif extension in ("yml", "yaml"):
        yield from find_compose_uses(survey, path)
    elif name.lower().startswith("readme"):
        yield from find_readme_uses(survey, path)
    elif may_be_program(survey, folder, name):
        raw = survey.read_bytes(path)
        if program := re.match(rb"#!.*(node|python|php|ruby|sh)", raw):
            if program[1] == b"sh":
                yield from find_script_uses(survey, path, decode_text(raw))
            elif may_load_dotenv(language := program[1].decode(), raw):
                yield from find_code_uses(language, SourceFile(survey, path, decode_text(raw)))


def _share_with_dependents(survey: Survey, uses: list[LoaderUse], packages: list[PackageManifest]) -> list[LoaderUse]:
    """A workspace library that loads ``.env`` from the working directory loads that of each app that imports it."""
    libraries = {package.folder: package for package in packages if package.name and package.language == "node"}

    shared: list[LoaderUse] = []
    for use in uses:
        library = libraries.get(survey.find_project(os.path.dirname(use.evidence)))
        language = LANGUAGES.get(use.evidence.rpartition(".")[2])
        if library is None or language != "node":
            continue
        # Apps do not import the library's tests, scripts or configuration, such as scripts/seed.js.
        if _NOT_LIBRARY.search(use.evidence[len(library.folder) :]):
            continue

        # If the library has no .env of its own, its code is taken to mean the app's.
        file_names = []
        for path in use.paths:
            folder, name = os.path.split(path)
            if folder == library.folder and not survey.has_dotenv(path):
                file_names.append(name)

        for app in packages:
            if library.name in app.dependencies:
                shared.append(use._replace(paths=join_paths(app.folder, file_names)))
    return shared


def loads_own_file(survey: Survey, use: LoaderUse, library: str) -> bool:
    """Whether a use is in a library's code, and finds its files from there, whichever app imports it."""
    if not is_within(use.evidence, library) or _NOT_LIBRARY.search(use.evidence[len(library) :]):
        return False
    return any(
        word in survey.read_text(use.evidence) for word in ("__dirname", "import.meta.dirname", "import.meta.url")
    )


def _find_bun_uses(survey: Survey, packages: list[PackageManifest]) -> Iterator[LoaderUse]:
    """Bun loads the files of whichever folder of its workspace it runs in."""
    folders = {package.folder for package in packages if package.language == "node"}
    for folder, names in survey.folders.items():
        for name in _BUN_FILES.intersection(names):
            for working_folder in sorted(
                {folder, *(member for member in folders if member.startswith(folder + os.sep))}
            ):
                yield LoaderUse("bun", os.path.join(folder, name), join_paths(working_folder, STANDARD_FILES))


def _add_node_options_caveats(
    survey: Survey, uses: list[LoaderUse], packages: list[PackageManifest]
) -> list[LoaderUse]:
    """Mark the loaders that depend on the preload where a script or a package manager drops it."""
    overwriting_files = _find_node_options_overwrites(survey, packages)
    for index, use in enumerate(uses):
        parents = survey.list_parents(os.path.dirname(use.evidence))
        files_above = [overwriting_files[folder] for folder in parents if folder in overwriting_files]
        if not files_above:
            continue

        pattern = _match_preloaded_lines(use)
        if pattern and not use.caveat:
            # The caveat's text is formatted once more, so the braces in a path are escaped.
            nearest = make_relative_path(files_above[0], survey.top).replace("{", "{{").replace("}", "}}")
            uses[index] = use._replace(caveat=Caveat(_NODE_OPTIONS.format(package=nearest), reference_pattern=pattern))
    return uses


def _match_preloaded_lines(use: LoaderUse) -> str:
    """Return a pattern for the references that a use gets only with Node's preload; empty if there are none."""
    loader = LOADERS.get(use.loader)
    # Foreman is written in Ruby, so its preload does not depend on NODE_OPTIONS.
    if loader is None or loader.is_procfile_runner or loader.expands_lines:
        return ""
    if loader.is_isolated:
        return "|".join(f"{re.escape(name)}=" for name in sorted(use.needed_lines))
    return "." if loader.preloadable else ""


def _find_node_options_overwrites(survey: Survey, packages: list[PackageManifest]) -> dict[str, str]:
    """Return the file that drops the preload in each folder. ``package.json`` wins over ``.npmrc``."""
    has_shim = can_use_shim(os.environ.get("PATH", ""))
    settings_files = {}
    script_files = {}
    for package in packages:
        if not has_shim:
            for path in list_overwriting_files(package.folder, survey.read_text):
                settings_files[package.folder] = path
        for script in package.scripts:
            if not drops_preload(script, has_shim=has_shim):
                continue
            # `NODE_OPTIONS=--inspect next build` needs no preload, unless the script also uses dotenv or env-cmd.
            if re.search("dotenv|env-cmd", script) or not _NEEDS_NO_PRELOAD.search(script):
                script_files[package.folder] = package.path
    return settings_files | script_files
