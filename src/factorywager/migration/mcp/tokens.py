"""`find_tokens`: the plaintext secrets in an MCP configuration file, and whether `import` can move each one."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Collection, Container, Iterable, Iterator
from typing import Final, NamedTuple

from ...detection.names import classify_name
from ...detection.tokens import identify_token
from ...errors import FactoryWagerError
from ...formats.classification import find_suspicion, is_literal_value
from ...formats.document import KeyPath
from ...formats.json_text import blank_comments
from ...formats.names import make_display_key, may_be_secret
from ...model.paths import identify_path
from ...model.reference import SCHEME
from ...model.settings import PREFIX
from ...model.shell import chain_commands
from .. import drafts
from .configs import McpConfig, McpServerEntry, is_mcp_file, list_project_configs, parse_config
from .launching import PROGRAM
from .wrapping import STORE_LOCATION_VARIABLES, read_wrapper

# What agents expand.  Gemini CLI also expands `$NAME`, anywhere in a string.
_VARIABLE: Final = r"\$\{[^{}]*\}|\{(?:env|file):[^{}]*\}"
_DEFAULT: Final = re.compile(r"\$\{(\w+):-([^{}]+)\}")
_OPTION: Final = r"--?[A-Za-z][A-Za-z_-]{0,40}"
_SCHEME: Final = r"(?:(?i:bearer|basic|token) +)?"
# The start of an argument that names the rest: `--api-key=`, `-e NAME=`, `--header "Authorization: Bearer "`.
_LABEL: Final = re.compile(
    rf"(?:(?:--env=|-e)?(?P<variable>[A-Z][A-Z0-9_]*)=|(?:--header=)?(?P<header>[A-Za-z][A-Za-z_-]*):(?!//|\S*@) *"
    rf"|(?P<option>{_OPTION})=){_SCHEME}(?=[^=\s])"
)
_SAMPLE: Final = re.compile(
    r"(?i)(?<![^\s=:/\"_-])(?:your[_-][a-z_-]*(?:key|token|secret|password|pat)|<[a-z][\w -]*>)(?![^\s@/&\"])"
)
_BEARER: Final = re.compile(r"(?i)(?:bearer|basic) +\S{8,}")
_URL_KEY: Final = re.compile(r"https://mcp\.zapier\.com/\S*/s/[\w=-]{20,}")
_WORD: Final = re.compile(r"""[^\s"',\[\]]+""")
_NAMES_OF_VARIABLES: Final = frozenset({"bearer_token_env_var", "env_http_headers", "env_vars", "env_key", "inputs"})
_REMOTE_KEYS: Final = frozenset({"url", "httpUrl", "serverUrl", "headers", "http_headers", "bearer_token"})

_ADVICE_TEMPLATE: Final = (
    "run `fw set --service my.logins NAME`, write {} in its place, "
    f"and start the agent with `{chain_commands('fw run -- {}', variables={'NAME': 'fw://my.logins/NAME'})}`"
)
_ADVICE: Final = {
    "claude": _ADVICE_TEMPLATE.format("${NAME}", "claude"),
    "cursor": _ADVICE_TEMPLATE.format("${env:NAME}", "cursor"),
    "gemini": _ADVICE_TEMPLATE.format("${NAME}", "gemini"),
    "opencode": _ADVICE_TEMPLATE.format("{env:NAME}", "opencode"),
    "codex": _ADVICE_TEMPLATE.format('`bearer_token_env_var = "NAME"` or `env_http_headers`', "codex"),
    "vscode": "write ${input:NAME} in its place and declare a password input, which VS Code stores itself",
}
_BRIDGE_ADVICE: Final = "use OAuth, or connect through a local command such as mcp-remote and import again"


class McpToken(NamedTuple):
    """One secret.

    Attributes:
        server: the name of its server; empty if it belongs to none.
        name: its variable, option or header; safe to print.
        path: the string that ends with the value; empty for a comment.
        reason: why it looks like a secret; `None` for a setting that the user asked for.
        problem: why it cannot be moved, and what to do; `None` if it can.
    """

    server: str
    name: str
    path: KeyPath
    value: str
    reason: str | None
    problem: str | None = None

    def __repr__(self) -> str:
        return f"McpToken({self.label!r})"

    @property
    def label(self) -> str:
        return f"{self.name} ({self.server})" if self.server else self.name


def find_movable_tokens(path: str) -> list[McpToken]:
    """The tokens that `fw import PATH` would move.  Empty for any other file, and for one that cannot be read."""
    try:
        raw = drafts.read(identify_path(path)) if is_mcp_file(path) else None
        tokens = find_tokens(parse_config(raw or b"", path), only_servers=True)
        return [token for token in tokens if token.problem is None]
    except FactoryWagerError:
        return []


