"""Find the lines of shell that load a dotenv file over the environment, such as ``. ./.env`` or ``export $(cat .env)``.

The manifest's ``loaders`` do not say which file a script loads, and have no name for ``export $(…)``.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import chain, repeat
from typing import TYPE_CHECKING, Final

from factorywager.model.home import user_home
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import format_path, get_current_directory, identify_path
from factorywager.project.survey.files import read_text, remove_comments
from factorywager.project.survey.scripts.command_steps import strip_launchers
from factorywager.project.survey.scripts.package_scripts import find_scripts
from factorywager.project.survey.scripts.programs import find_runtime, is_tooling

if TYPE_CHECKING:
    from .layout import DotenvFile, DotenvLayout
    from .syntax.loaders import DotenvLoader

_SHELL: Final = r"(?:ba|da|k|z)?sh"
_CASE_PATTERN: Final = r"""(?:^|;;|\bin )[ \t]*\(?[\w*|"'.-]+\)"""
_SOURCING: Final = (
    rf"""(?m)(?:^|{_CASE_PATTERN}|[;&|({{"'@]|\b(?:then|else|do|cmd:|-c))[ \t-]*(?:source|\.) +([^;&\n]+)"""
)
_PIPELINE: Final = r"""(?m)(?<![\w./-])(?:export|env|eval) +(?:[\w=-]+ +)*"?(?:\$+\(|`)([^\n;&]*)"""
_ENV_FILE_OPTION: Final = r"""--env-file[="',\s]+(\S+)"""
_COMPUTED: Final = r"""\A["']?[^\s"']*\$+(?:\w+|\{[^}]*\}|\(\w+\))["']?(?:\s|\Z)"""  # as in `. "$ENV_FILE"`
_RESTORES: Final = r"(?s)\b(?:export -p|declare -[px]{2})\b.*\beval\b"
_ONLY_NAMES: Final = r"s/=|\bcut\b|\bawk -F"
_QUOTED: Final = r"""\b(?:echo|printf|ssh)\b[^"'\n;&|]*(?:"[^"\n]*|'[^'\n]*)\Z"""
_IN_SUBSTITUTION: Final = r"=\"?\$+\([^()\n]*\Z"
_FILE_TEST: Final = r"""(?:if +)?(?:\[\[?|test) +-[efrs] +\S*\.env["']?(?: +\]\]?)?\s*(?:&&|;?\s*then)"""
_SHELL_OPTIONS: Final = r"\s*(?:set [\w +-]+(?:;|&&)\s*)*"
_BRANCH: Final = r"\b(?:if|elif|else|case|while|until|for|function|exit)\b|\(\)\s*\{|(?:\]|\btest .*) *(?:&&|\|\|)"
_OTHER_LOAD: Final = r"(?m)(?:^|[\s;&|])(?:source|\.) +(?!.*/activate\b)\S|\b(?:export|env|eval) .*(?:\$\(|`)"
_PROGRAM: Final = rf"(?m)(?:^|[;&|]|\b(?:exec|then|source|{_SHELL}(?: -\w+)*) |(?<!\S)\. )(?=[ \t]*([\w./-]+))"
_MAX_SCRIPTS: Final = 20


class Script(NamedTuple):
    """Code for a shell, without its comments, and its name in messages.

    Attributes:
        callers: the scripts through which it is started, each up to its call.
    """

    title: str
    text: str
    callers: tuple[Script, ...] = ()


class ShellLoad(NamedTuple):
    """One line that loads a file.

    Attributes:
        text: the command that does so.
        is_sourced: whether the shell expands the file's values, unlike with ``export $(…)``.
        before, after: the rest of the script.
    """

    title: str
    text: str
    is_sourced: bool
    before: str
    after: str


def find_started_load(
    layout: DotenvLayout, argv: Sequence[str], name: str, environment: Mapping[str, str] | None = None
) -> ShellLoad | None:
    """Return the line with which a command's own scripts set a variable from the base file.

    Args:
        environment: the command's variables. With them, a line counts only if its script is known to reach it.
    """
    file = layout.find_base_file(name)
    scripts = _list_started_scripts(layout, tuple(argv))
    if file is None or not scripts or any(_may_load_profile(layout, script.text) for script in scripts):
        return None
    for script in scripts:
        for load in _list_loads(script, file, name):
            path = (*script.callers, Script(script.title, load.before))
            if environment is None or _reaches_end(layout, argv, path, environment):
                return load
    return None


def _reaches_end(
    layout: DotenvLayout, argv: Sequence[str], scripts: Sequence[Script], environment: Mapping[str, str]
) -> bool:
    """Whether a command is known to get to the end of each of these beginnings of scripts."""
    from .shell_conditions import is_reached

    code = read_started_code(layout, argv)
    if os.path.basename(argv[0]) == "make":  # it exports the makefile's variables, or expands them itself
        from factorywager.project.survey.tasks.make_recipes import read_makefile

        code += "\n" + read_makefile(get_current_directory())
    return all(is_reached(script.text, code, {**environment, **_map_arguments(script, argv)}) for script in scripts)


def _map_arguments(script: Script, command: Sequence[str]) -> dict[str, str]:
    """Return ``$1`` to ``$9`` for the typed script. Those of any other script are not known."""
    path, *arguments = _strip_shell(command)
    if script.title != format_path(os.path.abspath(path)):
        return {}
    return dict(zip("123456789", chain(arguments, repeat("")), strict=False))


def _strip_shell(command: Sequence[str]) -> Sequence[str]:
    """Return a command from its script on, without the ``bash`` of ``bash start.sh``."""
    return command[1:] if re.fullmatch(_SHELL, os.path.basename(command[0])) and len(command) > 1 else command


def read_started_code(layout: DotenvLayout, argv: Sequence[str]) -> str:
    """Return the command line, with the package scripts, recipes and shell scripts that it starts."""
    return "\n".join(script.text for script in _list_started_scripts(layout, tuple(argv)))


def find_certain_load(layout: DotenvLayout, command: Sequence[str], name: str) -> ShellLoad | None:
    """Like `find_started_load`, if the command is the script itself, which always loads the value and then uses it."""
    path = _strip_shell(command)[0]
    load = find_started_load(layout, command, name)
    if load is None or load.title != format_path(os.path.abspath(path)):
        return None
    if identify_path(get_current_directory()) != identify_path(layout.table.directory):
        return None

    is_certain = _always_runs(load) and _reads_current_folder(load, path) and _uses_value(load.after, name)
    return load if is_certain else None


def _always_runs(load: ShellLoad) -> bool:
    """Whether a load lasts, and depends on nothing but a test for the file itself."""
    before = re.sub(_FILE_TEST, "", load.before)
    before = re.sub(r"(?m)^cd .*dirname.*", "", before)
    if re.search(rf"{_BRANCH}|\b(?:cd|pushd|exec)\b|<<", before) or before.count("(") > before.count(")"):
        return False

    start_of_line = before.replace("\\\n", "").rpartition("\n")[2]
    return re.fullmatch(_SHELL_OPTIONS, start_of_line) is not None and not load.text.startswith("env")


def _reads_current_folder(load: ShellLoad, script: str) -> bool:
    """Whether a load's path leads here, also by way of the script's own folder, as ``$(dirname "$0")/..`` does."""
    steps = "\n".join(re.findall(".*dirname.*", load.before))
    if not all(f"{variable}=" in steps for variable in re.findall(r"\$\{?([A-Za-z_]\w*)\}?\"?/", load.text)):
        return False

    steps += load.text
    levels = steps.count("dirname") + steps.count("..")
    start = script if "dirname" in steps else os.curdir
    folder = os.path.normpath(os.path.join(start, *[os.pardir] * levels))
    return identify_path(folder) == identify_path(os.curdir)


def _uses_value(text: str, name: str) -> bool:
    """Whether a script leaves a variable as it is, and reads it or starts the app before its first condition."""
    if re.search(rf"\b{name}=|\bunset\b|\b(?:fw|factorywager) ", text) or re.search(_OTHER_LOAD, text):
        return False

    text = re.split(_BRANCH, text)[0]
    steps = [strip_launchers(line.split()) for line in text.splitlines() if line[:1].strip()]
    app_steps = [step for step in steps if find_runtime(step[0]) or step == ["npm", "start"]]
    return not all(map(is_tooling, app_steps)) or re.search(rf"\$\{{?{name}\b", text) is not None


def may_load_base_files(layout: DotenvLayout, argv: Sequence[str], loader: DotenvLoader) -> bool:
    """Return false only if each use of a loader names another file than the base files, or restores the environment."""
    if not argv or any(word in ("direnv", "mise") for word in argv):
        return True
    texts = [script.text for script in _list_started_scripts(layout, tuple(argv))]
    texts += _read_texts_with_dotenv(layout)
    base_paths = [file.path for file in layout.imported if file.mode is None]
    patterns = (_SOURCING, _PIPELINE) if loader.is_sourced else (_ENV_FILE_OPTION,)

    is_found = False
    for text in texts:
        for operand in (operand for pattern in patterns for operand in re.findall(pattern, text)):
            may_be_base = any(_is_named(path, operand) for path in base_paths) or re.match(_COMPUTED, operand)
            if may_be_base and not (loader.is_sourced and re.search(_RESTORES, text)):
                return True
            is_found = is_found or "env" in operand
    return not is_found


@lru_cache(maxsize=1)
def _read_texts_with_dotenv(layout: DotenvLayout) -> list[str]:
    return [remove_comments(text) for text in map(read_text, layout.nearby.sources) if ".env" in text]


def _may_load_profile(layout: DotenvLayout, text: str) -> bool:
    from factorywager.project.survey.mode_files import is_mentioned

    return any(os.path.basename(file.path) in text or is_mentioned(file.mode or "", text) for file in layout.selected)


def _list_loads(script: Script, file: DotenvFile, name: str) -> Iterator[ShellLoad]:
    text = script.text
    if os.path.basename(file.path) not in text or re.search(_RESTORES, text):
        return
    for pattern in (_SOURCING, _PIPELINE):
        for match in re.finditer(pattern, text):
            if not _is_own_file(file, match[1]) or not _selects(match[1], name):
                continue
            command = re.sub(rf"\A(?:{_CASE_PATTERN})?.*?(?=source|\.|export|env|eval)", "", match[0], count=1)
            before = text[: match.end() - len(command)]
            # A script that tests or saves the variable first means to keep it.
            if re.search(_QUOTED, before) or re.search(rf'(?:-[nz] +|=)"?\$\{{?{name}\b', before):
                continue
            # In `KEY=$(. ./.env; echo "$KEY")`, the other variables end with the subshell.
            if re.search(_IN_SUBSTITUTION, before):
                continue

            is_sourced = pattern == _SOURCING or command.startswith("eval")
            yield ShellLoad(script.title, command, is_sourced, before, text[match.end() :])


def _is_named(path: str, text: str) -> bool:
    return re.search(rf"(?<![\w.]){re.escape(os.path.basename(path))}(?![\w.$-])", text) is not None


def _is_own_file(file: DotenvFile, operand: str) -> bool:
    """Whether a command names this file, and not one such as ``db/.env``. A folder with a variable may be its own."""
    pattern = rf"""([^\s"'(<|]*/|(?<![\w.])){re.escape(os.path.basename(file.path))}(?![\w.$-])"""
    return any(_may_be_folder(folder, os.path.dirname(file.path)) for folder in re.findall(pattern, operand))


def _may_be_folder(written: str, folder: str) -> bool:
    if not re.search("[$)]", written):
        return not written.strip("./") or identify_path(written) == identify_path(folder)
    if re.fullmatch(r"\$\{?HOME\}?/", written):
        return folder == user_home()
    last = re.search(r"/(\w[\w.-]*)/\Z", written)
    return last is None or last[1] == os.path.basename(folder)


def _selects(pipeline: str, name: str) -> bool:
    """Whether a variable's value passes filters such as ``grep DB_`` or ``grep -v PORT``."""
    if re.search(_ONLY_NAMES, pipeline):
        return False
    if not re.search(r"\b(?:e?grep|sed|awk)\b", pipeline):
        return True
    words = re.findall(r"(?<![\w$-])[A-Z][A-Z0-9_]+(?![\w-])", pipeline)
    is_inverted = re.search(r" -[a-zA-Z]*v", pipeline) is not None
    return not words or any(word in name for word in words) != is_inverted


@lru_cache(maxsize=1)  # each of a profile's variables asks, and a new layout reads the files again
def _list_started_scripts(_layout: DotenvLayout, argv: tuple[str, ...]) -> list[Script]:
    """Return the command line, its package scripts or recipes, and the shell scripts that those name."""
    if not argv or find_runtime(os.path.basename(argv[0])):
        return []
    directory = get_current_directory()
    scripts = [Script("the command", "\n".join(argv) if "-c" in argv else " ".join(argv))]
    scripts += [Script("package.json", text) for text in find_scripts(argv, directory)]
    if os.path.basename(argv[0]) == "make":
        from factorywager.project.survey.tasks.make_recipes import list_certain_lines, read_makefile

        scripts += [Script("the makefile", line) for line in list_certain_lines(argv[1:], read_makefile(directory))]

    seen = set()
    for script in scripts:  # the list grows
        for call in re.finditer(_PROGRAM, script.text):
            path = os.path.abspath(call[1])
            if path not in seen and len(scripts) < _MAX_SCRIPTS and (text := _read_shell_script(path)):
                caller = Script(script.title, script.text[: call.start(1)])
                scripts.append(Script(format_path(path), text, (*script.callers, caller)))
            seen.add(path)
    return scripts


def _read_shell_script(path: str) -> str:
    text = read_text(identify_path(path)) if os.path.isfile(path) else ""
    is_shell = path.endswith((".sh", ".bash")) or re.match(rf"#!.*\b{_SHELL}\b", text)
    return remove_comments(text) if is_shell else ""
