"""Find the commands and the settings of task runners that load dotenv files."""

import os
import re
from collections.abc import Iterator
from itertools import batched
from typing import Final

from factorywager.formats.shell_lexer import split_commands
from factorywager.project.survey.files import Survey, is_makefile, join_paths
from factorywager.project.survey.packages import read_package
from factorywager.project.survey.recorded_loaders import (
    DOTENV_RUN,
    PROCFILE_COMMAND,
    PROCFILE_LOADERS,
    identify_dotenv_run,
)

from .code import MODE_FILES, OVERRIDDEN, STANDARD_FILES
from .dotenvx import identify_dotenvx, spell_out_dx
from .paths import parse_dotenv_path
from .tools import DIRENV, FOREMAN, GODOTENV, MISE, NUXT, Tool, assume_tool, identify_shell_tool
from .uses import Caveat, LoaderUse

# Each item is a loader, its files as they are written, and a caveat.
_LoaderCommands = Iterator[tuple[str, list[str], Caveat | None]]

_SCRIPT: Final = re.compile(
    r"(?:GNUm|[Mm])akefile|\.?[Jj]ustfile|Taskfile[\w.]*\.ya?ml|Procfile[\w.]*|.+\.(?:sh|bash|zsh|mk)"
    r"|nodemon\.json|deno\.jsonc?|project\.json|\.mocharc\.\w+|pyproject\.toml|tox\.ini|pytest\.ini|launch\.json"
    r"|devcontainer\.json|\.devcontainer\.json"
)
_MAY_LOAD: Final = "|".join(("env", "sudo", "bun", r"\bdx\b", *(rf"\b{name}\b" for name in PROCFILE_LOADERS)))
_SEPARATOR: Final = re.compile(r"&&|\|\||;")
_QUOTED_CODE: Final = re.compile(r"""(?s)["'(`](.*)["')`]""")
_WORD: Final = r"""["']?((?:\$\([^()\n]*\)|[^\s"';&|()<>,\]])+)"""
ENV_FILE_OPTION: Final = re.compile(rf"""--env-file(?:-if-exists)?(?:=|["',\s]+){_WORD}""")
# Deno takes a file's name only after `=`, and also calls the option --env. Its options precede the script.
_DENO_OPTIONS: Final = r"(\bdeno(?: +[a-z]+)?(?: +-\S+)*?)"
_DENO_DEFAULT_OPTION: Final = re.compile(rf"{_DENO_OPTIONS} +--env(?:-file)?(?![\w=-])")
_DENO_SHORT_OPTION: Final = re.compile(rf"{_DENO_OPTIONS} +--env=")
_DOTENV_CLI: Final = re.compile(
    r"(?<![\w/.@-])(?:(?<=\t)[@-]+)?(?:\S*bin/)?(dotenvx|dotenv(?:-cli|-flow)?|env-cmd|godotenv) +(?=\S)(.*)"
)
_SETTINGS_ENDINGS: Final = (".envrc", ".envrc.local", ".toml", "ustfile")
_INSTALLS: Final = re.compile(r"\b(?:install|add|i|echo|import|require)\s")
# A program that only starts another, whose options then follow: `uvx tool --env-file .env`.
_LAUNCHER: Final = re.compile(r"\b(?:bunx|bun x|uvx|uv(?: tool)? run) +(?=[^\s-])")
# The loader behind each program's --env-file.
_ENV_FILE_LOADERS: Final = {
    # Node, the programs that pass the option on to it, and the settings that do so for editors, Nx and Mocha
    **dict.fromkeys(("node", "nodejs", "nodemon", "tsx", "ts-node", "ts-node-dev", "tsnd", "nest"), "node"),
    **dict.fromkeys(("runtimeargs", "mocharc"), "node"),
    "bun": "bun",
    "bunx": "bun",
    "deno": "deno",
    "flask": "python-dotenv",
    "uv": "uv",
    "uvicorn": "python-dotenv",
    "uvx": "uv",
    "wrangler": "wrangler",
}
# Such as node-dev, babel-node, node20 and $npm_node_execpath, but not the folder node_modules.
_NODE_LAUNCHER: Final = re.compile(r"(?!-|node_(?:modules|env|options|path)\Z).*(?<![a-z])node(?:js|mon)?(?![a-z])")
# For each loader, the programs that go by another name in messages.
_TOOLS_BY_LOADER: Final = {
    "dotenv-expand": {"nuxt": NUXT, "nuxi": NUXT},
    "godotenv": {"godotenv": GODOTENV},
    "foreman": {"foreman": FOREMAN},
    "procfile": {"overmind": assume_tool("Overmind"), "goreman": assume_tool("Goreman")},
    "node-foreman": {"nf": assume_tool("node-foreman"), "heroku": assume_tool("heroku local")},
}
_SUPABASE: Final = assume_tool("Supabase CLI")

