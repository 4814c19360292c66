"""Find the commands and the settings of task runners that load dotenv files."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from typing import Final

from ....project.dotenv.loaders import UNKNOWN
from .code import MODE_FILES, STANDARD_FILES
from .paths import clean_path
from .tree import PARSES, Tree, Use, join_paths

_Found = Iterator[tuple[str, list[str], str]]  # a loader, its files as they are written, and a caveat

_SCRIPT: Final = re.compile(
    r"(?:GNUm|[Mm])akefile|\.?[Jj]ustfile|Taskfile[\w.]*\.ya?ml|Procfile[\w.]*|\.envrc|\.?mise[\w.]*\.toml|.+\.(?:sh|bash|zsh|mk)"
    r"|nodemon\.json|deno\.jsonc?|project\.json|\.mocharc\.\w+|pyproject\.toml|tox\.ini|pytest\.ini|launch\.json"
    r"|devcontainer\.json|\.devcontainer\.json"
)
_SEPARATOR: Final = re.compile(r"&&|\|\||;")
_WORD: Final = r"""["']?((?:\$\([^()\n]*\)|[^\s"';&|()<>,\]])+)"""
_ENV_FILE: Final = re.compile(rf"""--env-file(?:-if-exists)?(?:=|["',\s]+){_WORD}""")
_DOTENV_CLI: Final = re.compile(
    r"(?<![\w/.@-])(?:\S*bin/)?(dotenvx|dotenv(?:-cli|-flow)?|env-cmd|godotenv) +(?=\S)(.*)"
)
_INSTALLS: Final = re.compile(r"\b(?:install|add|i|echo|import|require)\s")

_DOCKER: Final = "{evidence} passes {file} to `docker --env-file`, so that container will not get the moved secrets."
_SUDO: Final = "{evidence} starts Compose with sudo, which drops the secrets moved from {file}; use `sudo -E`."
_HATCH: Final = (
    "{evidence} limits Hatch's environment with `env-include`, which can hide the secrets moved from {file}."
)
_EDITOR: Final = "{evidence} loads {file} for the debugger, which gets the moved secrets only under `fw run`."


def is_script(name: str) -> bool:
    """Whether a file of this name holds commands or a task runner's settings."""
    return _SCRIPT.fullmatch(name) is not None


def find_script_uses(tree: Tree, path: str, text: str) -> Iterator[Use]:
    """The loaders that a shell script, a Makefile or the like starts."""
    folder, name = os.path.split(path)
    text = re.sub(r"(?m)^[ \t]*(?:#|//).*", "", text).replace("\\\n", " ")
    folders = [folder]
    if name.endswith(("sh", "launch.json", "devcontainer.json")) or not is_script(name):
        folders = list(dict.fromkeys([folder, tree.find_project(folder), tree.top]))
    yield from _find_settings(tree, path, text, folders)
    values = dict(re.findall(r"""(?m)^[ \t]*(?:export )?(\w+) *[?:]?= *["']?(\S*\.env[\w.]*)\}?["']?$""", text))
    if values:
        text = re.sub(r"\$[{(]?(\w+)[})]?", lambda found: values.get(found[1], found[0]), text)
    if name.endswith(".json"):
        text = re.sub(r'",\s*\n\s*"', '", "', text)
    for line in text.split("\n"):
        if len(line) < 2000 and re.search("env|sudo|foreman|honcho|overmind|heroku|bun|goreman", line):
            yield from find_command_uses(tree, path, line, folders)


def _locate(tree: Tree, folders: list[str], words: list[str]) -> tuple[str, ...]:
    paths: list[str] = []
    for word in words:
        plain = re.sub(r"\$\{\w+:?-([^{}]*)\}?", r"\1", word.strip("\"'"))
        name = clean_path(re.sub(r"\$\([^()]*\)|\{\{.*?\}\}", "*", plain).replace('"', ""))
        if name is not None:
            paths += tree.find_first(folders, re.sub(r".*\*[^/]*/", "", name))
    return tuple(paths)


def _find_settings(tree: Tree, path: str, text: str, folders: list[str]) -> Iterator[Use]:
    folder, name = os.path.split(path)

    def locate(pattern: str) -> tuple[str, ...]:
        words = [word for found in re.findall(pattern, text) for word in re.findall(r"""[^\s"',\[\]]+""", found)]
        return _locate(tree, folders, words)

    if name == "config.toml":
        yield from _find_supabase_uses(tree, path, text)
    elif name.lower().endswith(("makefile", ".mk")):
        yield Use("make", path, locate(r"(?m)^[ \t]*[-s]?include +(.+)"))
    elif name.lower().endswith("justfile"):
        paths = locate(r"(?m)^set dotenv-(?:filename|path) *:= *(.+)")
        if paths or re.search(r"(?m)^set dotenv-(?:load|required)(?! *:= *false)", text):
            yield Use("dotenvy", path, paths or tree.find_upward(folder))
    elif name.startswith("Taskfile"):
        yield Use("godotenv", path, locate(r"\bdotenv:(.*(?:\n *- .*)*)"))
    elif name == ".envrc":
        for word in re.findall(r"(?m)(?:^|[;&|]|then)[ \t]*dotenv(?:_if_exists)?\b[ \t]*([^\s;]*)", text):
            yield Use("shell", path, _locate(tree, folders, [word or ".env"]))
    elif "mise" in name:
        yield Use("shell", path, locate(r"(?m)^(?:_\.file|env_file) *= *(.+)"))
    elif name == "launch.json":
        yield Use(UNKNOWN, path, locate(r'"envFile": *(.+)'), _EDITOR, weak=True)
    elif name in ("pyproject.toml", "pytest.ini", "tox.ini"):
        yield Use("python-dotenv", path, locate(r"\benv_?files? *=(.*(?:\n[ \t]+.+)*)"))
        yield Use(UNKNOWN, path, locate(r"\bfile\|(\S+)"), PARSES)
        if re.search(r"(?m)^env-include *=", text):
            yield Use("", path, join_paths(folder, [".env"]), _HATCH)


def _find_supabase_uses(tree: Tree, path: str, text: str) -> Iterator[Use]:
    """The Supabase CLI loads files with godotenv, but uses only what its configuration asks for with ``env(NAME)``."""
    names = set(re.findall(r"env\((\w+)\)", text)) - {"OPENAI_API_KEY"}  # every generated configuration has that one
    for file in join_paths(os.path.dirname(path), (".env", ".env.local", "../.env", "../.env.local")):
        if tree.has_dotenv(file) and names.intersection(
            re.findall(r"(?m)^(?:# |export )?(\w+)=", tree.read_text(file))
        ):
            yield Use("godotenv", path, (file,))


def find_command_uses(tree: Tree, path: str, line: str, folders: list[str]) -> Iterator[Use]:
    """The loaders that one line of shell starts.

    Args:
        path: the file that has the line.
        folders: those in which it may run, the most likely first.
    """
    for command in _SEPARATOR.split(line):
        if moved := re.fullmatch(r"[\s(@]*cd +([\w./-]+)\s*", command):
            folders = [join_paths(folder, [moved[1]])[0] for folder in folders]
        for loader, words, caveat in (*_read_shell_command(command), *_read_command(tree, path, command)):
            if paths := _locate(tree, folders, words):
                yield Use(loader, path, paths, caveat)


def _read_shell_command(command: str) -> _Found:
    """The ways in which the shell itself reads a file."""
    command = re.sub(r"\$\((?:dirname|pwd|git) ?[^()]*\)", "$DIR", command)
    if found := re.search(r"\bdone *< *(\S+)|=\"?\$\((?:grep|sed|awk) (.*)\| *(?:cut|sed|awk)", command):
        yield UNKNOWN, (found[1] or found[2]).split(), PARSES
    for found in re.finditer(r"""(?:^|[\s("'@])(?:source|\.) +(\S+)""", command):
        if not command[: found.start()].strip(" \t@-(\"'") or re.search(
            r"(?:\bthen|\bdo|-c|\":|cmd:|=) *$", command[: found.start()]
        ):
            yield "shell", [found[1].rstrip(")")], ""
    if re.match(r"[\s@]*sudo docker[ -]compose\b.* (?:up|run)\b", command):
        yield "", [".env"], _SUDO
    if piped := re.search(r"\b(export|env|eval|source) +\"?(?:[$<]+\(|`)(?:cat|grep|egrep|sed|xargs|<)(.*)", command):
        words = re.findall(r"[^\s|()`<]+", piped[2])
        if piped[1] in ("eval", "source"):
            yield "shell", words, ""
        else:
            yield UNKNOWN, words, "" if "#" in piped[2] else PARSES


def _read_command(tree: Tree, path: str, command: str) -> _Found:
    """The programs of a command that load files."""
    named = _ENV_FILE.findall(command)
    tool = _DOTENV_CLI.search(command)
    if tool and not _INSTALLS.search(command[: tool.start()]) and not path.endswith((".envrc", ".toml", "ustfile")):
        yield from _read_dotenv_cli(tree, path, tool[1], tool[2])
    elif named:
        before = command[: command.index("--env-file")]
        if re.search(r"(?i)compose", before):
            yield "compose", named, ""
        elif re.search(r"(?i)\b(?:docker|podman)\b", before) or path.endswith("devcontainer.json"):
            yield "docker-env-file", named, _DOCKER
        else:
            runners = {"uv": "uv", "uvx": "uv", "uvicorn": "python-dotenv", "flask": "python-dotenv", "bun": "bun"}
            runners |= {"deno": "dotenvy", "wrangler": "wrangler", "bunx": "bun"}
            last = [runners[word] for word in re.findall(r"[\w-]+", before) if word in runners]
            yield last[-1] if last else "node", named, ""
    if re.search(r"\bdotenv(?:-safe)?/config", command):
        yield "dotenv", re.findall(rf"(?i)dotenv_config_path={_WORD}", command) or [".env"], ""
    if "dotenv-expand/config" in command:
        yield "dotenv-expand", re.findall(rf"(?i)dotenv_config_path={_WORD}", command) or [".env"], ""
    if "dotenv-flow/config" in command:
        yield "dotenv-flow", list(MODE_FILES), ""
    if started := re.search(
        r"\b(?:(?:foreman|honcho|overmind|goreman|nf)\b.* (?:start|run|s)\b|heroku local).*", command
    ):
        files = re.findall(r"(?:-e|--env)[ =](\S+)", started[0])
        yield "foreman", ",".join(files).split(",") if files else [".env"], ""
    if re.search(r"(?:^|[\s\"])bun +(?!install|add|i\b)\S", command) and not named and path.endswith("package.json"):
        yield "bun", list(STANDARD_FILES), ""


def _read_dotenv_cli(tree: Tree, path: str, tool: str, rest: str) -> _Found:
    options = " " + re.split(r" --(?: |$)", " " + rest)[0]
    files = re.findall(rf" (?:-[ef]|--file|--env-file)[ =]{_WORD}", options)
    files = [name for each in files for name in each.split(",")] or [".env"]
    if tool == "dotenvx":
        if re.match(r"run\b", rest):
            yield "dotenvx", list(MODE_FILES) if "--convention" in options else files, ""
    elif tool == "dotenv-flow":
        yield tool, list(MODE_FILES), ""
    elif tool in ("env-cmd", "godotenv"):
        yield "dotenv" if "--no-override" in options else tool, files, ""
    elif not path.endswith("package.json") and re.match(r"\s*(?:-\w +\S+ +)*run\b", rest):
        yield "python-dotenv" if "--no-override" in options else "python-dotenv-override", files, ""
    elif not path.endswith("package.json") and "Gemfile" in tree.folders[tree.find_project(os.path.dirname(path))]:
        yield "ruby-dotenv", files, ""
    else:
        if cascade := re.search(r" -c(?: +(\w+))?", options):
            modes = ["", f".{cascade[1]}"] if cascade[1] else [""]
            files = [name + mode + local for name in files for mode in modes for local in ("", ".local")]
        yield "dotenv" if "--no-expand" in options else "dotenv-cli", files, ""
        if re.search(r" (?:-o|--override)\b", options):
            yield "dotenv-override", files, ""
