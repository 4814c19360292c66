"""Find the files that the cached tasks of Vite+ load. Such a task gets only the variables that it lists."""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from factorywager.project.dotenv.syntax.lines import get_reference_variable, index_lines, make_reference
from factorywager.project.location import is_within
from factorywager.project.survey.files import Survey, join_paths
from factorywager.project.survey.packages import PackageManifest
from factorywager.project.survey.scripts.command_steps import find_certain_step
from factorywager.project.survey.scripts.package_scripts import find_scripts
from factorywager.project.survey.scripts.programs import find_runtime

from .code import LANGUAGES
from .commands import find_command_uses
from .paths import strip_comments
from .uses import Caveat, LoaderUse

_STRING: Final = r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`"""
_PASSED_TO_ALL: Final = ("NEXT_*", "VERCEL_*")  # docs/config/run.md of vite-plus
_CACHED_CALL: Final = r"\b(?:vp run|vpr)(?: -\S+)* --cache(?: -\S+)* (\w\S*)"
_WITHOUT_TASKS: Final = r"(?:vite|vitest|vp (?:dev|build|preview|test|lint|fmt|check))\b"
_OWN_IMPORT: Final = r"""["'](?:\.\.?/|@/|~/|#)"""
_REMEDY: Final = "set `cache: false` or remove `--cache` there, or list it and `FW_*` in the task's `cache.env`"
_FACT: Final = "a task that Vite+ caches ({evidence}) gets only the variables that it lists"
_UNLISTED: Final = Caveat(f"{_FACT}; {_REMEDY}", loss=f"{_FACT}; {_REMEDY}, and import again")
_UNLISTED_REFERENCE: Final = Caveat(f"{_FACT}; {_REMEDY}", "obstacle")


class _Task(NamedTuple):
    """A command, and the patterns of the variables that it gets if it is cached."""

    config: str
    folder: str
    command: str
    patterns: Sequence[str] = _PASSED_TO_ALL
    is_cached: bool = True

    def gets(self, variable: str) -> bool:
        """Whether the variable passes the filter."""
        is_excluded = any(fnmatchcase(f"!{variable}", pattern) for pattern in self.patterns if pattern.startswith("!"))
        return not is_excluded and any(fnmatchcase(variable, pattern) for pattern in self.patterns)


def find_vite_plus_uses(
    survey: Survey, packages: Sequence[PackageManifest], others: Sequence[LoaderUse]
) -> Iterator[LoaderUse]:
    """Yield the loaders that the tasks start, and a caveat for each secret that a cached one would lose.

    Args:
        others: the uses in code, and those of frameworks.
    """
    if not any("vite-plus" in package.dependencies for package in packages):
        return
    tasks = list(_list_tasks(survey, packages))
    for package in packages:
        tasks += _list_cached_calls("\n".join(package.scripts), package.folder)
    for task in tasks:
        yield from _find_task_uses(survey, task, others)


def find_lost_variables(survey: Survey, line: str, folder: str, uses: Sequence[LoaderUse]) -> set[str]:
    """Return the variables of the dotenv files that a typed ``vp run --cache SCRIPT`` loads, and does not get."""
    names: set[str] = set()
    for task in _list_cached_calls(line, folder):
        for use in _find_task_uses(survey, task, uses):
            names.update(use.caveat.variables if use.caveat else ())
    return names


def list_task_commands(survey: Survey, argv: Sequence[str]) -> list[str]:
    """Return the commands of the tasks that a command may start. One such as ``vp dev`` starts none."""
    step = find_certain_step(argv)
    if step and re.match(_WITHOUT_TASKS, step.command):
        return []
    return [task.command for task in _list_tasks(survey, ())]


def _find_task_uses(survey: Survey, task: _Task, others: Sequence[LoaderUse]) -> Iterator[LoaderUse]:
    started = list(find_command_uses(survey, task.config, task.command, [task.folder]))
    yield from started
    if task.is_cached:
        for use in [*started, *(use for use in others if _may_run(survey, task, use))]:
            yield from _list_caveats(survey, task, use)


def _list_tasks(survey: Survey, packages: Sequence[PackageManifest]) -> Iterator[_Task]:
    """Yield each task, and each script that is cached. The workspace's root sets the default, and comes first."""
    defaults: dict[str, str] = {}
    for folder, names in survey.folders.items():
        for config in join_paths(folder, [name for name in names if name.startswith("vite.config.")]):
            run = _read_run_table(survey.read_text(config))
            defaults[folder] = run.get("cache", "")
            default = next(filter(None, map(defaults.get, survey.list_parents(folder))), "")
            by_kind = _read_object(default)

            for text in _read_object(run.get("tasks", "")).values():
                options = _read_object(text) or {"command": text}
                is_off = "false" in (options.get("cache"), by_kind.get("tasks", default))
                yield _make_task(config, options)._replace(is_cached=not is_off)

            if by_kind.get("scripts", default) == "true":
                members = [package for package in packages if is_within(package.folder, folder)]
                yield from (_Task(config, app.folder, script) for app in members for script in app.scripts)


def _list_cached_calls(text: str, folder: str) -> list[_Task]:
    """Return the package scripts that these commands start with ``vp run --cache``."""
    scripts = find_scripts(["npm", *re.findall(_CACHED_CALL, text)], folder, with_hooks=False)
    return [_Task(os.path.join(folder, "package.json"), folder, script) for script in scripts]


def _make_task(config: str, options: Mapping[str, str]) -> _Task:
    folder = os.path.normpath(os.path.join(os.path.dirname(config), *_list_strings(options.get("cwd", ""))))
    command = " && ".join(_list_strings(options.get("command", "")))
    scripts = find_scripts(command.split(), folder, with_hooks=False)

    # Version 1 has moved the lists into `cache`.
    lists = {**options, **_read_object(options.get("cache", ""))}
    patterns = _list_strings(lists.get("env", "") + lists.get("untrackedEnv", ""))
    return _Task(config, folder, " && ".join([command, *scripts]), [*_PASSED_TO_ALL, *patterns])


def _may_run(survey: Survey, task: _Task, use: LoaderUse) -> bool:
    """Whether a task starts a framework, or code that may call a loader. Vite asks Vite+ for its variables."""
    is_nearby = survey.find_project(os.path.dirname(use.evidence)) == survey.find_project(task.folder)
    if use.loader in ("", "vite") or not is_nearby:
        return False

    # A loader that no code shows is a framework's, which the command has to name.
    words = task.command.split()
    if not _is_code(use.evidence):
        return use.tool is not None and use.tool.title.lower().removesuffix(".js") in words

    runs_code = any(map(find_runtime, words)) or "vp test" in task.command
    if not runs_code:
        return False
    scripts = list(filter(_is_code, join_paths(task.folder, words)))
    is_self_contained = _stand_alone(survey, scripts)
    return use.evidence in scripts or not is_self_contained


def _is_code(path: str) -> bool:
    return path.rpartition(".")[2] in LANGUAGES


def _stand_alone(survey: Survey, scripts: Sequence[str]) -> bool:
    """Whether there are scripts, and none imports a file of the project. They then call only their own loaders."""
    texts = map(survey.read_text, scripts)
    return bool(scripts) and all(text and not re.search(_OWN_IMPORT, text) for text in texts)


def _list_caveats(survey: Survey, task: _Task, use: LoaderUse) -> Iterator[LoaderUse]:
    for path in survey.list_matching(use.paths):
        names = index_lines(survey.read_text(path))
        unlisted = frozenset(name for name in names if not task.gets(name))
        if unlisted:
            yield LoaderUse("", task.config, (path,), _UNLISTED._replace(variables=unlisted))

        # A reference takes its value from a variable of ours.
        references = {name: make_reference(name, turbo=False) for name in names if name not in unlisted}
        unserved = [name for name, text in references.items() if not task.gets(get_reference_variable(text))]
        if unserved:
            caveat = _UNLISTED_REFERENCE._replace(reference_pattern="|".join(f"{name}=" for name in unserved))
            yield use._replace(evidence=task.config, paths=(path,), caveat=caveat)


def _read_run_table(source: str) -> dict[str, str]:
    text = strip_comments(source)
    start = re.search(r"""\brun["']?\s*:\s*(?=\{)""", text)
    return _read_object(text[start.end() :]) if start else {}


def _read_object(text: str) -> dict[str, str]:
    """Return the source of each value in the JavaScript object that a text starts with."""
    values: dict[str, str] = {}
    if not text.startswith("{"):
        return values
    depth = 0
    start = 1
    for token in re.finditer(rf"{_STRING}|[][(){{}},]", text):
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if depth == 0 or (depth == 1 and token[0] == ","):
            if entry := re.match(rf"(?s)\s*({_STRING}|\w+)\s*:(.*)", text[start : token.start()]):
                values[entry[1].strip("\"'")] = entry[2].strip()
            start = token.end()
        if depth == 0:
            break
    return values


def _list_strings(text: str) -> list[str]:
    return [string[1:-1] for string in re.findall(_STRING, text)]