_ASSIGNMENT: Final = re.compile(
    r"""(?m)^[ \t]*(?:(?:export|local|readonly|declare(?: -\w+)?) )?(\w+) *[?:]?= *["']?"""
    r"""(\$\(.{0,200}\))?(\S{0,200}\.env[\w.]*(?:["']?\})?)["']?(?: +#.*| *)$"""
)

_SUDO: Final = Caveat(
    "{evidence} starts the app with sudo, which drops the secrets moved from {file}; use `sudo -E`",
    loss="{evidence} starts the app with sudo, which would drop it; use `sudo -E`, and import again",
)
_HATCH: Final = Caveat(
    "{evidence} limits Hatch's environment with `env-include`, which can hide the secrets moved from {file}"
)
_SOURCED: Final = Caveat(
    "{evidence} says to source {file}, which no longer sets the moved secrets; start the app with `fw run`",
    "advice",
)
OTHER_PROGRAM: Final = Caveat(
    "{evidence} passes {file} to a program that may read only the file, without the moved secrets; if so, give it "
    "another file, or keep them with `fw import --except NAME`, after `fw import --undo` if they have moved",
    "advice",
)
_SUPABASE_OPTION: Final = Caveat(
    "{evidence} passes {file} to Supabase, whose functions get only the values that are written in it; "
    "give that command a file of its own, such as supabase/functions/.env",
    "exclusion",
)
_SUPABASE_FUNCTIONS: Final = Caveat("Supabase's functions get only the values that are written in {file}", "exclusion")
_TASKFILE_CAVEAT_TEXT: Final = (
    "{evidence} has it in a template, and Task does not expand references in {file}; write $NAME there"
)
PROCFILE_RUNNER: Final = Caveat(
    "{evidence} uses a Procfile runner that does not expand references in {file}; use foreman, or give it another file",
    "obstacle",
    reference_pattern=".",
)


def expand_variables(text: str) -> str:
    """A script with the names of dotenv files in place of their variables, and without those assignments."""
    used = set(re.findall(r"\$[{(]?(\w+)", _ASSIGNMENT.sub("", text)))
    values = {
        name: ("$DIR" if call else "") + re.sub("[\"']", "", value)
        for name, call, value in _ASSIGNMENT.findall(text)
        if name in used
    }
    if not values:
        return text
    text = _ASSIGNMENT.sub(lambda assignment: "" if assignment[1] in values else assignment[0], text)
    return re.sub(
        r"\$(?:\{(\w+)\}|\((\w+)\)|(\w+))", lambda match: values.get(match[match.lastindex or 0], match[0]), text
    )


def is_script(name: str) -> bool:
    """Whether a file of this name holds commands or a task runner's settings."""
    return _SCRIPT.fullmatch(name) is not None or identify_shell_tool(name) is not None


def may_be_program(survey: Survey, folder: str, name: str) -> bool:
    """Whether a file without an extension is where a project keeps its own commands."""
    return "." not in name and (folder == survey.find_project(folder) or os.path.basename(folder) in ("bin", "scripts"))