def list_files_with_tokens(paths: Iterable[str]) -> list[str]:
    """Those of these files, and of the agents' files in these folders, that have movable tokens."""
    files = [
        each
        for path in dict.fromkeys(paths)
        for each in (list_project_configs(path) if os.path.isdir(path) else [path])
    ]
    return [file for file in {identify_path(file): file for file in files}.values() if find_movable_tokens(file)]


def find_tokens(
    config: McpConfig, settings: Collection[str] | None = (), *, only_servers: bool = False
) -> list[McpToken]:
    """Every secret in the file.

    Args:
        settings: variables to include even if they do not look like secrets; `None` for all.
        only_servers: skip the agent's other state, such as its history, which can have megabytes.
    """
    tokens: list[McpToken] = []
    servers, seen = config.servers, set[KeyPath]()
    for server in servers:
        if server.argv:
            seen |= {server.get_argv_path(index) for index in range(len(server.argv))}
            seen |= {(*server.path, server.env_key, name) for name, value in server.env.items() if type(value) is str}
            tokens += _find_in_command(config, server, settings)
    names = {server.path: server.name for server in servers}
    for path, value in _list_scalars(config.root, ()):
        if path not in seen and _NAMES_OF_VARIABLES.isdisjoint(path):
            owner = find_server_path(names, path)
            if owner or not only_servers:
                tokens += _find_outside_command(config, names.get(owner, ""), path, path[len(owner) :], value)
    return [*tokens, *_find_in_comments(config)]


def find_server_path(servers: Container[KeyPath], path: KeyPath) -> KeyPath:
    """The path of the server that a value belongs to; empty if there is none."""
    return next((path[:size] for size in range(2, len(path) + 1) if path[:size] in servers), ())


def _find_in_command(config: McpConfig, server: McpServerEntry, settings: Collection[str] | None) -> Iterator[McpToken]:
    obstacle = _find_obstacle(config, server)
    for name, key, path, value in _list_env_and_arguments(server):
        is_variable, problem = path[-2] == server.env_key and path[-1] == name, obstacle
        is_ours = is_variable and (name.startswith(PREFIX) or name in STORE_LOCATION_VARIABLES or name == "PATH")
        reason = _find_secret_reason(config, key, value)
        if reason is None:
            is_wanted = is_variable and not is_ours and (settings is None or name in settings)
            if not (is_wanted and is_literal_value(name, value) and not _has_variable(config, value)):
                continue
        elif is_ours:
            if name.endswith("_FILE"):
                continue
            problem = "fw itself reads this variable; remove it from the file"
        elif _has_variable(config, value):
            problem = "the agent expands a variable in this value; write the value out in full, then import again"
        elif "\0" in value or re.search("[\ud800-\udfff]", value):
            problem = "the value is not valid text; fix it, then import again"
        elif path == server.get_argv_path(0):
            problem = obstacle or "it is part of the command's name; pass it in a variable, then import again"
        yield McpToken(
            server=server.name, name=make_display_key(name), path=path, value=value, reason=reason, problem=problem
        )


def _list_env_and_arguments(server: McpServerEntry) -> list[tuple[str, str, KeyPath, str]]:
    """The server's variables and arguments: a name to show, a name to judge by, the path and the value."""
    words = server.argv
    candidates = [
        (name, name, (*server.path, server.env_key, name), value)
        for name, value in server.env.items()
        if type(value) is str
    ]
    option = ""
    for index, word in enumerate(words):
        if isinstance(word, str):
            name, value = option or (f"argument {index}" if index else "command"), word
            label = None if option in ("-c", "-lc") else _LABEL.match(word)  # a shell's script moves as a whole
            if label and not may_be_secret(label[0].rstrip("=: ")) and not classify_name(option.lstrip("-"), word):
                name, value = label["variable"] or label["header"] or label["option"], word[label.end() :]
            if not re.fullmatch(_OPTION, word):
                candidates.append((name, "" if " " in name else name, server.get_argv_path(index), value))
        option = word if re.fullmatch(_OPTION, str(word)) and not word.startswith(("--no-", "--disable-")) else ""
        if option == "-p" and any(each in ("-u", "--user", "--username") for each in words) and "run" not in words:
            option = "--password"
    return candidates


def _find_obstacle(config: McpConfig, server: McpServerEntry) -> str | None:
    """Why the server would not start through `fw run`."""
    program = server.argv[0]
    first, _, rest = program.partition(" ")
    if rest and (re.search(r" [-@]|=|://", program) or not re.search(r"[/\\]", first)):
        return "`command` includes arguments; move them to `args`, then import again"
    if program.startswith("~"):
        return "`command` starts with ~, which `fw run` does not expand; write the full path, then import again"
    if read_wrapper(server) is None and any(SCHEME in str(word) for word in server.argv):
        return "the arguments have a reference that `fw run` would resolve; remove it, then import again"
    path = str(server.env.get("PATH", "$PATH"))
    if config.project is not None and "PATH" not in path and shutil.which(PROGRAM, path=path) is None:
        return f"the server sets a PATH without {PROGRAM}; add its folder, then import again"
    for name in (*STORE_LOCATION_VARIABLES, "PYTHONHOME"):
        value = server.env.get(name, os.environ.get(name))
        if value != os.environ.get(name) and not re.fullmatch(rf"\$?\{{?(?:env:)?{name}(?::-)?\}}?", str(value)):
            return f"the server sets {name}, so `fw run` may not reach your store; remove it, then import again"
    return None