def is_docker_command(command: str) -> bool:
    """Whether the start of a command runs Docker or Podman itself, and not Compose."""
    return re.search(r"(?i)\b(?:docker|podman)\b", command) is not None and "compose" not in command.lower()


def find_script_uses(survey: Survey, path: str, text: str) -> Iterator[LoaderUse]:
    """The loaders that a shell script, a Makefile or the like starts."""
    folder, name = os.path.split(path)
    text = re.sub(r"(?m)^[ \t]*(?:#|//).*| #+ .*", "", text).replace("\\\n", " ")
    folders = [folder]
    if name.endswith(("sh", "launch.json", "devcontainer.json")) or not is_script(name):
        folders = list(dict.fromkeys([folder, survey.find_project(folder), survey.top]))

    text = expand_variables(text)
    yield from _find_settings(survey, path, text, folders)
    if name.endswith(".json"):
        text = re.sub(r'(",|\[)\s*\n\s*"', r'\1 "', text)
    for line in text.split("\n"):
        if len(line) < 2000 and re.search(_MAY_LOAD, line):
            yield from find_command_uses(survey, path, line, folders)


def find_readme_uses(survey: Survey, path: str) -> Iterator[LoaderUse]:
    """The files that a README tells the user to source by hand."""
    words = re.findall(r"(?m)(?:\bsource|^[ \t$]*\.) +([\w./-]+)", survey.read_text(path))
    yield LoaderUse("", path, locate_dotenv_files(survey, [os.path.dirname(path)], words), _SOURCED)


def locate_dotenv_files(survey: Survey, folders: list[str], words: list[str]) -> tuple[str, ...]:
    """The dotenv files that these words of a command name, each in the first of the folders that has it."""
    paths: list[str] = []
    for word in words:
        plain = re.sub(r"\$\{\w+:?-([^{}]*)\}?", r"\1", word.strip("\"'"))
        name = parse_dotenv_path(re.sub(r"\$\([^()]*\)|\{\{.*?\}\}", "*", plain).replace('"', ""))
        if name is not None:
            paths += survey.find_first(folders, re.sub(r".*\*[^/]*/", "", name))
    return tuple(paths)


def _find_settings(survey: Survey, path: str, text: str, folders: list[str]) -> Iterator[LoaderUse]:
    folder, name = os.path.split(path)
    shell_tool = identify_shell_tool(name)

    def locate(pattern: str) -> tuple[str, ...]:
        words = [word for setting in re.findall(pattern, text) for word in re.findall(r"""[^\s"',\[\]]+""", setting)]
        return locate_dotenv_files(survey, folders, words)

    if name == "config.toml":
        yield from _find_supabase_uses(survey, path, text)
    elif is_makefile(name):
        yield LoaderUse("make", path, locate(r"(?m)^[ \t]*[-s]?include +(.+)"))
    elif name.lower().endswith("justfile"):
        paths = locate(r"(?m)^set dotenv-(?:filename|path) *:= *(.+)")
        options = re.findall(r"(?m)^set dotenv-(load|required|override)(?! *:= *false)", text)
        if paths or options:
            caveat = OVERRIDDEN if "override" in options else None
            yield LoaderUse("dotenvy", path, paths or survey.find_upward(folder), caveat, tool=Tool("just"))
    elif name.startswith("Taskfile"):
        names = "|".join(set(re.findall(r"[{ (]\.(\w+)", " ".join(re.findall(r"\{\{[^{}\n]*", text)))))
        caveat = Caveat(_TASKFILE_CAVEAT_TEXT, "obstacle", reference_pattern=f"(?:{names})=")
        yield LoaderUse("godotenv", path, locate(r"\bdotenv:(.*(?:\n *- .*)*)"), caveat, tool=Tool("Task"))
    elif shell_tool is DIRENV:
        for word in re.findall(r"(?m)(?:^|[;&|]|then)[ \t]*dotenv(?:_if_exists)?\b[ \t]*([^\s;]*)", text):
            yield LoaderUse("shell", path, locate_dotenv_files(survey, folders, [word or ".env"]), tool=DIRENV)
    elif shell_tool is MISE:
        yield LoaderUse("shell", path, locate(r"(?m)^(?:_\.file|env_file) *= *(.+)"), tool=MISE)
    elif name in ("pyproject.toml", "pytest.ini", "tox.ini"):
        yield LoaderUse("python-dotenv", path, locate(r"\benv_?files? *=(.*(?:\n[ \t]+.+)*)"))
        if re.search(r"(?m)^env-include *=", text):
            yield LoaderUse("", path, join_paths(folder, [".env"]), _HATCH)


def _find_supabase_uses(survey: Survey, path: str, text: str) -> Iterator[LoaderUse]:
    """The Supabase CLI loads files with godotenv, but uses only what its configuration asks for with ``env(NAME)``."""
    function_files = join_paths(os.path.dirname(path), ("functions/.env", "functions/.env.*"))
    yield LoaderUse("", path, function_files, _SUPABASE_FUNCTIONS)

    names = set(re.findall(r"env\((\w+)\)", text)) - {"OPENAI_API_KEY"}  # every generated configuration has that one
    for file in join_paths(os.path.dirname(path), (".env", ".env.local", "../.env", "../.env.local")):
        if survey.has_dotenv(file) and names.intersection(
            re.findall(r"(?m)^(?:# |export )?(\w+)=", survey.read_text(file))
        ):
            yield LoaderUse("supabase", path, (file,), tool=_SUPABASE)


def split_list(line: str) -> list[str]:
    """Return the commands and pipelines of a line, also those in quotes, as in ``sh -c "…"`` or a JSON value."""
    positions = [0, *_find_separators(line, 0), len(line)]
    return [line[begin:end] for begin, end in batched(positions, 2, strict=True)]


def _find_separators(code: str, offset: int) -> Iterator[int]:
    """Yield the beginning and the end of each ``&&``, ``||`` and ``;``, apart from those in a message."""
    if not _SEPARATOR.search(code):
        return
    for command in split_commands(code):
        words = command.list_arguments()
        is_message = any(word.text in ("echo", "printf") for word in words[:1])
        for word in () if is_message else words:
            if quoted := _QUOTED_CODE.search(word.text):
                yield from _find_separators(quoted[1], offset + word.begin + quoted.start(1))
        if _SEPARATOR.match(command.separator):
            yield offset + command.end
            yield offset + command.end + len(command.separator)


def follow_folders(line: str, folders: list[str]) -> Iterator[tuple[str, list[str]]]:
    """Yield each command or pipeline in a script's line, with the folders in which it may run."""
    for command in split_list(line):
        if change := re.fullmatch(r"[\s(@]*cd +([\w./-]+)\s*", command):
            folders = [join_paths(folder, [change[1]])[0] for folder in folders]
        yield command, folders


def find_command_uses(survey: Survey, path: str, line: str, folders: list[str]) -> Iterator[LoaderUse]:
    """The loaders that one line of shell starts.

    Args:
        path: the file that has the line.
        folders: those in which it may run, the most likely first.
    """
    for command, working_folders in follow_folders(line, folders):
        for loader, words, caveat in (*_read_shell_command(command), *_read_command(survey, path, command)):
            paths = locate_dotenv_files(survey, working_folders, words)
            if not paths:
                continue
            row = loader
            if loader == "dotenvx":
                row = identify_dotenvx(survey.find_project(working_folders[0]), command.partition(" -- ")[0])
            yield LoaderUse(row, path, paths, caveat, tool=_identify_tool(path, loader, command))


def _identify_tool(path: str, loader: str, command: str) -> Tool | None:
    if loader == "shell":
        return identify_shell_tool(path)
    tools = _TOOLS_BY_LOADER.get(loader, {})
    return next((tools[word] for word in re.findall(r"\w+", command) if word in tools), None)