def _find_outside_command(
    config: McpConfig, server: str, path: KeyPath, inner: KeyPath, value: str
) -> Iterator[McpToken]:
    """A value that is not passed to a command, so `fw run` cannot supply it."""
    name = next((key for key in reversed(inner) if isinstance(key, str)), "")
    reason = _find_secret_reason(config, name, value)
    # Agents keep IDs, counters and option names in these files too.
    is_vague = reason == "random" or (reason == "name" and (len(value) < 12 or not re.search(r"\d", value)))
    is_passed = not {*_REMOTE_KEYS, "env", "environment"}.isdisjoint(inner) and bool(server)
    if reason is None or (is_vague and not is_passed):
        return
    problem = f"it is not passed to a server's command; {_ADVICE.get(config.agent, 'remove it by hand')}"
    if not server and config.agent != "opencode":
        problem = "it does not belong to an MCP server; remove it by hand if the agent does not need it"
    elif server and inner[0] in _REMOTE_KEYS:
        must_stay = config.agent == "codex" and inner[0] == "url"  # Codex expands nothing
        problem = (
            "a remote server has no command to wrap; "
            f"{_BRIDGE_ADVICE if must_stay else _ADVICE.get(config.agent, _BRIDGE_ADVICE)}"
        )
    elif server and inner[0] in ("env", "environment"):
        problem = "it must be a string, and the server needs a `command`; fix the entry, then import again"
    yield McpToken(server=server, name=make_display_key(name), path=path, value=value, reason=reason, problem=problem)


def _find_in_comments(config: McpConfig) -> Iterator[McpToken]:
    plain = config.text if config.is_toml else blank_comments(config.text)
    if plain == config.text and not config.is_toml:
        return
    for number, (line, code) in enumerate(zip(config.text.split("\n"), plain.split("\n"), strict=True), 1):
        if config.is_toml:
            comment = re.sub(r"""\A(?>"(?>[^"\\]|\\.)*+"|'[^']*+'|[^#])*+""", "", line)
        else:
            comment = "" if line == code else "".join(a if a != b else " " for a, b in zip(line, code, strict=True))
        pairs = re.findall(r"""([\w-]+)["']?\s*[:=,]\s*["']([^"']+)["']""", comment)
        pairs += [("", word) for word in _WORD.findall(comment) if identify_token(word) or "://" in word]
        for name, value in pairs:
            if reason := _find_secret_reason(config, name, value):
                yield McpToken(
                    server="",
                    name=f"line {number}",
                    path=(),
                    value=value,
                    reason=reason,
                    problem="a comment contains a secret; delete it",
                )
                break


def _has_variable(config: McpConfig, value: str) -> bool:
    return _remove_variables(config, value) != value


def _remove_variables(config: McpConfig, value: str) -> str:
    return re.sub(rf"{_VARIABLE}|\$\w+" if config.agent == "gemini" else _VARIABLE, "\1", value)


def _find_secret_reason(config: McpConfig, name: str, value: str) -> str | None:
    """Why a value looks like a secret.  Of one with variables, only the literal parts count."""
    for variable, default in _DEFAULT.findall(value):
        if found := find_suspicion(variable, default):
            return found.reason
    text = _SAMPLE.sub("\1", _remove_variables(config, value).strip().strip("\"'"))
    if SCHEME in text:
        return None
    if "\1" in text:
        if config.agent == "gemini" and re.search(r"\w\$[a-z0-9]", value):  # a password with a dollar sign
            found = find_suspicion(name, value)
        else:
            found = find_suspicion("", re.sub(r"(?<=://)\x01|(?<=@)\x01|(?<=/)\x01", "host", text).replace("\1", "xxx"))
        return None if found is None or found.reason == "random" else found.reason
    if found := find_suspicion("api-key" if name == "--key" else name.lstrip("-"), text):
        return found.reason
    reason = "header" if _BEARER.fullmatch(text) else "URL with a key" if _URL_KEY.match(text) else None
    return reason if reason and is_literal_value(name, text) else None


def _list_scalars(value: object, path: KeyPath) -> Iterator[tuple[KeyPath, str]]:
    if isinstance(value, dict | list):
        for key, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _list_scalars(each, (*path, key))
    elif type(value) in (str, int):
        yield path, str(value)