def _read_shell_command(command: str) -> _LoaderCommands:
    """The ways in which the shell itself reads a file."""
    command = re.sub(r"\$\((?:dirname|pwd|git) ?[^()]*\)", "$DIR", command)
    for sourcing in re.finditer(r"""(?:^|[\s("'@])(?:source|\.) +(\S+)""", command):
        if not command[: sourcing.start()].strip(" \t@-(\"'") or re.search(
            r"(?:\bthen|\bdo|-c|\":|cmd:|=) *$", command[: sourcing.start()]
        ):
            yield "shell", [sourcing[1].rstrip(")")], None
    if re.match(
        r"[\s@]*sudo (?:docker[ -]compose\b.* (?:up|run)|npm (?:start|run)|node|\S*python3? \S+\.py)\b", command
    ):
        yield "", [".env"], _SUDO._replace(is_for_compose="compose" in command and " -f" not in command)
    if piped := re.search(r"\b(?:eval|source) +\"?(?:[$<]+\(|`)(?:cat|grep|egrep|sed|xargs|<)(.*)", command):
        yield "shell", re.findall(r"[^\s|()`<]+", piped[1]), None


def _read_command(survey: Survey, path: str, command: str) -> _LoaderCommands:
    """The programs of a command that load files."""
    command = spell_out_dx(command, survey.find_project(os.path.dirname(path)))
    command = _DENO_DEFAULT_OPTION.sub(r"\1 --env-file=.env", command)
    command = _DENO_SHORT_OPTION.sub(r"\1 --env-file=", command)
    env_files = ENV_FILE_OPTION.findall(command)
    tool = _DOTENV_CLI.search(command)
    # The word is no program in `npm install dotenv`, or in the settings of direnv, just and TOML files.
    if tool and not _INSTALLS.search(command[: tool.start()]) and not path.endswith(_SETTINGS_ENDINGS):
        yield from _read_dotenv_cli(survey, path, tool[1], tool[2])
    elif env_files:
        loader, caveat = _identify_env_file_reader(path, command)
        yield loader, env_files, caveat

    if nuxt_files := re.findall(rf"\bnux[ti]\b.* --dotenv[= ]{_WORD}", command):
        yield "dotenv-expand", nuxt_files, None

    # Node can preload a library, as in `node -r dotenv/config app.js`.
    if re.search(r"\bdotenv(?:-safe)?/config", command):
        yield "dotenv", _list_preloaded_files(command), None
    if "dotenv-expand/config" in command:
        yield "dotenv-expand", _list_preloaded_files(command), None
    if "dotenv-flow/config" in command:
        yield "dotenv-flow", list(MODE_FILES), None

    runner = re.search(PROCFILE_COMMAND, command)
    if runner:
        files = _split_file_lists(re.findall(r"(?:-e|--env)[ =](\S+)", runner[0]))
        caveat = None if "foreman" in runner[0] else PROCFILE_RUNNER
        yield PROCFILE_LOADERS[runner[1] or runner[2]], files, caveat

    # Bun loads the standard files by itself, unless --env-file names others.
    runs_bun = re.search(r"(?:^|[\s\"])bun +(?!install|add|i\b)\S", command) is not None
    if runs_bun and not env_files and path.endswith("package.json"):
        yield "bun", list(STANDARD_FILES), None


def _identify_env_file_reader(path: str, command: str) -> tuple[str, Caveat | None]:
    """Return the loader of the program that gets a command's ``--env-file``, or a caveat if it has none."""
    before = command[: command.index("--env-file")]
    if re.search(r"(?i)compose", before):
        return "compose", None
    if is_docker_command(before) or path.endswith("devcontainer.json"):
        return "docker-env-file", None
    if re.search(r"\A(?!.*\b(?:echo|printf) ).*\bsupabase\b.* (?:functions|secrets) ", before):
        return "", _SUPABASE_OPTION

    # In `uv run uvicorn --env-file .env`, the option belongs to the last program.
    # A file such as nodemon.json holds the options of the program that it is named after.
    text = f"{os.path.basename(path)} {_LAUNCHER.sub('', before)}"
    for word in reversed(re.findall(r"[\w-]+", text.lower())):
        if word in _ENV_FILE_LOADERS:
            return _ENV_FILE_LOADERS[word], None
        if _NODE_LAUNCHER.match(word) and word in before.lower():
            return "node", None
    return "", OTHER_PROGRAM


def _list_preloaded_files(command: str) -> list[str]:
    return re.findall(rf"(?i)dotenv_config_path={_WORD}", command) or [".env"]


def _split_file_lists(option_values: list[str]) -> list[str]:
    """Return the files of options such as ``-e .env,.env.local``, or ``.env`` if there is no such option."""
    if not option_values:
        return [".env"]
    return ",".join(option_values).split(",")


def _read_dotenv_cli(survey: Survey, path: str, tool: str, rest: str) -> _LoaderCommands:
    """The loaders of a command such as ``dotenv -e .env.test -- jest``. `rest` is what follows the tool's name."""
    options = " " + re.split(r" --(?: |$)", " " + rest)[0]
    files = _split_file_lists(re.findall(rf" (?:-[ef]|--file|--env-file)[ =]{_WORD}", options))
    overrides = re.search(r" (?:-o|--over(?:load|ride|write))\b", options) is not None
    caveat = OVERRIDDEN if overrides else None
    may_be_python_or_ruby = not path.endswith("package.json")

    if tool == "dotenvx":
        if re.match(r"run\b", rest):  # unlike `dotenvx encrypt`
            loaded_files = list(MODE_FILES) if "--convention" in options else files
            yield "dotenvx", loaded_files, caveat
    elif tool == "dotenv-flow":
        yield tool, list(MODE_FILES), None
    elif tool in ("env-cmd", "godotenv"):
        loader = "dotenv" if "--no-override" in options else tool
        yield loader, files, (caveat if tool == "godotenv" else None)

    # Python, Ruby and Node each have a program named `dotenv`. Since version 18, npm's library has `dotenv run`.
    elif re.match(r"run\b", rest) and (not may_be_python_or_ruby or _has_node_dotenv_program(survey, path)):
        yield _read_dotenv_run(rest)
    # Python's has `run` too, and overrides by default.
    elif may_be_python_or_ruby and re.match(r"\s*(?:-\w +\S+ +)*run\b", rest):
        loader = "python-dotenv" if "--no-override" in options else "python-dotenv-override"
        yield loader, files, None
    elif may_be_python_or_ruby and "Gemfile" in survey.folders[survey.find_project(os.path.dirname(path))]:
        yield "ruby-dotenv", files, caveat
    else:
        loader = "dotenv" if "--no-expand" in options else "dotenv-cli"
        loaded_files = _expand_cascade(files, options)
        yield loader, loaded_files, None
        if overrides:
            yield "dotenv-override", loaded_files, None


def _has_node_dotenv_program(survey: Survey, path: str) -> bool:
    version = read_package(survey.find_project(os.path.dirname(path))).dependencies.get("dotenv", "0")
    return re.match(r"[~^]?(?:\d|1[0-7])\b", version) is None


def _read_dotenv_run(rest: str) -> tuple[str, list[str], None]:
    """The loader of ``dotenv run -f .env.test jest``, whose options end at the command."""
    options = " ".join(re.findall(rf"\A{DOTENV_RUN}", rest))
    files = _split_file_lists(re.findall(rf" (?:-f|--file)(?: +|=){_WORD}", options))
    return identify_dotenv_run(options), files, None


def _expand_cascade(files: list[str], options: str) -> list[str]:
    """With ``-c``, dotenv-cli adds ``.env.local``, and with ``-c test`` also ``.env.test`` and ``.env.test.local``."""
    cascade = re.search(r" -c(?: +(\w+))?", options)
    if cascade is None:
        return files
    suffixes = ["", ".local"]
    if mode := cascade[1]:
        suffixes += [f".{mode}", f".{mode}.local"]
    return [name + suffix for name in files for suffix in suffixes]
